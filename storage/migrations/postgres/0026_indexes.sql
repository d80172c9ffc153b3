-- Indexes: storage/store_indexes.h.

CREATE TABLE IF NOT EXISTS troupe.index_row (
    cluster_id int    NOT NULL,
    pid        int    NOT NULL,
    number     bigint NOT NULL,
    tag        int    NOT NULL,
    kind       text   COLLATE "C" NOT NULL,
    id         bytea  NOT NULL,
    key        bytea  NOT NULL,
    value      bytea  NOT NULL,
    PRIMARY KEY (cluster_id, pid, kind, id, number, key)
) WITH (fillfactor = 80, autovacuum_vacuum_scale_factor = 0.05);

-- The condition is always true. Only a statement that repeats it can use this index, so saves cannot choose it by mistake.
CREATE INDEX IF NOT EXISTS index_row_order ON troupe.index_row (cluster_id, number, key, id) WHERE pid >= 0;

CREATE TABLE IF NOT EXISTS troupe.index_state (
    cluster_id int     NOT NULL,
    number     bigint  NOT NULL,
    build      int     NOT NULL,
    complete   boolean NOT NULL,
    pending    bytea   NOT NULL,  -- one bit per partition, as get_bit counts; empty if none is pending
    PRIMARY KEY (cluster_id, number)
);

-- Truncating the emptied table would lock out saves and polls.
CREATE TABLE IF NOT EXISTS troupe.index_change (
    cluster_id int   NOT NULL,
    xid        xid8  NOT NULL DEFAULT pg_current_xact_id(),
    tags       int[] NOT NULL
) WITH (vacuum_truncate = false);

CREATE INDEX IF NOT EXISTS index_change_xid ON troupe.index_change (cluster_id, xid);

-- A publication FOR ALL TABLES would otherwise forbid deletions.
ALTER TABLE troupe.index_change REPLICA IDENTITY FULL;

-- Roles get the privileges that they have on `entity`.
DO $$
DECLARE
    g record;
BEGIN
    FOR g IN SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS role
             FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
             WHERE c.oid = 'troupe.entity'::regclass LOOP
        EXECUTE format('GRANT %s ON troupe.index_row, troupe.index_state, troupe.index_change TO %s', g.privilege_type, g.role);
    END LOOP;
END $$;
