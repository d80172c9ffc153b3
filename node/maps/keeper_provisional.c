/* See keeper.h. The mark of a provisional entity is a receipt (plans.h) of a sender that does not
 * exist, whose number is the entity's version. So it is saved and moves with the entity, and any
 * change ends it, also one on a node that knows nothing of it.
 *
 * The row of a provisional entity has the store wake it: the node may die before it has given it
 * back. */
#include "node/collections/entity/overflow.h"
#include "node/entities/persist/deletion.h"
#include "node/history/history.h"
#include "node/maps/keeper.h"
#include "node/maps/tables_in.h"
#include "node/plans/entity/planning.h"

enum { NOBODY = 1, WAKE_MS = 10000 };

static struct plan_receipt *find_mark(const struct plans *p)
{
    return plans_find_receipt(p, NOBODY);
}

void keeper__loosen(struct entities *es, struct entity *e)
{
    struct plans *p = planning__plans(e);
    if (p != NULL && !e->partial && p->receipts_n < es->self->config.backlog.receipts_max)
        (void)plans_note(p, NOBODY, e->version, TROUPE_OK, es->fx->now.wall_ms);
}

void keeper__unmark(struct plans *p)
{
    plans_drop_receipt(p, NOBODY);
}

bool keeper__is_provisional(const struct entities *es, const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL || e->partial || !tables_in__applies(es, e->kind) || overflow__exists(e) ||
        history__exists(e))
        return false;
    if (deletion__is_deleted(e) && p->reminders_n > 0)
        return false;
    const struct plan_receipt *mark = find_mark(p);
    return mark != NULL && mark->sequence == e->version && !e->transient && !e->owes &&
           p->sends_n == 0 && list_is_empty(&e->extra->outcalls);
}

void keeper__update_mark(struct entities *es, struct entity *e)
{
    const struct tables_kind *k = &es->maps->in->kinds[e->kind];
    const struct plan_receipt *mark = find_mark(entity__plans(e));
    if ((e->tombstone || e->absent) && k->takes && !k->writes)
        keeper__loosen(es, e);
    else if (mark != NULL && !e->partial && mark->sequence != e->version)
        keeper__unmark(entity__plans(e));
}

bool keeper__limit_wake(const struct entities *es, const struct entity *e, struct store_wake *wake)
{
    uint64_t due_ms = es->fx->now.wall_ms + WAKE_MS;
    if (!keeper__is_provisional(es, e) || (wake->due_ms != 0 && wake->due_ms <= due_ms))
        return false;
    wake->due_ms = due_ms;
    return true;
}

uint64_t keeper__idle_ns(const struct entity *e)
{
    return earlier_ns(e->used_ns + PROVISIONAL_IDLE_MS * NS_PER_MS,
                      e->dirty_ns + PROVISIONAL_MS_MAX * NS_PER_MS);
}
