/* The entries of collections. Part of the specification in store.h, which includes this file.
 *
 * The store has one row per collection and one per entry. It finds a collection by partition and
 * number, and keeps `applied`: the last change that its entries contain, or 0 if it has no row.
 *
 * SAVE treats a row with a section (common/base/section.h) as follows, in the same transaction and
 * only if the row is neither fenced, locked nor skipped. A malformed section is TROUPE_EINVAL.
 *
 * - Each listed collection must have base <= applied <= head, and must not have been dropped.
 *   Otherwise the row has a *gap*: nothing of it is written, and the other rows still are.
 * - An owner's save applies the changes of each collection with applied < head, and stores `head`,
 *   `low` and `hidden`. It drops the entity's collections that the section does not list, and
 * stores the row as section_strip returns it. All this also holds for a tombstone.
 * - A rescue stores the row as it is, and changes no collection. The rescuer sets a wake time, with
 *   counts that may all be 0, so that the next owner saves the row again.
 *
 * PURGE and SWEEP drop the entity's collections. Dropping erases the kind, id and name at once. The
 * entries, like those of a log below `low`, are garbage until REAP deletes them. */
#ifndef TROUPE_STORAGE_STORE_ENTRIES_H
#define TROUPE_STORAGE_STORE_ENTRIES_H

enum { STORE_RANGES_MAX = 64, STORE_REAP_MAX = 5000 };

struct store_entry {
    struct troupe_bytes key, value;
    uint32_t version;
};

struct store_range {
    /* in */
    store_partition_id partition_id;
    uint64_t number;
    /* from <= key < to, bytewise; an empty `to` means no end. Each has at most 513 bytes. The
     * caller keeps a log's range above `low`. */
    struct troupe_bytes from, to;
    bool reverse;       /* begin with the last key */
    uint32_t limit;     /* 1 to ENTRIES_READ_MAX */
    uint32_t bytes_max; /* stop after the entry with which the values reach this size */
    /* out, from one snapshot. A missing or dropped collection has `applied` 0 and no entries. */
    uint64_t applied;
    struct store_entry *entries; /* in the arena, in the order requested */
    size_t entries_n;
};

/* ENTRIES: reads ranges of keys. The cost does not depend on the size of a collection. */
struct store_entries {
    struct store_range *ranges; /* 1 to STORE_RANGES_MAX; must stay valid until done */
    size_t ranges_n;
};

/* REAP: deletes garbage, and the row of each dropped collection that has no entries left. Any run
 * may reap, and several may do so at once. A save neither deadlocks with it nor fails. */
struct store_reap {
    /* in */
    uint32_t limit; /* of entries; 1 to STORE_REAP_MAX */
    bool for_purge; /* only the dropped collections of partition `partition_id` */
    store_partition_id partition_id;
    /* out */
    size_t removed_n; /* entries */
    bool more;        /* such garbage is left, even if another run is deleting it */
};

#endif
