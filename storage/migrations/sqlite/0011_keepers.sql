-- Entities change their keeper: storage/store_tables.h, KEEPER.

-- The map says `-- changes: take`.
ALTER TABLE troupe_map ADD COLUMN takes INTEGER NOT NULL DEFAULT 0;
-- 0: `map use` has yet to note what is behind, so nobody knows which states the tables lack.
ALTER TABLE troupe_map ADD COLUMN noted INTEGER NOT NULL DEFAULT 1;
-- An entity has been taken under this map or one that it has replaced.
ALTER TABLE troupe_map ADD COLUMN has_taken INTEGER NOT NULL DEFAULT 0;

-- When the application has last written to each table of a map, to a second. Triggers keep one row
-- for each; as in 0010_maps.sql, what they write has no constraint.
CREATE TABLE troupe_writer (
    cluster_id INTEGER,
    kind       TEXT,
    table_name TEXT,
    last_at    INTEGER
) STRICT;
