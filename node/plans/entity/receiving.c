/* Durable sends come to their receiver, which executes each once: see planning.h. */
#include "node/plans/entity/planning.h"

struct send_origin receiving__origin(const struct message *m)
{
    if (m->type == MESSAGE_REQUEST) {
        const struct rpc_call *call = &m->request->rpc->calls[m->index];
        return (struct send_origin){call->sender, call->sequence, call->after, call->again};
    }
    const struct letter *l = (const struct letter *)(const void *)m;
    return (struct send_origin){l->caller_hash, l->call_id, l->after, l->again};
}

static bool is_crowded(const struct entities *es, const struct plans *p)
{
    return p->receipts_n >= es->self->config.backlog.receipts_max / RECEIPTS_CROWDED_PART;
}

static void answer_forgotten(struct troupe_ctx *ctx, uint64_t above)
{
    struct message *m = ctx->m;
    context__fail(
        ctx, TROUPE_OUT_OF_RANGE,
        "this message is older than the entity's deduplication window: it may have been executed");
    if (m->type == MESSAGE_REQUEST)
        m->request->reply.results[m->index].sequence_from = above;
    else
        letter_of(m)->forgotten = above;
}

/* A sender tells with its next save that it will not ask again, which may take as long as its kind
 * lets changes wait. An entity with very many senders cannot remember so much. */
static void ask_to_settle(const struct troupe_ctx *ctx, const struct plans *p, uint64_t sequence)
{
    struct message *m = ctx->m;
    if (!is_crowded(ctx->es, p) || ctx->status != TROUPE_OK)
        return;
    if (m->type == MESSAGE_REQUEST)
        m->request->reply.results[m->index].sequence_from = sequence;
    else
        letter_of(m)->crowded = true;
}

/* Returns whether the entity's last commit is one that the check after a failover has found. */
static bool was_checked(const struct entities *es, const struct entity *e)
{
    return entity__is_clean(e) && e->dirty_ns != 0 && e->dirty_ns <= es->self->timeline_ns;
}

/* Around a failover, one of the two nodes may still use the old server, or the send may be from a
 * commit that is lost. Timeline 0 is unknown. */
static bool crosses_failover(const struct entities *es, const struct message *m)
{
    uint64_t timeline = m->type == MESSAGE_REQUEST
                            ? m->request->rpc->calls[m->index].timeline
                            : ((const struct letter *)(const void *)m)->timeline;
    return timeline != es->self->timeline && timeline != 0 && es->self->timeline != 0;
}

bool receiving__knows(struct troupe_ctx *ctx)
{
    if (crosses_failover(ctx->es, ctx->m)) {
        context__decline(ctx, TROUPE_UNAVAILABLE, "the database is failing over: retry later");
        return true;
    }
    struct plans *p = planning__on_clock(ctx->es, entity__plans(ctx->e));
    struct send_origin from = receiving__origin(ctx->m);
    uint8_t status = 0;
    uint64_t above;
    switch (plans_look(p, &from, ctx->es->self->config.backlog.receipts_max,
                       ctx->es->fx->now.wall_ms, &status, &above)) {
    case PLANS_NEW:
        return false;
    case PLANS_KNOWN:
        ctx->status = (enum troupe_status)status;
        if (status != TROUPE_OK)
            context__fail_with(ctx, plans_rejection(p, from.sender, from.sequence, ctx->status));
        if (!was_checked(ctx->es, ctx->e)) /* an unnoticed failover may have lost the receipt */
            save__check(ctx->es, ctx->e);
        ask_to_settle(ctx, p, from.sequence);
        break;
    case PLANS_FORGOTTEN:
        answer_forgotten(ctx, above);
        break;
    case PLANS_FULL:
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED,
                      "too many senders are tracked for deduplication: retry later");
        break;
    case PLANS_EARLY:
        context__decline(ctx, TROUPE_UNAVAILABLE,
                         "out of order: the sender's previous message has not succeeded");
        break;
    }
    return true;
}

bool receiving__has_answer(const struct entities *es, struct plans *p, const struct message *m)
{
    struct send_origin from = receiving__origin(m);
    uint8_t status;
    uint64_t above;
    return crosses_failover(es, m) ||
           plans_look(planning__on_clock(es, p), &from, es->self->config.backlog.receipts_max,
                      es->fx->now.wall_ms, &status, &above) != PLANS_NEW;
}

/* Returns whether a send that has saved nothing needs a receipt. A late copy would find another
 * state, and could take effect. */
static bool needs_own_version(const struct troupe_ctx *ctx, int outcome)
{
    const struct message *m = ctx->m;
    if ((ctx->kind->def->methods[m->method].flags & TROUPE_METHOD_READ) != 0 ||
        (outcome == TROUPE_TRANSIENT && ctx->status == TROUPE_OK))
        return false;
    return !receiving__has_answer(ctx->es, entity__plans(ctx->e), m);
}

/* Returns whether a receipt was stored. A send with a retryable status gets none. */
static bool note(struct troupe_ctx *ctx)
{
    struct entities *es = ctx->es;
    struct send_origin from = receiving__origin(ctx->m);
    /* One that is to be answered later is executed. */
    uint8_t status =
        ctx->status == (enum troupe_status)DEDUP_OWED ? TROUPE_OK : (uint8_t)ctx->status;
    if (!sending__is_final((enum troupe_status)status))
        return false;
    struct plans *p = planning__on_clock(es, planning__plans(ctx->e));
    if (p == NULL || plans_note(p, from.sender, from.sequence, status, es->fx->now.wall_ms) != 0) {
        log_add(es->fx, RUNTIME_WARN,
                "out of memory: cannot record a durable send for deduplication", "entity",
                entity__name(es, ctx->e), NULL);
        return false;
    }
    if (status != TROUPE_OK)
        plans_note_rejection(p, from.sender, from.sequence, context__error(ctx));
    ask_to_settle(ctx, p, from.sequence);
    return true;
}

void receiving__note(struct troupe_ctx *ctx)
{
    note(ctx);
}

void receiving__note_unchanged(struct troupe_ctx *ctx, int outcome)
{
    if (!needs_own_version(ctx, outcome))
        return;
    if (!note(ctx)) {
        if (ctx->status != TROUPE_OK && sending__is_final(ctx->status))
            ctx->status = TROUPE_RESOURCE_EXHAUSTED; /* the sender retries */
        return;
    }
    save__touch(ctx->es, ctx->e);
}

void receiving__settled(struct entities *es, struct entity *e, const struct letter *l)
{
    struct plans *p = entity__plans(e);
    const struct send_origin from = receiving__origin(&l->m);
    if (p == NULL)
        return;
    plans_settle(p, &from, e->version + 1, es->fx->now.wall_ms);
    if (!from.again && is_crowded(es, p)) /* a full list admits no send that would release it */
        save__touch(es, e);
}
