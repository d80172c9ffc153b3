-- Tables and logs that belong to an entity: storage/store_entries.h.

CREATE TABLE troupe.collection (
    cluster_id int     NOT NULL,
    pid        int     NOT NULL,
    number     bigint  NOT NULL,
    kind       text    COLLATE "C",          -- kind, id and name are NULL once the collection is dropped
    id         bytea,
    name       bytea,                        -- UTF-8, whatever the database's encoding is
    hidden     boolean NOT NULL,
    applied    bigint  NOT NULL,
    low        bigint  NOT NULL,             -- a log's lowest sequence number; 0 for a table
    reaped     bytea   NOT NULL DEFAULT '',  -- no entry below this key is left
    garbage    boolean NOT NULL,             -- dropped, or trimmed entries may be left
    PRIMARY KEY (cluster_id, pid, number)
) WITH (fillfactor = 70);

-- An append changes no indexed column, so its update is HOT.
CREATE INDEX collection_entity ON troupe.collection (kind, id) WHERE kind IS NOT NULL;
CREATE INDEX collection_garbage ON troupe.collection (cluster_id, pid) WHERE garbage;

-- Reads must step over deleted keys until they are vacuumed.
CREATE TABLE troupe.entry (
    cluster_id int    NOT NULL,
    pid        int    NOT NULL,
    number     bigint NOT NULL,
    version    bigint NOT NULL,
    key        bytea  NOT NULL,
    value      bytea  NOT NULL,
    PRIMARY KEY (cluster_id, pid, number, key)
) WITH (autovacuum_vacuum_scale_factor = 0.05);

DO $$
BEGIN
    IF EXISTS (SELECT FROM pg_settings WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)) THEN
        ALTER TABLE troupe.entry ALTER COLUMN value SET COMPRESSION lz4;
    END IF;
END $$;

-- Both conversions return NULL for bytes that the type cannot hold, so that no entry can fail a query.
CREATE FUNCTION troupe.text_or_null(p_bytes bytea) RETURNS text
LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    RETURN pg_catalog.convert_from(p_bytes, 'UTF8');
EXCEPTION WHEN data_exception THEN
    RETURN NULL;
END $$;

CREATE FUNCTION troupe.jsonb_or_null(p_bytes bytea) RETURNS jsonb
LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    RETURN pg_catalog.convert_from(p_bytes, 'UTF8')::jsonb;
EXCEPTION WHEN data_exception OR program_limit_exceeded OR feature_not_supported OR syntax_error THEN
    RETURN NULL;
END $$;

-- See docs/reference/sql-entries.md.
CREATE VIEW troupe.entries AS
    SELECT m.name AS cluster, c.kind, troupe.text_or_null(c.id) AS id, troupe.text_or_null(c.name) AS name,
           CASE WHEN c.low = 0 THEN troupe.text_or_null(e.key) END AS key,
           CASE WHEN c.low > 0 THEN ('x' || encode(e.key, 'hex'))::bit(64)::bigint END AS seq,
           troupe.jsonb_or_null(e.value) AS value, troupe.text_or_null(e.value) AS value_text, e.version,
           c.id AS id_bytes, e.key AS key_bytes, e.value AS value_bytes
    FROM troupe.cluster_meta m
    JOIN troupe.collection c ON c.cluster_id = m.id
    JOIN troupe.entry e ON (e.cluster_id, e.pid, e.number) = (c.cluster_id, c.pid, c.number)
    WHERE c.kind IS NOT NULL AND NOT c.hidden AND e.key >= CASE c.low WHEN 0 THEN '' ELSE int8send(c.low) END;

-- Roles get the privileges that they have on `entity`.
DO $$
DECLARE
    g record;
BEGIN
    FOR g IN SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS role
             FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
             WHERE c.oid = 'troupe.entity'::regclass LOOP
        EXECUTE format('GRANT %s ON troupe.collection, troupe.entry, troupe.entries TO %s', g.privilege_type, g.role);
    END LOOP;
END $$;
