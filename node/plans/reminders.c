/* Who must wake, and when: see reminders.h. */
#include "node/plans/reminders.h"

#include <stdlib.h>
#include <string.h>

#include "node/plans/reminders_impl.h"

enum {
    REFUSED_MS = 5000, /* an entity that cannot run at present is tried again after that … */
    REFUSED_MS_MAX = AHEAD_MS, /* … for so long; by then a look has told of it once more */
};

/* ---- entities that wait for their time ---- */

struct wake *wake__new(const struct store_key *key, uint64_t due_ms)
{
    INVARIANT(key->kind.len <= NAME_KIND_BYTES_MAX && key->id.len <= NAME_ID_BYTES_MAX);
    struct wake *w = malloc(sizeof *w + key->kind.len + key->id.len);
    if (w == NULL)
        return NULL;
    memset(w, 0, sizeof *w);
    list_init(&w->link);
    w->timer.type = TIMER_WAKE;
    w->due_ms = due_ms;
    w->partition_id = key->partition_id;
    w->kind_len = (uint8_t)key->kind.len;
    w->id_len = (uint8_t)key->id.len;
    memcpy(w->data, key->kind.data, key->kind.len);
    memcpy(w->data + key->kind.len, key->id.data, key->id.len);
    return w;
}

struct store_key wake__key(const struct wake *w)
{
    return (struct store_key){.partition_id = w->partition_id,
                              .kind = troupe_bytes(w->data, w->kind_len),
                              .id = troupe_bytes(w->data + w->kind_len, w->id_len)};
}

static void wait_until(struct reminders *rs, struct wake *w, uint64_t due_ms)
{
    uint64_t now_ms = rs->fx->now.wall_ms, in_ms = due_ms > now_ms ? due_ms - now_ms : 0;
    list_push(&rs->later, &w->link);
    rs->later_n++;
    wheel_set(&rs->fx->wheel, &w->timer, rs->fx->now.mono_ns + in_ms * NS_PER_MS);
}

static void wake_soon(struct reminders *rs, struct wake *w)
{
    list_push(&rs->due, &w->link);
    rs->due_n++;
}

void wake__expect(struct reminders *rs, const struct store_key *key, uint64_t due_ms)
{
    bool is_due = due_ms <= rs->fx->now.wall_ms;
    if (!is_due && rs->later_n >= LATER_MAX)
        return;
    struct wake *w = wake__new(key, due_ms);
    if (w == NULL)
        return;
    if (is_due)
        wake_soon(rs, w);
    else
        wait_until(rs, w, due_ms);
}

void reminders_fire(struct reminders *rs, struct timer *timer)
{
    struct wake *w = LIST_ENTRY(timer, struct wake, timer);
    INVARIANT(rs->later_n > 0);
    list_remove(&w->link);
    rs->later_n--;
    wake_soon(rs, w);
}

/* The looks will tell of what is due later, and of everything if there is no room for it now. */
void reminders_must_wake(struct reminders *rs, const struct store_key *key, uint64_t due_ms)
{
    if (due_ms <= rs->fx->now.wall_ms + AHEAD_MS && rs->due_n < 2 * DUE_MAX)
        wake__expect(rs, key, due_ms);
}

/* ---- waking ---- */

static bool may_wake(const struct reminders *rs)
{
    return rs->self->phase == RUNTIME_SERVING &&
           entities_waking(rs->entities) < ENTITIES_WAKING_MAX;
}

static void wake(struct reminders *rs, struct wake *w)
{
    const struct store_key key = wake__key(w);
    if (!ownership_is_owned(rs->ownership, w->partition_id)) {
        free(w); /* whoever owns it now looks for itself */
        return;
    }
    if (entities_wake(rs->entities, &key) == ENTITY_AWAKE) {
        rs->woken_n++;
        free(w);
        return;
    }
    rs->refused_n++;
    if (w->refused_ns == 0)
        w->refused_ns = rs->fx->now.mono_ns;
    bool told_again = rs->fx->now.mono_ns - w->refused_ns >= REFUSED_MS_MAX * NS_PER_MS;
    if (rs->later_n < LATER_MAX / 4 && !told_again)
        wait_until(rs, w, rs->fx->now.wall_ms + REFUSED_MS);
    else
        free(w);
}

void reminders_tick(struct reminders *rs)
{
    struct list *node;
    while (rs->due_n > 0 && may_wake(rs)) {
        node = list_pop(&rs->due);
        rs->due_n--;
        wake(rs, LIST_ENTRY(node, struct wake, link));
    }
    look__tick(rs);
    parked__tick(rs);
}

uint64_t reminders_next_ns(const struct reminders *rs)
{
    /* If there is no room, what makes some is an event. */
    return rs->due_n > 0 && may_wake(rs) ? rs->fx->now.mono_ns : look__next_ns(rs);
}

/* ---- the part ---- */

int reminders_init(struct reminders *rs)
{
    list_init(&rs->due);
    list_init(&rs->later);
    look__init(rs);
    parked__init(rs);
    rs->partitions =
        arena_calloc(rs->self->arena, rs->self->config.partitions, sizeof *rs->partitions);
    rs->asked = arena_calloc(rs->self->arena, LOOK_PARTITION_IDS_MAX, sizeof *rs->asked);
    return rs->partitions == NULL || rs->asked == NULL ? TROUPE_ENOMEM : 0;
}

static void free_all(struct reminders *rs, struct list *l)
{
    struct list *node;
    while (l->next != NULL && (node = list_pop(l)) != NULL) {
        struct wake *w = LIST_ENTRY(node, struct wake, link);
        wheel_cancel(&rs->fx->wheel, &w->timer);
        free(w);
    }
}

void reminders_close(struct reminders *rs)
{
    free_all(rs, &rs->due);
    free_all(rs, &rs->later);
    for (uint32_t partition_id = 0;
         rs->partitions != NULL && partition_id < rs->self->config.partitions; partition_id++)
        free(rs->partitions[partition_id].after);
    arena_close(&rs->look.arena);
    parked__close(rs);
}

void reminders_stats(const struct reminders *rs, struct runtime_stats *stats)
{
    stats->wakes_due = rs->due_n;
    stats->wakes = rs->woken_n;
    stats->parked = rs->parked.n;
    stats->occurrences_failed = rs->entities->planner->failed_turns.n;
    stats->messages_parked = rs->entities->planner->sends_parked_n;
}
