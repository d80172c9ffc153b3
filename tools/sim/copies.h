/* The judge of the trail and of backups (docs/internals/ownership.md). What must always hold:
 *
 *   1. When a reply at level replica leaves, its change is in the store, or at the backup that the
 *      partition's row names.
 *   2. That stays so: no backup frees the record, and no row ceases to name the backup, before the
 *      store has the change.
 *   3. A backup confirms nothing of an epoch that it has released, and nothing of an earlier one
 *      than it has released or holds.
 *   4. When a partition is claimed, the store has all that its last owner has acknowledged, or the
 *      loss is one of enum loss.
 *   5. No two states of an entity bear the same (epoch, version), in replies, Copies or saves.
 *   6. No record brings back what was purged.
 *   7. A change at level replica is lost only with its owner and its backup, and the claim says so.
 *   8. A recovered or rescued row has exactly the request ids that the owner had for that record.
 *
 * promises.c checks 1, 2, 4 and 7 by the versions of replies, and records.c the others by what is
 * written and sent. That the states are right, too, the clients' histories show. */
#ifndef TROUPE_TOOLS_SIM_COPIES_H
#define TROUPE_TOOLS_SIM_COPIES_H

#include "common/base/name.h"
#include "tools/sim/world.h"

enum { SIGHTINGS_KEPT = 16, ARRIVALS_KEPT = 4, NOTED_ID_BYTES = 16, WINDOW_BITS = 1 << 20 };

/* A run as the store names it; generation 0: nobody. */
struct run_name {
    uint32_t name; /* the place of the node that bears it, which is not the twin */
    uint64_t generation;
};

/* An entity, as the judge knows it. */
struct noted {
    struct noted *next; /* of its partition */
    struct store_key key;
    char kind[NOTED_ID_BYTES], id[NOTED_ID_BYTES];

    /* The highest versions that were acknowledged and may be unsaved, by level; 0: none. */
    uint64_t memory, replica;
    struct list backed;     /* in copies.backed, with `replica` */
    struct run_name backup; /* named by the row when `replica` was checked last */

    struct sighting {
        uint64_t epoch, version, hash;
    } sightings[SIGHTINGS_KEPT], top, purging, purged; /* a ring; the highest; that was purged */
    struct arrival {
        struct run_name at;
        uint64_t version;
    } arrivals[ARRIVALS_KEPT]; /* at backups, as a ring */
    uint32_t sightings_n, arrivals_n;
    bool rescued; /* the last save of it was a rescue */
    bool shaken;  /* a failover may have taken its numbers back */
};

struct copies_judge {
    struct noted *partitions[PARTITIONS];
    struct list backed;
    struct run_name backups[PARTITIONS]; /* as the store's rows have them */
    bool rows_locked;                    /* see pair_deaths.c */
    uint64_t unlocked_ns;                /* the end of the last such lock */
    uint64_t epochs_before[PARTITIONS];  /* of the last claim */
    uint64_t awaited_ns[PARTITIONS];     /* a claim has first waited for the backup; 0: none has */
    struct seal {
        uint64_t generation, epoch, timeline, at_ns;
    } seals[NODES_MAX][PARTITIONS]; /* by the backup's place */
    uint8_t
        windows[WINDOW_BITS / 8]; /* a bit for the hash of each record's id, version and window */
};

/* ---- promises.c ---- */

/* Makes w->copies, unless the story has neither trails nor backups. */
void promises_open(struct world *w);
void promises_close(struct world *w);
/* Returns what is known of the entity; NULL: it is not watched. */
struct noted *promises_note(struct world *w, const struct store_key *key);
/* Drops what was promised of the entity. */
void promises_void(struct noted *e);
/* Takes a reply that leaves the run; as_owner: it has owned the partition since the call came. */
void promises_made(struct run *run, const struct store_key *key, const struct rpc_call *call,
                   const struct rpc_result *result, bool as_owner);
/* Checks a claim, before the partition has its new owner. kept: the claimant has all that the last
 * owner had in memory. Returns whether changes that were acknowledged from memory may be gone. */
bool promises_claimed(struct world *w, const struct run *from, const struct store_claim *claim,
                      const struct store_claimed *c, bool kept);
/* Checks a transfer, before the partition has its new owner. */
void promises_moved(struct world *w, uint32_t pid);
/* Checks the rows after any request has taken effect. */
void promises_committed(struct world *w, const struct store_request *request);
/* Checks what a run holds for others, after a collect. */
void promises_held(const struct run *run);
void promises_fail_over(struct world *w);

/* ---- records.c ---- */

/* Says whose code runs from now on; NULL: that of no living run. */
void records_enter(struct run *run);
/* Checks the records and rows that a run is about to send. */
void records_collected(struct run *run);
/* Checks a request that has taken effect. */
void records_committed(struct world *w, const struct store_request *request);
/* Checks an answer that leaves the run, if it is one to a Copy that has come at since_ns. */
void records_confirmed(struct run *run, const struct runtime_request *request, uint64_t since_ns);

#endif
