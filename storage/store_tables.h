/* The store and an application's own tables. Part of the specification in store.h, which includes
 * this file. docs/guides/sql-tables.md is for users.
 *
 * A *map* defines, for one kind, how table rows become a state (`in`), how a state becomes table
 * rows (`out`), or both. `troupe map use` installs the map in the database, with triggers on the
 * tables of `in`, and adds `$map.KIND:REVISION` to the cluster's kinds. Nodes never run the map's
 * SQL. They exchange states as JSON through the requests below, and the store runs the map that is
 * currently installed.
 *
 * Each entity of a mapped kind has one *keeper*, the side that may change it: Troupe or the tables.
 * Troupe keeps an entity if the store has a non-deleted row for it, if the table `keeper` assigns
 * it to Troupe, or if the map has no `in`. The tables keep all other names, even names without
 * table rows. The triggers reject a change to the table rows of an entity that Troupe keeps, and
 * record any other change as a *note*. */
#ifndef TROUPE_STORAGE_STORE_TABLES_H
#define TROUPE_STORAGE_STORE_TABLES_H

enum {
    STORE_FINGERPRINT_BYTES = 16,       /* see conflicts.h */
    STORE_NOTES_MAX = 4096,             /* notes per CHANGES or CHANGES_DROP */
    STORE_BEHIND_MAX = 1000,            /* entities per BEHIND */
    STORE_BEHIND_RETRY_MS_MIN = 1000,   /* retry delay after a refusal; doubles each time */
    STORE_BEHIND_RETRY_MS_MAX = 300000, /* upper limit of the retry delay */
};

/* The cluster's kinds have `$map.KIND/changed:1` if the kind and its map may no longer match. */
#define STORE_MAP_CHANGED "/changed"

/* MAPS: lists the installed maps. It does not touch the application's tables. */
struct store_map {
    struct troupe_bytes kind;
    uint32_t revision;
    struct troupe_bytes source; /* the map's file */
};

struct store_maps {
    /* out: in the arena */
    struct store_map *maps;
    size_t maps_n;
    bool is_sqlite; /* the dialect of the files; otherwise PostgreSQL's */
};

/* TABLES_READ: runs `in` for the given entities, in one snapshot. states[i] belongs to keys[i]. An
 * id has no table rows if the key column cannot hold it or would spell it differently ("abc" or
 * "007" for a number). If the query fails, the request is `refused`. */
struct store_tables_state {
    bool kept_by_tables;      /* false also if the kind has no map */
    struct troupe_bytes json; /* with kept_by_tables: the state; len 0: no table rows */
};

struct store_tables_read {
    /* in */
    struct troupe_bytes kind;
    const struct store_key *keys; /* all of `kind`, distinct, at most STORE_KEYS_MAX */
    size_t keys_n;
    /* out */
    struct store_tables_state *states; /* in the arena */
    uint32_t revision;                 /* the map's revision; 0: the kind has no map */
    bool reads;                        /* the map has an `in` */
    bool writes;                       /* the map has an `out` */
    bool takes; /* `-- changes: take`: a modifying call first makes Troupe the keeper */
};

/* CHANGES: lists the notes of all kinds and partitions, ordered by number. Notes become visible in
 * commit order, not in number order, so restart with after = 0 once `more` is false. */
struct store_note {
    uint64_t number;
    struct troupe_bytes kind, id; /* id.len 0: any entity of the kind, as after TRUNCATE */
    uint64_t age_ms;
};

struct store_changes {
    /* in */
    uint64_t after;
    uint32_t rows_max; /* 1 to STORE_NOTES_MAX */
    /* out: in the arena */
    struct store_note *notes;
    size_t notes_n;
    bool more;
};

/* CHANGES_DROP: removes the given notes, ignoring missing ones. An entity's owner drops a note once
 * its memory holds no data that was read before it saw the note. */
struct store_changes_drop {
    const uint64_t *numbers; /* at most STORE_NOTES_MAX; must stay valid until done */
    size_t numbers_n;
};

/* Values of store_row.tables: what SAVE or TABLES_WRITE does to the application's tables for a row.
 *
 * The table write happens in the transaction that writes the entity, and only if the store then has
 * exactly this (epoch, version) of the entity, locked until the commit. So an older state never
 * replaces the table rows of a newer state. A failed table write never fails the save. If a table
 * refuses an entity's rows, even through a deferred constraint or a lock, the entity is recorded as
 * *behind*, with the table and the reason; the other entities' rows are still written. A successful
 * write clears that record. Without a map, nothing happens. If the map has `in`, rows are written
 * only while the table `keeper` assigns the entity to Troupe: see conflicts.h.
 *
 * An old tombstone must not delete table rows that the tables keep. If the map has `in`, a deleted
 * row counts as `gone` only if the table `keeper` assigns the name to Troupe. Without `in`, a
 * deleted row counts as `gone` unless the entity was given back under an earlier map and no table
 * rows were written since. A row of version 0 is written only while the entity is behind, and
 * removes the entity's `keeper` entry. */
enum store_tables_what {
    STORE_TABLES_NOTHING, /* the kind has no map, or this state was already passed to the tables */
    STORE_TABLES_STATE,   /* `json` is the state; for a deleted row, the entity is `gone` */
    STORE_TABLES_BEHIND,  /* the caller cannot encode the state as JSON; `json` is the reason */
};

/* TABLES_WRITE: writes the table rows of entities that are already saved; see enum
 * store_tables_what. Uses each row's key, epoch, version, deleted, plans, tables and json. A
 * deleted row of version 0 stands for an entity that has no row in the store. Any run may submit
 * the request. Locked rows are skipped and stay behind. */
struct store_tables_write {
    /* in */
    struct store_row *rows; /* distinct, at most STORE_ROWS_MAX; must stay valid until done */
    size_t rows_n;
};

/* BEHIND: lists the entities of the given partitions whose table rows are unwritten and due for a
 * retry by the store's clock, longest overdue first. The rows are as LOAD returns them, plus their
 * keys. An entity without a row in the store is returned as deleted with version 0; PURGE records
 * such entities for mapped kinds. Fewer than rows_max rows may be returned if the states are large.
 * `troupe map rebuild` records all entities of a kind as behind. */
struct store_behind_kind {
    const char *kind;
    /* entities_n: entities behind, in all partitions. refused_n: those whose write was refused. */
    uint64_t entities_n, refused_n;
    uint64_t conflicts_n; /* unresolved conflicts: see conflicts.h */
    /* The entity whose write has been refused for the longest time; 0 and "" if there is none. */
    uint64_t age_ms;
    struct troupe_bytes id;
    const char *table, *why; /* table: "" if unknown */
};

struct store_behind {
    /* in */
    const store_partition_id *partition_ids; /* ascending, distinct; must stay valid until done */
    size_t partition_ids_n;
    uint32_t rows_max; /* 1 to STORE_BEHIND_MAX */
    bool counts;       /* fill in `kinds`; the cost grows with the number of entities behind */
    /* out: in the arena */
    struct store_row *rows;
    size_t rows_n;
    struct store_behind_kind *kinds; /* only kinds that have entities behind, or conflicts */
    size_t kinds_n;
};

/* KEEPER: changes the keeper of entities of one kind and writes their rows as SAVE does, under the
 * same fence, in one transaction. Each entity is both moved and written, or neither. The request
 * waits for no transaction of the application. It commits nothing that `out` writes.
 *
 * To Troupe: the entity's `keeper` entry is locked, and created if missing. In a later statement,
 * `in` must still yield `was`, the JSON that TABLES_READ returned. Notes cannot replace this check,
 * because a node that does not yet know that it has lost the partition may drop a note. An entity
 * whose row.tables is not STORE_TABLES_NOTHING is recorded as behind. With `verify`, `out` runs on
 * `state` and is rolled back. If it fails or changes the entity's table rows, the result is
 * STORE_KEEPER_DIFFERS, and `found` is the reason.
 *
 * To the tables: the row must be a tombstone with wake.due_ms 0; its `plans` may hold receipts. The
 * store must have the entity at `saved_version`, or have no row if that is 0. Unless `discard` is
 * set, the tables must have that state: the map has an `out`, and the entity is not behind. The
 * entity is not behind afterwards. With `verify`, `in` must yield exactly `was`. Otherwise the
 * result is STORE_KEEPER_DIFFERS, and `found` is what `in` yields.
 *
 * In both directions the row must be newer than the stored row, even a tombstone; otherwise the
 * result is STORE_KEEPER_CHANGED. If `in` fails, the request is `refused`. SQLite allows one writer
 * at a time, so there the request does wait for the application, as a save does.
 *
 * An entity that the store already has at exactly this (epoch, version), with the requested keeper,
 * counts as moved. So a retry after an unknown outcome is safe. If the first attempt is still
 * running, the retry waits for it or fails as a whole. */
enum store_keeper_end {
    STORE_KEEPER_MOVED,
    STORE_KEEPER_BUSY,    /* the `keeper` entry or row is locked, or the map is changing */
    STORE_KEEPER_CHANGED, /* the table rows, saved row or map differ from what the caller saw */
    STORE_KEEPER_BEHIND,  /* the tables lack the entity's state */
    STORE_KEEPER_FENCED,  /* the caller does not own the partition at the row's epoch */
    STORE_KEEPER_DIFFERS, /* the check that `verify` asks for has failed */
};

struct store_keeper_move {
    /* in */
    struct troupe_bytes was;   /* expected result of `in`; len 0: no table rows */
    struct troupe_bytes state; /* to Troupe: `was` as the kind would save it, in JSON */
    uint64_t saved_version;    /* to the tables: the version that the store must have */
    bool discard;              /* to the tables: move even if the tables lack the state */
    bool verify;
    /* out */
    uint8_t end;               /* enum store_keeper_end */
    struct troupe_bytes found; /* with STORE_KEEPER_DIFFERS; in the arena */
};

struct store_keeper {
    /* in */
    const char *name;
    uint64_t generation;
    uint32_t revision; /* the map's revision, as the caller knows it */
    bool to_troupe;
    struct store_row *rows;          /* of one kind, as for SAVE; must stay valid until done */
    struct store_keeper_move *moves; /* moves[i] belongs to rows[i]; must stay valid until done */
    size_t rows_n;
};

#endif
