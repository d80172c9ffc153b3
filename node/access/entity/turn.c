/* Decides a message in its entity's turn.
 *
 * A method's call is checked against the own roles of the current state, here or in the worker.
 * Only inherited roles come from the cache. A call never waits for them in the mailbox or under a
 * lock, because the parent may be calling this entity. */
#include <stdlib.h>

#include "node/access/entity/guard.h"
#include "node/entities/run/results.h"
#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"

/* ---- the cache ---- */

/* Returns a query about the entity itself, whose caller may be in `room`. */
static struct access_query query_for(struct entities *es, struct message *m,
                                     uint8_t room[BEHALF_BYTES_MAX])
{
    const struct participant *p = message_participant(m);
    return (struct access_query){.kind = es->kinds->all[m->kind].name,
                                 .id = message_id(m),
                                 .caller = message_behalf(m, room),
                                 .since_ns = p != NULL ? p->access_ns
                                                       : access_time_of_message(es->access, m)};
}

static struct access_query query_for_parent(struct entities *es, struct message *m,
                                            const char *kind, struct troupe_bytes id,
                                            uint8_t room[BEHALF_BYTES_MAX])
{
    struct access_query q = query_for(es, m, room);
    q.kind = troupe_bytes_of(kind);
    q.id = id;
    q.child = m->hash;
    return q;
}

/* Takes the message out of its turn. A transaction gives up its locks, and begins again later. */
static enum guard_step step_aside(struct troupe_ctx *ctx, const struct access_query *q,
                                  enum access_verdict verdict)
{
    struct entities *es = ctx->es;
    struct message *m = ctx->m;
    struct participant *p = message_participant(m);
    breaker__not_tried(es, ctx->e);
    if (verdict == ACCESS_FAILED) {
        message_decline(es->calls, m, TROUPE_UNAVAILABLE, ACCESS_UNKNOWN_ROLES);
    } else if (p != NULL) {
        participant__drop_letter(es, p);
        participant_tell(p, PARTICIPANT_UNAVAILABLE);
    } else if (!m->detached) {
        guard__wait(es, m, q, guard__rule(ctx->kind, m));
    }
    context__close(ctx);
    if (ctx->e->in_transaction)
        lock_offer(es, entity__lock(ctx->e));
    return GUARD_TAKEN;
}

static enum guard_step check_cached(struct troupe_ctx *ctx, const struct access_query *q)
{
    enum access_verdict verdict =
        access_check_roles(ctx->es->access, q, guard__rule(ctx->kind, ctx->m));
    if (verdict == ACCESS_ALLOWED)
        return GUARD_RUN;
    return verdict == ACCESS_DENIED ? GUARD_DENY : step_aside(ctx, q, verdict);
}

/* ---- kinds in C ---- */

static enum guard_step check_in_plugin(struct troupe_ctx *ctx)
{
    struct own_roles own;
    roles__evaluate(ctx->es, ctx->e, context__behalf(ctx), &own);
    if (rule_lists_any(guard__rule(ctx->kind, ctx->m), own.list))
        return GUARD_RUN;
    const struct access_query q =
        query_for_parent(ctx->es, ctx->m, own.parent_kind,
                         troupe_bytes(own.parent_id, own.parent_id_len), ctx->caller_room);
    return check_cached(ctx, &q);
}

/* ---- kinds in a worker ---- */

void guard__put_access(const struct worker_entity *a, struct message *m, struct json_text *t)
{
    uint8_t room[BEHALF_BYTES_MAX];
    enum access_verdict verdict = ACCESS_PENDING;
    if (a->parent.len > 0) {
        struct access_query q = query_for_parent(a->es, m, a->declared->parent, a->parent, room);
        q.only_cached = true; /* the caller's own roles may suffice */
        verdict =
            access_check_roles(a->es->access, &q, guard__rule(&a->es->kinds->all[m->kind], m));
    }
    if (verdict == ACCESS_PENDING) {
        json_text_put_literal(t, "true");
        return;
    }
    json_text_put_literal(t, "[");
    json_text_put_string(t, a->parent);
    json_text_put_literal(t, verdict == ACCESS_ALLOWED ? ",true]" : ",false]");
}

/* Returns false if out of memory. */
static bool note_parent(struct worker_entity *a, struct troupe_bytes id)
{
    uint8_t *copy = realloc((void *)(uintptr_t)a->parent.data, id.len);
    if (copy != NULL)
        a->parent = troupe_bytes(memcpy(copy, id.data, id.len), id.len);
    return copy != NULL;
}

/* Handles the result `denied`, which is final unless it names a parent. */
static enum guard_step check_denied(struct troupe_ctx *ctx, struct worker_entity *a)
{
    struct message *m = ctx->m;
    const char *why;
    m->starts_n -= m->starts_n > 0; /* the handler has not run */
    m->invocation = 0;
    invocations__note_caught(ctx, a->result);
    if (name_check_id(a->result->text, &why) != 0)
        return GUARD_DENY;
    enum rule_verdict by_name = guard__screen(ctx->es, ctx->e, m);
    bool has_reloaded = a->revision != ctx->kind->revision;
    if (by_name == RULE_DENIES || (by_name == RULE_ALLOWS && !has_reloaded) ||
        !message_has_caller(m))
        return GUARD_DENY;
    const struct access_query q =
        query_for_parent(ctx->es, m, a->declared->parent, a->result->text, ctx->caller_room);
    enum access_verdict verdict =
        note_parent(a, q.id) ? access_check_roles(ctx->es->access, &q, guard__rule(ctx->kind, m))
                             : ACCESS_FAILED;
    if (verdict == ACCESS_DENIED && !has_reloaded)
        return GUARD_DENY;
    a->result = NULL;
    /* The call goes to the worker again. Only a participant's has no later results in its way. */
    if (verdict == ACCESS_ALLOWED && message_participant(m) != NULL)
        return GUARD_RUN;
    return step_aside(ctx, &q, verdict);
}

static bool awaits_start(const struct worker_entity *a)
{
    return (a->todo & 1U << WORKER_START) != 0;
}

bool guard__delays_start(const struct worker_entity *a)
{
    const struct entity *e = a->e;
    const struct kind *k = &a->es->kinds->all[e->kind];
    if (!k->is_protected || !awaits_start(a) || !e->absent || a->state.len > 0 ||
        entity__plans(e) != NULL || (e->extra != NULL && e->extra->timers_n > 0))
        return false;
    if (list_is_empty(&e->mailbox))
        return true;
    const struct message *m = LIST_ENTRY(e->mailbox.next, struct message, link);
    const struct participant *p = message_participant(m);
    if (m->type == MESSAGE_REQUEST &&
        (m->method == METHOD_ROLES || m->method == METHOD_TRANSACTION))
        return true;
    return (p != NULL && p->only_loads) ||
           (!m->may_start && guard__screen(a->es, e, m) != RULE_ALLOWS);
}

/* ---- all kinds ---- */

/* Checks all roles in the cache: for a built-in method, or before a worker's `start` or a take. */
static enum guard_step check_without_state(struct troupe_ctx *ctx)
{
    const struct access_query q = query_for(ctx->es, ctx->m, ctx->caller_room);
    enum guard_step step = check_cached(ctx, &q);
    if (step == GUARD_RUN)
        ctx->m->may_start = true;
    return step;
}

static enum guard_step check(struct troupe_ctx *ctx, struct worker_entity *a)
{
    const struct message *m = ctx->m;
    bool goes_to_worker = a != NULL && !method_is_built_in(m->method);
    if (goes_to_worker && a->result != NULL)
        return a->result->denied ? check_denied(ctx, a) : GUARD_RUN;
    if (goes_to_worker &&
        !invocations__may_run(ctx->es, m)) /* invocations__turn_away has the reason */
        return GUARD_RUN;
    enum rule_verdict verdict = guard__screen(ctx->es, ctx->e, m);
    if (verdict != RULE_NEEDS_ROLES)
        return verdict == RULE_ALLOWS ? GUARD_RUN : GUARD_DENY;
    if (goes_to_worker)
        return awaits_start(a) ? check_without_state(ctx) : GUARD_RUN;
    return method_is_built_in(m->method) ? check_without_state(ctx) : check_in_plugin(ctx);
}

/* Returns an admitted message to the mailbox if a delayed `start` has to run first. */
static enum guard_step after_start(struct troupe_ctx *ctx, enum guard_step step)
{
    const struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    if (step != GUARD_RUN || a == NULL || !awaits_start(a))
        return step;
    handler__conclude(ctx, OUTCOME_NEEDS_WORKER);
    return GUARD_TAKEN;
}

enum guard_step guard__check(struct troupe_ctx *ctx)
{
    struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    const struct message *m = ctx->m;
    struct participant *p = message_participant(m);
    if (p != NULL && p->is_direct && (m->access & ACCESS_BYPASS) == 0 &&
        !method_is_built_in(m->method))
        p->must_read |= (ctx->kind->def->methods[m->method].flags & TROUPE_METHOD_TRANSACTION) == 0;
    bool reads_state = m->method == METHOD_VIEW || m->method == METHOD_GET;
    enum guard_step step = check(ctx, a); /* may free the message */
    return reads_state ? after_start(ctx, step) : step;
}

bool guard__admits_take(struct entities *es, struct entity *e, struct message *m)
{
    const struct kind *k = &es->kinds->all[e->kind];
    struct troupe_ctx ctx;
    if (!guard__applies(k, m) || method_is_built_in(m->method))
        return true;
    enum rule_verdict verdict = m->may_start ? RULE_ALLOWS : guard__screen(es, e, m);
    enum guard_step step = verdict == RULE_ALLOWS ? GUARD_RUN : GUARD_DENY;
    context__open(&ctx, es, e, m);
    if (verdict == RULE_NEEDS_ROLES)
        step = check_without_state(&ctx);
    return guard__settle(&ctx, after_start(&ctx, step));
}

bool guard__settle(struct troupe_ctx *ctx, enum guard_step step)
{
    if (step == GUARD_RUN)
        context__close(ctx);
    else if (step == GUARD_DENY)
        handler__conclude(ctx, guard__deny(ctx, ctx->m, troupe_bytes(NULL, 0)));
    return step == GUARD_RUN;
}
