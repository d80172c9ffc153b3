/* Loading, saving and removing entities: part of the specification in store.h, which includes this
 * file. */
#ifndef TROUPE_STORAGE_STORE_ROWS_H
#define TROUPE_STORAGE_STORE_ROWS_H

/* A blame is held against an entity. Strikes count as long as no two of them are more than
 * STORE_STRIKES_MS apart, and the version of the program is the same. */
struct store_blame {
    struct store_key key; /* only BLAMES fills it in */
    const char *why, *version;
    uint32_t strikes;
    uint64_t age_ms; /* since the last one */
};

/* When an entity must wake because of its plans, and what they are, so that this is found without
 * reading the plans. The store has one such row for each entity that has any.
 *
 * Times are in ms since 1970 by the clocks of the nodes. The store compares them with what it is
 * asked for, and never with its own clock.
 *
 * SAVE writes the row if `changed` is set, in the transaction that writes the entity's row, and
 * only if that is applied. So both are always of the same version, also after a failover that has
 * lost commits. Without `changed` the row stays as it was last told, also that of a tombstone.
 * Whoever does not know for sure what was committed last (a save of unknown outcome, a failover, a
 * partition that was just taken over) sets it with the next save; to tell the same again does no
 * harm. */
struct store_wake {
    bool changed;
    /* 0: nothing is planned, and there is no row any more; the other numbers are 0, too. At most
     * STORE_WAKE_NEVER. */
    uint64_t due_ms;
    uint32_t reminders_n, sends_n; /* that are pending */
    uint32_t parked_n;             /* of both: given up until somebody sees to them */
};

struct store_row {
    void *data; /* the caller's */
    struct store_key key;
    uint64_t epoch;
    uint64_t version; /* grows with every change; compared as (epoch, version) */
    bool
        deleted; /* a tombstone: its state is empty, its window and plans are kept as any other's */
    /* SAVE only: the caller believes that the store has a row of it, which is cheaper to write. If
     * that is wrong, either way, it costs only time. */
    bool stored;
    struct troupe_bytes state;
    struct troupe_bytes dedup; /* the state's version, and the window of request ids and replies */
    /* Reminders, sends and receipts; only nodes interpret them. A program that knows nothing of
     * plans leaves those of a row as they are when it saves it, and its wake, too. */
    struct troupe_bytes plans;
    struct store_wake wake; /* LOAD does not fill it in */
    /* SAVE only, out: the row was left out because somebody else has locked it: who, as far as the
     * store can tell, or "". In the arena. NULL: it was not left out for that. */
    const char *locked_by;
    /* For the application's tables, see store_tables.h. LOAD does not fill them in. */
    uint8_t tables; /* enum store_tables_what */
    struct troupe_bytes json;
};

/* Compares two rows by pid, kind and id, bytewise, for qsort. */
static inline int store_compare_rows(const void *left, const void *right)
{
    const struct store_key *a = &((const struct store_row *)left)->key;
    const struct store_key *b = &((const struct store_row *)right)->key;
    if (a->pid != b->pid)
        return a->pid < b->pid ? -1 : 1;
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

/* The rest that PURGE leaves of a name, for STORE_MARK_DAYS by the store's clock. The store has not
 * the name itself, but store_mark_hash of it. Later purges remove marks that are older. */
struct store_mark {
    uint64_t epoch; /* of the purge */
    /* The highest of the removed row's, store_purge.version, and that of an earlier mark. */
    uint64_t version;
};

/* Returns the hash by which a mark is found. secret: name_text_hash of the cluster's uid. */
uint64_t store_mark_hash(uint64_t secret, const struct store_key *key);

/* LOAD: many entities at once. rows[i] answers keys[i]; found[i] tells whether there is a row.
 * blames[i] is what is held against it, of the same moment, whether or not there is a row. */
struct store_load {
    /* in */
    const struct store_key *keys; /* distinct; the caller's until done */
    size_t keys_n;
    uint64_t mark_secret;
    /* out: arrays of keys_n in the arena; rows[i].key is not filled in */
    struct store_row *rows;
    bool *found;
    const struct store_blame **blames; /* NULL, as nearly always: nothing against any of them */
    const struct store_mark **marks;   /* NULL if none of the names has been purged */
};

/* BLAMES: everything that is held against entities, the latest first. */
struct store_blames {
    /* out: in the arena */
    struct store_blame *blames;
    size_t blames_n; /* at most STORE_BLAMES_MAX */
};

/* RELEASE: nothing is held against this entity any more. */
struct store_release {
    /* in */
    struct store_key key;
    /* out */
    bool released; /* false: there was nothing */
};

/* SAVE: one transaction that checks the fence and writes. A row is applied only when partition
 * row.pid is owned by (name, generation) at exactly row.epoch, and the stored (epoch, version) is
 * <= the row's (equal: the same write again, idempotent). All rows of one pid bear the same epoch.
 * Pids that fail the first test are returned as fenced, and none of their rows is applied; the
 * other pids' rows are. A claim or transfer waits for the save, or the save sees it. Rows come in
 * the order of store_sort_rows, in which they are locked; any other, or two rows of one entity, are
 * TROUPE_EINVAL. The time of it, by the store's clock, is kept with each row that
 * is applied (RECENT), and so is when the entity must wake (store_wake).
 *
 * Somebody may have locked a row and forgotten it. After a moment the save goes around such rows:
 * nothing of them is changed, and row.locked_by says so; all others are written as ever. A row of a
 * partition whose own row is locked may be such a row, too.
 *
 * With `rescue` the rows are copies that somebody writes in the name of another run, which may be
 * dead, or may live and have gone on. The fence is the same, and whether that run is active does
 * not matter. Besides older rows, these are skipped: a row whose name has a mark at or above its
 * (epoch, version); and a row that is not deleted while the tables keep its name (store_tables.h),
 * which would undo a give-back. A purge or a change of keeper waits for the rescue, or the rescue
 * sees it. Every row's wake is written, as if `changed` were set. row.tables is
 * STORE_TABLES_NOTHING: if the kind has a map with `out`, a row that is newer than the store's is
 * noted as behind, due at once and not refused. */
struct store_save {
    /* in */
    const char *name;
    uint64_t generation;
    bool around; /* do not wait for locked rows at all */
    bool rescue;
    uint64_t mark_secret;   /* with rescue */
    struct store_row *rows; /* the caller's until done */
    size_t rows_n;
    /* out */
    size_t applied;  /* rows written */
    size_t locked_n; /* rows with locked_by */
    size_t skipped;  /* rows not written because the store has a newer (epoch, version). Which ones,
                        the caller finds by saving some of them again: it is idempotent */
    store_pid *fenced; /* ascending, in the arena */
    size_t fenced_n;
    /* Somebody keeps a lock of the whole run, without which its saves are slower and its partitions
     * cannot move: who, in the arena. NULL: nobody, or the save has not looked. */
    const char *lock_holder;
};

/* A saved row, without its bytes. */
struct store_listed {
    struct store_key key;
    uint64_t epoch, version;
    /* When it was saved, by the store's clock: since then, and since 1970. Nobody knows: UINT64_MAX
     * and 0. */
    uint64_t age_ms, saved_ms;
    uint32_t state_bytes, dedup_bytes, plans_bytes;
};

/* PURGE: an entity is removed with all that the store has of it: row, wake and blame. Nothing is
 * left that could keep an older write from bringing it back, so only the run may do it that owns
 * the partition at that epoch, which is checked as by SAVE, and only while no save of the entity is
 * under way, or may be. A rescue is kept out by the mark; so the owner gives an entity that has
 * this name later only versions above the mark's. */
struct store_purge {
    /* in */
    const char *name;
    uint64_t generation;
    uint64_t epoch;
    struct store_key key;
    uint64_t mark_secret; /* a mark is left, whether or not there was a row */
    uint64_t version; /* the highest of which a copy may exist outside the owner's memory; or 0 */
    /* out */
    bool fenced; /* the partition is not ours: nothing was removed */
    bool found;  /* there was a row … */
    struct store_listed was;
    bool deleted;           /* … of an entity that had been deleted */
    struct store_wake wake; /* its plans; due_ms 0: none */
    bool blamed;            /* something was held against it */
};

/* SWEEP: removes those of these rows that LIST would name still, as deleted for older_ms. Any run
 * may do it: what such a row remembers, nobody asks for any more, if it is old enough. */
struct store_sweep {
    /* in */
    const struct store_key *keys; /* distinct, at most STORE_LIST_MAX; the caller's until done */
    size_t keys_n;
    uint64_t older_ms;
    /* out */
    size_t removed_n;
};

#endif
