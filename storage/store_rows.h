/* Loading, saving and removing entities. Part of the specification in store.h, which includes this
 * file. */
#ifndef TROUPE_STORAGE_STORE_ROWS_H
#define TROUPE_STORAGE_STORE_ROWS_H

/* A blame records that a node died in a callback of an entity. Each such death is a strike. The
 * count restarts when two strikes are more than STORE_STRIKES_MS apart, or when the program's
 * version differs. */
struct store_blame {
    struct store_key key; /* set only by BLAMES */
    const char *why, *version;
    uint32_t strikes;
    uint64_t age_ms; /* since the last strike */
};

/* A summary of an entity's plans (reminders and durable sends): when the entity must wake, and how
 * many plans it has. The store keeps one wake row per entity with plans, so that due entities are
 * found without decoding the plans.
 *
 * Times are in ms since 1970 by the nodes' clocks. The store compares them only with times in
 * requests, never with its own clock.
 *
 * SAVE writes the wake row if `changed` is set and the entity's row is applied, in the same
 * transaction. Without `changed` the wake row stays as it is, even for a tombstone. The caller then
 * relies on the row's base. A caller that is unsure what was last committed, as after a partition
 * takeover, sets `changed` in its next save. Writing the same values again is harmless. */
struct store_wake {
    bool changed;
    /* At most STORE_WAKE_NEVER. 0: the entity has no plans and no wake row; the counts must be
     * 0. */
    uint64_t due_ms;
    uint32_t reminders_n, sends_n; /* pending reminders and sends */
    uint32_t parked_n;             /* reminders and sends given up until an operator acts */
};

/* The *base* of a row: the last version of its entity that the store has confirmed to the owner. If
 * a failover or restore has lost that commit, writing the row would bring back one entity's part of
 * a lost history. So the row then has a *gap*: nothing of it is written, and the other rows still
 * are. This holds for SAVE, rescues and TRANSACT, unless the row is fenced or skipped.
 *
 * The store has the commit if its row has at least this version. No row without the commit can
 * reach that version, because an owner skips the versions that it has lost. */
struct store_base {
    uint64_t version; /* 0: the entity has no stored row */
    /* The last saved row was a tombstone, which SWEEP may remove. So a missing row is no gap. */
    bool may_be_swept;
};

struct store_row {
    void *data; /* private to the caller */
    struct store_key key;
    uint64_t epoch;
    uint64_t version; /* grows with every change; compared as (epoch, version) */
    bool deleted;     /* a tombstone: the state is empty; envelope and plans are stored as usual */
    /* SAVE only: a hint that the store already has a row for the entity, which allows a cheaper
     * write. A wrong hint costs only time. */
    bool stored;
    /* The index set may differ from the stored one: see store_indexes.h. A caller that leaves this
     * unset relies on an earlier commit, as with store_wake.changed. */
    bool index_changed;
    bool gap; /* output of SAVE: the row was not written; see store_base and store_entries.h */
    uint8_t tables;      /* enum store_tables_what */
    uint16_t group, run; /* TRANSACT only: indexes in its `groups` and `runs` */
    struct troupe_bytes state;
    struct troupe_bytes envelope; /* the column `dedup`: see common/base/section.h */
    /* Reminders, sends and receipts; opaque to the store, except for conflicts.h. */
    struct troupe_bytes plans;
    struct store_wake wake; /* not set by LOAD */
    struct store_base base; /* not stored, and not set by LOAD */
    /* Output of SAVE. Non-NULL: the row was not written because another database session has locked
     * it. The text, in the arena, describes that session, or is "" if the store cannot tell. */
    const char *locked_by;
    /* Output, in the arena, of SAVE and TABLES_WRITE if `tables` is set, and of LOAD with `mapped`.
     * NULL: the entity is not behind (store_tables.h). Otherwise "TABLE: REASON" or "REASON" of the
     * last refusal, or "" if no table has refused its rows. */
    const char *behind;
    /* With `tables`: data for the application's tables; see store_tables.h. Not set by LOAD. */
    struct troupe_bytes json;
    /* Output of SAVE and TABLES_WRITE, in the arena: the keys that `out` has assigned to entries of
     * `json`, or NULL. Each JSON record has the path of a list or dictionary, the path of the key
     * in an entry, and the keys by index or name: [[["lines"], ["id"], {"2": 17}]]. */
    const char *entry_keys;
};

/* Returns whether the store lacks the base. `found`: the store has a row for the entity, with
 * stored_version. */
static inline bool store_lacks_base(struct store_base base, bool found, uint64_t stored_version)
{
    return base.version != 0 && (found ? stored_version < base.version : !base.may_be_swept);
}

/* Compares two rows by partition, kind and id, bytewise, for qsort. */
static inline int store_compare_rows(const void *left, const void *right)
{
    const struct store_key *a = &((const struct store_row *)left)->key;
    const struct store_key *b = &((const struct store_row *)right)->key;
    if (a->partition_id != b->partition_id)
        return a->partition_id < b->partition_id ? -1 : 1;
    bool same_kind = troupe_bytes_equal(a->kind, b->kind);
    struct troupe_bytes x = same_kind ? a->id : a->kind, y = same_kind ? b->id : b->kind;
    size_t len = x.len < y.len ? x.len : y.len;
    int order = len == 0 ? 0 : memcmp(x.data, y.data, len);
    return order != 0 ? order : (x.len > y.len) - (x.len < y.len);
}

static inline void store_sort_rows(struct store_row *rows, size_t n)
{
    if (n > 1)
        qsort(rows, n, sizeof *rows, store_compare_rows);
}

/* The marker that PURGE leaves for an entity's name, valid for STORE_MARK_DAYS by the store's
 * clock. The store keeps only store_mark_hash of the name. Later purges remove expired marks. */
struct store_mark {
    uint64_t epoch; /* the epoch of the purge */
    /* The maximum of the removed row's version, store_purge.version and an earlier mark's
     * version. */
    uint64_t version;
    uint64_t at_ms; /* the time of the purge since 1970, by the store's clock */
};

/* Returns the key under which a mark is stored. `secret` is name_text_hash of the cluster's uid. */
uint64_t store_mark_hash(uint64_t secret, const struct store_key *key);

/* LOAD: reads many entities at once. found[i] says whether keys[i] has a row, and rows[i] is that
 * row. blames[i] is the entity's blame from the same snapshot, whether or not a row exists. */
struct store_load {
    /* in */
    const struct store_key *keys; /* distinct; must stay valid until done */
    size_t keys_n;
    uint64_t mark_secret;
    bool mapped; /* some keys are of a kind with a map: fill in rows[i].behind */
    bool bare;   /* the store may leave the state, the envelope and the plans of each row empty */
    /* out: arrays of keys_n in the arena; rows[i].key is not filled in */
    struct store_row *rows;
    bool *found;
    const struct store_blame **blames; /* NULL if no entity is blamed, which is the usual case */
    const struct store_mark **marks;   /* NULL if none of the names has been purged */
};

/* BLAMES: lists the blames of all entities, newest first. */
struct store_blames {
    /* out: in the arena */
    struct store_blame *blames;
    size_t blames_n; /* at most STORE_BLAMES_MAX */
};

/* RELEASE: removes an entity's blame. */
struct store_release {
    /* in */
    struct store_key key;
    /* out */
    bool released; /* false: the entity had no blame */
};

/* SAVE: checks the fence and writes the rows in one transaction. A row is applied only if:
 *
 * - (name, generation) owns the row's partition at exactly row.epoch, and
 * - the stored (epoch, version) is <= the row's. Equality is an idempotent repeat of a write.
 *
 * A partition that fails the first test is returned in `fenced`, and none of its rows is applied;
 * the rows of other partitions still are. A concurrent claim or transfer either waits for the save
 * or is visible to it. With each applied row the store records the time by its own clock (for
 * RECENT) and the wake row (store_wake).
 *
 * All rows of one partition must have the same epoch. Rows must be in the order of store_sort_rows,
 * which is also the locking order. Any other order, or two rows of one entity, is TROUPE_EINVAL.
 *
 * Another session may hold a row lock indefinitely. After a short wait the save leaves such rows
 * unchanged, sets their locked_by, and writes all other rows. A lock on a partition's row may have
 * the same effect on the partition's entities.
 *
 * With `rescue`, the caller writes copies of rows on behalf of another run, which may be dead, or
 * alive with newer changes. The fence is the same; the run need not be active. Besides outdated
 * rows, a rescue skips a row whose name has a mark at or above the row's (epoch, version). A rescue
 * also skips a row whose keeper is the tables (store_rescue_is_late), if writing it would
 * undo a give-back. A concurrent purge or keeper change either waits for the rescue or is visible
 * to it. Every wake row is written as if `changed` were set. row.tables must be
 * STORE_TABLES_NOTHING. If the kind has a map with `out`, a row that is newer than the stored row
 * is recorded as behind, due at once and with no refusal. */
struct store_save {
    /* in */
    const char *name;
    uint64_t generation;
    bool around; /* do not wait for locked rows at all */
    bool rescue;
    uint64_t mark_secret;   /* with rescue; see store_mark_hash */
    struct store_row *rows; /* must stay valid until done */
    size_t rows_n;
    /* out */
    size_t applied;  /* rows written */
    size_t locked_n; /* rows with locked_by */
    size_t gaps_n;   /* rows with `gap`; they count as neither applied nor skipped */
    /* Rows not written because the store has a newer (epoch, version). To identify them, the caller
     * saves subsets again, which is idempotent. */
    size_t skipped;
    store_partition_id *fenced; /* ascending, in the arena */
    size_t fenced_n;
    /* Describes another session that holds the lock on all saves of this run; in the arena. While
     * that lock is held, the run's saves are slower and its partitions cannot move. NULL: no such
     * session, or this save did not check. */
    const char *lock_holder;
};

/* The metadata of a saved row. */
struct store_listed {
    struct store_key key;
    uint64_t epoch, version;
    /* The time of the save by the store's clock, as an age and as ms since 1970. If unknown:
     * UINT64_MAX and 0. */
    uint64_t age_ms, saved_ms;
    uint32_t state_bytes, dedup_bytes, plans_bytes;
    bool deleted; /* set by LIST */
};

/* PURGE: removes an entity's row, wake row and blame. No tombstone remains to stop an older write
 * from restoring the entity. Therefore only the run that owns the partition at `epoch` may purge
 * (checked as in SAVE), and only while no save of the entity can be in flight. The mark blocks
 * rescues, so the owner must give a later entity of this name only versions above the mark's. */
struct store_purge {
    /* in */
    const char *name;
    uint64_t generation;
    uint64_t epoch;
    struct store_key key;
    uint64_t mark_secret; /* see store_mark_hash; a mark is left even if there was no row */
    uint64_t version; /* highest version that may have a copy outside the owner's memory, or 0 */
    /* out */
    bool fenced; /* the caller does not own the partition; nothing was removed */
    bool found;  /* the entity had a row, which `was` describes */
    struct store_listed was;
    bool deleted;           /* the removed row was a tombstone */
    struct store_wake wake; /* the removed wake row; due_ms 0: none */
    bool blamed;            /* the entity had a blame */
    uint32_t collections_n; /* collections dropped */
};

/* SWEEP: removes those of the given rows that LIST with `deleted` and the same older_ms would still
 * return. Any run may sweep, because the contents of a sufficiently old tombstone are no longer
 * needed. */
struct store_sweep {
    /* in */
    const struct store_key *keys; /* distinct, at most STORE_LIST_MAX; valid until done */
    size_t keys_n;
    uint64_t older_ms;
    /* out */
    size_t removed_n;
};

#endif
