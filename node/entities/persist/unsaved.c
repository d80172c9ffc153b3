/* See unsaved.h. */
#include "node/entities/persist/unsaved.h"

#include "node/entities/entities_impl.h"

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
    /* After a save that met a lock, dirty_ns may be that of a later change. */
    return !list_is_empty(&es->locked.queue) || has_older(&es->due_queue, since_ns) ||
           has_older(&es->durable_queue, since_ns);
}
