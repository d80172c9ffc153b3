-- The functions for maps (storage/store_tables.h). They are made anew as those of functions.sql are.

-- Keeps saves from running the map of this kind until the transaction ends, and waits for those that do.
-- Whoever makes, replaces or drops a map calls it first. Saves go on meanwhile, and note what is behind.
CREATE OR REPLACE FUNCTION troupe.map_lock(p_cluster_id int, p_kind text) RETURNS void
LANGUAGE sql AS $$
    SELECT pg_advisory_xact_lock(hashtext('troupe.map'), hashtext(p_cluster_id || '/' || p_kind))
$$;

-- What the table `keeper` says of a name; NULL: nothing. The setting: see wake_drop.
CREATE OR REPLACE FUNCTION troupe.keeper_of(p_cluster_id int, p_kind text, p_id bytea) RETURNS text
LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
    RETURN (SELECT keeper FROM troupe.keeper WHERE cluster_id = p_cluster_id AND kind = p_kind AND id = p_id);
END $$;

-- Notes all saved entities of a kind as behind, and makes those due that are. Returns how many there are. Tombstones
-- of names that the tables keep are left out: no rows are written for them.
CREATE OR REPLACE FUNCTION troupe.map_rebuild(p_cluster_id int, p_kind text) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
    v_n bigint;
BEGIN
    UPDATE troupe.behind SET due_at = now(), at_once = NULL WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM troupe.behind WHERE cluster_id = p_cluster_id AND kind = p_kind AND due_at > now()
        FOR UPDATE SKIP LOCKED));
    -- One statement: a later count would miss the entities that nodes write meanwhile.
    WITH noted AS (
        SELECT pid, id FROM troupe.behind WHERE cluster_id = p_cluster_id AND kind = p_kind
    ), missing AS (
        SELECT pid, id FROM troupe.entity e WHERE cluster_id = p_cluster_id AND kind = p_kind
          AND NOT (deleted AND troupe.keeper_of(p_cluster_id, p_kind, e.id) IS NOT DISTINCT FROM 'tables')
        EXCEPT SELECT pid, id FROM noted
    ), added AS (
        INSERT INTO troupe.behind (cluster_id, pid, kind, id) SELECT p_cluster_id, pid, p_kind, id FROM missing
    )
    SELECT count(DISTINCT id) INTO v_n FROM (SELECT id FROM noted UNION ALL SELECT id FROM missing) n;
    RETURN v_n;
END $$;

-- ---- why a map fails ----

-- The statement that gives this role what the server's message says it lacks, and the table; NULL: not known.
-- Such an error has no fields, and names its object last, without the schema.
CREATE OR REPLACE FUNCTION troupe.map_grant(p_source text, p_message text, OUT o_grant text, OUT o_table text)
LANGUAGE sql STABLE AS $$
    SELECT format('GRANT %s ON %s TO %I', g.rights, g.object, current_user), g.table_name FROM (
        SELECT 'USAGE', format('SCHEMA %I', n.nspname), n.nspname, n.nspname, NULL FROM pg_namespace n
        WHERE NOT has_schema_privilege(n.oid, 'USAGE')
        UNION ALL
        SELECT 'EXECUTE', 'FUNCTION ' || f.oid::regprocedure, f.proname, '', NULL FROM pg_proc f
        WHERE right(p_message, length(f.proname)) = f.proname AND NOT has_function_privilege(f.oid, 'EXECUTE')
        UNION ALL
        SELECT CASE c.relkind WHEN 'S' THEN 'USAGE' ELSE (
                   SELECT string_agg(r, ', ') FROM unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) r
                   WHERE (r = 'SELECT' OR p_source ~* ('[[:<:]]' || r || '[[:>:]]'))
                     AND NOT has_table_privilege(c.oid, r)) END,
               format('%s%I.%I', CASE c.relkind WHEN 'S' THEN 'SEQUENCE ' END, n.nspname, c.relname),
               c.relname, n.nspname, CASE WHEN c.relkind <> 'S' THEN format('%I.%I', n.nspname, c.relname) END
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND right(p_message, length(c.relname)) = c.relname
    ) g (rights, object, name, schema, table_name)
    WHERE g.rights IS NOT NULL AND right(p_message, length(g.name) + 1) = ' ' || g.name
    ORDER BY strpos(p_source, g.schema) = 0, g.object LIMIT 1
$$;

-- Table and cause of an error, for people. Of the details only those of keys are kept: others have whole rows.
CREATE OR REPLACE FUNCTION troupe.map_error(
    p_cluster_id int, p_kind text, p_code text, p_message text, p_detail text, p_context text, p_table text,
    OUT o_table text, OUT o_why text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
    v_grant text;
BEGIN
    IF p_code = '42501' THEN
        SELECT g.o_grant, g.o_table INTO v_grant, o_table FROM troupe.map m, troupe.map_grant(m.source, p_message) g
        WHERE m.cluster_id = p_cluster_id AND m.kind = p_kind;
    END IF;
    o_table := coalesce(
        o_table, p_table,
        substring(p_context FROM '(?i)[[:<:]](?:INTO|(?<!FOR |DO |KEY )UPDATE|DELETE[[:space:]]+FROM)'
                                 '[[:space:]]+(?:ONLY[[:space:]]+)?((?:"[^"]*"|[[:alnum:]_.$])+)'), '');
    o_why := left(CASE
        WHEN v_grant IS NOT NULL THEN p_message || ': ' || v_grant
        WHEN p_code = '42501' AND p_message LIKE '%row-level security%'
            THEN format('%s: ALTER ROLE %I BYPASSRLS', p_message, current_user)
        WHEN p_code = '55P03' THEN 'another transaction has locked the table, or a row of it'
        WHEN p_code = '57014' THEN 'the map''s statements take too long: is an index missing?'
        WHEN p_code = '22P05' THEN p_message || ': ' || p_detail
        WHEN p_code IN ('23503', '23505') THEN concat_ws(': ', p_message, nullif(p_detail, ''))
        ELSE p_message END, 400);
END $$;

-- ---- in ----

-- TABLES_READ. First a row for the map, with o_ord 0; then one for each entity that the tables keep.
CREATE OR REPLACE FUNCTION troupe.read_tables(p_cluster text, p_kind text, p_pids int[], p_ids bytea[])
RETURNS TABLE (o_ord int, o_revision int, o_reads boolean, o_state text)
LANGUAGE plpgsql SET jit = off SET row_security = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_map int;
    v_ords int[];
    v_ids text[];
BEGIN
    PERFORM pg_advisory_xact_lock_shared(hashtext('troupe.map'), hashtext(v_cluster || '/' || p_kind));
    SELECT m.id, 0, m.revision, m.reads INTO v_map, o_ord, o_revision, o_reads
    FROM troupe.map m WHERE m.cluster_id = v_cluster AND m.kind = p_kind;
    RETURN NEXT;
    IF o_reads IS NOT TRUE THEN
        RETURN;
    END IF;
    SELECT * INTO v_ords, v_ids FROM troupe.kept_by_tables(v_cluster, p_kind, p_pids, p_ids);
    IF v_ords IS NULL THEN
        RETURN;
    END IF;
    BEGIN
        RETURN QUERY EXECUTE format(
            'SELECT k.ord, 0, true, i.state FROM unnest($1, $2) k (ord, id)'
            ' LEFT JOIN troupe.map_in_%s(array_remove($2, NULL)) i ON i.id = k.id', v_map) USING v_ords, v_ids;
    EXCEPTION
        WHEN lock_not_available OR transaction_rollback OR insufficient_resources THEN
            RAISE;
        WHEN OTHERS THEN
            RAISE EXCEPTION USING ERRCODE = 'TM001', MESSAGE = 'the map''s `in` fails: ' || (
                troupe.map_error(v_cluster, p_kind, SQLSTATE, SQLERRM, '', '', NULL)).o_why;
    END;
END $$;

-- 1 if the map has an `out`, plus 2 if it takes. VOLATILE: after read_tables, it sees the map that has been read.
CREATE OR REPLACE FUNCTION troupe.map_modes(p_cluster text, p_kind text) RETURNS int
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN (SELECT m.writes::int + 2 * m.takes::int FROM troupe.map m JOIN troupe.cluster_meta c ON c.id = m.cluster_id
            WHERE c.name = p_cluster AND m.kind = p_kind);
END $$;

-- Which of these entities the tables keep; an id that no text can hold is NULL. The setting: see wake_drop.
CREATE OR REPLACE FUNCTION troupe.kept_by_tables(
    p_cluster_id int, p_kind text, p_pids int[], p_ids bytea[], OUT o_ords int[], OUT o_ids text[])
LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
    SELECT array_agg(k.ord),
           array_agg(CASE position(decode('00', 'hex') IN k.id) WHEN 0 THEN convert_from(k.id, 'UTF8') END)
    INTO o_ords, o_ids FROM unnest(p_pids, p_ids) WITH ORDINALITY k (pid, id, ord)
    WHERE NOT EXISTS (SELECT FROM troupe.entity e WHERE e.cluster_id = p_cluster_id AND e.pid = k.pid
                      AND e.kind = p_kind AND e.id = k.id AND NOT e.deleted OFFSET 0)
      AND NOT EXISTS (SELECT FROM troupe.keeper q WHERE q.cluster_id = p_cluster_id AND q.kind = p_kind
                      AND q.id = k.id AND q.keeper = 'troupe' OFFSET 0);
END $$;

-- CHANGES_DROP. Notes that somebody has locked stay, and are seen again. Their writers go to `wrote`, each at most
-- once a second, and in the order of the key: so nodes seldom wait for each other, and never in a circle.
CREATE OR REPLACE FUNCTION troupe.changes_drop(p_cluster text, p_numbers bigint[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
BEGIN
    WITH gone AS (
        DELETE FROM troupe.changed WHERE ctid = ANY (ARRAY(
            SELECT ctid FROM troupe.changed WHERE cluster_id = v_cluster AND number = ANY (p_numbers)
            FOR UPDATE SKIP LOCKED)) RETURNING *)
    INSERT INTO troupe.wrote AS w (cluster_id, kind, table_name, application, role, last_at)
    SELECT v_cluster, g.* FROM (
        SELECT kind, table_name, application, role, max(at) AS at FROM gone
        WHERE role IS NOT NULL AND (id <> '' OR table_name <> '') GROUP BY 1, 2, 3, 4) g
    WHERE NOT EXISTS (SELECT FROM troupe.wrote q WHERE (q.cluster_id, q.kind, q.table_name, q.application, q.role)
                      = (v_cluster, g.kind, g.table_name, g.application, g.role)
                      AND q.last_at > g.at - interval '1 s' OFFSET 0)
    ORDER BY 2, 3, 4, 5
    ON CONFLICT (cluster_id, kind, table_name, application, role)
    DO UPDATE SET last_at = greatest(w.last_at, excluded.last_at);
    IF FOUND THEN
        DELETE FROM troupe.wrote WHERE ctid = ANY (ARRAY(
            SELECT ctid FROM troupe.wrote WHERE ctid = ANY (ARRAY(
                SELECT o.ctid FROM (SELECT ctid, row_number() OVER (PARTITION BY kind ORDER BY last_at DESC) AS place
                                    FROM troupe.wrote WHERE cluster_id = v_cluster) o WHERE o.place > 100))
            FOR UPDATE SKIP LOCKED));
    END IF;
END $$;
