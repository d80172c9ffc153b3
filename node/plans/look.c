/* Looks: asking the store which entities must wake soon, a group of partitions at a time.
 *
 * Each partition is looked at before the time is over up to which the last look has told. What a
 * look tells again is known, and is left out; but what should have happened a while ago, and has
 * not, is woken once more. */
#include <stdlib.h>

#include "node/plans/reminders_impl.h"

enum { OVERDUE_MS = 30000 };

_Static_assert((int)LOOK_PARTITION_IDS_MAX <= (int)STORE_WAKES_MAX &&
                   (int)LOOK_ROWS_MAX <= (int)STORE_WAKES_MAX,
               "a look fits the store's limits");

/* ---- asking ---- */

/* The partition is ours, and its turn has come. */
static bool is_wanted(struct reminders *rs, store_partition_id partition_id)
{
    struct wake_partition *p = &rs->partitions[partition_id];
    if (!ownership_is_owned(rs->ownership, partition_id))
        return false;
    /* The clock was set back. */
    bool set_back = p->look_ms > rs->fx->now.wall_ms + AHEAD_MS;
    if (p->epoch != rs->ownership->entries[partition_id].epoch || set_back) {
        free(p->after);
        p->after = NULL;
        p->known_ms = p->look_ms = 0;
        p->epoch = rs->ownership->entries[partition_id].epoch;
    }
    return p->look_ms <= rs->fx->now.wall_ms;
}

/* The next group. One that was cut off goes on behind its last row, which a request can say of its
 * first partition only. */
static void choose(struct reminders *rs)
{
    uint32_t n = rs->self->config.partitions;
    rs->asked_n = 0;
    for (; rs->cursor < n && rs->asked_n < LOOK_PARTITION_IDS_MAX; rs->cursor++) {
        if (!is_wanted(rs, rs->cursor))
            continue;
        if (rs->partitions[rs->cursor].after != NULL && rs->asked_n > 0)
            return;
        rs->asked[rs->asked_n++] = rs->cursor;
    }
    if (rs->cursor < n)
        return;
    rs->cursor = 0;
    rs->round_ns = rs->fx->now.mono_ns + (rs->cut ? 0 : ROUND_MS * NS_PER_MS);
    rs->cut = false;
}

static bool may_look(const struct reminders *rs)
{
    return rs->self->phase == RUNTIME_SERVING && rs->due_n < DUE_MAX &&
           rs->later_n + LOOK_ROWS_MAX <= LATER_MAX;
}

void look__tick(struct reminders *rs)
{
    if (!may_look(rs) || !slot_is_free(rs->fx, &rs->look) ||
        (rs->cursor == 0 && rs->fx->now.mono_ns < rs->round_ns))
        return;
    choose(rs);
    if (rs->asked_n == 0)
        return;
    const struct wake *after = rs->partitions[rs->asked[0]].after;
    uint64_t ahead_ms = rs->later_n < LATER_MAX / 2 ? AHEAD_MS : AHEAD_MS_CROWDED;
    rs->until_ms = rs->fx->now.wall_ms + ahead_ms;
    arena_reset(&rs->look.arena);
    rs->look.request.u.wakes = (struct store_wakes){.partition_ids = rs->asked,
                                                    .partition_ids_n = rs->asked_n,
                                                    .until_ms = rs->until_ms,
                                                    .rows_max = LOOK_ROWS_MAX};
    if (after != NULL)
        rs->look.request.u.wakes.after =
            (struct store_wake_row){.key = wake__key(after), .wake = {.due_ms = after->due_ms}};
    slot_submit(rs->fx, &rs->look, STORE_WAKES);
}

uint64_t look__next_ns(const struct reminders *rs)
{
    if (!may_look(rs))
        return UINT64_MAX;
    uint64_t next = slot_next_ns(rs->fx, &rs->look, true);
    return next != UINT64_MAX && rs->cursor == 0 && next < rs->round_ns ? rs->round_ns : next;
}

/* ---- the answer ---- */

static void take_row(struct reminders *rs, const struct store_wake_row *row)
{
    const char *why;
    const struct wake_partition *p = &rs->partitions[row->key.partition_id];
    uint64_t due_ms = row->wake.due_ms;
    bool known = due_ms <= p->known_ms && due_ms + OVERDUE_MS > rs->fx->now.wall_ms;
    if (!known && name_check_kind(row->key.kind, &why) == 0 &&
        name_check_id(row->key.id, &why) == 0)
        wake__expect(rs, &row->key, due_ms);
}

/* The look has told everything of this partition. */
static void told_all(struct reminders *rs, store_partition_id partition_id)
{
    struct wake_partition *p = &rs->partitions[partition_id];
    uint64_t now_ms = rs->fx->now.wall_ms;
    free(p->after);
    p->after = NULL;
    p->known_ms = rs->until_ms;
    p->look_ms = rs->until_ms > now_ms ? now_ms + (rs->until_ms - now_ms) * 3 / 4 : now_ms;
}

/* Notes the partition within which the answer was cut off. The others come first, and then this one
 * goes on. */
static void cut_off(struct reminders *rs, const struct store_wake_row *last)
{
    struct wake_partition *p = &rs->partitions[last->key.partition_id];
    struct wake *after = wake__new(&last->key, last->wake.due_ms);
    if (after == NULL)
        return; /* it is read again from the beginning */
    free(p->after);
    p->after = after;
    rs->cut = true;
}

/* Partitions that were lost meanwhile, or lost and won again, are as if nobody had asked. */
static bool stands(const struct reminders *rs, store_partition_id partition_id)
{
    return ownership_is_owned(rs->ownership, partition_id) &&
           rs->partitions[partition_id].epoch == rs->ownership->entries[partition_id].epoch;
}

static void looked(void *owner, struct store_slot *slot)
{
    struct reminders *rs = owner;
    const struct store_wakes *wakes = &slot->request.u.wakes;
    if (slot->request.error != 0) {
        slot_failed(rs->fx,
                    slot); /* the round goes on, and these are still wanted in the next one */
        return;
    }
    slot_worked(slot);
    const struct store_wake_row *last = wakes->more ? &wakes->rows[wakes->rows_n - 1] : NULL;
    for (size_t i = 0; i < wakes->rows_n; i++) {
        if (wakes->rows[i].key.partition_id < rs->self->config.partitions &&
            stands(rs, wakes->rows[i].key.partition_id))
            take_row(rs, &wakes->rows[i]);
    }
    for (uint32_t i = 0;
         i < rs->asked_n && (last == NULL || rs->asked[i] <= last->key.partition_id); i++) {
        if (!stands(rs, rs->asked[i]))
            continue;
        if (last != NULL && rs->asked[i] == last->key.partition_id)
            cut_off(rs, last);
        else
            told_all(rs, rs->asked[i]);
    }
    if (last != NULL && last->key.partition_id < rs->self->config.partitions)
        rs->cursor = last->key.partition_id + 1; /* later partitions are not read yet */
}

void look__init(struct reminders *rs)
{
    slot_init(&rs->look, looked, rs);
}
