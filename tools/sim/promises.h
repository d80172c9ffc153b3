/* The judge of the trail (docs/internals/ownership.md). What must always hold:
 *
 *   1. When a partition gets another owner, the store has all that its last owner has acknowledged,
 *      or the loss is one of enum loss.
 *   2. No two states of an entity have the same (epoch, version), in replies or saves.
 *   3. No record brings back what was purged.
 *   4. A recovered row has exactly the request ids that the owner had for that record.
 *
 * promises.c checks 1 by the versions of replies, and records.c the others by what is written. That
 * the states are right, too, the clients' histories show. */
#ifndef TROUPE_TOOLS_SIM_PROMISES_H
#define TROUPE_TOOLS_SIM_PROMISES_H

#include "common/base/name.h"
#include "tools/sim/world.h"

enum { SIGHTINGS_KEPT = 16, NOTED_ID_BYTES = 16, WINDOW_BITS = 1 << 20 };

/* An entity, as the judge knows it. */
struct noted {
    struct noted *next; /* of its partition */
    struct store_key key;
    char kind[NOTED_ID_BYTES], id[NOTED_ID_BYTES];

    uint64_t memory; /* the highest version that was acknowledged and may be unsaved; 0: none */

    struct sighting {
        uint64_t epoch, version, hash;
    } sightings[SIGHTINGS_KEPT], top, purging, purged; /* a ring; the highest; that was purged */
    uint32_t sightings_n;
    bool shaken; /* a failover may have taken its numbers back */
};

struct promises {
    struct noted *partitions[PARTITIONS];
    bool rows_locked;                   /* see faults/strikes.c */
    uint64_t epochs_before[PARTITIONS]; /* of the last claim */
    bool awaited[PARTITIONS];           /* a claim has waited for a hold */
    uint8_t
        windows[WINDOW_BITS / 8]; /* a bit for the hash of each record's id, version and window */
};

/* ---- promises.c ---- */

/* Makes w->promises, if the scenario has trails. */
void promises_open(struct world *w);
void promises_close(struct world *w);
/* Returns what is known of the entity; NULL: it is not watched. */
struct noted *promises_note(struct world *w, const struct store_key *key);
/* Takes a reply that leaves the run; as_owner: it has owned the partition since the call came. */
void promises_made(struct run *run, const struct store_key *key, const struct rpc_result *result,
                   bool as_owner);
/* Checks a claim, before the partition has its new owner. kept: the claimant has all that the last
 * owner had in memory. Returns whether changes that were acknowledged from memory may be gone. */
bool promises_claimed(struct world *w, const struct run *from, const struct store_claim *claim,
                      const struct store_claimed *c, bool kept);
/* Checks a transfer, before the partition has its new owner. */
void promises_moved(struct world *w, uint32_t partition_id);
/* Counts the partitions whose claim waits for a hold. */
void promises_committed(struct world *w, const struct store_request *request);
void promises_fail_over(struct world *w);

/* ---- records.c ---- */

/* Says whose code runs from now on; NULL: that of no living run. */
void records_enter(struct run *run);
/* Checks the rows that a run is about to send. */
void records_collected(struct run *run);
/* Checks a request that has taken effect. */
void records_committed(struct world *w, const struct store_request *request);

#endif
