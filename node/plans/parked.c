/* Counts the parked messages and reminders of the whole cluster, for status and metrics.
 *
 * Their entities are usually not in memory, so the count comes from the store, at most one page a
 * second. It needs no timer: the looks wake a serving node every ROUND_MS.
 *
 * Data of 0.4 and earlier can have a parked repeating reminder, whose entity has no wake time. Such
 * a reminder resumes when its entity is loaded. The store cannot tell it from other parked plans,
 * so the first whole count after a partition was claimed wakes all of its entities that have any.
 */
#include <stdlib.h>

#include "node/plans/reminders_impl.h"

enum { RECOUNT_MS = 15000 };

static void begin_count(struct reminders *rs)
{
    rs->parked.partial_n = 0;
    for (store_partition_id partition_id = 0; partition_id < rs->self->config.partitions;
         partition_id++)
        rs->partitions[partition_id].counting_epoch =
            ownership_is_owned(rs->ownership, partition_id)
                ? rs->ownership->entries[partition_id].epoch
                : 0;
}

static void wake_once(struct reminders *rs, const struct store_key *key)
{
    const char *why;
    if (key->partition_id >= rs->self->config.partitions || name_check_kind(key->kind, &why) != 0 ||
        name_check_id(key->id, &why) != 0)
        return;
    struct wake_partition *p = &rs->partitions[key->partition_id];
    if (p->counting_epoch == 0 || p->counting_epoch == p->counted_epoch)
        return;
    if (rs->due_n < DUE_MAX)
        wake__expect(rs, key, rs->fx->now.wall_ms);
    else
        p->counting_epoch = 0; /* the next count tries again */
}

static void end_count(struct reminders *rs)
{
    for (store_partition_id partition_id = 0; partition_id < rs->self->config.partitions;
         partition_id++) {
        if (rs->partitions[partition_id].counting_epoch != 0)
            rs->partitions[partition_id].counted_epoch =
                rs->partitions[partition_id].counting_epoch;
    }
}

void parked__tick(struct reminders *rs)
{
    struct parked_count *c = &rs->parked;
    uint64_t now_ns = rs->fx->now.mono_ns, soon_ns = now_ns + ROUND_MS * NS_PER_MS;
    if (rs->self->phase != RUNTIME_SERVING || c->slot.out)
        return;
    /* The delay leaves time for a change on this node to commit. */
    bool changed = c->changes_n != rs->entities->planner->parked_changes_n;
    if (c->next_ns == 0 || (changed && c->next_ns > soon_ns)) {
        c->changes_n = rs->entities->planner->parked_changes_n;
        c->next_ns = soon_ns;
    }
    if (now_ns < c->next_ns)
        return;
    arena_reset(&c->slot.arena);
    c->slot.request.u.planned =
        (struct store_planned){.parked = true, .rows_max = STORE_PLANNED_MAX};
    if (c->after != NULL)
        c->slot.request.u.planned.after = wake__key(c->after);
    else
        begin_count(rs);
    slot_submit(rs->fx, &c->slot, STORE_PLANNED);
}

/* Returns the cursor for the next page, or NULL if the count ends here. */
static struct wake *cursor_after(const struct store_planned *page)
{
    const char *why;
    const struct store_key *last = page->more ? &page->rows[page->rows_n - 1].key : NULL;
    if (last == NULL || name_check_kind(last->kind, &why) != 0 ||
        name_check_id(last->id, &why) != 0)
        return NULL;
    return wake__new(last, 0);
}

static void counted(void *owner, struct store_slot *slot)
{
    struct reminders *rs = owner;
    struct parked_count *c = &rs->parked;
    const struct store_planned *page = &slot->request.u.planned;
    c->next_ns = rs->fx->now.mono_ns + RECOUNT_MS * NS_PER_MS;
    if (slot->request.error != 0)
        return;
    for (size_t i = 0; i < page->rows_n; i++) {
        c->partial_n += page->rows[i].wake.parked_n;
        wake_once(rs, &page->rows[i].key);
    }
    if (!page->more)
        end_count(rs);
    if (!page->more || c->partial_n > c->n)
        c->n = c->partial_n;
    free(c->after);
    c->after = cursor_after(page);
    if (c->after != NULL)
        c->next_ns = rs->fx->now.mono_ns + ROUND_MS * NS_PER_MS;
}

void parked__init(struct reminders *rs)
{
    slot_init(&rs->parked.slot, counted, rs);
}

void parked__close(struct reminders *rs)
{
    free(rs->parked.after);
    arena_close(&rs->parked.slot.arena);
}
