/* Writes entities to the trail, the journal of unsaved changes (common/base/trail.h). No reply
 * reveals a change before the trail or the store has that change. A changed entity's record, of any
 * size, is written at the end of the turn (one iteration of the node's loop). The record is freed
 * when the store has its version or the entity's state is dropped.
 *
 * Replies are built before the record. So each change *books* (reserves) space and time, estimated
 * from earlier records. If booking fails, the change becomes durable: its reply waits for the
 * commit. If the estimate was wrong and the record cannot be written, the partition's unsent
 * replies become UNKNOWN, and the entity is saved at once. Until that save the entity is *missing*.
 * The trail flags this, because letters may already have revealed the change. */
#ifndef TROUPE_NODE_TRAIL_ENTITY_TRAIL_H
#define TROUPE_NODE_TRAIL_ENTITY_TRAIL_H

#include "common/base/trail.h"
#include "node/entities/entities_impl.h"

/* Returns 0, TROUPE_ENOMEM or TROUPE_EINVAL. Call trail__close even after a failure. */
int trail__init(struct entities *es);
/* Detaches from the trail. Its records stay, whatever happens to the entities afterwards. */
void trail__close(struct entities *es);
void trail__stats(const struct entities *es, struct runtime_stats *stats);

/* Updates the trail records of a partition that this node is losing to the versions in memory. If
 * the node claims the partition again, crash recovery may write the records under the new epoch,
 * and a stale record would overwrite a newer row. */
void trail_renew_partition(struct entities *es, uint32_t partition_id);

/* ---- record.c ---- */

/* Builds the trail's record of the entity's current version, without affecting the next save. The
 * members are valid until the next record is built. After an error (not 0), a save would fail too.
 * Requires a trail. Call dedup_restart_log unless the record is then put there. */
int trail__make(struct entities *es, struct entity *e, struct record *record);

/* ---- the node's state ---- */

enum { TRAIL_QUICK_NS = 20000 }; /* a kind whose records take longer counts as slow */

/* The time needed to write one record of a kind. */
struct trail_cost {
    uint64_t ns, last_ns; /* the smaller of the last two measurements; the last measurement */
    uint32_t untimed_n;   /* records to write before the next measurement */
};

struct trailing {
    struct trail trail;
    struct arena arena;  /* holds the latest record */
    uint64_t generation; /* the generation in the trail's header; 0: no header is written yet */
    /* Entities with a booked record, at index changed_at - 1; NULL for a cancelled booking. */
    struct entity **changed;
    uint32_t changed_n, changed_cap;
    uint64_t booked_bytes, booked_ns;
    uint64_t room_bytes; /* booked_bytes may grow to this without a check for free space */
    uint64_t missing_n, full_n;
    uint64_t shrink_ns;                     /* earliest time to shrink the trail again */
    uint64_t told_ns;                       /* when "trail full" was last logged; 0: never */
    struct trail_cost costs[UINT8_MAX + 1]; /* indexed by kind */
};

#endif
