/* What the files of this folder share. */
#ifndef TROUPE_NODE_PLANS_REMINDERS_IMPL_H
#define TROUPE_NODE_PLANS_REMINDERS_IMPL_H

#include "node/entities/entities_state.h"
#include "node/plans/entity/planner.h"
#include "node/plans/reminders.h"

enum {
    AHEAD_MS = 60000,        /* so far looks reach … */
    AHEAD_MS_CROWDED = 1000, /* … and only so far while many wait for their time */
    LATER_MAX = 65536,       /* entities that wait for their time */
    DUE_MAX = 4096,          /* that are to be woken now: no look while there are so many */
    ROUND_MS = 1000,         /* from the end of a round to the next one */
    LOOK_PARTITION_IDS_MAX = 512,
    LOOK_ROWS_MAX = 1024,
};

/* An entity that must wake; on the heap. */
struct wake {
    struct timer timer;
    struct list link;
    uint64_t due_ms;
    uint64_t refused_ns; /* the first time, by the monotonic clock; 0: it was not */
    store_partition_id partition_id;
    uint8_t kind_len, id_len;
    uint8_t data[]; /* kind and id */
};

/* NULL: out of memory. */
struct wake *wake__new(const struct store_key *key, uint64_t due_ms);
struct store_key wake__key(const struct wake *w);
/* Has the entity woken at its time, if there is room for it. */
void wake__expect(struct reminders *rs, const struct store_key *key, uint64_t due_ms);

/* ---- look.c ---- */

void look__init(struct reminders *rs);
/* Asks the store about the next partitions whose turn it is. */
void look__tick(struct reminders *rs);
uint64_t look__next_ns(const struct reminders *rs);

/* ---- parked.c ---- */

void parked__init(struct reminders *rs);
/* Asks the store for the next page of the count, if it is due. */
void parked__tick(struct reminders *rs);
void parked__close(struct reminders *rs);

#endif
