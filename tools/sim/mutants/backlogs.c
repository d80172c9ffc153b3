/* See backlogs.h. */
#include "tools/sim/mutants/backlogs.h"

#include "node/plans/entity/backlog.h"
#include "node/plans/entity/entries.h"
#include "node/plans/entity/planning.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_backlogs_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- messages in flight ---- */

WRAP(enum plans_verdict, plans_look,
     (struct plans * p, const struct send_origin *from, uint32_t limit, uint64_t now_ms,
      uint8_t *status, uint64_t *above))
{
    struct send_origin seen = *from;
    const struct plan_receipt *r = plans_find_receipt(p, from->sender);
    if (is == MUTANT_AFTER_IGNORED ||
        (is == MUTANT_PAST_REJECTION && r != NULL && r->sequence == from->after))
        seen.after = 0;
    return __real_plans_look(p, &seen, limit, now_ms, status, above);
}

WRAP(bool, receiving__knows, (struct troupe_ctx * ctx))
{
    if (is == MUTANT_AFTER_UNKNOWN && ctx->m->type == MESSAGE_REQUEST)
        ctx->m->request->rpc->calls[ctx->m->index].after = 0;
    return __real_receiving__knows(ctx);
}

WRAP(void, plans_hold_sends, (struct plans * p, const struct plan_send *s, uint64_t version))
{
    if (is != MUTANT_REJECTION_UNSAVED)
        __real_plans_hold_sends(p, s, version);
}

/* ---- plans in entries ---- */

static int keep_entry(void *data, struct troupe_bytes key)
{
    (void)data, (void)key;
    return 0;
}

WRAP(int, plans_write_entries, (struct plans * p, const struct plans_sink *sink))
{
    struct plans_sink used = *sink;
    if (is == MUTANT_PLAN_ENTRY_STAYS)
        used.remove = keep_entry;
    return __real_plans_write_entries(p, &used);
}

WRAP(int, system__read, (struct entities * es, struct entity *e))
{
    struct plans *p = entity__plans(e);
    if (is == MUTANT_PLANS_UNREAD && p != NULL && p->reading != NULL) {
        plans_free(p);
        e->extra->planning->plans = plans_new();
    }
    return __real_system__read(es, e);
}

WRAP(int, planning__conclude, (struct troupe_ctx * ctx, int outcome))
{
    outcome = __real_planning__conclude(ctx, outcome);
    struct plans *p = entity__plans(ctx->e);
    bool drops =
        is == MUTANT_DELETION_DROPS && outcome == TROUPE_DELETE && p != NULL && p->marks_n == 0;
    for (struct plan_send *s; drops && p->in_entries && (s = plans_send_after(p, NULL)) != NULL;)
        plans_drop_send(p, s);
    return outcome;
}
