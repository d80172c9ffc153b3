/* Redo: writes the trail (common/base/trail.h) of a dead run to the store during crash recovery.
 * The guardian and the simulator drive a redo like a rescue (rescue.h).
 *
 *   1. OWNERS tells whether the store has the trail's cluster, and which partitions the run owns.
 *   2. The records are written, but for that of the entity which is blamed for the death: its state
 *      may be what ends nodes. Those of partitions that the run has not claimed again since it was
 *      evicted go in the name of the generation that had them; those of partitions that it has just
 *      claimed again go under the new epoch. After a failover, HISTORY tells which these are.
 *   3. Partitions whose records the store does not take soon get a hold, so that claims of them
 *      wait. A second redo, `resumed`, writes these records, however long that takes.
 *
 * Meanwhile the run's lease is renewed, so that nobody evicts it. Each step is retried while the
 * store is unavailable, and all steps are repeated after a failover. The next run may register, or
 * the lease be marked as dead, only when the redo is settled or held. Repeating a redo is harmless.
 */
#ifndef TROUPE_NODE_TRAIL_REDO_H
#define TROUPE_NODE_TRAIL_REDO_H

#include "node/trail/rescue.h"

struct redo_options {
    const char *name; /* of the dead run; this and all else must outlive the redo */
    const void *trail;
    size_t trail_bytes;
    struct store_key blamed; /* kind.len 0: nobody; partition id is not read */
    /* The trail is from before the machine's last boot, so any page of it may be older than the
     * others. Each sound record is still a state that the entity had, and is written. But nothing
     * vouches for the whole: no lease is renewed. */
    bool torn;
    uint32_t lease_ttl_ms; /* 0 = 5,000 */
    uint32_t rows_max;     /* as in struct rescue_options */
    /* Continues after REDO_HELD: writes only the held partitions, and renews their holds in place
     * of the lease. Each hold ends when its partition is written. */
    bool resumed;
    bool never_holds; /* the caller could not resume: all partitions wait for the last record */
};

enum redo_outcome {
    REDO_PENDING,
    REDO_EMPTY,   /* no run has written to the trail */
    REDO_SETTLED, /* the report tells what is written, and what is lost */
    /* The trail is not written, and is worth keeping: */
    REDO_UNREADABLE,    /* the format is unknown, or the head is damaged */
    REDO_OTHER_CLUSTER, /* the store has another cluster of this name */
    REDO_REFUSED,       /* the store has no such cluster, or does not fit this program */
    REDO_NO_MEMORY,
    REDO_HELD, /* settled, except for held partitions: keep the trail, and resume */
};

struct redo_report {
    enum redo_outcome outcome;
    uint64_t generation;
    const char *uid;
    uint64_t records_n; /* sound ones, the blamed entity's included */
    uint64_t written_n; /* of these, so far */
    uint32_t damaged_n; /* records that are lost, of unknown partitions */
    bool missing;       /* the run had acknowledged changes that are not in the trail */
    bool left_out;      /* the blamed entity had a record */
    store_partition_id blamed_partition_id; /* with left_out */
    const struct rescue_partition
        *partitions; /* with records, ascending; all, once it is settled */
    size_t partitions_n;
    const char *problem; /* the store's last answer, if an error, or why rows wait; or "" */
};

struct redo;

/* Reads the trail. Returns NULL without memory. */
struct redo *redo_open(const struct redo_options *options);
/* Frees the redo, whose requests the store must not touch any more. NULL is fine. */
void redo_close(struct redo *e);

/* A redo is driven like a rescue: see rescue_next, rescue_answer and rescue_deadline. */
struct store_request *redo_next(struct redo *e, uint64_t now_ns);
void redo_answer(struct redo *e, struct store_request *request, uint64_t now_ns);
uint64_t redo_deadline(const struct redo *e);

/* Returns whether the outcome is known, and no request is under way. Ask after redo_next has
 * returned NULL. */
bool redo_is_done(const struct redo *e);
/* Tells how far it is. The report's pointers hold until the next call of another function. */
void redo_report(const struct redo *e, struct redo_report *report);
/* Returns how many records a settled, resumed redo did not write because a claim took their
 * partitions. Lists the trail's entities in these partitions, as far as they fit. */
uint64_t redo_abandoned(const struct redo *e, char *names, size_t size);

#endif
