-- Saves of entities that `keeper` does not assign to Troupe: storage/conflicts.h. The entry points are out_kept and
-- takes_repeat. Arrays and groups are as in functions_maps_out.sql.

-- Returns the fingerprint at the end of a row's plans, or NULL.
CREATE OR REPLACE FUNCTION troupe.fingerprint_in(p_plans bytea) RETURNS bytea
LANGUAGE sql IMMUTABLE AS $$
    SELECT CASE WHEN substring(p_plans FROM length(p_plans) - 15 FOR 8) = 'takenrow'::bytea
                THEN substring(p_plans FROM length(p_plans) - 15) END
$$;

CREATE OR REPLACE FUNCTION troupe.fingerprint_of(p_json text) RETURNS bytea
LANGUAGE sql STABLE AS $$
    SELECT 'takenrow'::bytea || substring(sha256(convert_to(p_json, 'UTF8')) FOR 8)
$$;

-- Returns the result of `in` for each id, whoever keeps it; '': no rows.
CREATE OR REPLACE FUNCTION troupe.rows_json(p_map int, p_ids bytea[]) RETURNS text[]
LANGUAGE plpgsql SET enable_seqscan = on SET row_security = off AS $$
DECLARE
    v_ids text[] := ARRAY(
        SELECT CASE position(decode('00', 'hex') IN i) WHEN 0 THEN convert_from(i, 'UTF8') END FROM unnest(p_ids) i);
    v_json text[];
BEGIN
    EXECUTE format(
        'SELECT ARRAY(SELECT coalesce(string_agg(i.state, ''''), '''') FROM unnest($1) WITH ORDINALITY k (id, ord)'
        ' LEFT JOIN troupe.map_in_%s(array_remove($1, NULL)) i ON i.id = k.id GROUP BY k.ord ORDER BY k.ord)', p_map)
    INTO v_json USING v_ids;
    RETURN v_json;
END $$;

-- Does the same, with NULL for the ids for which `in` fails. A temporary error fails the request, which is retried.
CREATE OR REPLACE FUNCTION troupe.rows_json_or_null(p_map int, p_ids bytea[]) RETURNS text[]
LANGUAGE plpgsql AS $$
DECLARE
    v_half int := cardinality(p_ids) / 2;
BEGIN
    RETURN troupe.rows_json(p_map, p_ids);
EXCEPTION
    WHEN lock_not_available OR transaction_rollback OR insufficient_resources THEN
        RAISE;
    WHEN OTHERS THEN
        IF v_half = 0 OR SQLSTATE LIKE '42%' THEN
            RETURN array_fill(NULL::text, ARRAY[cardinality(p_ids)]);
        END IF;
        RETURN troupe.rows_json_or_null(p_map, p_ids[:v_half]) || troupe.rows_json_or_null(p_map, p_ids[v_half + 1:]);
END $$;

-- Moves a locked entity's state to `conflict`, and leaves the entity to the tables. The setting troupe.conflicts counts
-- the transaction's calls, for the result of a save.
CREATE OR REPLACE FUNCTION troupe.conflict_record(
    p_cluster_id int, p_pid int, p_kind text, p_id bytea, p_json bytea, p_cause text) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    WITH w AS (DELETE FROM troupe.wake WHERE (cluster_id, pid, kind, id) = (p_cluster_id, p_pid, p_kind, p_id) RETURNING *)
    INSERT INTO troupe.conflict AS c
    SELECT e.cluster_id, e.kind, e.id, coalesce(troupe.fingerprint_in(e.plans), ''), e.pid, e.version, e.deleted, e.state,
           e.dedup, e.plans, w.due_ms, w.reminders_n, w.sends_n, w.parked_n, p_json, p_cause
    FROM troupe.entity e LEFT JOIN w ON true WHERE (e.cluster_id, e.pid, e.kind, e.id) = (p_cluster_id, p_pid, p_kind, p_id)
    ON CONFLICT (cluster_id, kind, id, fingerprint) DO UPDATE
    SET (version, deleted, state, dedup, plans, json, due_ms, reminders_n, sends_n, parked_n) = (
        excluded.version, excluded.deleted, excluded.state, excluded.dedup, excluded.plans, excluded.json,
        coalesce(excluded.due_ms, c.due_ms), coalesce(excluded.reminders_n, c.reminders_n),
        coalesce(excluded.sends_n, c.sends_n), coalesce(excluded.parked_n, c.parked_n))
    WHERE c.version <= excluded.version;
    UPDATE troupe.entity SET version = version + 1, deleted = true, state = '', dedup = '', plans = ''
    WHERE (cluster_id, pid, kind, id) = (p_cluster_id, p_pid, p_kind, p_id);
    PERFORM troupe.index_rows_drop(p_cluster_id, p_pid, p_kind, p_id);
    UPDATE troupe.keeper SET keeper = 'tables' WHERE (cluster_id, kind, id, keeper) = (p_cluster_id, p_kind, p_id, 'troupe');
    DELETE FROM troupe.restored WHERE (cluster_id, kind, id) = (p_cluster_id, p_kind, p_id);
    PERFORM troupe.behind_take(p_cluster_id, '{1}', ARRAY[p_pid], ARRAY[p_kind], ARRAY[p_id]);
    IF position(decode('00', 'hex') IN p_id) = 0 THEN
        INSERT INTO troupe.changed (cluster_id, kind, id, role) VALUES (p_cluster_id, p_kind, convert_from(p_id, 'UTF8'), NULL);
    END IF;
    PERFORM set_config('troupe.conflicts', (troupe.conflicts_recorded() + 1)::text, true);
END $$;

CREATE OR REPLACE FUNCTION troupe.conflicts_recorded() RETURNS int
LANGUAGE sql STABLE AS $$
    SELECT coalesce(nullif(current_setting('troupe.conflicts', true), ''), '0')::int
$$;

-- Repeats the lost takes in a group of locked entities, with the locks of a take, or records conflicts. Returns the
-- places of the conflicts. An application transaction that holds a keeper's row has changed that entity's rows.
CREATE OR REPLACE FUNCTION troupe.takes_repeat(
    p_cluster_id int, p_group int[], p_pids int[], p_kinds text[], p_ids bytea[], p_json bytea[]) RETURNS int[]
LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    g record;
    v_ends int[];
    v_made bytea[];
    v_conflicts int[] := '{}';
BEGIN
    FOR g IN
        SELECT m.id AS map, m.kind, array_agg(k.ord::int) AS ords, array_agg(k.id) AS ids,
               array_agg(e.fingerprint) AS fingerprints
        FROM unnest(p_pids, p_kinds, p_ids) WITH ORDINALITY k (pid, kind, id, ord)
        JOIN troupe.map m ON m.cluster_id = p_cluster_id AND m.kind = k.kind AND m.reads
        CROSS JOIN LATERAL (SELECT q.deleted, troupe.fingerprint_in(q.plans) AS fingerprint FROM troupe.entity q
                            WHERE (q.cluster_id, q.pid, q.kind, q.id) = (p_cluster_id, k.pid, k.kind, k.id) OFFSET 0) e
        WHERE (k.ord IN (SELECT unnest(p_group))) IS TRUE AND (NOT e.deleted OR e.fingerprint IS NOT NULL)
          AND troupe.keeper_of(p_cluster_id, k.kind, k.id) IS DISTINCT FROM 'troupe'
        GROUP BY m.id ORDER BY m.id
    LOOP
        -- While the map changes, the caller records the entities as behind, and a later write decides.
        CONTINUE WHEN NOT pg_try_advisory_xact_lock_shared(hashtext('troupe.map'), hashtext(p_cluster_id || '/' || g.kind));
        UPDATE troupe.gate SET takes = takes + (array_remove(g.fingerprints, NULL) <> '{}')::int
        WHERE cluster_id = p_cluster_id AND kind = g.kind;
        v_ends := array_fill(NULL::int, ARRAY[cardinality(g.ids)]);
        v_made := troupe.keeper_make(v_ends, p_cluster_id, g.kind, g.ids);
        v_ends := troupe.keeper_lock(v_ends, p_cluster_id, g.kind, g.ids);
        v_ends := ARRAY(
            SELECT CASE WHEN k.ended IS NULL
                AND coalesce(k.fingerprint = troupe.fingerprint_of(k.json), k.json = '' AND k.id IN (SELECT unnest(v_made)))
                AND NOT EXISTS (SELECT FROM troupe.conflict c WHERE (c.cluster_id, c.kind, c.id, c.fingerprint)
                                = (p_cluster_id, g.kind, k.id, coalesce(k.fingerprint, '')) OFFSET 0) THEN NULL ELSE 2 END
            FROM unnest(v_ends, g.ids, g.fingerprints, troupe.rows_json_or_null(g.map, g.ids))
                WITH ORDINALITY k (ended, id, fingerprint, json, ord) ORDER BY k.ord);
        PERFORM troupe.keeper_set(v_ends, p_cluster_id, 'troupe', g.kind, g.ids, '{}');
        v_conflicts := v_conflicts || ARRAY(SELECT k.ord FROM unnest(v_ends, g.ords) k (ended, ord) WHERE k.ended = 2);
    END LOOP;
    PERFORM troupe.conflict_record(p_cluster_id, p_pids[i], p_kinds[i], p_ids[i], p_json[i], 'lost take')
    FROM unnest(v_conflicts) i;
    RETURN v_conflicts;
END $$;

-- Returns the entities of p_reading that Troupe does not keep, and those that it keeps by a restored row.
CREATE OR REPLACE FUNCTION troupe.keepers_in_doubt(
    p_cluster_id int, p_reading text[], p_kinds text[], p_ids bytea[], OUT o_unkept int[], OUT o_restored int[])
LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
    SELECT array_agg(k.ord) FILTER (WHERE q.restored IS NULL), array_agg(k.ord) FILTER (WHERE q.restored)
    INTO o_unkept, o_restored FROM unnest(p_kinds, p_ids) WITH ORDINALITY k (kind, id, ord)
    LEFT JOIN LATERAL (SELECT r.store_oid <> r.tableoid AS restored FROM troupe.keeper r
                       WHERE (r.cluster_id, r.kind, r.id, r.keeper) = (p_cluster_id, k.kind, k.id, 'troupe') OFFSET 0) q ON true
    WHERE k.kind = ANY (p_reading);
END $$;

-- Empties the plans of the tombstones in a group that have only a fingerprint, so that they can be swept.
CREATE OR REPLACE FUNCTION troupe.fingerprints_drop(
    p_cluster_id int, p_group int[], p_pids int[], p_kinds text[], p_ids bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    UPDATE troupe.entity SET plans = '' WHERE ctid = ANY (ARRAY(
        SELECT (SELECT q.ctid FROM troupe.entity q
                WHERE (q.cluster_id, q.pid, q.kind, q.id) = (p_cluster_id, p_pids[i], p_kinds[i], p_ids[i])
                  AND length(q.plans) = 21 AND troupe.fingerprint_in(q.plans) IS NOT NULL)  -- STORE_FINGERPRINT_ONLY_BYTES
        FROM unnest(p_group) i));
END $$;

-- The step of write_tables that checks the keepers. Removes the entities that are now in conflict from io_current.
-- o_held: restored entities whose rows must not be written yet.
CREATE OR REPLACE FUNCTION troupe.out_kept(
    p_cluster_id int, INOUT io_current int[], p_changing text[], p_compares boolean, p_pids int[], p_kinds text[],
    p_ids bytea[], p_epochs bigint[], p_versions bigint[], p_deleted boolean[], p_said boolean[], p_json bytea[],
    OUT o_held int[])
LANGUAGE plpgsql AS $$
DECLARE
    v_unkept int[];
    v_restored int[];
    v_conflicts int[];
BEGIN
    SELECT * INTO v_unkept, v_restored FROM troupe.keepers_in_doubt(p_cluster_id, ARRAY(
        SELECT kind FROM troupe.map WHERE cluster_id = p_cluster_id AND reads AND kind <> ALL (p_changing)), p_kinds, p_ids);
    IF v_unkept IS NOT NULL OR v_restored IS NOT NULL THEN
        p_json := ARRAY(SELECT CASE WHEN k.said THEN k.json END FROM unnest(p_said, p_json) k (said, json));
        SELECT * INTO v_conflicts, o_held FROM troupe.restored_check(
            p_cluster_id, v_restored, io_current, p_compares, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_json);
        v_conflicts := v_conflicts || troupe.takes_repeat(
            p_cluster_id, ARRAY(SELECT unnest(v_unkept) INTERSECT SELECT unnest(io_current)), p_pids, p_kinds, p_ids, p_json);
        io_current := ARRAY(SELECT unnest(io_current) EXCEPT SELECT unnest(v_conflicts) ORDER BY 1);
    END IF;
    IF true = ANY (p_deleted) THEN
        PERFORM troupe.fingerprints_drop(p_cluster_id, ARRAY(
            SELECT i FROM unnest(io_current) i WHERE p_deleted[i] AND p_kinds[i] <> ALL (p_changing)), p_pids, p_kinds, p_ids);
    END IF;
END $$;
