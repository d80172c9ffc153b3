/* See tables_in.h. Here is what such an entity may not be asked, and what takes it first. */
#include "node/maps/keeper.h"
#include "node/maps/tables_in.h"
#include "node/ops/entity/replace.h"
#include "node/plans/entity/planning.h"
#include "node/workers/entity/invocation.h"

static bool would_change(const struct kind *k, const struct message *m)
{
    if (m->type == MESSAGE_REPLY || m->type == MESSAGE_EVENT ||
        (m->type == MESSAGE_CAST && m->sent))
        return false;
    if (method_is_built_in(m->method))
        return method_has(m->method, BUILT_IN_CHANGES) && !import__only_judges(m);
    return (k->def->methods[m->method].flags & TROUPE_METHOD_READ) == 0;
}

/* Returns whether a message that would change the entity takes it, instead of being refused. While
 * the map is not known, the read that begins a take finds out. */
static bool may_take(const struct entities *es, const struct message *m)
{
    const struct tables_kind *k = &es->maps->in->kinds[m->kind];
    return !method_has(m->method, BUILT_IN_NO_STATE) &&
           (k->takes || !tables_in__knows_map(k) || (k->writes && message_is_of_entity(m)));
}

/* ---- late retries of what was executed while Troupe kept the entity ---- */

static bool is_known(const struct entities *es, const struct entity *e, const struct dedup *window,
                     struct plans *receipts, const struct message *m)
{
    if (method_is_built_in(m->method))
        return false;
    if (m->sent)
        return receiving__has_answer(es, receipts, m);
    unsigned flags = es->kinds->all[e->kind].def->methods[m->method].flags;
    return window != NULL && m->type == MESSAGE_REQUEST && message_bears_id(m) &&
           (flags & TROUPE_METHOD_NO_IDS) == 0 && dedup_call__knows(es, e, window, m);
}

/* Returns whether the message would change an active entity, and is no retry. */
static bool is_new_change(const struct entities *es, const struct entity *e,
                          const struct message *m)
{
    return would_change(&es->kinds->all[e->kind], m) &&
           !is_known(es, e, e->dedup, entity__plans(e), m);
}

/* Returns whether the tombstone of an entity without a state knows the message. */
static bool was_executed(const struct entities *es, const struct entity *e, const struct message *m)
{
    const struct tombstone *b = maps__peek(e)->tombstone;
    struct dedup_time time = dedup_time(es, e);
    struct dedup *window = NULL;
    struct plans *receipts = NULL;
    bool known = b != NULL && dedup_parse(&window, b->window, &time) == 0 &&
                 plans_parse(&receipts, b->receipts) == 0 && is_known(es, e, window, receipts, m);
    dedup_free(window);
    plans_free(receipts);
    return known;
}

/* ---- taking ---- */

bool tables_in__is_taken_by(const struct entities *es, const struct entity *e,
                            const struct message *m)
{
    return is_new_change(es, e, m) && may_take(es, m);
}

bool tables_in__has_taker(const struct entities *es, const struct entity *e)
{
    for (struct list *l = e->mailbox.next; l != &e->mailbox; l = l->next) {
        const struct message *m = LIST_ENTRY(l, struct message, link);
        if (method_has(m->method, BUILT_IN_MOVES) ||
            (would_change(&es->kinds->all[e->kind], m) && may_take(es, m)))
            return true;
    }
    return false;
}

bool tables_in__is_next_taker(const struct entities *es, const struct entity *e)
{
    if (list_is_empty(&e->mailbox))
        return false;
    const struct message *m = LIST_ENTRY(e->mailbox.next, struct message, link);
    return !method_has(m->method, BUILT_IN_MOVES) && would_change(&es->kinds->all[e->kind], m) &&
           may_take(es, m) && (e->extra == NULL || !was_executed(es, e, m));
}

bool tables_in__lets_run(const struct entities *es, const struct entity *e, const struct message *m)
{
    return !tables_in__is_judge(e) && !would_change(&es->kinds->all[e->kind], m);
}

/* ---- refusing ---- */

static void refuse_change(struct entities *es, const struct entity *e, struct message *m)
{
    const struct kind *k = &es->kinds->all[e->kind];
    const char *kind = k->def->name, *method = kind_method_name(k, m->method);
    if (message_is_of_entity(m) &&
        tables_in__may_tell(es, &es->maps->in->kinds[e->kind].refused_told_ns))
        log_add(es->fx, RUNTIME_WARN,
                "a message was rejected: its receiver is table-backed and read-only", "entity",
                entity__name(es, e), "method", method, NULL);
    if (method_has(m->method, BUILT_IN_NO_STATE))
        message_refuse(
            es->calls, m, TROUPE_FAILED_PRECONDITION,
            "nothing was removed: %.200s is kept by its tables. Delete its rows with SQL",
            entity__name(es, e));
    else if (e->absent && e->phase == ENTITY_ACTIVE)
        message_decline(es->calls, m, TROUPE_FAILED_PRECONDITION,
                        "%.120s is kept by its tables, which have no rows for it, and "
                        "%s is not marked read-only. Insert its rows with SQL and run `troupe take "
                        "%s ID`, or add `-- changes: take` to the map",
                        entity__name(es, e), method, kind);
    else
        message_decline(
            es->calls, m, TROUPE_FAILED_PRECONDITION,
            "%.120s is kept by its tables, and %s is not marked read-only. Change "
            "its rows with SQL, run `troupe take %s ID`, or add `-- changes: take` to the map",
            entity__name(es, e), method, kind);
}

static void refuse_failed(struct entities *es, const struct entity *e, struct message *m)
{
    const char *kind = es->kinds->all[e->kind].def->name;
    if (e->extra->unread) /* a take is refused, or its client would retry until the timeout */
        message_refuse_as(es->calls, m,
                          method_has(m->method, BUILT_IN_MOVES) ? TROUPE_FAILED_PRECONDITION
                                                                : TROUPE_UNAVAILABLE,
                          MAY_HAVE_RUN(FAULT),
                          "%.100s cannot be read from its tables: %s. Fix the rows, the node's "
                          "privileges or the map of %s (`troupe map check`)",
                          entity__name(es, e), maps__peek(e)->rows_error, kind);
    else /* the sender of a durable send keeps it, and tries again */
        message_refuse_as(
            es->calls, m,
            m->sent && may_take(es, m) ? TROUPE_UNAVAILABLE : TROUPE_FAILED_PRECONDITION,
            MAY_HAVE_RUN(FAULT),
            "the rows of %.100s do not form a valid state: %s. Fix the rows or the map "
            "of %s (`troupe map check`)",
            entity__name(es, e), maps__peek(e)->rows_error, kind);
}

/* Answers for an entity whose rows make no state. */
static void answer_failed(struct entities *es, const struct entity *e, struct message *m)
{
    bool changes = would_change(&es->kinds->all[e->kind], m);
    if (method_has(m->method, BUILT_IN_MOVES) && m->type == MESSAGE_REQUEST &&
        keeper__request(m).side == TROUPE__RPC__KEEPER_REQUEST__SIDE__TABLES)
        keeper__answer(es, NULL, m, TROUPE__RPC__KEEPER__OUTCOME__ALREADY, NULL);
    else if (changes && was_executed(es, e, m))
        message_refuse_as(
            es->calls, m, TROUPE_UNKNOWN, MAY_HAVE_RUN(RETRY_SAME_ID),
            "this request is a retry and may have been executed; the rows of %.100s do "
            "not form a valid state now. Retry with the same request id",
            entity__name(es, e));
    else if (changes && !may_take(es, m))
        refuse_change(es, e, m);
    else
        refuse_failed(es, e, m);
}

bool tables_in__refuses(struct entities *es, struct entity *e, struct message *m)
{
    bool failed = tables_in__has_failed(es, e);
    if (!failed && e->phase != ENTITY_ACTIVE)
        return false; /* the message is judged when the entity has started again */
    failed |= tables_in__is_judge(e) && !import__only_judges(m);
    bool changes = is_new_change(es, e, m) && !may_take(es, m);
    bool missing = method_has(m->method, BUILT_IN_MUST_EXIST) && m->type != MESSAGE_REPLY &&
                   e->absent && !e->transient;
    if (!changes && !failed && !missing)
        return false;
    breaker__not_tried(es, e);
    if (failed)
        answer_failed(es, e, m);
    else if (changes)
        refuse_change(es, e, m);
    else
        message_refuse(es->calls, m, TROUPE_NOT_FOUND,
                       "%s does not exist: its tables have no rows for it", entity__name(es, e));
    return true;
}

bool tables_in__guards(const struct entities *es, const struct message *m)
{
    const struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    if (m->type != MESSAGE_REQUEST || es->kinds->all[m->kind].breaker.tripped)
        return false;
    if (e != NULL && e->table_backed)
        return true;
    return tables_in__applies(es, m->kind) && (e == NULL || e->phase == ENTITY_LOADING);
}

/* ---- changes that cannot be saved ---- */

enum { TOLD_S = 60 }; /* of each kind, that long at least between two such lines in the log */

bool tables_in__may_tell(const struct entities *es, uint64_t *told_ns)
{
    if (*told_ns != 0 && es->fx->now.mono_ns - *told_ns < TOLD_S * NS_PER_S)
        return false;
    *told_ns = es->fx->now.mono_ns;
    return true;
}

/* Hooks may plan, because they run again when Troupe takes the entity. */
const char *tables_in__why_not_plan(const struct troupe_ctx *ctx)
{
    if (!ctx->e->table_backed)
        return NULL;
    const struct worker_entity *a = invocations__worker_entity(ctx->es, ctx->e);
    if (a != NULL && a->todo != 0) /* the worker's start hook */
        return NULL;
    bool is_hook = ctx->info != NULL ? ctx->info->type == TROUPE_INFO_TAKEN ||
                                           ctx->info->type == TROUPE_INFO_WATCHERS
                                     : ctx->m == NULL || method_is_built_in(ctx->m->method);
    return is_hook ? NULL
                   : "an entity that SQL tables keep cannot save reminders, messages or tasks: use "
                     "a method that writes, or `cast`";
}

int tables_in__conclude(struct troupe_ctx *ctx, int outcome)
{
    struct plans *p = entity__plans(ctx->e);
    if (ctx->planned && p != NULL)
        plans_undo(p);
    ctx->planned = false;
    return outcome == TROUPE_TRANSIENT ? outcome : TROUPE_UNCHANGED;
}
