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

INSERT OR IGNORE INTO troupe_kind_entry
SELECT c.id, substr(e.value, 1, instr(e.value, ':') - 1), CAST(substr(e.value, instr(e.value, ':') + 1) AS INTEGER), e.key + 1
FROM cluster_meta c, json_each('[' || replace(json_quote(c.kinds), ',', '","') || ']') e
WHERE e.value GLOB '?*:[0-9]*' ORDER BY e.key;

-- DROP COLUMN would fail over any invalid view of an application that shares the file.
CREATE TABLE troupe_new_meta (
    id             INTEGER PRIMARY KEY,
    name           TEXT    NOT NULL UNIQUE,
    uid            TEXT    NOT NULL,
    partitions     INTEGER NOT NULL CHECK (partitions BETWEEN 256 AND 65536),
    schema_version INTEGER NOT NULL,
    joins          INTEGER NOT NULL DEFAULT 0,
    incarnation    INTEGER NOT NULL DEFAULT 0
) STRICT;

INSERT INTO troupe_new_meta SELECT id, name, uid, partitions, schema_version, joins, incarnation FROM cluster_meta;

DROP TABLE cluster_meta;

-- The pragma keeps SQLite from checking the views, which refer to the dropped table.
PRAGMA legacy_alter_table = ON;
ALTER TABLE troupe_new_meta RENAME TO cluster_meta;
PRAGMA legacy_alter_table = OFF;
