/* The store and an application's own tables: part of the specification in store.h, which includes
 * this file. docs/tables.md is for users.
 *
 * A *map* says for one kind how rows are a state (`in`), how a state is rows (`out`), or both.
 * `troupe map use` puts it into the database, with triggers on the tables of `in`, and adds
 * `$map.KIND:REVISION` to the cluster's kinds. Nodes never see its SQL: they give and take states
 * as JSON, by the requests below, and the store runs the map that is in use at that moment.
 *
 * Each entity of such a kind has one *keeper*, who may change it. Troupe keeps what the store has a
 * row of that is not deleted, and what the table `keeper` gives to Troupe; of a map without `in`,
 * everything. The tables keep all other names, also those of which they have no rows. The triggers
 * refuse a change of rows whose entity Troupe keeps, and leave a *note* of any other. */
#ifndef TROUPE_STORAGE_STORE_TABLES_H
#define TROUPE_STORAGE_STORE_TABLES_H

enum {
    STORE_NOTES_MAX = 4096,             /* of one look at the changes, and of one drop */
    STORE_BEHIND_MAX = 1000,            /* entities of one look at what is behind */
    STORE_BEHIND_RETRY_MS_MIN = 1000,   /* after a refusal; twice as long after each further one */
    STORE_BEHIND_RETRY_MS_MAX = 300000, /* the longest wait */
};

/* TABLES_READ: the states that `in` makes of the rows of these entities, all of one snapshot.
 * states[i] answers ids[i]. An id that the key's column cannot hold, or would write otherwise
 * ("abc" or "007" for a number), has no rows. If the query fails, the request is `refused`. */
struct store_tables_state {
    bool kept_by_tables;      /* false also if the kind has no map */
    struct troupe_bytes json; /* with kept_by_tables; len 0: it has no rows */
};

struct store_tables_read {
    /* in */
    struct troupe_bytes kind;
    const struct store_key *keys; /* of that kind, distinct, at most STORE_KEYS_MAX */
    size_t keys_n;
    /* out */
    struct store_tables_state *states; /* in the arena */
    uint32_t revision;                 /* of the map; 0: there is none */
    bool reads;                        /* the map has an `in` */
    bool writes;                       /* the map has an `out` */
    bool takes;                        /* `-- changes: take`: a change takes the entity first */
};

/* CHANGES: notes of all kinds and partitions, by number. Notes become visible in the order of
 * commits, not of numbers: so begin at 0 again when `more` is false. */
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

/* CHANGES_DROP: removes these notes, as far as they are there. The owner of an entity does so when
 * nothing is left in its memory that was read before it saw the note. */
struct store_changes_drop {
    const uint64_t *numbers; /* at most STORE_NOTES_MAX; the caller's until done */
    size_t numbers_n;
};

/* The work of a SAVE, or TABLES_WRITE, on the tables for one row: store_row.tables.
 *
 * It happens in the transaction that writes the entity, and only if the store then has this very
 * (epoch, version) of it, which is locked until the commit. So an older state never replaces the
 * rows of a newer one. It never fails the save. An entity whose rows a table refuses, also by a
 * deferred constraint or a lock, is noted as *behind*, with table and reason; the others' rows are
 * written. A success ends its being behind. Troupe becomes its keeper. Without a map: nothing.
 *
 * An old tombstone must not delete rows that the tables keep: with `in`, a deleted row is `gone`
 * only if `keeper` gives the name to Troupe; without, unless an earlier map has given it back and
 * no rows were written since. Version 0 is written only while behind, and removes the keeper. */
enum store_tables_what {
    STORE_TABLES_NOTHING, /* the kind has no map, or the tables have been given this state */
    STORE_TABLES_STATE,   /* `json` is the state; of a row that is deleted: the entity is gone */
    STORE_TABLES_BEHIND,  /* the caller cannot say it in JSON; `json` is a text that says why */
};

/* TABLES_WRITE: as above, for rows that are saved already. Of each, key, epoch, version, deleted,
 * tables and json count. Deleted and of version 0 stands for an entity of which the store has no
 * row. Any run may do it. Rows that are locked are left out, and stay behind. */
struct store_tables_write {
    /* in */
    struct store_row *rows; /* distinct, at most STORE_ROWS_MAX; the caller's until done */
    size_t rows_n;
};

/* BEHIND: entities of these partitions whose rows are not written and are due by the store's clock,
 * those that are due longest first, as LOAD would give them, with their keys. One of which the
 * store has no row (PURGE notes those of kinds with a map) is deleted, and of version 0. Fewer than
 * rows_max may come if their states are large. `troupe map rebuild` notes all of a kind. */
struct store_behind_kind {
    const char *kind;
    uint64_t entities_n, refused_n; /* in all partitions; the latter have been tried */
    /* Of the one that has been refused for longest; 0 and "": none has. */
    uint64_t age_ms;
    struct troupe_bytes id;
    const char *table, *why; /* table: "" if it is not known */
};

struct store_behind {
    /* in */
    const store_pid *pids; /* ascending, distinct; the caller's until done */
    size_t pids_n;
    uint32_t rows_max; /* 1 to STORE_BEHIND_MAX */
    bool counts;       /* fill in kinds, which costs as much as there is behind */
    /* out: in the arena */
    struct store_row *rows;
    size_t rows_n;
    struct store_behind_kind *kinds; /* only kinds of which anything is behind */
    size_t kinds_n;
};

/* KEEPER: entities of one kind change their keeper, in one transaction, and are written as by SAVE,
 * under its fence. Each is moved and written, or neither. The request waits for no transaction of
 * the application, and runs no `out`, which could wait for a writer that waits for the keeper.
 *
 * To Troupe: the keeper's row is locked, and made if there is none. In a later statement the rows
 * must still make `was`, the JSON that TABLES_READ has given. Notes would not do for that: a node
 * that does not know yet that it is deposed may drop one. An entity whose row.tables is not NOTHING
 * is noted as behind.
 *
 * To the tables: the row is a tombstone with nothing planned (its wake is 0); its `plans` may have
 * receipts. The store must have the entity at `saved_version`, or not at all if that is 0, and
 * unless `discard` the tables must have that state: the map has an `out`, and the entity is not
 * behind. It is not behind afterwards.
 *
 * Either way the row is newer than what the store has, also than a tombstone; else it is CHANGED.
 * If `in` fails, the request is `refused`. SQLite has one writer at a time, so there the request
 * does wait for the application, as a save does.
 *
 * An entity that the store has at this very (epoch, version), with that keeper, counts as moved: a
 * retry after an unknown outcome is safe, also while the first attempt still runs, for which it
 * waits or fails as a whole. */
enum store_keeper_end {
    STORE_KEEPER_MOVED,
    STORE_KEEPER_BUSY,    /* somebody has locked its keeper or its row, or the map is changing */
    STORE_KEEPER_CHANGED, /* the rows, the saved row or the map are not what the caller has seen */
    STORE_KEEPER_BEHIND,  /* the tables lack its state */
    STORE_KEEPER_FENCED,  /* the partition is not the caller's at that epoch */
};

struct store_keeper_move {
    /* in */
    struct troupe_bytes was; /* to Troupe; len 0: it had no rows */
    uint64_t saved_version;  /* to the tables */
    bool discard;            /* to the tables */
    /* out */
    uint8_t end; /* enum store_keeper_end */
};

struct store_keeper {
    /* in */
    const char *name;
    uint64_t generation;
    uint32_t revision; /* of the map, as the caller knows it */
    bool to_troupe;
    struct store_row *rows;          /* of one kind, as for SAVE; the caller's until done */
    struct store_keeper_move *moves; /* moves[i] is of rows[i]; likewise the caller's */
    size_t rows_n;
};

#endif
