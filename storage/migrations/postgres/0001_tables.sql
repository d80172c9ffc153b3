-- The tables of docs/internals/storage.md in the schema troupe. The steps change tables only; functions.sql has all
-- functions, as they are now.

CREATE TABLE troupe.cluster_meta (
    id             int    GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    name           text   NOT NULL UNIQUE,
    uid            text   NOT NULL,
    partitions     int    NOT NULL,
    schema_version int    NOT NULL  -- what a program must know to take part in this cluster
);

CREATE TABLE troupe.node_lease (
    cluster_id  int         NOT NULL REFERENCES troupe.cluster_meta,
    name        text        NOT NULL,
    generation  bigint      NOT NULL,
    incarnation bigint      NOT NULL,  -- 64 bits to compare, not a number
    addr        text        NOT NULL,
    proof       text        NOT NULL,
    renew_seq   bigint      NOT NULL,
    ttl_ms      bigint      NOT NULL,
    state       int         NOT NULL,  -- 0 active, 1 left, 2 dead
    renewed_at  timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, name)
) WITH (fillfactor = 50);

CREATE TABLE troupe.partition (
    cluster_id       int    NOT NULL REFERENCES troupe.cluster_meta,
    pid              int    NOT NULL,
    epoch            bigint NOT NULL,
    owner            text,    -- node_lease.name; the run of it that owns is:
    owner_generation bigint,
    backup           text,
    PRIMARY KEY (cluster_id, pid)
) WITH (fillfactor = 50);

-- An id may contain U+0000, which text cannot: bytea. No index but the key: updates stay HOT.
CREATE TABLE troupe.entity (
    cluster_id int     NOT NULL,
    pid        int     NOT NULL,
    kind       text    COLLATE "C" NOT NULL,
    id         bytea   NOT NULL,
    epoch      bigint  NOT NULL,
    version    bigint  NOT NULL,
    deleted    boolean NOT NULL,
    state      bytea   NOT NULL,
    dedup      bytea   NOT NULL,
    PRIMARY KEY (cluster_id, pid, kind, id)
) WITH (fillfactor = 80);

DO $$
BEGIN
    IF EXISTS (SELECT FROM pg_settings WHERE name = 'default_toast_compression' AND 'lz4' = ANY (enumvals)) THEN
        ALTER TABLE troupe.entity ALTER COLUMN state SET COMPRESSION lz4;
        ALTER TABLE troupe.entity ALTER COLUMN dedup SET COMPRESSION lz4;
    END IF;
END $$;

-- For people.
CREATE VIEW troupe.entity_names AS
    SELECT c.name AS cluster, e.pid, e.kind, encode(e.id, 'escape') AS id, e.epoch, e.version, e.deleted,
           octet_length(e.state) AS state_bytes
    FROM troupe.entity e JOIN troupe.cluster_meta c ON c.id = e.cluster_id;
