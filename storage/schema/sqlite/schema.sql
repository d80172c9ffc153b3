-- The current schema, which an empty file gets, and an application's file without these tables (storage/sqlite/guest.h).
-- Each change also needs a step in storage/migrations/sqlite; tests/integration/storage/old_schemas.py compares the two.
-- Every key begins with the cluster, so that clusters can share a file. A `pid` is the number of a partition. Numbers are
-- 64-bit signed, and times are milliseconds since 1970 by the machine's clock.

-- The name by which the database is open, and so where its log is: storage/sqlite/note.h. No row: it was closed.
CREATE TABLE log_note (
    one   INTEGER PRIMARY KEY CHECK (one = 1),
    file  TEXT NOT NULL,  -- the file's identity; a copy has another
    log   TEXT NOT NULL,
    place TEXT NOT NULL,  -- directory and name of the log
    path  TEXT NOT NULL   -- the same as the node saw it, for messages
) STRICT;

-- Clusters and their nodes: storage/store_runs.h.

CREATE TABLE cluster_meta (
    id             INTEGER PRIMARY KEY,
    name           TEXT    NOT NULL UNIQUE,
    uid            TEXT    NOT NULL,
    partitions     INTEGER NOT NULL CHECK (partitions BETWEEN 256 AND 65536),
    schema_version INTEGER NOT NULL,             -- the version that a node must know to register
    joins          INTEGER NOT NULL DEFAULT 0,   -- the last join number that was given
    incarnation    INTEGER NOT NULL DEFAULT 0    -- the first epoch after the last `troupe-node recover`
) STRICT;

-- The latest run of each node name.
CREATE TABLE node_lease (
    cluster_id  INTEGER NOT NULL,
    name        TEXT    NOT NULL,
    generation  INTEGER NOT NULL CHECK (generation > 0),
    incarnation INTEGER NOT NULL,             -- 64 bits to compare, not a number
    addr        TEXT    NOT NULL,
    proof       TEXT    NOT NULL,
    renew_seq   INTEGER NOT NULL CHECK (renew_seq >= 0),
    ttl_ms      INTEGER NOT NULL CHECK (ttl_ms BETWEEN 0 AND 4294967295),
    state       INTEGER NOT NULL CHECK (state IN (0, 1, 2)),  -- active, left, dead
    renewed_at  INTEGER NOT NULL,
    gossip      TEXT    NOT NULL DEFAULT '',  -- "host:port"; '': the node does not gossip
    outage_ms   INTEGER,                      -- how long the run may serve without the store; NULL counts as 0
    draining    INTEGER NOT NULL DEFAULT 0,
    joined      INTEGER NOT NULL DEFAULT 0,   -- the name's join number
    seen        INTEGER NOT NULL DEFAULT 0,   -- the highest join number that the run knows
    kinds       TEXT    NOT NULL DEFAULT '',
    protocol    INTEGER NOT NULL DEFAULT 0,   -- cluster/protocol.h; 0: the run was of release 0.5 or earlier
    PRIMARY KEY (cluster_id, name)
) STRICT, WITHOUT ROWID;

-- The last reported death of each node name.
CREATE TABLE node_death (
    cluster_id INTEGER NOT NULL,
    name       TEXT    NOT NULL,
    generation INTEGER NOT NULL,  -- the run of that name that died last
    why        TEXT    NOT NULL,
    at         INTEGER NOT NULL,
    PRIMARY KEY (cluster_id, name)
) STRICT, WITHOUT ROWID;

-- Entities in whose callbacks a node has died.
CREATE TABLE blame (
    cluster_id INTEGER NOT NULL,
    pid        INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    node       TEXT    NOT NULL,  -- with generation: the last run that died of it
    generation INTEGER NOT NULL,
    why        TEXT    NOT NULL,
    version    TEXT    NOT NULL,  -- of the program of its kind
    strikes    INTEGER NOT NULL CHECK (strikes > 0),
    at         INTEGER NOT NULL,
    PRIMARY KEY (cluster_id, pid, kind, id)
) STRICT, WITHOUT ROWID;

-- Ownership: storage/store_partitions.h.

CREATE TABLE partition (
    cluster_id       INTEGER NOT NULL,
    pid              INTEGER NOT NULL,
    epoch            INTEGER NOT NULL CHECK (epoch >= 0),
    owner            TEXT,                        -- with owner_generation: the run that owns the partition
    owner_generation INTEGER,
    changes          INTEGER NOT NULL DEFAULT 0,  -- of owner
    hold             INTEGER NOT NULL DEFAULT 0,  -- 0: none; positive: a crash recovery holds it, and counts up; -1: the hold has ended
    PRIMARY KEY (cluster_id, pid)
) STRICT, WITHOUT ROWID;

-- The last changes of each partition's owner. Change number n is in slot n modulo 8 (STORE_HISTORY_MAX).
CREATE TABLE partition_history (
    cluster_id INTEGER NOT NULL,
    pid        INTEGER NOT NULL,
    slot       INTEGER NOT NULL CHECK (slot BETWEEN 0 AND 7),
    epoch      INTEGER NOT NULL,
    owner      TEXT    NOT NULL,
    previous   TEXT,              -- NULL: there was none
    cause      INTEGER NOT NULL,  -- 1 first, 2 left, 3 dead, 4 restart, 5 join, 6 drain
    at         INTEGER NOT NULL,
    PRIMARY KEY (cluster_id, pid, slot)
) STRICT, WITHOUT ROWID;

-- Entities: storage/store_rows.h.

-- Has a rowid, so that large states stay out of the tree that is searched by name.
CREATE TABLE entity (
    cluster_id INTEGER NOT NULL,
    pid        INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    epoch      INTEGER NOT NULL,
    version    INTEGER NOT NULL,
    deleted    INTEGER NOT NULL,
    state      BLOB    NOT NULL,
    dedup      BLOB    NOT NULL,              -- recent request IDs and their replies
    saved_at   INTEGER NOT NULL DEFAULT 0,    -- 0: unknown
    plans      BLOB    NOT NULL DEFAULT x'',  -- reminders, messages and tasks
    UNIQUE (cluster_id, pid, kind, id)
) STRICT;

-- When entities with plans must be loaded.
CREATE TABLE wake (
    cluster_id  INTEGER NOT NULL,
    slice       INTEGER GENERATED ALWAYS AS (pid >> 7),  -- of the partitions, to spread them over databases
    pid         INTEGER NOT NULL,
    kind        TEXT    NOT NULL,
    id          TEXT    NOT NULL,
    due_ms      INTEGER NOT NULL CHECK (due_ms > 0),  -- since 1970, by the clocks of nodes; 2^63 - 1: never
    reminders_n INTEGER NOT NULL CHECK (reminders_n BETWEEN 0 AND 2147483647),
    sends_n     INTEGER NOT NULL CHECK (sends_n BETWEEN 0 AND 2147483647),
    parked_n    INTEGER NOT NULL CHECK (parked_n BETWEEN 0 AND 2147483647),
    PRIMARY KEY (cluster_id, pid, kind, id)
) STRICT, WITHOUT ROWID;

CREATE INDEX wake_due ON wake (cluster_id, pid, due_ms, kind, id);

-- Finds undelivered messages among any number of reminders.
CREATE INDEX wake_to_send ON wake (cluster_id, kind, id) WHERE sends_n + parked_n > 0;

-- What a purge leaves of a name for 30 days: store_mark in storage/store.h.
CREATE TABLE purge_mark (
    cluster_id INTEGER NOT NULL,
    hash       INTEGER NOT NULL,
    epoch      INTEGER NOT NULL,
    version    INTEGER NOT NULL,
    at         INTEGER NOT NULL,
    PRIMARY KEY (cluster_id, hash)
) STRICT, WITHOUT ROWID;

CREATE INDEX purge_mark_at ON purge_mark (cluster_id, at);

-- Collections: storage/store_entries.h. Names from here on have a prefix, because the file may be an application's.

CREATE TABLE troupe_collection (
    cluster_id INTEGER NOT NULL,
    pid        INTEGER NOT NULL,
    number     INTEGER NOT NULL,
    kind       TEXT,              -- kind, id and name are NULL once the collection is dropped
    id         TEXT,
    name       TEXT,
    hidden     INTEGER NOT NULL,  -- an import is filling the collection
    applied    INTEGER NOT NULL,  -- the last change that troupe_entry contains
    low        INTEGER NOT NULL,  -- a log is trimmed below this sequence number; 0 for a table
    garbage    INTEGER NOT NULL,  -- dropped or trimmed entries may be left
    PRIMARY KEY (cluster_id, pid, number)
) STRICT, WITHOUT ROWID;

-- Begins with the entity's name, which is all that a query of troupe_entries knows.
CREATE INDEX troupe_collection_owner ON troupe_collection (kind, id, cluster_id, pid);

CREATE INDEX troupe_collection_garbage ON troupe_collection (cluster_id, pid) WHERE garbage;

-- Has a rowid, so that large values stay out of the tree that is searched by key.
CREATE TABLE troupe_entry (
    cluster_id INTEGER NOT NULL,
    pid        INTEGER NOT NULL,
    number     INTEGER NOT NULL,
    key        BLOB    NOT NULL,
    version    INTEGER NOT NULL,
    value      BLOB    NOT NULL,
    UNIQUE (cluster_id, pid, number, key)
) STRICT;

-- See docs/reference/sql-entries.md. SQLite has no function that converts a blob to a number.
CREATE VIEW troupe_entries AS
SELECT m.name AS cluster, c.kind, c.id, c.name,
       CASE WHEN c.low = 0 THEN CAST(e.key AS TEXT) END AS key,
       CASE WHEN c.low > 0 THEN
           (instr('123456789ABCDEF', substr(hex(e.key), 3, 1)) << 52) + (instr('123456789ABCDEF', substr(hex(e.key), 4, 1)) << 48) +
           (instr('123456789ABCDEF', substr(hex(e.key), 5, 1)) << 44) + (instr('123456789ABCDEF', substr(hex(e.key), 6, 1)) << 40) +
           (instr('123456789ABCDEF', substr(hex(e.key), 7, 1)) << 36) + (instr('123456789ABCDEF', substr(hex(e.key), 8, 1)) << 32) +
           (instr('123456789ABCDEF', substr(hex(e.key), 9, 1)) << 28) + (instr('123456789ABCDEF', substr(hex(e.key), 10, 1)) << 24) +
           (instr('123456789ABCDEF', substr(hex(e.key), 11, 1)) << 20) + (instr('123456789ABCDEF', substr(hex(e.key), 12, 1)) << 16) +
           (instr('123456789ABCDEF', substr(hex(e.key), 13, 1)) << 12) + (instr('123456789ABCDEF', substr(hex(e.key), 14, 1)) << 8) +
           (instr('123456789ABCDEF', substr(hex(e.key), 15, 1)) << 4) + (instr('123456789ABCDEF', substr(hex(e.key), 16, 1)) << 0)
       END AS seq,
       CASE WHEN json_valid(CAST(e.value AS TEXT)) THEN CAST(e.value AS TEXT) END AS value,
       CAST(e.value AS TEXT) AS value_text, e.version,
       CAST(c.id AS BLOB) AS id_bytes, e.key AS key_bytes, e.value AS value_bytes
FROM troupe_collection c CROSS JOIN cluster_meta m ON m.id = c.cluster_id
CROSS JOIN troupe_entry e ON e.cluster_id = c.cluster_id AND e.pid = c.pid AND e.number = c.number
WHERE c.kind IS NOT NULL AND NOT c.hidden AND (NOT c.garbage OR c.low = 0 OR hex(e.key) >= printf('%016X', c.low));

-- Indexes: storage/store_indexes.h.

-- Has a rowid, so that values stay out of the two trees that are searched by key.
CREATE TABLE troupe_index_row (
    cluster_id INTEGER NOT NULL,
    pid        INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    number     INTEGER NOT NULL,
    key        BLOB    NOT NULL,
    tag        INTEGER NOT NULL,
    value      BLOB    NOT NULL,
    UNIQUE (cluster_id, pid, kind, id, number, key)
) STRICT;

CREATE INDEX troupe_index_order ON troupe_index_row (cluster_id, number, key, id);

CREATE TABLE troupe_index_state (
    cluster_id INTEGER NOT NULL,
    number     INTEGER NOT NULL,
    build      INTEGER NOT NULL,
    complete   INTEGER NOT NULL,
    pending    BLOB    NOT NULL,  -- one bit per partition, lowest bit first; empty if none is pending
    PRIMARY KEY (cluster_id, number)
) STRICT, WITHOUT ROWID;

-- The latest change of each tag. AUTOINCREMENT keeps `seq` growing after the table was emptied.
CREATE TABLE troupe_index_change (
    seq        INTEGER PRIMARY KEY AUTOINCREMENT,
    cluster_id INTEGER NOT NULL,
    tag        INTEGER NOT NULL,
    UNIQUE (tag, cluster_id)
) STRICT;

-- Maps between entities and an application's own tables: storage/store_tables.h. The application's library reads and
-- writes some of these through a map's triggers. Its OR REPLACE or OR IGNORE also applies inside triggers, so nothing
-- that they write has a constraint.

CREATE TABLE troupe_map (
    id          INTEGER PRIMARY KEY AUTOINCREMENT,  -- a new one for each use
    cluster_id  INTEGER NOT NULL,
    kind        TEXT    NOT NULL,
    revision    INTEGER NOT NULL CHECK (revision > 0),
    source      TEXT    NOT NULL,            -- the file
    in_sql      TEXT,                        -- as nodes run it: storage/sqlite/ops/map.h; NULL: the map has no such part
    out_sql     TEXT,
    used_at     INTEGER NOT NULL,
    takes       INTEGER NOT NULL DEFAULT 0,  -- `changes: take`
    noted       INTEGER NOT NULL DEFAULT 1,  -- 0: `map use` has yet to note what is behind
    has_taken   INTEGER NOT NULL DEFAULT 0,  -- an entity was taken under this map, or under one that it replaced
    definitions TEXT,                        -- of the mapped columns: storage/sqlite/ops/definitions.h
    pruned      TEXT,                        -- the fields of `-- pruned:`, as a JSON array
    upgraded    INTEGER NOT NULL DEFAULT 1,  -- installed before schema 13
    UNIQUE (cluster_id, kind)
) STRICT;

-- The triggers that a map needs: they vanish with a table that is made anew.
CREATE TABLE troupe_trigger (
    name       TEXT    PRIMARY KEY,
    map        INTEGER NOT NULL,
    table_name TEXT    NOT NULL
) STRICT, WITHOUT ROWID;

-- Who may change an entity of a map with an `in`. Triggers look here, as they cannot tell its partition.
CREATE TABLE troupe_keeper (
    cluster_id INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    keeper     TEXT    NOT NULL CHECK (keeper IN ('tables', 'troupe')),
    PRIMARY KEY (cluster_id, kind, id)
) STRICT, WITHOUT ROWID;

-- Notes of triggers. No number comes twice: a drop that is repeated would remove a later note.
CREATE TABLE troupe_changed (
    number     INTEGER PRIMARY KEY AUTOINCREMENT,
    cluster_id INTEGER,
    kind       TEXT,
    id         TEXT,  -- '': any entity of the kind
    at         INTEGER
) STRICT;

-- Entities whose rows are not written yet.
CREATE TABLE troupe_behind (
    cluster_id INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    pid        INTEGER NOT NULL,
    due_at     INTEGER NOT NULL,
    tries      INTEGER NOT NULL DEFAULT 0,  -- that were refused
    refused_at INTEGER,                     -- the first of those
    table_name TEXT    NOT NULL DEFAULT '',
    why        TEXT    NOT NULL DEFAULT '',
    PRIMARY KEY (cluster_id, kind, id)
) STRICT, WITHOUT ROWID;

CREATE INDEX troupe_behind_due ON troupe_behind (cluster_id, due_at, pid);

-- Has a row only inside a node's transaction, while the node writes the application's tables.
CREATE TABLE troupe_writes (cluster_id INTEGER) STRICT;

-- The entities whose rows are in the way of the row that is just being written: REPLACE removes such
-- rows without running their triggers.
CREATE TABLE troupe_replaced (by_trigger TEXT, id TEXT) STRICT;

-- When the application last wrote to each table of a map, to a second. Triggers keep one row for each.
CREATE TABLE troupe_writer (
    cluster_id INTEGER,
    kind       TEXT,
    table_name TEXT,
    last_at    INTEGER
) STRICT;

-- The rows that the current statement of `out` has changed, with their entities: storage/sqlite/ops/reach.c.
-- Triggers fill it only while troupe_writes has a row with NULL.
CREATE TABLE troupe_reached (
    kind       TEXT,
    id         TEXT,
    kept       INTEGER,  -- Troupe is the keeper
    table_name TEXT,
    row_id     INTEGER,  -- NULL in a table without rowid
    shared     INTEGER   -- `-- rows:` gives each row of the table several entities of the kind
) STRICT;

-- Keys of new list entries that the saved state does not have yet: storage/sqlite/entry_keys.h.
CREATE TABLE troupe_entry_key (
    kind    TEXT    NOT NULL,
    id      TEXT    NOT NULL,
    list    TEXT    NOT NULL,  -- the path of the list in the state
    source  TEXT    NOT NULL,  -- the child table
    place   TEXT    NOT NULL,  -- the entry's index, or its name in a dictionary
    ordinal INTEGER NOT NULL,  -- orders the list's new entries
    content TEXT    NOT NULL,  -- the entry's JSON, or its name in a dictionary
    field   TEXT    NOT NULL,  -- the path of the key in the entry
    type    TEXT    NOT NULL,  -- the key's JSON type
    key     INTEGER NOT NULL,
    PRIMARY KEY (kind, id, list, source, place)
) STRICT, WITHOUT ROWID;

CREATE INDEX troupe_entry_key_highest ON troupe_entry_key (source, key);

-- States that could not be written to the tables, because the rows have changes that Troupe has not read.
CREATE TABLE troupe_conflict (
    cluster_id  INTEGER NOT NULL,
    kind        TEXT    NOT NULL,
    id          TEXT    NOT NULL,
    fingerprint BLOB    NOT NULL,  -- identifies the take that the state descends from; empty: unknown
    pid         INTEGER NOT NULL,
    version     INTEGER NOT NULL,
    deleted     INTEGER NOT NULL,
    state       BLOB    NOT NULL,
    dedup       BLOB    NOT NULL,
    plans       BLOB    NOT NULL,
    due_ms      INTEGER,           -- this and the counts are the entity's row in `wake`, if it had one
    reminders_n INTEGER,
    sends_n     INTEGER,
    parked_n    INTEGER,
    json        TEXT,              -- the state as JSON, if a node has supplied it
    cause       TEXT    NOT NULL CHECK (cause IN ('lost take', 'restore')),
    at          INTEGER NOT NULL,
    PRIMARY KEY (cluster_id, kind, id, fingerprint)
) STRICT;

-- The states of taken entities as `recover` found them, kept until a node has compared them with their rows.
CREATE TABLE troupe_restored (
    cluster_id INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    epoch      INTEGER NOT NULL,
    version    INTEGER NOT NULL,
    deleted    INTEGER NOT NULL,
    state      BLOB    NOT NULL,
    dedup      BLOB    NOT NULL,
    later_json TEXT,  -- the latest state that has been saved since
    guarded    INTEGER NOT NULL,  -- copied for a migration that kept the triggers, so no row is newer
    PRIMARY KEY (cluster_id, kind, id)
) STRICT;

-- The cluster's record of its kinds: storage/store_kinds.h.

CREATE TABLE troupe_kind_entry (
    cluster_id INTEGER NOT NULL,
    name       TEXT    NOT NULL,  -- a kind; or a policy, index, map or mark, which begin with $
    number     INTEGER NOT NULL,  -- of a kind: its state version
    place      INTEGER NOT NULL,  -- the order of the list
    PRIMARY KEY (cluster_id, name)
) STRICT, WITHOUT ROWID;

CREATE TABLE troupe_kind_layout (
    cluster_id INTEGER NOT NULL,
    kind       TEXT    NOT NULL,
    hash       INTEGER NOT NULL,
    version    INTEGER NOT NULL,
    saved      INTEGER NOT NULL,
    layout     TEXT    NOT NULL,
    PRIMARY KEY (cluster_id, kind, hash)
) STRICT;
