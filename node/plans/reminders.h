/* Entities wake in time for what they have planned: reminders, and durable sends that are not
 * executed yet (node/plans/entity/planning.h).
 *
 * An entity that is in memory sees to its plans by itself. For all others the store has a row that
 * says when they must wake (storage/store_rows.h, store_wake). This part reads these rows a
 * little ahead of time, for the partitions that are this node's, and wakes the entities when they
 * are due. That is all: what is due then, and whether it still is, the entity finds in its own row.
 *
 * So nothing can be lost here. Whatever this part forgets, is refused, or has no room for is still
 * in the store, and is found by a later look. Nothing is done twice either, for an entity that
 * wakes in vain goes back to sleep.
 *
 * After an outage very much may be due at once. Entities are woken only as fast as they get done
 * (entities_waking), the store is asked for a page at a time, and the partitions take turns. */
#ifndef TROUPE_NODE_PLANS_REMINDERS_H
#define TROUPE_NODE_PLANS_REMINDERS_H

#include "node/entities/entities.h"

struct reminders;

/* Zeroed before; self, fx, ownership and entities are set by node/runtime/wire.c, with the
 * configuration read. TROUPE_ENOMEM; reminders_close is due all the same. */
int reminders_init(struct reminders *rs);
void reminders_close(struct reminders *rs);

/* Wakes what is due, as far as there is room for it, and asks the store for more. To be called at
 * each collect, before entities_collect. */
void reminders_tick(struct reminders *rs);
/* Returns when the next tick has something to do; UINT64_MAX: not before something else happens. */
uint64_t reminders_next_ns(const struct reminders *rs);
/* Does what a timer of type TIMER_WAKE, which has fired, is for. */
void reminders_fire(struct reminders *rs, struct timer *timer);
/* Notes that an entity of ours has left memory, and must wake at due_ms, since 1970. */
void reminders_must_wake(struct reminders *rs, const struct store_key *key, uint64_t due_ms);
/* Fills in the figures of this part. */
void reminders_stats(const struct reminders *rs, struct runtime_stats *stats);

/* ---- the part: all of it is its own ---- */

/* What has been read of a partition. */
struct wake_partition {
    uint64_t epoch;     /* at which it was ours; another one: nothing has been read */
    uint64_t known_ms;  /* all rows that were due until then are known; 0: none are */
    uint64_t look_ms;   /* the next look is due then */
    struct wake *after; /* the last look was cut off there; NULL: it was not */
    /* The epochs at which the current count of parked plans began, and at which a whole count has
     * woken their entities. See parked.c. */
    uint64_t counting_epoch, counted_epoch;
};

/* See parked.c. */
struct parked_count {
    uint64_t n;         /* parked messages and reminders in the cluster */
    uint64_t partial_n; /* the sum of the pages read in the current count */
    struct wake *after; /* the cursor of the current count; NULL: the next page is the first */
    uint64_t next_ns;   /* when the next page is due; 0: not set yet */
    uint64_t changes_n; /* planner.parked_changes_n when a count was last brought forward */
    struct store_slot slot;
};

struct reminders {
    const struct self *self;
    struct effects *fx;
    const struct ownership *ownership;
    struct entities *entities;

    struct list due;   /* to be woken now */
    struct list later; /* their timers run */
    uint32_t due_n, later_n;

    struct wake_partition *partitions; /* indexed by partition */
    uint32_t cursor;                   /* the round has come so far */
    uint64_t round_ns;                 /* when the next round begins */
    bool cut;                          /* a look was cut off, so the next round begins at once */
    struct store_slot look;
    store_partition_id *asked; /* about these the store is asked … */
    uint32_t asked_n;
    uint64_t until_ms; /* … what is due until then */

    uint64_t woken_n, refused_n;
    struct parked_count parked;
};

#endif
