/* The plans of an entity as a part of it: written with its row, thought of when it might stop, and
 * gone with its memory. See planning.h. */
#include <stdlib.h>

#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/tasks/tasks_impl.h"

enum {
    LOOK_AGAIN_MS = 3600000, /* clocks drift apart: a later time is looked at again after that */
    WORKS_MS = 5000,         /* an entity whose plans have waited, or wait, for less is working */
};

/* ---- with the row ---- */

static bool is_told(const struct planning *g, const struct store_wake *wake)
{
    return g->sure && g->told.due_ms == wake->due_ms && g->told.reminders_n == wake->reminders_n &&
           g->told.sends_n == wake->sends_n && g->told.parked_n == wake->parked_n;
}

bool planning__begin_save(struct entity *e, const struct store_wake *wake)
{
    e->extra->planning->telling = *wake;
    return !is_told(e->extra->planning, wake);
}

static bool has_unsaved_sends(const struct plans *p, uint64_t saved)
{
    return p->sends_version > saved && (p->sends_n > 0 || !list_is_empty(&p->settled));
}

void planning__hurry_sends(struct entities *es, struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (e->queue == QUEUE_DIRTY && p != NULL && has_unsaved_sends(p, e->saved))
        save__want_soon(es, e);
}

void planning__failed_over(struct entities *es, struct entity *e)
{
    struct plans *p = planning__on_clock(es, entity__plans(e));
    if (p == NULL)
        return;
    e->extra->planning->sure = false;
    if (e->partial)
        return;
    plans_prolong_receipts(p, es->fx->now.wall_ms);
    if (plans_reopen_sends(p)) /* the save in flight lacks them */
        save__changed(es, e, e->saving != 0);
}

void planning__unsave(struct entity *e)
{
    struct plans *p = entity__plans(e);
    if (p == NULL)
        return;
    e->extra->planning->sure = false;
    plans_hold_all_sends(p, e->version);
}

/* ---- in memory, and leaving it ---- */

void planning__rest(struct entities *es, struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (!e->woken || (p != NULL && plans_next_ms(p, UINT64_MAX) <= es->fx->now.wall_ms))
        return;
    entity__set_woken(es, e, false);
}

uint64_t planning__needed_ms(const struct plans *p)
{
    if (p->reading != NULL)
        return plans_wake(p).due_ms == 0 ? UINT64_MAX : plans_wake(p).due_ms;
    uint64_t plan_ms = plans_next_ms(p, UINT64_MAX), task_ms = task_next_ms(p);
    return plan_ms < task_ms ? plan_ms : task_ms;
}

bool planning__is_busy(const struct entities *es, const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    return p != NULL &&
           (p->flights_n > 0 || planning__needed_ms(p) <= es->fx->now.wall_ms + PLANNING_STAYS_MS);
}

bool planning__is_working(const struct entities *es, const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    uint64_t now_ms = es->fx->now.wall_ms;
    return p != NULL && (plans_last_flight_ms(p) + WORKS_MS > now_ms ||
                         planning__needed_ms(p) <= now_ms + WORKS_MS);
}

uint64_t planning__next_ns(const struct entities *es, const struct entity *e)
{
    const struct plans *p = planning__on_clock(es, entity__plans(e));
    uint64_t next_ms = p == NULL ? UINT64_MAX : plans_next_ms(p, e->saved);
    uint64_t now_ms = es->fx->now.wall_ms;
    if (next_ms == UINT64_MAX || es->self->phase >= RUNTIME_STOPPING)
        return UINT64_MAX;
    uint64_t in_ms = next_ms > now_ms ? next_ms - now_ms : 0;
    return es->fx->now.mono_ns + (in_ms < LOOK_AGAIN_MS ? in_ms : LOOK_AGAIN_MS) * NS_PER_MS;
}

/* Notes the entity's messages that may be on their way still, for whoever loads it again. */
static void leave_strays(struct entities *es, const struct plans *p, uint32_t partition_id,
                         bool are_out)
{
    struct stray *stray = planning__stray(es, partition_id);
    uint64_t at_ms = are_out ? es->fx->now.mono_ns / NS_PER_MS : p->again ? p->again_ms : 0;
    stray->at_ms = at_ms > stray->at_ms ? at_ms : stray->at_ms;
}

/* Dropping a notice is like losing it on its way. */
static void drop_waiting(struct entities *es, struct planning *g)
{
    for (struct list *l; (l = list_pop(&g->notices)) != NULL;)
        letter_free(letter_of(LIST_ENTRY(l, struct message, link)));
    mailbox__reroute(es, &g->reports);
}

void planning__forget(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    if (p == NULL)
        return;
    struct planning *g = e->extra->planning;
    uint32_t partition_id = entity__partition_id(es, e);
    bool loses_queue = p->counts[PLANS_QUEUED_TASKS] > 0 && !g->has_left_tickets;
    uint64_t next_ms = loses_queue ? PLAN_WAKE_NOW : planning__needed_ms(p);
    const struct store_key key = {.partition_id = partition_id,
                                  .kind = es->kinds->all[e->kind].name,
                                  .id = {e->id, e->id_len}};
    leave_strays(es, p, partition_id, p->flights_n > 0);
    drop_waiting(es, g);
    plans_free(p);
    g->plans = NULL;
    g->delivering = NULL;
    g->has_left_tickets = false;
    g->sure = false; /* a save may be on its way still */
    backlog__review(es, e);
    if (next_ms != UINT64_MAX && es->self->phase == RUNTIME_SERVING &&
        ownership_is_owned(es->ownership, partition_id))
        UPCALL(es->fx->upcalls, must_wake, &key, next_ms);
}

void planning__free(struct entity *e)
{
    if (e->extra == NULL || e->extra->planning == NULL)
        return;
    INVARIANT(e->extra->planning->plans == NULL);
    free(e->extra->planning);
    e->extra->planning = NULL;
}
