-- The current schema, which an empty database gets. functions*.sql follow it in the same transaction.
-- Each change also needs a step in storage/migrations/postgres; tests/integration/storage/old_schemas.py compares the two.
-- Every key begins with the cluster, so that clusters can share a database. A `pid` is the number of a partition.

CREATE SCHEMA IF NOT EXISTS troupe;

-- The highest version is the schema's.
CREATE TABLE IF NOT EXISTS troupe.schema_version (
    version    int         PRIMARY KEY,
    name       text        NOT NULL,
    applied_at timestamptz NOT NULL DEFAULT now()
);

-- Clusters and their nodes: storage/store_runs.h.

CREATE TABLE troupe.cluster_meta (
    id             int    GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    name           text   NOT NULL UNIQUE,
    uid            text   NOT NULL,
    partitions     int    NOT NULL,
    schema_version int    NOT NULL,             -- only SQLite reads its column of this name
    joins          bigint NOT NULL DEFAULT 0,   -- the last join number that was given
    incarnation    bigint NOT NULL DEFAULT 0    -- grows with each restore, so that no epoch is issued twice
);

-- The latest run of each node name.
CREATE TABLE troupe.node_lease (
    cluster_id  int         NOT NULL REFERENCES troupe.cluster_meta,
    name        text        NOT NULL,
    generation  bigint      NOT NULL,
    incarnation bigint      NOT NULL,             -- 64 bits to compare, not a number
    addr        text        NOT NULL,
    proof       text        NOT NULL,
    renew_seq   bigint      NOT NULL,
    ttl_ms      bigint      NOT NULL,
    state       int         NOT NULL,             -- 0 active, 1 left, 2 dead
    renewed_at  timestamptz NOT NULL,
    gossip      text        NOT NULL DEFAULT '',  -- "host:port"; '': the node does not gossip
    outage_ms   bigint,                           -- how long the run may serve without the store; NULL counts as 0
    draining    boolean     NOT NULL DEFAULT false,
    joined      bigint      NOT NULL DEFAULT 0,   -- the name's join number
    seen        bigint      NOT NULL DEFAULT 0,   -- the highest join number that the run knows
    kinds       text        NOT NULL DEFAULT '',
    takeovers   bigint      NOT NULL DEFAULT 0,   -- grows when the run gains or gives away partitions: functions_saves.sql
    stamp       bigint      NOT NULL DEFAULT 0,   -- the roster number of the row's last change
    protocol    int         NOT NULL,             -- cluster/protocol.h; 0: the run was of release 0.5 or earlier
    PRIMARY KEY (cluster_id, name)
) WITH (fillfactor = 50);

-- A renewal changes no indexed column, so it remains a heap-only update.
CREATE INDEX node_lease_stamp ON troupe.node_lease (cluster_id, stamp);
CREATE INDEX node_lease_active ON troupe.node_lease (cluster_id, name) WHERE state = 0;

-- The lock makes stamps commit in ascending order. The step is random, so that a stamp which a failover has lost is not
-- issued again.
CREATE FUNCTION troupe.node_stamp() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('troupe.roster'), NEW.cluster_id);
    UPDATE troupe.node_lease
    SET stamp = (SELECT max(stamp) FROM troupe.node_lease WHERE cluster_id = NEW.cluster_id)
                + 1 + ('x' || left(gen_random_uuid()::text, 8))::bit(32)::bigint
    WHERE cluster_id = NEW.cluster_id AND name = NEW.name;
    RETURN NULL;
END $$;

-- These are AFTER triggers, so the lock comes last. A BEFORE trigger would also leave xmax set after each renewal, which
-- disables PG_SAVE_ONE.
CREATE TRIGGER stamp_new AFTER INSERT ON troupe.node_lease FOR EACH ROW EXECUTE FUNCTION troupe.node_stamp();

CREATE TRIGGER stamp_changed AFTER UPDATE ON troupe.node_lease FOR EACH ROW
WHEN ((OLD.state, OLD.generation, OLD.addr, OLD.gossip, OLD.proof, OLD.ttl_ms, OLD.outage_ms, OLD.draining, OLD.kinds)
      IS DISTINCT FROM
      (NEW.state, NEW.generation, NEW.addr, NEW.gossip, NEW.proof, NEW.ttl_ms, NEW.outage_ms, NEW.draining, NEW.kinds))
EXECUTE FUNCTION troupe.node_stamp();

-- The last reported death of each node name.
CREATE TABLE troupe.node_death (
    cluster_id int         NOT NULL REFERENCES troupe.cluster_meta,
    name       text        NOT NULL,
    generation bigint      NOT NULL,  -- the run of that name that died last
    why        text        NOT NULL,
    at         timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, name)
);

-- Entities in whose callbacks a node has died.
CREATE TABLE troupe.blame (
    cluster_id int         NOT NULL REFERENCES troupe.cluster_meta,
    pid        int         NOT NULL,
    kind       text        COLLATE "C" NOT NULL,
    id         bytea       NOT NULL,
    node       text        NOT NULL,  -- with generation: the last run that died of it
    generation bigint      NOT NULL,
    why        text        NOT NULL,
    version    text        NOT NULL,  -- of the program of its kind
    strikes    int         NOT NULL,
    at         timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, pid, kind, id)
);

-- Ownership: storage/store_partitions.h.

CREATE TABLE troupe.partition (
    cluster_id       int    NOT NULL REFERENCES troupe.cluster_meta,
    pid              int    NOT NULL,
    epoch            bigint NOT NULL,
    owner            text,                       -- with owner_generation: the run that owns the partition
    owner_generation bigint,
    changes          bigint NOT NULL DEFAULT 0,  -- of owner
    hold             bigint NOT NULL DEFAULT 0,  -- 0: none; positive: a crash recovery holds it, and counts up; -1: the hold has ended
    PRIMARY KEY (cluster_id, pid)
) WITH (fillfactor = 50);

-- The last changes of each partition's owner. Change number n is in slot n modulo 8 (STORE_HISTORY_MAX).
CREATE TABLE troupe.partition_history (
    cluster_id int         NOT NULL REFERENCES troupe.cluster_meta,
    pid        int         NOT NULL,
    slot       int         NOT NULL,
    epoch      bigint      NOT NULL,
    owner      text        NOT NULL,
    previous   text,                  -- NULL: there was none
    cause      int         NOT NULL,  -- 1 first, 2 left, 3 dead, 4 restart, 5 join, 6 drain
    at         timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, pid, slot)
) WITH (fillfactor = 50);

-- Entities: storage/store_rows.h.

-- The key is the only index, so that updates stay heap-only.
CREATE TABLE troupe.entity (
    cluster_id int         NOT NULL,
    pid        int         NOT NULL,
    kind       text        COLLATE "C" NOT NULL,
    id         bytea       NOT NULL,                      -- not text, because an id may contain U+0000
    epoch      bigint      NOT NULL,
    version    bigint      NOT NULL,
    deleted    boolean     NOT NULL,
    state      bytea       NOT NULL,
    dedup      bytea       NOT NULL,                      -- recent request IDs and their replies
    saved_at   timestamptz NOT NULL DEFAULT '-infinity',  -- the default means unknown
    plans      bytea       NOT NULL DEFAULT '',           -- reminders, messages and tasks
    PRIMARY KEY (cluster_id, pid, kind, id)
) WITH (fillfactor = 80);

-- For operators.
CREATE VIEW troupe.entity_names AS
    SELECT c.name AS cluster, e.pid, e.kind, encode(e.id, 'escape') AS id, e.epoch, e.version, e.deleted,
           octet_length(e.state) AS state_bytes
    FROM troupe.entity e JOIN troupe.cluster_meta c ON c.id = e.cluster_id;

-- When entities with plans must be loaded.
CREATE TABLE troupe.wake (
    cluster_id  int    NOT NULL,
    slice       int    GENERATED ALWAYS AS (pid >> 7) STORED,  -- of the partitions, to spread them over databases
    pid         int    NOT NULL,
    kind        text   COLLATE "C" NOT NULL,
    id          bytea  NOT NULL,
    due_ms      bigint NOT NULL CHECK (due_ms > 0),  -- since 1970, by the clocks of nodes; 2^63 - 1: never
    reminders_n int    NOT NULL CHECK (reminders_n >= 0),
    sends_n     int    NOT NULL CHECK (sends_n >= 0),
    parked_n    int    NOT NULL CHECK (parked_n >= 0),
    PRIMARY KEY (cluster_id, pid, kind, id)
) WITH (fillfactor = 70, autovacuum_vacuum_scale_factor = 0.05);

CREATE INDEX wake_due ON troupe.wake (cluster_id, pid, due_ms, kind, id);

-- Finds undelivered messages among any number of reminders.
CREATE INDEX wake_to_send ON troupe.wake (cluster_id, kind, id) WHERE sends_n + parked_n > 0;

-- What a purge leaves of a name for 30 days: store_mark in storage/store.h.
CREATE TABLE troupe.purge_mark (
    cluster_id int         NOT NULL REFERENCES troupe.cluster_meta,
    hash       bigint      NOT NULL,
    epoch      bigint      NOT NULL,
    version    bigint      NOT NULL,
    at         timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, hash)
);

CREATE INDEX purge_mark_at ON troupe.purge_mark (cluster_id, at);

-- Collections: storage/store_entries.h.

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
        ALTER TABLE troupe.entity ALTER state SET COMPRESSION lz4, ALTER dedup SET COMPRESSION lz4, ALTER plans SET COMPRESSION lz4;
        ALTER TABLE troupe.entry ALTER value SET COMPRESSION lz4;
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

-- Indexes: storage/store_indexes.h.

CREATE TABLE troupe.index_row (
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
CREATE INDEX index_row_order ON troupe.index_row (cluster_id, number, key, id) WHERE pid >= 0;

CREATE TABLE troupe.index_state (
    cluster_id int     NOT NULL,
    number     bigint  NOT NULL,
    build      int     NOT NULL,
    complete   boolean NOT NULL,
    pending    bytea   NOT NULL,  -- one bit per partition, as get_bit counts; empty if none is pending
    PRIMARY KEY (cluster_id, number)
);

-- Truncating the emptied table would lock out saves and polls.
CREATE TABLE troupe.index_change (
    cluster_id int   NOT NULL,
    xid        xid8  NOT NULL DEFAULT pg_current_xact_id(),
    tags       int[] NOT NULL
) WITH (vacuum_truncate = false);

CREATE INDEX index_change_xid ON troupe.index_change (cluster_id, xid);

-- A publication FOR ALL TABLES would otherwise forbid deletions.
ALTER TABLE troupe.index_change REPLICA IDENTITY FULL;

-- Maps between entities and an application's own tables: storage/store_tables.h.

-- `troupe map use` adds a row, the functions troupe.map_in_ID and troupe.map_out_ID, and triggers on the mapped tables.
CREATE TABLE troupe.map (
    id                   int         GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    cluster_id           int         NOT NULL REFERENCES troupe.cluster_meta,
    kind                 text        COLLATE "C" NOT NULL,
    revision             int         NOT NULL CHECK (revision > 0),
    source               text        NOT NULL,                            -- the file
    reads                boolean     NOT NULL,                            -- the map has an `in`
    writes               boolean     NOT NULL,                            -- the map has an `out`
    search_path          text        NOT NULL DEFAULT '"$user", public',  -- for the application's own triggers
    used_at              timestamptz NOT NULL DEFAULT now(),
    used_by              text        NOT NULL DEFAULT session_user,
    takes                boolean     NOT NULL DEFAULT false,              -- `changes: take`
    noted                boolean     NOT NULL DEFAULT true,               -- false: `map use` has yet to note what is behind
    taking_until         timestamptz NOT NULL DEFAULT '-infinity',        -- takes are expected: see troupe.gate_announce
    definitions          jsonb,                                           -- of the mapped columns: functions_maps_schema.sql
    pruned               text[],                                          -- the fields of `-- pruned:`
    definitions_revision int,                                             -- the revision that `definitions` belongs to
    upgraded             boolean     NOT NULL DEFAULT true,               -- installed before schema 19
    UNIQUE (cluster_id, kind)
);

-- Who may change an entity of a map with an `in`. Triggers look here, as they cannot tell its partition.
-- Restoring a dump gives the table a new OID. So a row with another store_oid has been restored, and its entity must be
-- compared with its table rows before `out` runs. 0 and troupe.migrated_mark request the same comparison.
CREATE TABLE troupe.keeper (
    cluster_id int   NOT NULL,
    kind       text  COLLATE "C" NOT NULL,
    id         bytea NOT NULL,
    keeper     text  NOT NULL CHECK (keeper IN ('tables', 'troupe')),
    store_oid  oid   NOT NULL DEFAULT 'troupe.keeper'::regclass,
    PRIMARY KEY (cluster_id, kind, id)
);

-- Stands for the keepers of all entities of a kind. A trigger that cannot tell the entity, as at TRUNCATE, locks
-- this row FOR SHARE, and each take changes it.
CREATE TABLE troupe.gate (
    cluster_id int    NOT NULL,
    kind       text   COLLATE "C" NOT NULL,
    takes      bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (cluster_id, kind)
) WITH (fillfactor = 50);

-- Notes of triggers: rows of this entity have changed, and its owner has not read them again yet. Each note names its
-- writer, so the application's transactions share no row for that. The role is NULL if a map's `out` has written.
CREATE TABLE troupe.changed (
    cluster_id  int         NOT NULL,
    number      bigint      GENERATED ALWAYS AS IDENTITY,
    kind        text        COLLATE "C" NOT NULL,
    id          text        NOT NULL,  -- '': any entity of the kind
    at          timestamptz NOT NULL DEFAULT clock_timestamp(),
    table_name  text        NOT NULL DEFAULT '',
    application text        DEFAULT current_setting('application_name'),
    role        text        DEFAULT CASE WHEN coalesce(current_setting('troupe.writes', true), '') = ''
                                         THEN coalesce(nullif(current_setting('role'), 'none'), session_user) END,
    PRIMARY KEY (cluster_id, number)
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);

-- The writers of notes that are dropped: the latest 100 of each kind.
CREATE TABLE troupe.wrote (
    cluster_id  int         NOT NULL,
    kind        text        COLLATE "C" NOT NULL,
    table_name  text        COLLATE "C" NOT NULL,
    application text        COLLATE "C" NOT NULL,
    role        text        COLLATE "C" NOT NULL,
    last_at     timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, kind, table_name, application, role)
) WITH (fillfactor = 50);

-- Who writes to the tables of a map. A refused transaction leaves no row anywhere, so the trigger sets a sequence,
-- which no rollback undoes: seconds since 2026 in the upper half, the role's oid in the lower one. Hence only the
-- last refusal of each table is known, without its application.
CREATE VIEW troupe.writer AS
    SELECT cluster_id, kind, table_name, application, role, max(last_at) AS last_at, false AS refused
    FROM (SELECT * FROM troupe.wrote UNION ALL
          SELECT cluster_id, kind, table_name, application, role, at FROM troupe.changed
          WHERE role IS NOT NULL AND (id <> '' OR table_name <> '')) w
    GROUP BY cluster_id, kind, table_name, application, role
    UNION ALL
    SELECT m.cluster_id, m.kind, obj_description(c.oid, 'pg_class'), '',
           pg_get_userbyid((s.last_value & 4294967295)::oid), to_timestamp((s.last_value >> 32) + 1767225600), true
    FROM troupe.map m
    JOIN pg_sequences s ON s.schemaname = 'troupe' AND starts_with(s.sequencename, 'map_row_' || m.id || '_')
    JOIN pg_class c ON c.relname = s.sequencename AND c.relnamespace = (SELECT oid FROM pg_namespace
                                                                        WHERE nspname = 'troupe')
    WHERE s.last_value IS NOT NULL;

-- Entities whose rows are not written yet. One may stand here twice for a while: with a unique name, a save
-- would have to wait for whoever else is noting it.
CREATE TABLE troupe.behind (
    cluster_id int         NOT NULL,
    pid        int         NOT NULL,
    kind       text        COLLATE "C" NOT NULL,
    id         bytea       NOT NULL,
    number     bigint      GENERATED ALWAYS AS IDENTITY,
    due_at     timestamptz NOT NULL DEFAULT now(),
    tries      int         NOT NULL DEFAULT 0,   -- that were refused
    refused_at timestamptz,                      -- the first of those
    table_name text        NOT NULL DEFAULT '',  -- '': not known
    why        text        NOT NULL DEFAULT '',
    at_once    int,                              -- time ran out: try no more than so many together
    PRIMARY KEY (cluster_id, pid, kind, id, number)
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);

CREATE INDEX behind_due ON troupe.behind (cluster_id, due_at);

-- Keys of new list entries that the saved state does not have yet: functions_maps_keys.sql.
CREATE TABLE troupe.entry_key (
    kind       text        COLLATE "C" NOT NULL,
    id         text        COLLATE "C" NOT NULL,
    list       text        COLLATE "C" NOT NULL,  -- the path of the list in the state
    source     text        COLLATE "C" NOT NULL,  -- the sequence
    place      text        COLLATE "C" NOT NULL,  -- the entry's index, or its name in a dictionary
    ordinal    int         NOT NULL,              -- among the list's new entries
    content    text        COLLATE "C" NOT NULL,  -- the entry's JSON, or its name in a dictionary
    field      text        NOT NULL,              -- the path of the key in the entry
    type       text        NOT NULL,              -- the key's JSON type
    key        bigint      NOT NULL,
    written_at timestamptz NOT NULL DEFAULT now(),
    written_by int         NOT NULL DEFAULT pg_backend_pid(),
    PRIMARY KEY (kind, id, list, source, place)
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000);

CREATE INDEX entry_key_written ON troupe.entry_key (written_at);

-- After a give-back the rows are the application's, and no later entry may get their keys.
CREATE FUNCTION troupe.forget_entry_keys() RETURNS trigger
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF position(decode('00', 'hex') IN NEW.id) = 0 THEN
        DELETE FROM troupe.entry_key WHERE kind = NEW.kind AND id = convert_from(NEW.id, 'UTF8');
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER forget_entry_keys AFTER UPDATE ON troupe.keeper FOR EACH ROW
WHEN (OLD.keeper = 'troupe' AND NEW.keeper = 'tables') EXECUTE FUNCTION troupe.forget_entry_keys();

-- States that could not be written to the tables, because the rows have changes that Troupe has not read.
CREATE TABLE troupe.conflict (
    cluster_id  int         NOT NULL,
    kind        text        COLLATE "C" NOT NULL,
    id          bytea       NOT NULL,
    fingerprint bytea       NOT NULL,  -- identifies the take that the state descends from; empty: unknown
    pid         int         NOT NULL,
    version     bigint      NOT NULL,
    deleted     boolean     NOT NULL,
    state       bytea       NOT NULL,
    dedup       bytea       NOT NULL,
    plans       bytea       NOT NULL,
    due_ms      bigint,                -- this and the counts are the entity's row in `wake`, if it had one
    reminders_n int,
    sends_n     int,
    parked_n    int,
    json        bytea,                 -- the state as JSON, if a node has supplied it
    cause       text        NOT NULL CHECK (cause IN ('lost take', 'restore')),
    at          timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (cluster_id, kind, id, fingerprint)
);

-- The states of restored entities (see troupe.keeper), kept until they are compared with their rows.
CREATE TABLE troupe.restored (
    cluster_id int     NOT NULL,
    kind       text    COLLATE "C" NOT NULL,
    id         bytea   NOT NULL,
    epoch      bigint  NOT NULL,
    version    bigint  NOT NULL,
    deleted    boolean NOT NULL,
    state      bytea   NOT NULL,
    dedup      bytea   NOT NULL,
    later_json bytea,  -- the latest state that has been saved since
    PRIMARY KEY (cluster_id, kind, id)
);

-- The cluster's record of its kinds: storage/store_kinds.h.

CREATE TABLE troupe.kind_entry (
    cluster_id int    NOT NULL,
    name       text   NOT NULL,  -- a kind; or a policy, index, map or mark, which begin with $
    number     bigint NOT NULL,  -- of a kind: its state version
    place      int    NOT NULL,  -- the order of the list
    PRIMARY KEY (cluster_id, name)
);

CREATE TABLE troupe.kind_layout (
    cluster_id int     NOT NULL,
    kind       text    NOT NULL,
    hash       bigint  NOT NULL,
    version    bigint  NOT NULL,
    saved      boolean NOT NULL,
    layout     text    NOT NULL,
    PRIMARY KEY (cluster_id, kind, hash)
);
