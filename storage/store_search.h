/* Queries that find entities other than by name. Part of the specification in store.h, which
 * includes this file. */
#ifndef TROUPE_STORAGE_STORE_SEARCH_H
#define TROUPE_STORAGE_STORE_SEARCH_H

/* RECENT: lists the non-deleted entities of the given partitions that were saved within the last
 * within_ms, by the store's clock. There is no index by time, because every save would have to
 * update it. So the store scans the partitions in key order: at most rows_max rows, and fewer if
 * the scan is slow. If `more` is true, continue with after = last and the partition ids from
 * last.partition_id on. An entity saved between two requests may be missed. */
struct store_saved {
    struct store_key key;
    uint64_t age_ms; /* since the entity was saved */
};

struct store_recent {
    /* in */
    const store_partition_id *partition_ids; /* ascending, distinct; must stay valid until done */
    size_t partition_ids_n;
    struct store_key after; /* start after this key, whose partition id is partition_ids[0];
                               kind.len 0: no cursor */
    uint64_t within_ms;     /* below 2^42 */
    uint32_t rows_max;      /* 1 to STORE_RECENT_MAX */
    /* out: in the arena */
    struct store_saved *saved; /* in key order */
    size_t saved_n;
    bool more;
    struct store_key last; /* with more: the last row scanned */
};

struct store_wake_row {
    struct store_key key;
    struct store_wake wake; /* as last saved; `changed` is false */
};

/* WAKES: lists the entities of the given partitions that are due to wake by until_ms, at most
 * rows_max. Rows are ordered by partition, then by due time. If `more` is true, continue with after
 * = the last row and the partition ids from that row's partition id on. An entity saved between two
 * requests may be missed or returned twice.
 *
 * The cost is one index search per partition plus the rows returned, however many rows are due. To
 * find the most urgent rows of many partitions with a backlog, request a few rows from each
 * partition separately. */
struct store_wakes {
    /* in */
    const store_partition_id *partition_ids; /* ascending, distinct; must stay valid until done */
    size_t partition_ids_n;
    uint64_t until_ms; /* due_ms <= until_ms; below STORE_WAKE_NEVER */
    uint32_t rows_max; /* 1 to STORE_WAKES_MAX */
    /* Start after this row, whose partition id is partition_ids[0]. Only its key and due_ms are
     * used, and the row need not exist any more. kind.len 0: no cursor. */
    struct store_wake_row after;
    /* out: in the arena */
    struct store_wake_row *rows;
    size_t rows_n;
    bool more;
};

/* PLANNED: lists, for operators, the entities that have a pending send or a parked plan, ordered by
 * kind and id. */
struct store_planned {
    /* in */
    struct troupe_bytes kind; /* len 0: all kinds */
    struct troupe_bytes id;   /* len 0: all ids; an id requires a kind */
    bool parked;              /* list only entities with a parked plan */
    uint32_t rows_max;        /* 1 to STORE_PLANNED_MAX */
    struct store_key after;   /* start after this kind and id; kind.len 0: no cursor */
    /* out: in the arena */
    struct store_wake_row *rows;
    size_t rows_n;
    bool more; /* more entities match than were returned */
};

/* WAITS: describes what commits are waiting for, as far as the database can tell, such as an
 * unreachable synchronous standby or another session's lock. Submit only after a commit has been
 * pending for a long time. */
struct store_waits {
    /* out */
    const char *why; /* readable text, in the arena; "": no known cause */
};

/* LIST: lists saved entities for operators, in key order: partition, kind, id. The store scans at
 * most rows_max rows, and fewer if the scan is slow, so `rows` may be empty although `more` is
 * true. If `more` is true, continue with after = next. An entity saved between two requests may or
 * may not be listed. */
struct store_list {
    /* in */
    struct troupe_bytes kind; /* len 0: all kinds */
    struct store_key after;   /* start after it; with empty kind and id, at its partition */
    /* List tombstones instead of live entities: those that are at least older_ms old and have no
     * plans. SWEEP removes these rows. */
    bool deleted;
    bool with_tombstones; /* without `deleted`: also list every tombstone */
    uint64_t older_ms;    /* below 2^42 */
    uint32_t rows_max;    /* 1 to STORE_LIST_MAX */
    /* out: in the arena */
    struct store_listed *rows;
    size_t rows_n;
    bool more;
    struct store_key next;
};

#endif
