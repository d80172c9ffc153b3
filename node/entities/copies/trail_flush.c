/* The records that are booked are made and written, at the end of a turn: see trail.h. */
#include "node/entities/copies/trail.h"

enum {
    /* A kind may turn slow without warning, and the lease has to be renewed. */
    SLOW_MS_MAX = 1000,
    SHRINK_MS = 250,
    UNTIMED_N = 15, /* records that follow a quick one */
};

/* Has an entity saved whose record cannot be written. */
static void save_instead(struct entities *es, struct entity *e)
{
    trail__set_missing(es->trailing, e, true);
    save__want_durable(es, e);
    es->hurried = true;
}

/* Takes back the replies that counted on the record, with the others of its partition. */
static void give_up(struct entities *es, struct entity *e, bool slow)
{
    trail__note_full(es, e, slow);
    save_instead(es, e);
    ownership_note_loss(es->ownership, entity__pid(es, e));
}

static void write_record(struct entities *es, struct trailing *t, struct entity *e)
{
    struct record record;
    if (trail__make(es, e, &record) != 0) {
        save_instead(es, e); /* which crashes the entity, as it would have later */
        return;
    }
    e->state_bytes = (uint32_t)record.state.len;
    if (t->generation == 0 || !trail_put(&t->trail, &e->slot, &record))
        give_up(es, e, false);
    else if (e->missing)
        trail__set_missing(t, e, false);
}

/* Returns how long the record took, if its kind is slow; else 0. The lesser of two counts, since
 * the process may have been paused. */
static uint64_t write_timed(struct entities *es, struct trailing *t, struct entity *e)
{
    struct trail_cost *cost = &t->costs[e->kind];
    uint64_t began_ns = turn_clock_ns(&es->fx->turn);
    write_record(es, t, e);
    uint64_t ns = turn_clock_ns(&es->fx->turn) - began_ns;
    cost->ns = ns < cost->last_ns ? ns : cost->last_ns;
    cost->last_ns = ns;
    cost->untimed_n = ns <= TRAIL_QUICK_NS ? UNTIMED_N : 0;
    return cost->ns > TRAIL_QUICK_NS ? cost->ns : 0;
}

/* Has the processor fetch what the records of a group need, as entities_prefetch does for calls: a
 * turn touches more pages than the TLB holds, so its first entities are cold by its end. */
static void prefetch(const struct trailing *t, uint32_t first)
{
    uint32_t end = first + PREFETCH_GROUP < t->changed_n ? first + PREFETCH_GROUP : t->changed_n;
    for (uint32_t i = end; i < end + PREFETCH_GROUP && i < t->changed_n; i++) {
        const struct entity *e = t->changed[i];
        if (e == NULL)
            continue;
        prefetch_line(e);
        prefetch_line(&e->extra);
        prefetch_line(e->id);
    }
    for (uint32_t i = first; i < end; i++) {
        const struct entity *e = t->changed[i];
        if (e == NULL)
            continue;
        trail_prefetch(&t->trail, e->slot);
        prefetch_bytes(e->state, PREFETCH_SMALL_BYTES);
        dedup_prefetch(e->dedup);
    }
    for (uint32_t i = first; i < end; i++) {
        if (t->changed[i] != NULL)
            trail_prefetch_place(&t->trail, t->changed[i]->slot);
    }
}

/* Only with nothing booked: a booking has counted on room that is reserved. A node has a turn each
 * second at least, for its lease. */
static void shrink(const struct entities *es, struct trailing *t)
{
    if (es->fx->now.mono_ns < t->shrink_ns)
        return;
    t->shrink_ns = es->fx->now.mono_ns + SHRINK_MS * NS_PER_MS;
    t->room_bytes = 0;
    trail_shrink(&t->trail);
}

void trail__flush(struct entities *es)
{
    struct trailing *t = es->trailing;
    uint64_t slow_ns = 0;
    trail__begin(es, t);
    if (t->changed_n == 0) {
        shrink(es, t);
        return;
    }
    for (uint32_t i = 0; i < t->changed_n; i++) {
        struct entity *e = t->changed[i];
        if (i % PREFETCH_GROUP == 0)
            prefetch(t, i);
        if (e == NULL)
            continue;
        struct trail_cost *cost = &t->costs[e->kind];
        e->changed_at = 0;
        if (cost->untimed_n > 0) {
            cost->untimed_n--;
            write_record(es, t, e);
        } else if (slow_ns < SLOW_MS_MAX * NS_PER_MS || cost->ns <= TRAIL_QUICK_NS) {
            slow_ns += write_timed(es, t, e);
        } else {
            give_up(es, e, true);
        }
    }
    t->changed_n = 0;
    t->booked_bytes = t->booked_ns = t->room_bytes = 0;
    if (trail_bytes_used(&t->trail) > t->trail.bytes / 2) /* before anybody has to wait */
        entities_persist_all(es);
}
