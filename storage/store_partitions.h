/* Partition ownership. Part of the specification in store.h, which includes this file. */
#ifndef TROUPE_STORAGE_STORE_PARTITIONS_H
#define TROUPE_STORAGE_STORE_PARTITIONS_H

struct store_claimed {
    store_partition_id partition_id;
    uint64_t epoch;      /* the epoch after the claim */
    uint64_t epoch_prev; /* the epoch before the claim */
};

/* A partition whose owner has ended and whose crash recovery holds it; see HOLD. */
struct store_awaited {
    store_partition_id partition_id;
    uint64_t epoch;    /* the ended owner's epoch */
    const char *owner; /* the ended owner's name, in the arena */
    uint64_t hold;     /* never 0; each renewal changes the value */
};

/* A partition that a claim has missed because another active run owns it. */
struct store_missed {
    store_partition_id partition_id;
    uint64_t epoch;
    const char *owner; /* in the arena */
};

/* CLAIM: takes each requested partition that has no owner, or whose owning run is no longer active.
 * Sets owner = the caller and epoch = max(epoch, timeline << 40) + 1. The caller's lease row must
 * be active, checked and locked in the same transaction; otherwise TROUPE_EFENCED. Rows are locked
 * in partition order. Partitions of other active owners are returned in `missed`. A partition whose
 * owner ends, or that gets a hold, during the claim may be in none of the lists.
 *
 * A partition that the caller's run already owns is returned again with epoch_prev == epoch, so a
 * retry after an unknown outcome is safe. Submit loads of the claimed partitions only after the
 * claim is done; only then are they sure to see the old owner's last write.
 *
 * A partition that has a hold (see HOLD) and no active owner is not claimed but returned in
 * `awaited`, unless the claim is `impatient`. */
struct store_claim {
    /* in */
    const char *name;
    uint64_t generation;
    const store_partition_id *partition_ids; /* ascending, distinct; must stay valid until done */
    size_t partition_ids_n;
    bool impatient;
    /* out: in partition order, in the arena */
    struct store_claimed *claimed;
    size_t claimed_n;
    struct store_awaited *awaited;
    size_t awaited_n;
    struct store_missed *missed;
    size_t missed_n;
};

/* Why a partition got its owner, as HISTORY reports it. */
enum store_cause {
    STORE_CAUSE_FIRST = 1, /* the partition had no owner */
    STORE_CAUSE_LEFT,      /* the previous owner left */
    STORE_CAUSE_DEAD,      /* the previous owner was evicted */
    STORE_CAUSE_RESTART,   /* the previous owner's name has registered a new run */
    STORE_CAUSE_JOIN,      /* transferred to a node that joined or whose weight grew */
    STORE_CAUSE_DRAIN,     /* transferred by a node that drains or stops */
};

struct store_move {
    store_partition_id partition_id;
    uint64_t epoch; /* in `moves`: the caller's epoch; in `moved`: the new owner's epoch */
};

/* TRANSFER: gives partitions to another run. For each move whose partition (name, generation) owns
 * at exactly move.epoch, sets owner = (to, to_generation) and epoch = max(epoch, timeline << 40) +
 * 1. Both lease rows are checked and locked in the same transaction. If the caller's row is not
 * active: TROUPE_EFENCED. If the receiver's row is not active, nothing moves. Rows are locked in
 * partition order.
 *
 * A partition that (to, to_generation) already owns at an epoch above move.epoch is returned with
 * its current epoch, even if that run is no longer active. So a retry after an unknown outcome is
 * safe and reports what happened. All other moves are omitted from the answer. */
struct store_transfer {
    /* in */
    const char *name;
    uint64_t generation;
    const char *to;
    uint64_t to_generation;
    enum store_cause cause;         /* JOIN or DRAIN */
    const struct store_move *moves; /* distinct partitions, ascending; valid until done */
    size_t moves_n;
    /* out: in partition order, in the arena */
    struct store_move *moved;
    size_t moved_n;
};

/* HOLD: makes claims wait while a crash recovery still has records to write. It applies to each
 * partition that a run of `name` owns at the given epoch; the run may have ended. A hold belongs to
 * the epoch, so a claim or a transfer removes it. LEAVE and EVICT do not.
 *
 * A HOLD request either waits for a concurrent claim or transfer of its partitions, or is visible
 * to it. Rows are locked in partition order. */
enum store_hold_what {
    /* Puts a hold on each partition, or renews the one that it has. A hold that has ended stays
     * ended for the rest of the epoch, so a late attempt delays no claim. `done`: the partition
     * has a hold, or its hold has ended. */
    STORE_HOLD_BEGIN = 1,
    /* Changes the value of existing holds, which shows claimants that the recovery is alive. May
     * skip a locked row. `done`: the partition has a hold. */
    STORE_HOLD_RENEW,
    /* Ends existing holds. `done`: the partition had one. */
    STORE_HOLD_END,
};

struct store_held {
    store_partition_id partition_id;
    uint64_t epoch;
};

struct store_hold {
    /* in */
    const char *name;
    enum store_hold_what what;
    /* Distinct partition ids, ascending; must stay valid until done. */
    const struct store_held *partitions;
    size_t partitions_n;
    /* out: one for each partition, in the arena */
    bool *done;
};

/* HISTORY: returns a partition's last owner changes, newest first, at most STORE_HISTORY_MAX.
 * Claims and transfers record each change in the transaction that makes it. */
struct store_change {
    uint64_t epoch;
    const char *owner, *previous; /* previous: "" = none */
    enum store_cause cause;
    uint64_t at_ms; /* since 1970, by the store's clock */
};

struct store_history {
    /* in */
    store_partition_id partition_id;
    /* out: in the arena */
    struct store_change *changes;
    size_t changes_n;
};

struct store_owner {
    uint64_t epoch;
    uint64_t generation; /* of the owning run; 0 when there is no owner */
    uint32_t node;       /* index into nodes, UINT32_MAX when there is no owner */
};

/* OWNERS: returns one snapshot of all partitions' owners and of all lease rows, in any state. If
 * the cluster does not exist, there are no owners and no nodes, and the uid is "". PostgreSQL omits
 * generated names that have been gone for a day and that no partition mentions: each release of a
 * container adds one. */
struct store_owners {
    char cluster_uid[STORE_UID_BYTES + 1];
    struct store_owner *owners; /* one per partition, in the arena */
    size_t owners_n;
    struct store_node *nodes; /* in the arena */
    size_t nodes_n;
};

#endif
