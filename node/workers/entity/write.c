/* Writes one invocation of the message `do` (docs/reference/worker-protocol.md): what the worker is
 * asked. */
#include "common/base/utf8.h"
#include "node/access/entity/guard.h"
#include "node/entities/dedup/scope.h"
#include "node/entities/persist/deletion.h"
#include "node/entities/run/provenance.h"
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/tasks/record.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/entries.h"
#include "node/workers/entity/invocation.h"

enum { INVOCATION_BYTES = 256 << 10 /* no call is added to an invocation that has so many */ };

/* Of durable sends, only the sender's call is one for a worker. */
static bool is_for_worker(const struct message *m)
{
    bool calls = m->type == MESSAGE_REQUEST || m->type == MESSAGE_CALL ||
                 (m->type == MESSAGE_CAST && !m->sent);
    return calls && !method_is_built_in(m->method);
}

/* ---- the number that is the same each time a call is asked ---- */

/* The keys of a method's own calls derive from the number. Unless it is bound to the caller, a
 * caller can choose a request id that gives the number of another user's call. */
uint64_t invocations__draw(struct entities *es, struct message *m)
{
    uint64_t number = invocations__identity(m);
    if (number == 0)
        number = message_random(m) & INVOCATION_RANDOM_MAX;
    else if (scope__binds_call_key(es, m))
        number = invocations__mix(scope__hash(m, number), 0, 0);
    m->random = number != 0 ? number : invocations__mix(effects_random(es->fx), 0, 0);
    m->drawn = true;
    return m->random;
}

static uint64_t number_of_todo(const struct worker_entity *a, enum worker_type type)
{
    return invocations__mix(a->begun, type, a->e->hash);
}

bool invocations__is_todo(const struct worker_entity *a, uint64_t random)
{
    for (unsigned todo = a->todo; todo != 0; todo &= todo - 1) {
        if (random == number_of_todo(a, (enum worker_type)__builtin_ctz(todo)))
            return true;
    }
    return false;
}

/* Timers and reminders bear a number that follows from the call that has set them. */
uint64_t invocations__number(const struct worker_entity *a)
{
    const struct troupe_info *i = a->info;
    if (a->todo != 0)
        return number_of_todo(a, invocations__next_todo(a));
    /* The due time of a task's outcome is not saved, so it differs after a failover. */
    uint64_t due_ms = i->method[0] == '\0' ? i->due_ms : 0;
    return invocations__mix(name_text_hash(troupe_bytes_of(i->name)) ^ a->e->hash, i->tag, due_ms);
}

/* ---- whether a handler may have run before; in doubt, it has ---- */

/* The previous owner's clock may have been ahead by PLAN_CLOCK_STEP_MS. */
static bool is_reminder_again(const struct worker_entity *a)
{
    const struct plans *p = entity__plans(a->e);
    uint64_t until_ms =
        a->es->invocations->again_until_ms[entity__partition_id(a->es, a->e)] + PLAN_CLOCK_STEP_MS;
    if (p == NULL)
        return true;
    const struct plan_task *t = a->info->method[0] == '\0' ? NULL : task_with_tag(p, a->info->tag);
    const struct plan_reminder *r =
        t != NULL ? t->reminder : plans_find_reminder(p, troupe_bytes_of(a->info->name));
    if (r == NULL || r->tag != a->info->tag)
        return true;
    bool is_loaded_outcome = t != NULL && t->version == 0;
    return is_loaded_outcome || r->attempts > 0 || r->not_before_ms != 0 ||
           (a->resumes && r->due_ms <= until_ms);
}

static bool is_info_again(const struct worker_entity *a)
{
    if (a->info->type == TROUPE_INFO_REMINDER)
        return is_reminder_again(a);
    if (a->info->type == TROUPE_INFO_TIMER)
        return a->moved;
    return a->info->type == TROUPE_INFO_SENT && a->resumes;
}

bool invocations__is_first_run(const struct worker_entity *a, uint64_t call)
{
    const struct list *mailbox = &a->e->mailbox;
    if (a->info != NULL && info__is_timed(a->info))
        return a->first_runs != 0 && a->todo == 0 && call == invocations__number(a);
    for (struct list *l = mailbox->next; l != mailbox; l = l->next) {
        const struct message *m = LIST_ENTRY(l, struct message, link);
        if (!invocations__is_in_invocation(a, m))
            break;
        if (m->random == call)
            return (a->first_runs >> (m->invocation - invocations__mark(a, 0)) & 1) != 0;
    }
    return false;
}

/* ---- calls ---- */

/* A value, or null for no bytes. */
static void put_value(struct json_text *t, struct troupe_bytes value)
{
    if (value.len == 0)
        json_text_put_literal(t, "null");
    else
        json_text_put(t, (const char *)value.data, value.len);
}

/* Everything of a call but what else there is to say about it. */
static void begin_call(uint64_t now_ms, struct json_text *t, const char *type, const char *name,
                       struct troupe_bytes request, uint64_t random)
{
    json_text_put_literal(t, "[\"");
    json_text_put_literal(t, type);
    json_text_put_literal(t, "\",");
    json_text_put_string(t, troupe_bytes_of(name));
    json_text_put_literal(t, ",");
    put_value(t, request);
    json_text_put_literal(t, ",");
    json_text_put_uint(t, now_ms);
    json_text_put_literal(t, ",");
    json_text_put_uint(t, random);
    json_text_put_literal(t, ",{");
}

static void put_flag(struct json_text *t, const char *member)
{
    if (!t->is_full && t->data[t->len - 1] != '{')
        json_text_put_literal(t, ",");
    json_text_put_literal(t, member);
}

/* Ends what else there is to say. The caller may follow, then end_call. */
static void end_extra(struct json_text *t, bool again)
{
    if (again)
        put_flag(t, "\"again\":true");
    json_text_put_literal(t, "}");
}

static void end_call(struct json_text *t)
{
    json_text_put_literal(t, "]");
}

static void put_member(struct json_text *t, const char *name, bool first)
{
    json_text_put_literal(t, first ? "\"" : ",\"");
    json_text_put_literal(t, name);
    json_text_put_literal(t, "\":");
}

static uint64_t deadline_ns(const struct message *m)
{
    if (m->type == MESSAGE_REQUEST)
        return m->request->deadline_ns;
    return m->type == MESSAGE_CALL ? ((const struct letter *)(const void *)m)->until_ns : 0;
}

static void put_message(struct entities *es, struct json_text *t, const struct kind *k,
                        const struct message *m, struct troupe_bytes request)
{
    struct troupe_bytes trace = message_trace(m); /* a client's may be anything */
    uint64_t until = deadline_ns(m), now = es->fx->now.mono_ns;
    begin_call(es->fx->now.wall_ms, t, "call", k->def->methods[m->method].name, request, m->random);
    if (until != 0) {
        put_member(t, "left_ms", true);
        json_text_put_uint(t, until > now ? (until - now) / NS_PER_MS : 0);
    }
    if (rpc_trace_is_valid(trace)) {
        put_member(t, "trace", until == 0);
        json_text_put_string(t, trace);
    }
    enum rpc_via via = message_via(m);
    if (via == RPC_VIA_CALL)
        return;
    put_flag(t, "\"via\":");
    json_text_put_string(t, troupe_bytes_of(provenance__via_name(via)));
    if (message_sender(m).len > 0) {
        put_flag(t, "\"sender\":");
        json_text_put_mended(t, message_sender(m));
    }
}

static void put_trace(struct json_text *t, const struct trace_context *trace)
{
    char text[TRACE_BYTES];
    if (trace->relation == TRACE_NONE)
        return;
    put_flag(t, trace->relation == TRACE_LINK ? "\"link\":" : "\"trace\":");
    json_text_put_string(t, trace_format(trace, text));
}

static bool is_json(struct troupe_bytes text, struct troupe_bytes *value)
{
    return utf8_is_valid(text) && json_is_value(text, value);
}

static void put_missed(struct json_text *t, uint64_t missed, bool first)
{
    put_member(t, "missed", first);
    if (missed == TROUPE_MISSED_SOME)
        json_text_put_literal(t, "null");
    else
        json_text_put_uint(t, missed);
}

/* Returns the request of a `sent` call: the rejected message's own request, and the cause. */
static struct troupe_bytes describe_rejected(const struct entities *es, struct arena *arena,
                                             const struct troupe_info *i)
{
    const ProtobufCMessageDescriptor *type, *reply_type;
    struct json_text t = {.arena = arena};
    struct troupe_bytes request = i->request;
    char why[JSON_WHY_BYTES];
    kinds_method_types(es->kinds, troupe_bytes_of(i->kind), troupe_bytes_of(i->method), &type,
                       &reply_type);
    if (type != NULL && json_from_message(arena, type, i->request, true, &request, why) != 0)
        request.len = 0;
    if (request.len > 0 && !is_json(request, &request))
        request.len = 0;
    json_text_put_literal(&t, "{\"request\":");
    put_value(&t, request);
    json_text_put_literal(&t, ",\"cause\":{");
    cause_put_members(&t, &i->cause);
    json_text_put_literal(&t, "}}");
    return troupe_bytes(t.data, t.is_full ? 0 : t.len);
}

static void put_info(struct entities *es, struct json_text *t, const struct troupe_info *i,
                     uint64_t random)
{
    static const struct troupe_bytes none = {0};
    if (i->type == TROUPE_INFO_TIMER) {
        begin_call(es->fx->now.wall_ms, t, "timer", i->name, i->payload, random);
    } else if (i->type == TROUPE_INFO_REMINDER) {
        begin_call(es->fx->now.wall_ms, t, "reminder", i->name, i->payload, random);
        put_member(t, "due_ms", true);
        json_text_put_uint(t, i->due_ms);
        put_missed(t, i->missed, false);
        if (i->method[0] != '\0') {
            put_member(t, "task", false);
            json_text_put_string(t, troupe_bytes_of(i->method));
        }
        if (i->cause.reason != TROUPE_REASON_NONE) {
            json_text_put_literal(t, ",\"cause\":{");
            cause_put_members(t, &i->cause);
            json_text_put_literal(t, "}");
        }
    } else if (i->type == TROUPE_INFO_WATCHERS) {
        begin_call(es->fx->now.wall_ms, t, "watchers", "", i->payload, random);
    } else if (i->type == TROUPE_INFO_EVENT) {
        struct troupe_bytes value;
        begin_call(es->fx->now.wall_ms, t, "event", i->name,
                   is_json(i->payload, &value) ? value : none, random);
        put_missed(t, i->missed, true);
    } else {
        begin_call(es->fx->now.wall_ms, t, "sent", i->method, describe_rejected(es, t->arena, i),
                   random);
        put_member(t, "kind", true);
        json_text_put_string(t, troupe_bytes_of(i->kind));
        put_member(t, "id", false);
        json_text_put_string(t, i->id);
        put_member(t, "status", false);
        json_text_put_string(t, troupe_bytes_of(troupe_status_name((int)i->status)));
        put_member(t, "text", false);
        json_text_put_mended(t, i->payload);
    }
}

/* ---- invocations ---- */

struct writer {
    struct entities *es;
    struct worker_entity *a;
    const struct kind *k;
    struct json_text *t;
    uint64_t time_ms;
    uint32_t n, max;
    const struct message *told; /* the last one whose caller was written in full; NULL: none */
    uint32_t told_at;           /* the place of `told` among the calls */
};

static void next_call(struct writer *w, uint32_t timeout_ms)
{
    json_text_put_literal(w->t, w->n == 0 ? "" : ",");
    w->time_ms += timeout_ms;
    w->n++;
}

static void put_todo(struct writer *w, unsigned todo)
{
    static const enum worker_type types[] = {WORKER_UPGRADE, WORKER_START, WORKER_VIEW};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if ((todo & (1U << types[i])) == 0)
            continue;
        next_call(w, WORKER_TIMEOUT_MS);
        begin_call(w->es->fx->now.wall_ms, w->t, worker_type_names[types[i]], "",
                   troupe_bytes(NULL, 0), number_of_todo(w->a, types[i]));
        end_extra(w->t, false);
        end_call(w->t);
    }
}

/* Returns whether the message can be in the invocation: that can be part of one chain only. */
static bool joins_chain(const struct writer *w, const struct message *m)
{
    uint64_t chain = m->type == MESSAGE_REQUEST ? m->request->rpc->chain : 0;
    if (w->n == 0)
        w->a->chain = chain;
    return chain == w->a->chain;
}

static void mark(const struct writer *w, struct message *m)
{
    invocations__draw(w->es, m);
    m->invocation = invocations__mark(w->a, w->n);
    invocations__keep_trace(w->a, m);
}

/* Writes the caller of the call just begun, or the place of an earlier call that has the same. */
static void put_caller(struct writer *w, const struct message *m)
{
    uint8_t room[BEHALF_BYTES_MAX];
    if (w->told != NULL && invocations__same_caller(w->told, m)) {
        json_text_put_literal(w->t, ",");
        json_text_put_uint(w->t, w->told_at);
        return;
    }
    struct troupe_bytes behalf = message_behalf(m, room);
    if (!behalf_is_identified(behalf))
        return;
    invocations__put_caller(w->t, behalf, message_is_on_behalf(m));
    w->told = m;
    w->told_at = w->n - 1;
}

/* Asks the worker to pass the caller's roles with the calls that the handler makes. */
static void ask_for_roles(const struct writer *w, struct troupe_bytes behalf)
{
    if (guard__wants_roles(w->es, w->k, behalf))
        put_flag(w->t, "\"pass_roles\":true");
}

/* Returns whether later messages have to wait for the result, because this one may go aside. A
 * worker keeps the order only of one caller's calls, and of durable sends. */
static bool may_be_overtaken(const struct writer *w, const struct message *m)
{
    return w->a->declared->parent != NULL && message_via(m) != RPC_VIA_CALL && !m->sent;
}

/* Returns the invocation's last message from the sender of `m`, or NULL. */
static const struct message *previous_of_sender(const struct writer *w, const struct message *m)
{
    uint64_t sender = receiving__origin(m).sender;
    for (const struct list *l = m->link.prev; l != &w->a->e->mailbox; l = l->prev) {
        const struct message *earlier = LIST_ENTRY((uintptr_t)l, struct message, link);
        if (earlier->sent && receiving__origin(earlier).sender == sender)
            return earlier;
    }
    return NULL;
}

/* Returns whether a durable send will find its receipt as it needs it. If its predecessor in the
 * invocation fails, a worker that knows about room ends the invocation. */
static bool is_in_order(const struct writer *w, const struct message *m)
{
    const struct message *previous = previous_of_sender(w, m);
    if (previous == NULL)
        return !receiving__has_answer(w->es, entity__plans(w->a->e), m);
    return w->a->invocation.has_room &&
           receiving__origin(m).after == receiving__origin(previous).sequence &&
           sending__leaves_receipt(w->k, previous->method);
}

/* A duplicate must not reach the worker. Its result would be dropped, but the handler's `ask` calls
 * and external side effects would remain. */
static bool is_duplicate(const struct writer *w, const struct message *m)
{
    return m->sent ? !is_in_order(w, m) : dedup_call__has_answer(w->es, w->a->e, m);
}

/* A call that joins a batch adds no state to the answer, so the state does not count for it. */
static bool has_room(const struct writer *w, size_t payload_bytes, bool joins)
{
    if (w->n >= w->max)
        return false;
    return w->n == 0 || w->t->len <= INVOCATION_BYTES ||
           (joins && w->t->len + payload_bytes <= INVOCATION_BYTES + w->a->state.len);
}

/* Returns whether later calls would build on a result that the node may refuse, although the worker
 * cannot know that. */
static bool is_uncertain(const struct writer *w, const struct message *m)
{
    return invocations__holds_start(w->a) &&
           (w->k->def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
}

/* The test kit runs the invocation of a repeatable call twice, so no other call may be in it. */
static bool travels_alone(const struct writer *w, const struct message *m)
{
    return w->es->watch != NULL && kind_worker_method(w->k, m->method)->repeatable;
}

/* If the node rejects a batch, it drops the later results, too, and their methods run again. */
static bool must_not_follow(const struct writer *w, const struct message *m)
{
    return w->a->joins != 0 && !kind_worker_method(w->k, m->method)->repeatable;
}

/* Returns whether later calls may follow one that could use `also`. A worker that keeps to its room
 * ends the invocation if the call does. So the refusals of a sold-out sale share their invocations.
 */
static bool is_left_to_worker(const struct writer *w, const struct message *m)
{
    return w->a->invocation.has_room && w->a->joins == 0 && !w->a->e->in_transaction &&
           !locks__is_transaction(w->es, m) && !tables_out__may_transact(w->es, m);
}

/* Only the worker knows the defaults, so it has to say whether the handler has changed them. */
static void put_absence(const struct writer *w, const struct message *m)
{
    if (w->a->state.len == 0 && deletion__needs_change(w->a->e, m))
        put_flag(w->t, "\"absent\":true");
}

/* Messages, up to the first one that the node answers by itself, or whose payload is no JSON. */
static void put_messages(struct writer *w)
{
    struct list *mailbox = &w->a->e->mailbox;
    uint32_t allowance = w->a->e->slowed ? backlog__allowance(w->es, w->a->e) : UINT32_MAX;
    for (struct list *l = mailbox->next; l != mailbox; l = l->next) {
        struct message *m = LIST_ENTRY(l, struct message, link);
        struct troupe_bytes payload = message_payload(m), request = payload;
        if (!is_for_worker(m) ||
            (w->a->e->table_backed && !tables_in__lets_run(w->es, w->a->e, m)) ||
            is_duplicate(w, m) || !invocations__may_run(w->es, m) || !joins_chain(w, m))
            return;
        enum rule_verdict access =
            guard__applies(w->k, m) ? guard__screen_ahead(w->es, w->a->e, m) : RULE_ALLOWS;
        if (access == RULE_DENIES || !locks__may_send(w->es, m))
            return;
        if (w->a->e->slowed && backlog__slows(w->es, m) && allowance-- == 0)
            return;
        bool may_transact = w->a->e->in_transaction || locks__may_be_transaction(w->es, m);
        bool is_last = may_transact && !is_left_to_worker(w, m);
        const struct message *previous =
            l->prev == mailbox ? NULL : LIST_ENTRY(l->prev, struct message, link);
        bool joins = previous != NULL && !may_transact &&
                     !locks__may_be_transaction(w->es, previous) &&
                     invocations__may_batch(w->a, previous, m);
        bool is_alone = travels_alone(w, m);
        if (!has_room(w, payload.len, joins) || (is_alone && w->n > 0) || must_not_follow(w, m))
            return;
        if (payload.len > 0 && !is_json(payload, &request)) {
            m->invocation = INVOCATION_STRANGE;
            return;
        }
        bool again = m->starts_n > 0 || invocations__may_be_repeat(m);
        if (again && invocations__earlier_attempt(w->a, m) != NULL)
            return; /* the result of that attempt may make this one a duplicate */
        mark(w, m);
        w->a->first_runs |= again ? 0 : UINT64_C(1) << w->n;
        m->starts_n += m->starts_n < UINT8_MAX;
        m->started_at = message_ticks(w->es->fx->now.mono_ns);
        next_call(w, kind_worker_method(w->k, m->method)->timeout_ms);
        put_message(w->es, w->t, w->k, m, request);
        if (joins) {
            w->a->joins |= UINT64_C(1) << (w->n - 1);
            put_flag(w->t, "\"joins\":true");
        }
        if (is_last && locks__is_transaction(w->es, m)) {
            const struct participant *p = message_participant(m);
            w->a->transaction_call = m->random;
            w->a->participates_in = p == NULL ? 0 : p->identity;
            put_flag(w->t, "\"transaction\":true");
        }
        put_absence(w, m);
        if (m->sent && w->a->invocation.has_room)
            put_flag(w->t, "\"message\":true");
        if (access == RULE_NEEDS_ROLES) {
            put_flag(w->t, "\"access\":");
            guard__put_access(w->a, m, w->t);
            is_last |= may_be_overtaken(w, m);
        }
        if (w->k->is_protected) {
            uint8_t room[BEHALF_BYTES_MAX];
            ask_for_roles(w, message_behalf(m, room));
        }
        end_extra(w->t, again);
        if (message_has_caller(m))
            put_caller(w, m);
        end_call(w->t);
        if (is_last) /* later calls would build on a state that may be rolled back */
            return;
        if (is_alone || is_uncertain(w, m))
            return;
    }
}

/* Writes the first message if it is a call of $roles, which no other message follows. */
static bool put_roles(struct writer *w)
{
    const struct list *mailbox = &w->a->e->mailbox;
    struct message *m =
        list_is_empty(mailbox) ? NULL : LIST_ENTRY(mailbox->next, struct message, link);
    if (m == NULL || m->method != METHOD_ROLES || w->k->def->policy == NULL)
        return false;
    mark(w, m);
    next_call(w, WORKER_TIMEOUT_MS);
    begin_call(w->es->fx->now.wall_ms, w->t, "roles", "", roles__callers_json(m, w->t->arena),
               m->random);
    end_extra(w->t, false);
    end_call(w->t);
    return true;
}

/* Writes what a first message of $index needs: `upgrade` or else `index`, but never `start`. */
static bool put_visit(struct writer *w)
{
    const struct list *mailbox = &w->a->e->mailbox;
    struct message *m =
        list_is_empty(mailbox) ? NULL : LIST_ENTRY(mailbox->next, struct message, link);
    if (m == NULL || m->method != METHOD_INDEX || w->a->info != NULL || w->k->def->indexes_n == 0)
        return false;
    put_todo(w, w->a->todo & 1U << WORKER_UPGRADE);
    w->a->skips_todo = w->n == 0;
    if (w->n > 0)
        return true;
    mark(w, m);
    next_call(w, WORKER_TIMEOUT_MS);
    begin_call(w->es->fx->now.wall_ms, w->t, "index", "", troupe_bytes(NULL, 0), m->random);
    end_extra(w->t, false);
    end_call(w->t);
    return true;
}

/* An event, or word of a send that was given up, is a message, too: the first one. */
static void put_found(struct writer *w)
{
    const struct list *mailbox = &w->a->e->mailbox;
    uint64_t random = invocations__number(w->a);
    if (!info__is_timed(w->a->info)) {
        if (list_is_empty(mailbox))
            return;
        struct message *m = LIST_ENTRY(mailbox->next, struct message, link);
        mark(w, m);
        random = m->random;
    }
    next_call(w, WORKER_TIMEOUT_MS);
    put_info(w->es, w->t, w->a->info, random);
    put_trace(w->t, &w->a->origin->trace);
    put_absence(w, NULL);
    if (invocations__names_transaction(w->k, w->a->info)) {
        w->a->transaction_call = random;
        put_flag(w->t, "\"transaction\":true");
    }
    ask_for_roles(w, w->a->origin->behalf);
    bool again = is_info_again(w->a);
    w->a->first_runs |= again ? 0 : UINT64_C(1) << (w->n - 1);
    end_extra(w->t, again);
    if (behalf_is_identified(w->a->origin->behalf))
        invocations__put_caller(w->t, w->a->origin->behalf, true);
    end_call(w->t);
}

/* Returns whether a worker may have run what is asked, without a result that the node has used.
 * Workers guard such a run against hanging, which is slow. A restarted transaction's method has
 * returned before, so only its call has `again`. */
static bool is_again(const struct worker_entity *a)
{
    const struct list *mailbox = &a->e->mailbox;
    if (a->invocation.again || a->info != NULL || a->todo != 0 || list_is_empty(mailbox) ||
        invocations__is_offering(a))
        return a->invocation.again;
    const struct message *first = LIST_ENTRY(mailbox->next, struct message, link);
    return first->invocation != 0 && first->restarts_n == 0;
}

/* From the kind on to the list of calls. */
static void put_entity(const struct writer *w, struct troupe_bytes state, uint32_t version)
{
    const struct entity *e = w->a->e;
    json_text_put_literal(w->t, "\"");
    json_text_put_literal(w->t, w->k->def->name);
    json_text_put_literal(w->t, "\",");
    json_text_put_string(w->t, troupe_bytes(e->id, e->id_len));
    json_text_put_literal(w->t, ",");
    put_value(w->t, state);
    json_text_put_literal(w->t, ",");
    json_text_put_uint(w->t, version);
    json_text_put_literal(w->t, is_again(w->a) ? ",true,[" : ",false,[");
}

static void put_offer(struct writer *w)
{
    struct invocation_offer o;
    invocations__tell_offer(w->a, &o);
    put_entity(w, o.state, o.version);
    for (uint32_t i = 0; i < o.calls_n; i++) {
        next_call(w, WORKER_TIMEOUT_MS);
        begin_call(o.now_ms, w->t, worker_type_names[o.calls[i].type], "", o.calls[i].request,
                   o.calls[i].random);
        end_extra(w->t, false);
        end_call(w->t);
    }
}

static void put_own(struct writer *w)
{
    bool again = is_again(w->a);
    put_entity(w, w->a->state, w->a->version);
    if (w->k->is_indexed && put_visit(w))
        return;
    w->a->skips_todo = w->a->todo != 0 && w->a->info == NULL && guard__delays_start(w->a);
    if (!w->a->skips_todo)
        put_todo(w, w->a->todo);
    if (w->a->info != NULL)
        put_found(w);
    else if (!put_roles(w) && !w->a->skips_todo)
        put_messages(w);
    if (again)
        w->a->first_runs = 0;
}

bool invocations__write(void *entities, struct invocation *r, struct json_text *t,
                        uint64_t *time_ms)
{
    struct entities *es = entities;
    struct worker_entity *a = LIST_ENTRY(r, struct worker_entity, invocation);
    struct writer w = {.es = es,
                       .a = a,
                       .k = &es->kinds->all[a->e->kind],
                       .t = t,
                       .max = r->single_n > 0 ? 1 : a->offer_n};
    invocations__forget_detached(a);
    invocations__forget_traces(a);
    if (a->asks != NULL) /* a repeated handler asks again */
        invocations__forget_asks(a);
    if (a->revision != w.k->revision || w.k->paused ||
        (a->e->in_transaction && !locks__admits_next(es, a->e))) { /* since it was queued */
        invocations__want(es, a->e);
        return false;
    }
    a->asked = ++es->invocations->written_n;
    a->chain = a->joins = a->first_runs = a->transaction_call = a->participates_in = 0;
    a->taken_n = 0;
    a->backlog_limit = 0;
    if (invocations__is_offering(a))
        put_offer(&w);
    else
        put_own(&w);
    json_text_put_literal(t, "]");
    if (a->declared->kind.collections_n > 0)
        invocations__put_bounds(a, t);
    if (w.n > 1 && r->has_room && !invocations__is_offering(a)) {
        json_text_put_literal(t, a->declared->kind.collections_n > 0 ? "" : ",null");
        invocations__put_room(a, t);
    }
    r->calls_n = (uint8_t)w.n;
    *time_ms = w.time_ms;
    if (w.n == 0) /* the callers have given up */
        invocations__want(es, a->e);
    return w.n > 0;
}
