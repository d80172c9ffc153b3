/* The owners of partitions: part of the specification in store.h, which includes this file. */
#ifndef TROUPE_STORAGE_STORE_PARTITIONS_H
#define TROUPE_STORAGE_STORE_PARTITIONS_H

struct store_claimed {
    store_pid pid;
    uint64_t epoch;      /* the new one */
    uint64_t epoch_prev; /* what it was before */
};

/* CLAIM: for every pid asked for whose owner is none, or is a run (name, generation) that is not
 * active any more: owner = us, epoch = max(epoch, timeline << 40) + 1. Only while our own row is
 * active, checked and locked in the same transaction: else TROUPE_EFENCED. Rows are locked in pid
 * order. A pid that we own already (same name, same generation) is returned again with its epoch
 * unchanged, epoch_prev == epoch: a retry after an unknown outcome is safe. Pids owned by others
 * are left out. Load what a claim won in a request submitted after the claim's done: only then is
 * the last write of the old owner sure to be seen. */
struct store_claim {
    /* in */
    const char *name;
    uint64_t generation;
    const store_pid *pids; /* ascending, distinct; the caller's until done */
    size_t pids_n;
    /* out: in pid order, in the arena */
    struct store_claimed *claimed;
    size_t claimed_n;
};

/* Why a partition got its owner, as the history tells. */
enum store_cause {
    STORE_CAUSE_FIRST = 1, /* it had none before */
    STORE_CAUSE_LEFT,      /* the one before has left … */
    STORE_CAUSE_DEAD,      /* … or was evicted … */
    STORE_CAUSE_RESTART,   /* … or is an earlier run of the same name */
    STORE_CAUSE_JOIN,      /* handed over: to a node that joined, or whose weight has grown */
    STORE_CAUSE_DRAIN,     /* handed over: by a node that drains or stops */
};

struct store_move {
    store_pid pid;
    uint64_t epoch; /* in: at which we own it; out: the new owner's */
};

/* TRANSFER: gives partitions to another run. For every move whose pid is owned by (name,
 * generation) at exactly move.epoch: owner = (to, to_generation), epoch = max(epoch, timeline <<
 * 40) + 1. Only while both rows are active, checked and locked in the same transaction: ours is
 * not: TROUPE_EFENCED; the other's is not: nothing is moved. Rows are locked in pid order. A pid
 * that (to, to_generation) owns already, at a higher epoch than move.epoch, is returned with the
 * epoch that stands, also when that run is not active any more: a retry after an unknown outcome is
 * safe, and tells what happened. The other moves are left out. */
struct store_transfer {
    /* in */
    const char *name;
    uint64_t generation;
    const char *to;
    uint64_t to_generation;
    enum store_cause cause;         /* JOIN or DRAIN */
    const struct store_move *moves; /* by pid, ascending, distinct; the caller's until done */
    size_t moves_n;
    /* out: in pid order, in the arena */
    struct store_move *moved;
    size_t moved_n;
};

/* HISTORY: the last changes of a partition's owner, the latest first, at most STORE_HISTORY_MAX.
 * Claims and transfers write each change down in the transaction that makes it. */
struct store_change {
    uint64_t epoch;
    const char *owner, *previous; /* previous: "" = none */
    enum store_cause cause;
    uint64_t at_ms; /* since 1970, by the store's clock */
};

struct store_history {
    /* in */
    store_pid pid;
    /* out: in the arena */
    struct store_change *changes;
    size_t changes_n;
};

struct store_owner {
    uint64_t epoch;
    uint64_t generation; /* of the owner's run; 0 when there is no owner */
    uint32_t node;       /* index into nodes, UINT32_MAX when there is no owner */
};

/* OWNERS: the whole map at one moment, and every node row there is (whatever its state). */
struct store_owners {
    struct store_owner *owners; /* one per pid, in the arena */
    size_t owners_n;
    struct store_node *nodes; /* in the arena */
    size_t nodes_n;
};

#endif
