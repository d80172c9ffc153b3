-- Collections and their entries: storage/store_entries.h. The names have a prefix because the file may be an application's.
-- The file keeps version 13 until it has a collection: storage/sqlite/migrate.h.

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
