/* How far the store is behind what is in memory. */
#include "node/entities/entities_impl.h"

enum { LOOK_MAX = 64 };

uint64_t save__lag_ms(const struct entities *es)
{
    uint64_t oldest = es->fx->now.mono_ns;
    const struct list *queues[] = {&es->durable_queue, &es->due_queue, &es->locked.queue};
    for (size_t q = 0; q < 3 + es->kinds->n; q++) {
        const struct list *l = q < 3 ? queues[q] : &es->kinds->all[q - 3].dirty;
        if (list_is_empty(l))
            continue;
        const struct entity *e = LIST_ENTRY(l->next, struct entity, ready);
        oldest = e->dirty_ns < oldest ? e->dirty_ns : oldest;
    }
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->used && b->oldest_ns < oldest)
            oldest = b->oldest_ns;
    }
    return (es->fx->now.mono_ns - oldest) / NS_PER_MS;
}

/* Replies wait in the gate from the first durable change on. What was changed before that was
 * acknowledged at once. */
bool save__is_at_risk(const struct entity *e)
{
    if (list_is_empty(&e->gate))
        return true;
    const struct message *first = LIST_ENTRY(e->gate.next, struct message, link);
    return first->gate_version > e->saved + 1;
}

/* Returns the oldest change at risk of a queue whose order is about that of the changes. */
static uint64_t oldest_at_risk(const struct list *queue, uint64_t oldest)
{
    struct list *l = queue->next;
    for (int i = 0; i < LOOK_MAX && l != queue; i++, l = l->next) {
        const struct entity *e = LIST_ENTRY(l, struct entity, ready);
        if (save__is_at_risk(e))
            return e->dirty_ns < oldest ? e->dirty_ns : oldest;
    }
    return oldest;
}

uint64_t save__loss_ms(const struct entities *es)
{
    uint64_t oldest = es->fx->now.mono_ns;
    oldest = oldest_at_risk(&es->durable_queue, oldest);
    oldest = oldest_at_risk(&es->due_queue, oldest);
    oldest = oldest_at_risk(&es->locked.queue, oldest);
    for (size_t i = 0; i < es->kinds->n; i++)
        oldest = oldest_at_risk(&es->kinds->all[i].dirty, oldest);
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++) {
        const struct save_batch *b = &es->saves[i];
        if (b->used && b->risk_ns < oldest)
            oldest = b->risk_ns;
    }
    return (es->fx->now.mono_ns - oldest) / NS_PER_MS;
}

/* Queues are only roughly in the order of the changes, so the first entity does not tell. */
static bool has_older(const struct list *queue, uint64_t since_ns)
{
    for (struct list *l = queue->next; l != queue; l = l->next) {
        const struct entity *e = LIST_ENTRY(l, struct entity, ready);
        if (e->dirty_ns <= since_ns)
            return true;
    }
    return false;
}

bool entities_hurry(struct entities *es, uint64_t since_ns)
{
    entities_persist_all(es);
    for (uint32_t i = 0; i < es->self->config.saves_in_flight_max; i++)
        if (es->saves[i].used && es->saves[i].oldest_ns <= since_ns)
            return true;
    if (locks__hide_change(es, since_ns))
        return true;
    /* After a save that met a lock, dirty_ns may be that of a later change. */
    return !list_is_empty(&es->locked.queue) || has_older(&es->due_queue, since_ns) ||
           has_older(&es->durable_queue, since_ns);
}
