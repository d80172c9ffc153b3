-- Indexes: storage/store_indexes.h. The file has version 15 only while an index is registered: storage/sqlite/migrate.h.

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
