/* A transaction's calls: which may be part of it, and how they reach an entity on this node. */
#include <stdio.h>
#include <stdlib.h>

#include "node/access/access.h"
#include "node/kinds/internal.h"
#include "node/transactions/transactions_impl.h"
#include "proto/json/json.h"

enum { CHUNK_BYTES = 4096 };

/* ---- transactions ---- */

static void let_go(struct message *m)
{
    struct transaction *t = m->kept_in;
    t->m = NULL;
    t->has_letter = false;
    m->waiter = NULL;
}

static const char *late_entity(const struct message *m)
{
    const struct transaction *t = m->kept_in;
    for (uint32_t i = 0; t->refuser == NULL && i < t->parts_n; i++) {
        const struct part *part = t->parts[i];
        if (part->place == PART_ASKED || part->p.state == PARTICIPANT_WAITING || part == t->awaited)
            return part__name(part);
    }
    return NULL;
}

static const struct waiter waiter = {
    .let_go = let_go, .what = KEPT_FOR_COMMIT, .late_entity = late_entity};

static void keep_message(struct transaction *t, struct message *m)
{
    INVARIANT(m->waiter == NULL);
    if (m->born_ms == 0) {
        m->born_ms = t->born_ms;
        m->waits_since_ms = wait_clock_ms(t->ts);
    }
    t->m = m;
    t->has_letter = m->type != MESSAGE_REQUEST;
    t->born_ms = m->born_ms;
    t->restarts_n = m->restarts_n;
    t->alone = (m->transaction & MESSAGE_ALONE) != 0;
    t->apart = (m->transaction & MESSAGE_APART) != 0;
    if (rpc_trace_is_valid(message_trace(m)))
        t->trace = arena_copy(&t->arena, message_trace(m));
    if (t->trace.data == NULL)
        t->trace.len = 0;
    m->waiter = &waiter;
    m->kept_in = t;
}

struct transaction *transaction__new(struct transactions *ts, enum transaction_origin origin,
                                     struct message *m, struct troupe_bytes coordinator)
{
    struct transaction *t = calloc(1, sizeof *t);
    if (t == NULL)
        return NULL;
    list_init(&t->link);
    list_init(&t->line_link);
    arena_init(&t->arena, CHUNK_BYTES, 0);
    t->coordinator = (const char *)arena_copy(&t->arena, coordinator).data;
    if (t->coordinator == NULL) {
        transaction__free(t);
        return NULL;
    }
    t->ts = ts;
    t->origin = (uint8_t)origin;
    t->born_ms = age_clock_ms(ts) | 1;
    t->identity = t->rank = effects_random(ts->fx);
    t->began_ns = now_ns(ts);
    t->until_ns = t->began_ns + AGREE_MS * NS_PER_MS;
    if (m != NULL)
        keep_message(t, m);
    list_push(&ts->running, &t->link);
    ts->in_use = true;
    return t;
}

struct message *transaction__take_message(struct transaction *t)
{
    struct message *m = t->m;
    if (m != NULL)
        let_go(m);
    return m;
}

void transaction__free(struct transaction *t)
{
    INVARIANT(t->m == NULL);
    admission__forget(t);
    if (t->wait_queue != NULL)
        wait_queue_release(t->ts->entities, t->wait_queue);
    for (uint32_t i = 0; i < t->parts_n; i++) {
        INVARIANT(t->parts[i]->p.lock == NULL && t->parts[i]->request == NULL);
        list_remove(&t->parts[i]->p.news);
    }
    list_remove(&t->link);
    arena_close(&t->arena);
    free(t);
}

/* ---- parts ---- */

static const char *name_of(struct arena *arena, const struct rpc_call *call)
{
    const char *name =
        arena_printf(arena, "%.*s/%.*s", (int)call->kind.len, (const char *)call->kind.data,
                     (int)call->id.len, (const char *)call->id.data);
    return name == NULL ? "an entity" : name;
}

const char *part__name(const struct part *part)
{
    return name_of(&part->t->arena, &part->call);
}

bool part__is_running(const struct part *part)
{
    return part->place == PART_LOCAL ? participant_is_running(part->t->ts->entities, &part->p)
                                     : part->was_running;
}

uint32_t part__waited_ms(const struct part *part)
{
    if (part->place != PART_LOCAL)
        return part->waited_ms;
    uint64_t started_ns = participant_started_ns(part->t->ts->entities, &part->p);
    return started_ns > part->sent_ns ? (uint32_t)((started_ns - part->sent_ns) / NS_PER_MS) : 0;
}

static struct part *refuse(struct transaction *t, enum troupe_status status, const char *text)
{
    t->error = node_error(status, text == NULL ? TRANSACTION_NO_MEMORY : text);
    return NULL;
}

static bool has_entity(const struct transaction *t, const struct rpc_call *call, uint64_t hash)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct part *part = t->parts[i];
        if (part->hash == hash && troupe_bytes_equal(part->call.kind, call->kind) &&
            troupe_bytes_equal(part->call.id, call->id))
            return true;
    }
    return false;
}

/* Returns access_query.since_ns for a call. All attempts share it, so that a later one can deny. */
static uint64_t access_time(struct transaction *t)
{
    struct access *access = t->ts->entities->access;
    if (t->m != NULL)
        return access_time_of_message(access, t->m);
    int32_t age_ms = (int32_t)(age_clock_ms(t->ts) - t->born_ms);
    uint64_t time_ns = access_now(access), age_ns = age_ms > 0 ? (uint64_t)age_ms * NS_PER_MS : 0;
    return age_ns < time_ns ? time_ns - age_ns : 0;
}

struct part *transaction__add(struct transaction *t, const struct rpc_call *call, bool direct)
{
    const char *why;
    if (name_check_kind(call->kind, &why) != 0 || name_check_id(call->id, &why) != 0)
        return refuse(t, TROUPE_INVALID_ARGUMENT, why);
    uint64_t hash = name_hash(call->kind, call->id);
    if (has_entity(t, call, hash))
        return refuse(t, TROUPE_INVALID_ARGUMENT,
                      arena_printf(&t->arena,
                                   "%s is in the transaction twice; an entity can take part only "
                                   "once, so combine its calls in one method",
                                   name_of(&t->arena, call)));
    if (t->parts_n == RPC_TRANSACTION_CALLS_MAX)
        return refuse(t, TROUPE_RESOURCE_EXHAUSTED, TRANSACTION_TOO_LARGE);
    struct part *part = arena_calloc(&t->arena, 1, sizeof *part);
    if (part == NULL)
        return refuse(t, TROUPE_RESOURCE_EXHAUSTED, NULL);
    participant_init(&part->p, t->ts->entities, &t->arena);
    part->p.coordinator = t->coordinator;
    part->p.is_first = t->parts_n == 0 && t->origin != FROM_PEER;
    part->p.is_direct = direct;
    part->p.access_ns = access_time(t);
    part->p.is_reader = kinds_is_read(t->ts->kinds, call->kind, call->method);
    part->p.again = t->again;
    part->p.alone = t->alone;
    part->p.identity = t->identity;
    part->t = t;
    part->call = *call;
    part->hash = hash;
    part->sent_ns = now_ns(t->ts);
    t->parts[t->parts_n++] = part;
    return part;
}

struct troupe_bytes calls__encode(struct arena *arena, struct rpc_call *calls, size_t n)
{
    const struct rpc_request request = {.calls = calls, .calls_n = n};
    uint8_t *out = arena_alloc(arena, rpc_request_size(&request));
    return troupe_bytes(out, out == NULL ? 0 : rpc_request_encode(&request, out));
}

/* ---- on this node ---- */

static bool fail(struct part *part, enum troupe_status status, const char *text)
{
    participant_fail(&part->p, status == TROUPE_OK ? PARTICIPANT_UNAVAILABLE : PARTICIPANT_REFUSED,
                     node_error(status, text));
    return false;
}

/* During a deploy, another node may have the kind or method, or this one may get it soon. */
static bool fail_unknown(struct part *part, const struct kind *k)
{
    const struct kinds *kinds = part->t->ts->kinds;
    char why[KINDS_WHY_BYTES];
    if (kinds->mixed.interfaces_differ || (k == NULL && kinds_has_somebody(kinds, part->call.kind)))
        return fail(part, TROUPE_OK, "");
    if (k == NULL)
        return fail(part, TROUPE_NOT_FOUND, "there is no such kind");
    kind_explain_no_method(k, part->call.method, why);
    return fail(part, TROUPE_UNIMPLEMENTED, why);
}

static bool convert_request(struct part *part, struct rpc_call *call)
{
    const ProtobufCMessageDescriptor *type;
    char why[JSON_WHY_BYTES], text[JSON_WHY_BYTES + 16];
    kinds_method_types(part->t->ts->kinds, call->kind, call->method, &type, &part->reply_type);
    if (type == NULL) {
        bool is_empty =
            call->payload.len == 0 || troupe_bytes_equal(call->payload, troupe_bytes_of("{}"));
        call->payload = troupe_bytes(NULL, 0);
        return is_empty ||
               fail(part, TROUPE_INVALID_ARGUMENT, "the method takes no JSON payload: omit it");
    }
    if (json_to_message(&part->t->arena, type, call->payload, &call->payload, why) == 0)
        return true;
    snprintf(text, sizeof text, "payload: %s", why);
    return fail(part, TROUPE_INVALID_ARGUMENT, text);
}

bool part__resolve(struct part *part, struct rpc_call *call)
{
    const struct kind *k = kinds_named(part->t->ts->kinds, part->call.kind);
    int method = k == NULL || part->call.method.len == 0 ? -1 : kind_method(k, part->call.method);
    char why[KINDS_WHY_BYTES];
    part->place = PART_LOCAL;
    *call = part->call;
    if (method < 0 || k->removed)
        return fail_unknown(part, k == NULL || k->removed ? NULL : k);
    if (!k->open)
        return fail(part, TROUPE_OK, "");
    if (method_is_built_in(method) && method != METHOD_GET)
        return fail(part, TROUPE_INVALID_ARGUMENT,
                    "a transaction can call only a kind's own methods, and $get");
    if (part->p.is_direct && !method_is_built_in(method) &&
        (k->def->methods[method].flags & TROUPE_METHOD_INTERNAL) != 0) {
        snprintf(why, sizeof why, INTERNAL_METHOD_REFUSAL, k->def->methods[method].name,
                 k->def->name);
        return fail(part, TROUPE_PERMISSION_DENIED, why);
    }
    if (part->p.must_read && !method_is_built_in(method) &&
        (k->def->methods[method].flags & TROUPE_METHOD_READ) == 0)
        return fail(part, TROUPE_PERMISSION_DENIED,
                    "the method writes, and the ACL allows the caller only to read");
    return call->format != RPC_JSON || convert_request(part, call);
}

void part__run_here(struct part *part)
{
    const struct transactions *ts = part->t->ts;
    struct rpc_call call;
    part->place = PART_LOCAL;
    if (ts->self->phase != RUNTIME_SERVING ||
        !ownership_is_owned(ts->ownership, name_partition(part->hash, ts->self->partition_bits)))
        fail(part, TROUPE_OK, "");
    else if (part__resolve(part, &call))
        participant_call(ts->entities, &part->p, &call);
}

bool part__convert_reply(struct part *part)
{
    const ProtobufCMessageDescriptor *type = part->reply_type;
    struct troupe_bytes *reply = &part->p.reply;
    char why[JSON_WHY_BYTES], text[JSON_WHY_BYTES + 48];
    part->reply_type = NULL;
    if (type == NULL || json_from_message(&part->t->arena, type, *reply, true, reply, why) == 0)
        return true;
    snprintf(text, sizeof text, "its reply cannot be written as JSON: %s", why);
    return fail(part, TROUPE_INTERNAL, text);
}
