-- Entities change their keeper (KEEPER of storage/store_tables.h), and operators see who still writes by SQL.

ALTER TABLE troupe.map
    ADD COLUMN takes boolean NOT NULL DEFAULT false,  -- `changes: take`
    ADD COLUMN noted boolean NOT NULL DEFAULT true;   -- false: `map use` has yet to note what is behind

-- Stands for the keepers of all entities of a kind. A trigger that cannot tell the entity, as at TRUNCATE, locks
-- this row FOR SHARE, and each take changes it.
CREATE TABLE troupe.gate (
    cluster_id int    NOT NULL,
    kind       text   COLLATE "C" NOT NULL,
    takes      bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (cluster_id, kind)
) WITH (fillfactor = 50);

INSERT INTO troupe.gate (cluster_id, kind) SELECT cluster_id, kind FROM troupe.map WHERE reads;

-- A note tells who has written, so the application's transactions share no row for that. By defaults: triggers
-- of earlier releases tell it, too, though not the table. The role is NULL if a map's `out` has written.
ALTER TABLE troupe.changed
    ADD COLUMN table_name text NOT NULL DEFAULT '', ADD COLUMN application text, ADD COLUMN role text;
ALTER TABLE troupe.changed
    ALTER application SET DEFAULT current_setting('application_name'),
    ALTER role SET DEFAULT CASE WHEN coalesce(current_setting('troupe.writes', true), '') = ''
                                THEN coalesce(nullif(current_setting('role'), 'none'), session_user) END;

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

-- Roles get the rights that they have on `keeper`: nodes that run need them as soon as this step is committed.
DO $$
DECLARE
    g record;
BEGIN
    FOR g IN SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS role
             FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
             WHERE c.oid = 'troupe.keeper'::regclass LOOP
        EXECUTE format('GRANT %s ON troupe.gate, troupe.wrote, troupe.writer TO %s', g.privilege_type, g.role);
    END LOOP;
END $$;
