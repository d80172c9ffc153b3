/* The owners of partitions: part of the specification in store.h, which includes this file. */
#ifndef TROUPE_STORAGE_STORE_PARTITIONS_H
#define TROUPE_STORAGE_STORE_PARTITIONS_H

struct store_claimed {
    store_pid pid;
    uint64_t epoch;      /* the new one */
    uint64_t epoch_prev; /* what it was before */
    bool lost;           /* a backup was still named, whose copies may not be in the store */
    const char *backup;  /* with lost: its name, in the arena */
};

/* A partition whose owner has ended, and whose backup has not released it yet. */
struct store_awaited {
    store_pid pid;
    uint64_t epoch;     /* of the owner that has ended */
    const char *backup; /* in the arena */
    uint64_t backup_generation;
};

/* CLAIM: for every pid asked for whose owner is none, or is a run (name, generation) that is not
 * active any more: owner = us, epoch = max(epoch, timeline << 40) + 1. Only while our own row is
 * active, checked and locked in the same transaction: else TROUPE_EFENCED. Rows are locked in pid
 * order. A pid that we own already (same name, same generation) is returned again with its epoch
 * unchanged, epoch_prev == epoch: a retry after an unknown outcome is safe. Pids owned by others
 * are left out. Load what a claim won in a request submitted after the claim's done: only then is
 * the last write of the old owner sure to be seen.
 *
 * A partition whose row names a backup run that is active (see BACKUP), be it the caller itself, is
 * left out and told as awaited, unless the claim is `impatient`. A partition that is won while its
 * row names a backup is `lost`, also in the answer to a retry; the row names none afterwards. */
struct store_claim {
    /* in */
    const char *name;
    uint64_t generation;
    const store_pid *pids; /* ascending, distinct; the caller's until done */
    size_t pids_n;
    bool impatient;
    /* out: in pid order, in the arena */
    struct store_claimed *claimed;
    size_t claimed_n;
    struct store_awaited *awaited;
    size_t awaited_n;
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
 * safe, and tells what happened. The other moves are left out. A partition that has moved has no
 * backup. */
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

/* BACKUP: which other run holds copies of a partition's unsaved changes. A partition's row names at
 * most one such run, and keeps the number of the owner's request that has changed that last. Both
 * go with the epoch: a claim or a transfer leaves no backup, and the number 0.
 *
 * The owner numbers its requests PAIR and CLEAR from 1 on, each above all that it has made before;
 * a retry keeps its number. A row takes no request with a number below its own, so a late attempt
 * never replaces a later one. The request waits for claims and transfers of its partitions, or they
 * see it. Rows are locked in pid order.
 *
 * A failover can lose any of these requests, so the owner repeats PAIR or CLEAR on a later server.
 * LEAVE and EVICT change no row: an owner that has saved everything clears before it leaves. */
enum store_backup_what {
    /* The row names (backup, backup_generation), where (name, generation) owns it at that epoch.
     * Only while our own row is active, checked and locked in the same transaction: else
     * TROUPE_EFENCED. If the backup's run is not active, nothing is paired. */
    STORE_BACKUP_PAIR = 1,
    /* The row names no backup, where (name, generation) owns it at that epoch. That run may have
     * ended: whoever clears in its name gives the number STORE_BACKUP_LAST. */
    STORE_BACKUP_CLEAR,
    /* The row names no backup, where it has named (name, generation) at that epoch, and its number
     * grows by 1, so that the same PAIR does not count again. That run may have ended. `number` is
     * not used. All rows are `done`: afterwards none names the caller at that epoch. */
    STORE_BACKUP_RELEASE,
};

/* A number for CLEAR, after which no PAIR of that epoch counts. */
#define STORE_BACKUP_LAST ((uint64_t)INT64_MAX)

struct store_backed {
    store_pid pid;
    uint64_t epoch;
};

struct store_backup {
    /* in */
    const char *name;
    uint64_t generation;
    enum store_backup_what what;
    uint64_t number;
    const char *backup; /* PAIR only: a run of another name */
    uint64_t backup_generation;
    const struct store_backed
        *partitions; /* by pid, ascending, distinct; the caller's until done */
    size_t partitions_n;
    /* out: in the arena */
    bool *
        done; /* done[i]: the row of partitions[i] is as asked, by this attempt or an earlier one */
};

/* HISTORY: the last changes of a partition's owner, the latest first, at most STORE_HISTORY_MAX.
 * Claims and transfers write each change down in the transaction that makes it. */
struct store_change {
    uint64_t epoch;
    const char *owner, *previous; /* previous: "" = none */
    enum store_cause cause;
    uint64_t at_ms;     /* since 1970, by the store's clock */
    bool lost;          /* see store_claimed */
    const char *backup; /* with lost: whom the row named; else "" */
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
    uint32_t backup;     /* index into nodes, UINT32_MAX when the row names no backup */
    uint64_t
        backup_generation; /* of the backup's run, which may have ended; 0 when there is none */
};

/* OWNERS: the whole map at one moment, and every node row there is (whatever its state). If
 * there is no such cluster, there are no owners and no nodes, and the uid is "". */
struct store_owners {
    char cluster_uid[STORE_UID_BYTES + 1];
    struct store_owner *owners; /* one per pid, in the arena */
    size_t owners_n;
    struct store_node *nodes; /* in the arena */
    size_t nodes_n;
};

#endif
