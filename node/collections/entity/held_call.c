/* See held_call.h. */
#include "node/collections/entity/held_call.h"

#include <stdlib.h>

struct held_call {
    struct list waiting; /* has the call, until that times out */
    held_call_cb resume;
    uint64_t visit_ns; /* used_ns of an entity that was loaded for the call; else 0 */
};

static void let_go(struct message *m)
{
    m->waiter = NULL;
}

static struct held_call *held_by(const struct entry_query *q)
{
    return (struct held_call *)(uintptr_t)q->ids[0];
}

static bool waits(const struct entity *e, const struct entry_query *q)
{
    (void)e;
    return !list_is_empty(&held_by(q)->waiting);
}

static void dropped(struct entities *es, const struct entry_query *q)
{
    if (es != NULL)
        mailbox__reroute(es, &held_by(q)->waiting);
    free(held_by(q));
}

/* A call that ran in the same step as the read began has left used_ns as it was. */
static bool is_unused(const struct entities *es, const struct entity *e, uint64_t since_ns)
{
    return since_ns != 0 && e->used_ns == since_ns && !timers__has_business(es, e) &&
           entity__pending(e, PENDING_TRANSIENT | PENDING_DEFERRED | PENDING_MAILBOX) == 0;
}

static void done(struct entities *es, struct entity *e, const struct entry_query *q,
                 const struct entry_answer *answer)
{
    struct held_call *held = held_by(q);
    struct message *m = LIST_ENTRY(held->waiting.next, struct message, link);
    struct troupe_ctx ctx;
    message_unlink(es->calls, m);
    if (is_unused(es, e, held->visit_ns))
        entity__set_visit(e, true);
    context__open(&ctx, es, e, m);
    if (answer->status == TROUPE_OK)
        held->resume(&ctx, q, &answer->page);
    else
        context__fail(&ctx, answer->status, "%s", answer->why);
    free(held);
    held_call__conclude(&ctx);
}

void held_call__read(struct troupe_ctx *ctx, struct entry_query q, held_call_cb resume)
{
    static const struct entry_reader reader = {.waits = waits, .done = done, .dropped = dropped};
    static const struct waiter waiter = {.let_go = let_go, .what = KEPT_FOR_STORE};
    const char *why = "the node is out of memory";
    struct held_call *held = calloc(1, sizeof *held);
    INVARIANT(ctx->m->type == MESSAGE_REQUEST);
    q.reader = &reader;
    q.ids[0] = (uintptr_t)held;
    int rc = held == NULL ? TROUPE_ENOMEM : entries__read(ctx->es, ctx->e, &q, &why);
    if (rc != 0) {
        free(held);
        context__fail(ctx,
                      rc == TROUPE_EINVAL ? TROUPE_INVALID_ARGUMENT : TROUPE_RESOURCE_EXHAUSTED,
                      "%s", why);
        return;
    }
    list_init(&held->waiting);
    held->resume = resume;
    if (ctx->e->stop_idle) { /* otherwise a save would stop the entity before the read ends */
        entity__use(ctx->es, ctx->e);
        if (list_is_empty(&ctx->e->mailbox)) /* a stop would restart the reads of other calls */
            held->visit_ns = ctx->e->used_ns;
    }
    if (message_wait(ctx->es->calls, ctx->m, &held->waiting))
        ctx->m->waiter = &waiter;
    ctx->m = NULL;
}

void held_call__conclude(struct troupe_ctx *ctx)
{
    bool stops = ctx->e->stop_idle && list_is_empty(&ctx->e->mailbox);
    handler__conclude(ctx, stops ? TROUPE_UNCHANGED | TROUPE_STOP : TROUPE_UNCHANGED);
}
