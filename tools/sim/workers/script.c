/* See script.h. The node's messages are trusted to be well formed: anything else aborts. */
#include "tools/sim/workers/script.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "common/base/invariant.h"
#include "proto/json/scan.h"
#include "tools/sim/combined/history.h"
#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/json.h"
#include "tools/sim/workers/policy.h"
#include "tools/sim/workers/room.h"
#include "tools/sim/workloads/keepers/keepers.h"
#include "tools/sim/workloads/meters.h"
#include "tools/sim/world.h"

enum { METHOD_TIMEOUT_MS = 1000, TEXT_BYTES_MAX = 400, CALLS_MAX = 128 };

static const char STATE[] = "{\"bytes\":", COMPLAINT[] = "{\"complaint\":\"";

static bool begins_with(struct troupe_bytes text, const char *prefix)
{
    return text.len >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

static const char *print_list(struct arena *arena, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));
static const char *print_list(struct arena *arena, const char *format, va_list args)
{
    char text[TEXT_BYTES_MAX];
    int len = vsnprintf(text, sizeof text, format, args);
    INVARIANT(len >= 0 && (size_t)len < sizeof text);
    return (const char *)arena_copy(arena, troupe_bytes_of(text)).data;
}

/* ---- the encoding ---- */

struct troupe_bytes script_encode(struct arena *arena, struct troupe_bytes bytes)
{
    static const char digits[] = "0123456789abcdef";
    size_t len = 2 * bytes.len + 2;
    char *text = arena_alloc(arena, len + 1);
    INVARIANT(text != NULL);
    text[0] = text[len - 1] = '"';
    text[len] = '\0';
    for (size_t i = 0; i < bytes.len; i++) {
        text[1 + 2 * i] = digits[bytes.data[i] >> 4];
        text[2 + 2 * i] = digits[bytes.data[i] & 15];
    }
    return troupe_bytes(text, len);
}

static unsigned digit_value(uint8_t digit)
{
    return digit <= '9' ? digit - (unsigned)'0' : digit - (unsigned)'a' + 10;
}

struct troupe_bytes script_encode_state(struct arena *arena, struct troupe_bytes bytes)
{
    struct troupe_bytes json = script_encode(arena, bytes);
    return troupe_bytes_of(
        arena_printf(arena, "%s%.*s}", STATE, (int)json.len, (const char *)json.data));
}

struct troupe_bytes script_decode(struct arena *arena, struct troupe_bytes json)
{
    if (begins_with(json, STATE))
        json = sim_json_member(json, "bytes");
    if (!begins_with(json, "\""))
        return troupe_bytes(NULL, 0);
    size_t len = json.len / 2 - 1;
    uint8_t *bytes = arena_alloc(arena, len + 1);
    INVARIANT(bytes != NULL);
    for (size_t i = 0; i < len; i++)
        bytes[i] =
            (uint8_t)(digit_value(json.data[1 + 2 * i]) << 4 | digit_value(json.data[2 + 2 * i]));
    return troupe_bytes(bytes, len);
}

struct troupe_bytes script_complaint(struct troupe_bytes state)
{
    if (!begins_with(state, COMPLAINT))
        return troupe_bytes(NULL, 0);
    return troupe_bytes(state.data + strlen(COMPLAINT), state.len - strlen(COMPLAINT) - 2);
}

/* ---- for handlers ---- */

void script_request(const struct script_call *c, void *request, size_t bytes)
{
    INVARIANT(c->request.len == bytes);
    memcpy(request, c->request.data, bytes);
}

void script_reply(struct script_call *c, const void *reply, size_t bytes)
{
    c->reply = arena_copy(c->arena, troupe_bytes(reply, bytes));
}

void script_effect(struct script_call *c, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_text_put_literal(&c->effects, c->effects.len == 0 ? "" : ",");
    json_text_put_literal(&c->effects, print_list(c->arena, format, args));
    va_end(args);
}

void script_also(struct script_call *c, const char *kind, const char *id, const char *method,
                 const char *request_json)
{
    c->has_also = true;
    script_effect(c, "[\"also\",\"%s\",\"%s\",\"%s\",%s%s%s]", kind, id, method, request_json,
                  c->passed_roles == NULL ? "" : ",",
                  c->passed_roles == NULL ? "" : c->passed_roles);
}

const char *script_json(struct script_call *c, const void *data, size_t bytes)
{
    return (const char *)script_encode(c->arena, troupe_bytes(data, bytes)).data;
}

bool script_ask(struct script_call *c, const char *kind, const char *id, const char *method,
                struct troupe_bytes request, uint32_t timeout_ms)
{
    if (c->answer != NULL)
        return true;
    uint64_t key = c->w->mutant == MUTANT_ASK_NO_KEY ? c->w->now_ns : c->random;
    json_text_put_literal(&c->question,
                          arena_printf(c->arena, "\"%" PRIu64 ".1\",\"%s\",\"%s\",\"%s\",%s,%u",
                                       key, kind, id, method,
                                       script_json(c, request.data, request.len), timeout_ms));
    if (c->caller.len > 0)
        json_text_put_literal(&c->question, arena_printf(c->arena, ",%u", c->index));
    if (c->span[0] != '\0')
        json_text_put_literal(
            &c->question,
            arena_printf(c->arena, "%s,\"%s\"", c->caller.len > 0 ? "" : ",null", c->span));
    if (c->passed_roles != NULL)
        json_text_put_literal(
            &c->question,
            arena_printf(c->arena, "%s,%s", c->span[0] == '\0' ? ",null" : "", c->passed_roles));
    return false;
}

bool script_read(struct script_call *c, const char *query, struct script_answer *answer)
{
    struct troupe_bytes json;
    bool answered = json_scan_value(c->reads, &json);
    if (answered)
        script_parse_answer(json, answer);
    else
        json_text_put_literal(&c->question, query);
    c->waits_for_read = !answered;
    return answered;
}

enum script_outcome script_complain(struct script_call *c, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    c->complaint = print_list(c->arena, format, args);
    va_end(args);
    return SCRIPT_DURABLE;
}

/* ---- hello ---- */

static void put_kind(struct json_text *t, const struct script_kind *k,
                     const struct release *release)
{
    const struct troupe_kind *def = k->def;
    const char *comma = "";
    json_text_put_literal(t, arena_printf(t->arena,
                                          "{\"name\":\"%s\",\"options\":{\"idle_timeout_ms\":%u,"
                                          "\"persist_interval_ms\":%u},\"handles\":[",
                                          def->name, def->options.idle_timeout_ms,
                                          def->options.persist_interval_ms));
    for (int type = 0; type < WORKER_TYPES_N; type++) {
        if ((k->handles & 1U << type) == 0)
            continue;
        json_text_put_literal(t,
                              arena_printf(t->arena, "%s\"%s\"", comma, worker_type_names[type]));
        comma = ",";
    }
    for (size_t i = 0; i < def->collections_n; i++)
        json_text_put_literal(t, arena_printf(t->arena, "%s{\"name\":\"%s\",\"type\":\"%s\"}",
                                              i == 0 ? "],\"collections\":[" : ",",
                                              def->collections[i].name,
                                              def->collections[i].is_log ? "log" : "table"));
    json_text_put_literal(t, "],\"methods\":[");
    for (size_t i = 0; i < def->methods_n; i++) {
        size_t index = (release->number + i) % def->methods_n;
        const struct troupe_method *method = &def->methods[index];
        unsigned flags = method->flags;
        const char *keep = (flags & TROUPE_METHOD_READ) != 0      ? "read"
                           : (flags & TROUPE_METHOD_DURABLE) != 0 ? "durable"
                                                                  : "soon";
        json_text_put_literal(
            t,
            arena_printf(t->arena,
                         "%s{\"name\":\"%s\",\"keep\":\"%s\",\"timeout_ms\":%d,"
                         "\"batch_bytes\":1,\"repeatable\":%s%s%s}",
                         i == 0 ? "" : ",", method->name, keep, METHOD_TIMEOUT_MS,
                         (k->unbatched >> index & 1) == 0 ? "true" : "false",
                         (flags & TROUPE_METHOD_INTERNAL) != 0 ? ",\"internal\":true" : "",
                         (flags & TROUPE_METHOD_TRANSACTION) != 0 ? ",\"transaction\":true" : ""));
    }
    json_text_put_literal(t, "]");
    if (def->policy != NULL)
        script_declare_policy(t, def);
    if (def == &member_kind) {
        member_declare_indexes(t, release->edition);
        member_declare_history(t, release);
    }
    json_text_put_literal(t, "}");
}

void script_hello(struct json_text *t, const struct release *release, unsigned omitted)
{
    const char *comma = "";
    json_text_put_literal(t,
                          "{\"protocol\":1,\"room\":true,\"program\":\"troupe-sim\",\"kinds\":[");
    for (size_t i = 0; i < SCRIPT_KINDS; i++) {
        if ((omitted >> i & 1) != 0)
            continue;
        json_text_put_literal(t, comma);
        put_kind(t, &script_kinds[i], release);
        comma = ",";
    }
    if (release->number != 0)
        meter_declare(t, release);
    json_text_put_literal(t, arena_printf(t->arena, "],\"code\":\"%u.%u.%u\"}", release->number,
                                          release->edition, release->member_version));
}

/* ---- reading an invocation ---- */

static struct troupe_bytes next_value(struct json_scan *s)
{
    struct troupe_bytes value;
    bool good = json_scan_next(s, ']') && json_scan_value(s, &value);
    INVARIANT(good);
    return value;
}

static uint64_t next_number(struct json_scan *s)
{
    uint64_t number;
    bool good = json_scan_next(s, ']') && json_scan_uint(s, &number);
    INVARIANT(good);
    return number;
}

/* The workloads' names need no escapes. */
static const char *unquote(struct arena *arena, struct troupe_bytes string)
{
    return (const char *)arena_copy(arena, troupe_bytes(string.data + 1, string.len - 2)).data;
}

static struct json_scan enter(struct troupe_bytes json, char bracket)
{
    struct json_scan s = json_scan(json);
    bool good = json_scan_enter(&s, bracket);
    INVARIANT(good);
    return s;
}

uint64_t script_parse_answer(struct troupe_bytes json, struct script_answer *answer)
{
    struct json_scan s = enter(json, '[');
    uint64_t number = next_number(&s);
    struct troupe_bytes status = next_value(&s);
    answer->ok = troupe_bytes_equal(status, troupe_bytes_of("\"OK\""));
    answer->is_denied = troupe_bytes_equal(status, troupe_bytes_of("\"PERMISSION_DENIED\""));
    answer->reply = next_value(&s);
    return number;
}

static void read_extra(struct script_call *c)
{
    struct json_scan s = enter(c->extra, '{');
    struct troupe_bytes name, value;
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value)) {
        struct json_scan number = json_scan(value);
        if (troupe_bytes_equal(name, troupe_bytes_of("text")))
            c->text = unquote(c->arena, value);
        else if (troupe_bytes_equal(name, troupe_bytes_of("again")))
            c->again = true;
        else if (troupe_bytes_equal(name, troupe_bytes_of("message")))
            c->is_message = true;
        else if (troupe_bytes_equal(name, troupe_bytes_of("missed")) &&
                 !json_scan_uint(&number, &c->missed))
            c->missed = TROUPE_MISSED_SOME;
    }
    if (c->w->mutant == MUTANT_MISSED_UNTOLD)
        c->missed = 0;
}

static void read_call(struct script_call *c, const struct script_kind *k, struct troupe_bytes call)
{
    struct json_scan s = enter(call, '[');
    const char *type = unquote(c->arena, next_value(&s));
    c->name = unquote(c->arena, next_value(&s));
    c->json = next_value(&s);
    c->request = script_decode(c->arena, c->json);
    c->now_ms = next_number(&s);
    c->random = next_number(&s);
    c->extra = next_value(&s);
    read_extra(c);
    if (json_scan_next(&s, ']'))
        json_scan_value(&s, &c->caller);
    while (c->type < WORKER_TYPES_N && strcmp(type, worker_type_names[c->type]) != 0)
        c->type++;
    INVARIANT(c->type == WORKER_TYPES_N || (k->handles & 1U << c->type) != 0);
    c->asks_roles = strcmp(type, "roles") == 0;
    c->asks_rows = strcmp(type, "index") == 0;
    while (c->type == WORKER_TYPES_N && !c->asks_roles && !c->asks_rows &&
           strcmp(c->name, k->def->methods[c->method].name) != 0)
        INVARIANT(++c->method < k->def->methods_n);
}

static const struct script_kind *find_kind(const char *name)
{
    if (strcmp(name, "meter") == 0 || strcmp(name, "gauge") == 0)
        return &meter_script;
    const struct script_kind *k = script_kinds;
    while (strcmp(k->def->name, name) != 0)
        INVARIANT(++k < script_kinds + SCRIPT_KINDS);
    return k;
}

/* ---- running an invocation ---- */

struct invocation_run {
    const struct script_kind *kind;
    struct troupe_bytes state; /* decoded, after the calls so far */
    const char *complaint;     /* stays in all later states; NULL: there is none */
    const void *writes;        /* see struct script_call */
    struct json_text results, notes;
    bool next_joins; /* the next call may share a batch with the current one */
    bool in_batch;   /* the last result has left out its state */
    struct troupe_bytes callers[CALLS_MAX];
    bool awaits_parent[CALLS_MAX]; /* the node may send the denied call again */
    uint32_t calls_n;
    bool has_room, near_batch;
    struct script_room room;
};

/* Replaces a caller that is the index of an earlier call by the caller of that call. */
static void resolve_caller(struct invocation_run *r, struct script_call *c)
{
    struct json_scan s = json_scan(c->caller);
    uint64_t earlier;
    if (c->caller.len > 0 && json_scan_uint(&s, &earlier)) {
        INVARIANT(earlier < r->calls_n);
        c->caller = r->callers[earlier];
    }
    INVARIANT(r->calls_n < CALLS_MAX);
    c->index = r->calls_n++;
    r->callers[c->index] = c->caller;
}

static void put_bytes(struct json_text *t, struct troupe_bytes bytes)
{
    json_text_put(t, (const char *)bytes.data, bytes.len);
}

static void put_state(struct invocation_run *r, const struct script_call *c)
{
    struct json_text *t = &r->results;
    if (r->complaint != NULL) {
        json_text_put_literal(t, arena_printf(t->arena, "%s%s\"}", COMPLAINT, r->complaint));
    } else if (r->kind->plain_state) {
        put_bytes(t, r->state);
    } else {
        json_text_put_literal(t, STATE);
        put_bytes(t, script_encode(t->arena, r->state));
        if (r->kind->def == &member_kind)
            member_put_fields(t, c);
        json_text_put_literal(t, "}");
    }
}

static enum script_outcome declared_outcome(const struct script_kind *k,
                                            const struct script_call *c)
{
    return (k->def->methods[c->method].flags & TROUPE_METHOD_DURABLE) != 0 ? SCRIPT_DURABLE
                                                                           : SCRIPT_SOON;
}

static bool next_joins(struct json_scan calls)
{
    static const char JOINS[] = "\"joins\":true";
    struct troupe_bytes call;
    return json_scan_value(&calls, &call) &&
           memmem(call.data, call.len, JOINS, strlen(JOINS)) != NULL;
}

/* Returns whether the next call's caller has an earlier call that waits for inherited roles. */
static bool next_would_overtake(const struct invocation_run *r, struct json_scan calls)
{
    struct troupe_bytes call;
    if (r->kind->def->policy == NULL || !json_scan_value(&calls, &call))
        return false;
    struct troupe_bytes caller = sim_json_element(call, 6);
    if (caller.len > 0 && caller.data[0] != '{')
        caller = r->callers[sim_json_number(caller)];
    for (uint32_t i = 0; caller.len > 0 && i < r->calls_n; i++) {
        if (r->awaits_parent[i] && troupe_bytes_equal(sim_json_string(r->callers[i], "name"),
                                                      sim_json_string(caller, "name")))
            return true;
    }
    return false;
}

/* Returns whether the node will use the next call's result after this one. */
static bool is_certain(struct invocation_run *r, const struct script_call *c,
                       enum script_outcome outcome)
{
    if (!r->has_room || c->w->mutant == MUTANT_RUNS_AHEAD)
        return true;
    if (outcome > SCRIPT_DELETE)
        return c->type == WORKER_TYPES_N && !c->is_message && !r->in_batch;
    size_t state_bytes = 2 * c->state.len + sizeof STATE + 2;
    return outcome != SCRIPT_DELETE && (int64_t)state_bytes <= r->room.state &&
           script_room_take(&r->room, troupe_bytes(c->effects.data, c->effects.len));
}

static void put_result(struct invocation_run *r, struct script_call *c, enum script_outcome outcome,
                       enum script_fault fault)
{
    static const char *const keeps[] = {"[\"read\",", "[\"volatile\",", "[\"soon\",",
                                        "[\"durable\",", "[\"delete\","};
    struct json_text *t = &r->results;
    json_text_put_literal(t, t->len == 0 ? "" : ",");
    if (fault != SCRIPT_WELL && c->type == WORKER_SENT)
        keepers_note_failed_handler(c);
    if (fault != SCRIPT_WELL && c->asks_rows)
        member_note_failed_visit(c->w, c->id);
    if (fault == SCRIPT_NO_RESULT) {
        json_text_put_literal(t, "[\"perhaps\",1]");
        return;
    }
    if (outcome == SCRIPT_FAILED || fault == SCRIPT_THROWS) {
        json_text_put_literal(t, "[\"failed\",\"" SCRIPT_FAILURE "\"]");
        return;
    }
    if (outcome == SCRIPT_UNFIT) {
        json_text_put_literal(t, "[\"unfit\",\"the value is too large\"]");
        return;
    }
    if (outcome == SCRIPT_UNAVAILABLE) {
        json_text_put_literal(t, "[\"refused\",\"UNAVAILABLE\",\"a read has failed\"]");
        return;
    }
    if (outcome == SCRIPT_DENIED || outcome == SCRIPT_ROLES) {
        json_text_put_literal(t, outcome == SCRIPT_DENIED
                                     ? arena_printf(t->arena, "[\"denied\",\"%s\"]", c->text)
                                     : arena_printf(t->arena, "[\"read\",%s,null,[]]", c->text));
        return;
    }
    if (outcome == SCRIPT_REFUSED) {
        json_text_put_literal(
            t, arena_printf(t->arena, "[\"refused\",\"ALREADY_EXISTS\",\"%s\"%s%s]", c->text,
                            c->cause == NULL ? "" : ",", c->cause == NULL ? "" : c->cause));
        return;
    }
    if (fault == SCRIPT_BAD_EFFECT)
        script_effect(c, "[\"cast\",\"no_such_kind\",\"1\",\"put\",null]");
    bool changed = c->state.data != r->state.data || c->complaint != NULL;
    r->state = c->state;
    r->writes = c->writes;
    r->complaint = r->complaint != NULL ? r->complaint : c->complaint;
    bool was_in_batch = r->in_batch;
    r->in_batch = r->next_joins && changed && outcome == declared_outcome(r->kind, c);
    json_text_put_literal(t, r->in_batch ? "[\"batched\"," : keeps[outcome]);
    put_bytes(t, script_encode(t->arena, c->reply));
    if (!r->in_batch) {
        c->w->stats.worker_batches += was_in_batch;
        json_text_put_literal(t, changed || was_in_batch ? "," : ",null");
        if (changed || was_in_batch)
            put_state(r, c);
    }
    json_text_put_literal(t, ",[");
    put_bytes(t, troupe_bytes(c->effects.data, c->effects.len));
    json_text_put_literal(t, "]");
    if (r->kind->def == &member_kind && !r->in_batch &&
        (changed || was_in_batch || c->asks_rows || r->state.len == 0))
        member_put_index_rows(t, c->release->edition, r->state);
    json_text_put_literal(t, "]");
}

static void put_note(struct invocation_run *r, const struct script_call *c)
{
    if (c->span[0] != '\0')
        json_text_put_literal(&r->notes,
                              arena_printf(c->arena, "%s[%u,{\"span\":\"%s\"}]",
                                           r->notes.len == 0 ? "],[" : ",", c->index, c->span));
}

static void begin_invocation(struct invocation_run *r, struct arena *arena,
                             struct troupe_bytes state)
{
    struct troupe_bytes complaint = script_complaint(state);
    r->results.arena = r->notes.arena = arena;
    r->state = r->kind->plain_state ? state : script_decode(arena, state);
    if (complaint.len > 0)
        r->complaint = (const char *)arena_copy(arena, complaint).data;
}

enum script_message script_run(struct world *w, const struct release *release,
                               struct troupe_bytes invocation, const struct script_answer *answer,
                               enum script_fault fault, struct json_text *t)
{
    struct arena *arena = t->arena;
    struct json_scan s = enter(invocation, '[');
    uint64_t number = next_number(&s);
    const char *kind = unquote(arena, next_value(&s));
    struct invocation_run r = {.kind = find_kind(kind)};
    const char *id = unquote(arena, next_value(&s));
    begin_invocation(&r, arena, next_value(&s));
    uint64_t version = next_number(&s);
    bool again = troupe_bytes_equal(next_value(&s), troupe_bytes_of("true"));
    struct json_scan calls = enter(next_value(&s), '[');
    struct troupe_bytes bounds = {0};
    struct troupe_bytes room;
    bool has_more = json_scan_next(&s, ']') && json_scan_value(&s, &bounds);
    r.has_room = has_more && json_scan_next(&s, ']') && json_scan_value(&s, &room);
    if (r.has_room) {
        r.room = script_room_read(room);
        json_scan_next(&s, ']'); /* the answers to reads follow the invocation */
    }
    bool has_asked =
        answer != NULL; /* a later read would run the invocation again without the answer */
    struct troupe_bytes call;
    bool ran_all = true;
    for (bool more = json_scan_next(&calls, ']'); more && json_scan_value(&calls, &call);
         answer = NULL) {
        struct script_call c = {.w = w,
                                .arena = arena,
                                .release = release,
                                .kind = kind,
                                .id = id,
                                .version = version,
                                .invocation = number,
                                .again = again,
                                .state = r.state,
                                .answer = answer,
                                .bounds = bounds,
                                .writes = r.writes,
                                .reads = &s,
                                .effects.arena = arena,
                                .question.arena = arena};
        read_call(&c, r.kind, call);
        resolve_caller(&r, &c);
        more = json_scan_next(&calls, ']') && fault != SCRIPT_FEWER;
        r.next_joins = more && next_joins(calls);
        c.near_batch = r.near_batch |= r.next_joins;
        if (again && w->mutant == MUTANT_INVOCATION_KEPT && r.kind->def == script_kinds[0].def)
            r.kind->run(&c); /* the run that was not answered has left its change */
        enum script_outcome outcome =
            r.kind->def->policy != NULL ? script_run_with_policy(r.kind, &c) : r.kind->run(&c);
        r.awaits_parent[c.index] = outcome == SCRIPT_DENIED && c.text[0] != '\0';
        bool reads = c.waits_for_read;
        if (c.has_also || (more && next_would_overtake(&r, calls)) ||
            (outcome != SCRIPT_WAITS && !is_certain(&r, &c, outcome))) {
            ran_all = !more;
            more = r.next_joins = false;
        }
        if (outcome != SCRIPT_WAITS) {
            put_result(&r, &c, outcome, more ? SCRIPT_WELL : fault);
            put_note(&r, &c);
        } else if (r.results.len > 0 && (!reads || (has_asked && !r.in_batch))) {
            ran_all = false;
            json_text_put_literal(&r.results, ",[\"omitted\"]");
            break; /* the node asks anew for this call, which is then the first */
        } else {
            json_text_put_literal(t,
                                  arena_printf(arena, "{\"%s\":[[%" PRIu64 ",%" PRIu64 ",%.*s]]}",
                                               reads ? "read" : "call", number, number,
                                               (int)c.question.len, c.question.data));
            return reads ? SCRIPT_SENDS_READ : SCRIPT_SENDS_CALL;
        }
    }
    json_text_put_literal(t, arena_printf(arena, "{\"done\":[[%" PRIu64 ",[", number));
    put_bytes(t, troupe_bytes(r.results.data, r.results.len));
    if (fault == SCRIPT_MORE && ran_all) /* else the node would take it for the next call's */
        json_text_put_literal(t, ",[\"delete\",null,null,[]]");
    put_bytes(t, troupe_bytes(r.notes.data, r.notes.len));
    json_text_put_literal(t, "]]]}");
    return SCRIPT_SENDS_DONE;
}
