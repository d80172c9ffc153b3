/* Finding entities without their names: part of the specification in store.h, which includes this
 * file. */
#ifndef TROUPE_STORAGE_STORE_SEARCH_H
#define TROUPE_STORAGE_STORE_SEARCH_H

/* RECENT: the entities of these partitions that were saved within the last within_ms, by the
 * store's clock, and are not deleted. There is no index by time, because each save would have to
 * update it. So the store reads the rows of the partitions in the order of their keys, at most
 * rows_max, and fewer if that takes long. If `more` is true, continue behind `last`, with the pids
 * from last.pid on. What is saved between two such requests may be missed. */
struct store_saved {
    struct store_key key;
    uint64_t age_ms; /* since it was saved */
};

struct store_recent {
    /* in */
    const store_pid *pids; /* ascending, distinct; the caller's until done */
    size_t pids_n;
    struct store_key after; /* rows behind this one, whose pid is pids[0]; kind.len 0: all */
    uint64_t within_ms;     /* below 2^42 */
    uint32_t rows_max;      /* 1 to STORE_RECENT_MAX */
    /* out: in the arena */
    struct store_saved *saved; /* in the order of keys */
    size_t saved_n;
    bool more;
    struct store_key last; /* with more: the last row that was read */
};

struct store_wake_row {
    struct store_key key;
    struct store_wake wake; /* as it was told; changed is false */
};

/* WAKES: the entities of these partitions that must wake until a given time. They come partition by
 * partition, and within each those that are due first come first; at most rows_max. If `more` is
 * true, continue behind the last one, with the pids from its on. What is saved between two such
 * requests may be missed, or come twice.
 *
 * WAKES costs what it returns, and a search in an index for each partition, however many rows are
 * due. So to see the most urgent ones of many partitions that have a backlog, ask for few rows of
 * each partition by itself. */
struct store_wakes {
    /* in */
    const store_pid *pids; /* ascending, distinct; the caller's until done */
    size_t pids_n;
    uint64_t until_ms; /* due_ms <= until_ms; below STORE_WAKE_NEVER */
    uint32_t rows_max; /* 1 to STORE_WAKES_MAX */
    /* Rows behind this one, whose pid is pids[0]: its key and due_ms count, and it need not be
     * there any more. kind.len 0: all. */
    struct store_wake_row after;
    /* out: in the arena */
    struct store_wake_row *rows;
    size_t rows_n;
    bool more;
};

/* PLANNED: for operators: the entities of which a send is pending, or anything is parked, in the
 * order of kind and id. */
struct store_planned {
    /* in */
    struct troupe_bytes kind; /* len 0: of all kinds … */
    struct troupe_bytes id;   /* … len 0: of all ids; only together with kind */
    bool parked;              /* only those of which anything is parked */
    uint32_t rows_max;        /* 1 to STORE_PLANNED_MAX */
    /* out: in the arena */
    struct store_wake_row *rows;
    size_t rows_n;
    bool more; /* there are more than that */
};

/* WAITS: what commits wait for, in words, as far as the database can tell: a synchronous standby
 * that is away, a lock that somebody has. To be asked only when one has been away for long. */
struct store_waits {
    /* out */
    const char *why; /* in the arena; "": nothing that it knows of */
};

/* LIST: for operators: what is saved, in the order of keys: partition, kind, id. The store reads at
 * most rows_max rows, and fewer if that takes long, so `rows` may be empty though there is more. If
 * `more` is true, continue with `next` in the place of `after`. What is saved between two such
 * requests is in the list or not. */
struct store_list {
    /* in */
    struct troupe_bytes kind; /* len 0: all kinds */
    struct store_key after;   /* rows behind this one; without kind and id: from its pid on */
    /* Instead of what there is, what has been deleted for at least older_ms and has no plans: what
     * SWEEP removes. */
    bool deleted;
    uint64_t older_ms; /* below 2^42 */
    uint32_t rows_max; /* 1 to STORE_LIST_MAX */
    /* out: in the arena */
    struct store_listed *rows;
    size_t rows_n;
    bool more;
    struct store_key next;
};

#endif
