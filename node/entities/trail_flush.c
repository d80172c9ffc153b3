/* The records that are booked are made and written, at the end of a turn: see trail.h. */
#include "node/entities/trail.h"

enum {
    PREFETCH_AHEAD = 3,
    /* A kind may turn slow without warning, and the lease has to be renewed. */
    SLOW_MS_MAX = 1000,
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

void trail__flush(struct entities *es)
{
    struct trailing *t = es->trailing;
    uint64_t slow_ns = 0;
    trail__begin(es, t);
    if (t->changed_n == 0)
        return;
    for (uint32_t i = 0; i < t->changed_n; i++) {
        struct entity *e = t->changed[i];
        if (i + PREFETCH_AHEAD < t->changed_n && t->changed[i + PREFETCH_AHEAD] != NULL)
            trail_prefetch_place(&t->trail, t->changed[i + PREFETCH_AHEAD]->slot);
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
