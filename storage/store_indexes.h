/* Indexes. Part of the specification in store.h, which includes this file.
 *
 * An entity's row carries its index set (common/base/index_set.h). The store keeps:
 *
 * - The *index rows*, ordered by (number, key, id). When SAVE, TRANSACT or KEEPER writes a row with
 *   `index_changed`, it makes the entity's index rows equal to the set, in the same transaction. A
 *   rescue does so for every row that it writes, and KEEPER for every row with a set. A row without
 *   a set has no index rows. A row that is not written changes none. PURGE and conflicts delete
 *   them. A malformed set, or a tombstone with a set, is TROUPE_EINVAL.
 * - The *change log*. A commit logs the index_tag of each index row that it inserts, deletes or
 *   alters. KINDS logs the placeholders' tag of each index that it changes, as does the INDEX_BUILT
 *   that ends a build.
 * - A *state* for each registered index, which KINDS creates and removes. */
#ifndef TROUPE_STORAGE_STORE_INDEXES_H
#define TROUPE_STORAGE_STORE_INDEXES_H

enum {
    STORE_QUERIES_MAX = 64, /* per QUERY */
    STORE_PAGE_ROWS_MAX = 1000,
    STORE_PAGE_BYTES_MAX = 1 << 20,
    STORE_TAGS_MAX = 65536,             /* per INDEX_CHANGES */
    STORE_PLACEHOLDERS_COUNTED = 10000, /* per index and kind of placeholder */
};

/* Part of KINDS, and applied only if the list is replaced. */
struct store_index_change {
    uint64_t number;
    enum {
        STORE_INDEX_BUILD,   /* makes all partitions pending, and the index incomplete */
        STORE_INDEX_REFRESH, /* the same, but a complete index stays complete */
        STORE_INDEX_REMOVE,  /* deletes the state, but no index rows */
    } action;
    uint32_t build; /* identifies the build that begins; 1 to 2^31 - 1 */
};

struct store_page_row {
    struct troupe_bytes key, id, value;
};

struct store_page {
    /* in */
    uint64_t number;
    /* from <= key < to, bytewise. Each has 2 to INDEX_KEY_BYTES_MAX bytes. */
    struct troupe_bytes from, to;
    /* Begin after this row, in the direction of the page. after_id.len 0: no cursor. The row need
     * not exist. `from` and `to` hold even if the cursor is outside of them. */
    struct troupe_bytes after_key, after_id;
    bool reverse;
    uint32_t limit; /* 1 to STORE_PAGE_ROWS_MAX */
    /* Stop before the row with which ids and values would exceed this size, but return at least one
     * row. 1 to STORE_PAGE_BYTES_MAX. */
    uint32_t bytes_max;
    /* out, from one snapshot */
    struct store_page_row *rows; /* in the arena */
    size_t rows_n;
    bool more; /* another row follows */
    /* The index has no state, is not complete, or has a row with INDEX_KEY_MISSING. */
    bool incomplete;
    bool stale; /* the index has a pending partition, or a row with INDEX_KEY_STALE */
};

/* QUERY: reads pages of indexes. The cost does not depend on the size of an index. */
struct store_query {
    struct store_page *pages; /* 1 to STORE_QUERIES_MAX; must stay valid until done */
    size_t pages_n;
};

/* INDEX_CHANGES: returns the tags of exactly those commits that the cursor `seen` has not seen,
 * including transactions that were open then. A cursor is opaque, of any length, and means nothing
 * on another server (store_request.server). It misses what INDEX_TRIM has deleted. */
struct store_index_changes {
    /* in */
    struct troupe_bytes seen; /* len 0: only return `now` */
    /* out, in the arena */
    struct troupe_bytes now; /* a QUERY that starts later sees all that this cursor has seen */
    uint32_t *tags;          /* distinct, in any order */
    size_t tags_n;
    bool all; /* there are more than STORE_TAGS_MAX: treat all groups as changed */
};

/* INDEX_TRIM: deletes the commits that the cursor has seen from the change log, about
 * STORE_REAP_MAX at most. Several runs may trim at once, and none waits for another. */
struct store_index_trim {
    /* in */
    struct troupe_bytes seen;
    uint64_t server_limit; /* as in TRANSACT */
    /* out */
    bool more;
};

struct store_index_state {
    uint64_t number;
    uint32_t build;
    bool complete;               /* some build has ended since the last STORE_INDEX_BUILD */
    store_partition_id *pending; /* ascending: the partitions that the build has yet to visit */
    size_t pending_n;
    uint32_t missing_n, stale_n, failed_n; /* placeholders, up to STORE_PLACEHOLDERS_COUNTED each */
};

/* INDEX_STATES: reads the states of all indexes. */
struct store_index_states {
    /* out, in the arena, by ascending number */
    struct store_index_state *all;
    size_t n;
};

/* INDEX_SCAN: lists entities for a backfill. If `more` is true, continue with after = last. The
 * cost is one index search per partition, plus the rows examined, of which there are at most
 * rows_max. So `keys` may be empty although `more` is true. */
struct store_index_scan {
    /* in */
    enum {
        STORE_SCAN_KIND,    /* the entities of `kind` in `partition_ids`, without tombstones, in key
                               order */
        STORE_SCAN_MISSING, /* the entities with that placeholder in the index `number`, by id */
        STORE_SCAN_STALE,
        STORE_SCAN_FAILED,
    } what;
    struct troupe_bytes kind;                /* always set; the results point to it */
    const store_partition_id *partition_ids; /* ascending, distinct, at most STORE_RECENT_MAX */
    size_t partition_ids_n;
    uint64_t number;
    struct store_key after; /* id.len 0: no cursor; in partition_ids[0], if those are set */
    uint32_t rows_max;      /* 1 to STORE_LIST_MAX */
    /* out, in the arena */
    struct store_key *keys;
    size_t keys_n;
    bool more;
    struct store_key last;
};

/* INDEX_BUILT: takes partitions off `pending`, if the state still has this `build`. A partition
 * stays unless (name, generation) owns it at its epoch. When none is left, the index is complete.
 * Repeating the request is harmless. */
struct store_index_built {
    /* in; the arrays must stay valid until done */
    const char *name;
    uint64_t generation;
    uint64_t number;
    uint32_t build;
    const store_partition_id *partition_ids; /* ascending, distinct; 1 to STORE_PARTITION_IDS_MAX */
    const uint64_t *epochs;
    size_t partition_ids_n;
    uint64_t server_limit; /* as in TRANSACT */
};

#endif
