/* See replace.h. */
#include "node/ops/entity/replace.h"

#include <stdlib.h>

#include "node/entities/deferred/deferred.h"
#include "node/entities/format/format.h"
#include "node/entities/rollback/savepoint.h"
#include "node/ops/entity/import_entries.h"
#include "node/plans/entity/planning.h"

bool replace__look_before(struct troupe_ctx *ctx, struct offer *o)
{
    return ctx->e->absent || context__capture(ctx->es, ctx->e, &ctx->es->scratch, &o->before,
                                              ctx->crash, sizeof ctx->crash) == 0;
}

/* ---- what the state before had wanted ---- */

/* Ends reminders, timers and subscriptions in a way that a savepoint takes back. Messages that
 * are sent stay sent, and request ids remembered: a late retry must not run on the new state. */
static void end_wishes(struct troupe_ctx *ctx, const struct offer *o)
{
    struct entity_extra *x = ctx->e->extra;
    struct plans *p = entity__plans(ctx->e);
    while (p != NULL && p->reminders_n > 0) {
        plans_remove_reminder(p, plans_reminder_after(p, 0));
        ctx->planned = true;
    }
    while (x != NULL && x->timers_n > 0)
        free(timers__take(x, x->timers_n - 1).label);
    while (x != NULL && o->keeps && x->subscriptions != NULL)
        publish__unsubscribe(ctx->es, ctx->e, &x->subscriptions);
}

static size_t count_outcalls(const struct entity *e)
{
    size_t n = 0;
    if (e->extra != NULL)
        for (const struct list *l = e->extra->outcalls.next; l != &e->extra->outcalls; l = l->next)
            n++;
    return n;
}

/* Gives up the first calls that the entity waits for, and the answers that it owes: the new state
 * knows of neither. */
static void end_waiting(struct troupe_ctx *ctx, size_t outcalls_n)
{
    struct entity *e = ctx->e;
    for (size_t i = 0; i < outcalls_n; i++) {
        const struct outcall *first = LIST_ENTRY(e->extra->outcalls.next, struct outcall, link);
        free(timers__take_outcall(ctx->es, e, first->call_id));
    }
    if (e->owes && ctx->deferred_replies == NULL)
        deferred__forget(ctx->es, e);
}

/* ---- the offer ---- */

static void settle(struct troupe_ctx *ctx, const struct offer *o)
{
    ctx->payload = troupe_bytes(NULL, 0);
    ctx->text = NULL;
    entity__measure(ctx->es, ctx->e, o->told.len);
    limit__saved(ctx->es, ctx->e, o->told.len);
    if (ctx->view == NULL)
        view__withdraw(ctx->es, ctx->e);
}

static enum offer_end run(struct troupe_ctx *ctx, struct offer *o, struct savepoint *before)
{
    struct message *m = ctx->m;
    bool takes = o->news == TROUPE_INFO_TAKEN;
    size_t outcalls_n = count_outcalls(ctx->e);
    ctx->m = NULL; /* the kind's callbacks run for no caller */
    if (takes)
        end_wishes(ctx, o);
    bool taken = (o->entries == NULL || import_entries__reveal(ctx, o->entries)) &&
                 ctx->kind->format->run_offer(ctx, o);
    ctx->barred = 0;
    ctx->m = m;
    if (taken && o->keeps) {
        if (takes)
            end_waiting(ctx, outcalls_n);
        settle(ctx, o);
        return OFFER_TAKEN;
    }
    o->digest = import_entries__digest(ctx, false);
    if (savepoint_restore(before, ctx) != 0)
        return OFFER_CRASHED;
    return taken ? OFFER_TAKEN : OFFER_REFUSED;
}

enum offer_end replace__offer(struct troupe_ctx *ctx, struct offer *o)
{
    struct entities *es = ctx->es;
    struct savepoint before;
    INVARIANT(ctx->e->phase == ENTITY_ACTIVE && ctx->letters_n == 0 && !ctx->planned);
    if (o->given.len > es->self->config.state_bytes_max) {
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the state has %zu bytes; %u is the limit",
                      o->given.len, es->self->config.state_bytes_max);
        return OFFER_REFUSED;
    }
    if (o->given.data == NULL)
        o->given = troupe_bytes("", 0);
    if (!ctx->kind->format->knows_offer(es, ctx->e, o))
        return OFFER_ASKED;
    if (savepoint_take(&before, ctx, SAVEPOINT_EFFECTS) != 0) {
        context__fail(ctx, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory: retry later");
        return OFFER_REFUSED;
    }
    enum offer_end end = run(ctx, o, &before);
    savepoint_release(&before);
    return end;
}
