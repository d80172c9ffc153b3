-- KEEPER of storage/store_tables.h; troupe.move_keepers is the way in. Entities are parallel arrays, as in
-- functions_maps_out.sql. `ends` has an enum store_keeper_end for each: 0 moved, 1 busy, 2 changed, 3 behind,
-- 4 fenced, 5 differs; NULL: nothing prevents the move so far. Each step passes over those that have an end.

-- Fences as a save by partitions does, and finds what an earlier attempt has moved.
CREATE OR REPLACE FUNCTION troupe.keeper_fence(
    p_cluster_id int, p_name text, p_generation bigint, p_to_troupe boolean, p_kind text, p_pids int[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[]) RETURNS int[]
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_ours int[];
BEGIN
    v_ours := ARRAY(
        SELECT p.pid FROM (SELECT DISTINCT * FROM unnest(p_pids, p_epochs) u (pid, epoch) ORDER BY pid) b
        CROSS JOIN LATERAL (SELECT q.pid FROM troupe.partition q
                            WHERE q.cluster_id = p_cluster_id AND q.pid = b.pid AND q.epoch = b.epoch
                              AND q.owner = p_name AND q.owner_generation = p_generation FOR SHARE) p);
    RETURN ARRAY(
        SELECT CASE
            WHEN (k.pid IN (SELECT unnest(v_ours))) IS NOT TRUE THEN 4
            WHEN (e.epoch, e.version) = (k.epoch, k.version) AND p_to_troupe = (NOT e.deleted OR EXISTS (
                SELECT FROM troupe.keeper q WHERE q.cluster_id = p_cluster_id AND q.kind = p_kind AND q.id = k.id
                AND q.keeper = 'troupe' OFFSET 0)) THEN 0 END
        FROM unnest(p_pids, p_ids, p_epochs, p_versions) WITH ORDINALITY k (pid, id, epoch, version, ord)
        LEFT JOIN LATERAL (SELECT q.epoch, q.version, q.deleted FROM troupe.entity q WHERE q.cluster_id = p_cluster_id
                           AND q.pid = k.pid AND q.kind = p_kind AND q.id = k.id OFFSET 0) e ON true
        ORDER BY k.ord);
END $$;

-- Locks the saved rows, and with them keeps out saves and TABLES_WRITE. The new row must be newer than the saved one,
-- not only as new: else a late save could replace it. p_current: the tables have all that is not noted as behind.
CREATE OR REPLACE FUNCTION troupe.keeper_lock_saved(
    p_ends int[], p_cluster_id int, p_to_troupe boolean, p_current boolean, p_kind text, p_pids int[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[], p_saved bigint[], p_discard boolean[]) RETURNS int[]
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    p_ends := ARRAY(
        SELECT CASE
            WHEN k.ended IS NOT NULL THEN k.ended
            WHEN e.version IS NULL AND EXISTS (SELECT FROM troupe.entity q WHERE q.cluster_id = p_cluster_id
                                               AND q.pid = k.pid AND q.kind = p_kind AND q.id = k.id OFFSET 0) THEN 1
            WHEN (e.epoch, e.version) >= (k.epoch, k.version) THEN 2
            WHEN NOT p_to_troupe AND coalesce(e.version, 0) <> k.saved THEN 2 END
        FROM unnest(p_ends, p_pids, p_ids, p_epochs, p_versions, p_saved)
            WITH ORDINALITY k (ended, pid, id, epoch, version, saved, ord)
        LEFT JOIN LATERAL (SELECT q.epoch, q.version FROM troupe.entity q WHERE k.ended IS NULL
                           AND q.cluster_id = p_cluster_id AND q.pid = k.pid AND q.kind = p_kind AND q.id = k.id
                           FOR NO KEY UPDATE SKIP LOCKED) e ON true
        ORDER BY k.ord);
    IF p_to_troupe THEN
        RETURN p_ends;
    END IF;
    RETURN ARRAY(
        SELECT coalesce(k.ended, CASE WHEN NOT k.discard AND (NOT p_current OR EXISTS (
            SELECT FROM troupe.behind q WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid AND q.kind = p_kind
            AND q.id = k.id OFFSET 0)) THEN 3 END)
        FROM unnest(p_ends, p_pids, p_ids, p_discard) WITH ORDINALITY k (ended, pid, id, discard, ord) ORDER BY k.ord);
END $$;

-- Makes the keepers' rows that are missing, and returns their ids. An INSERT has no SKIP LOCKED: it waits for an open
-- transaction that has inserted the same key. So it gets a millisecond, and then its rows are tried in halves, for a
-- limited time and number of subtransactions (see out_search). What is still missing then is busy.
CREATE OR REPLACE FUNCTION troupe.keeper_make(p_ends int[], p_cluster_id int, p_kind text, p_ids bytea[])
RETURNS bytea[]
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan SET lock_timeout = 1 AS $$
DECLARE
    v_until timestamptz := clock_timestamp() + interval '200 ms';
    v_missing bytea[] := ARRAY(
        SELECT k.id FROM unnest(p_ends, p_ids) k (ended, id) WHERE k.ended IS NULL AND NOT EXISTS (
            SELECT FROM troupe.keeper q WHERE q.cluster_id = p_cluster_id AND q.kind = p_kind AND q.id = k.id OFFSET 0));
    v_made bytea[] := '{}';
    v_n int := cardinality(v_missing);
    v_successes int := 0;
BEGIN
    WHILE v_missing <> '{}' LOOP
        BEGIN
            WITH made AS (
                INSERT INTO troupe.keeper (cluster_id, kind, id, keeper)
                SELECT p_cluster_id, p_kind, unnest(v_missing[:v_n]), 'tables' ON CONFLICT DO NOTHING RETURNING id)
            SELECT v_made || ARRAY(SELECT id FROM made) INTO v_made;
            v_missing := v_missing[v_n + 1:];
            v_successes := v_successes + 1;
            v_n := least(v_n * 2, cardinality(v_missing));
        EXCEPTION WHEN lock_not_available THEN
            IF v_n = 1 THEN
                v_missing := v_missing[2:];
            END IF;
            v_n := greatest(1, v_n / 2);
        END;
        EXIT WHEN v_successes = 48 OR clock_timestamp() > v_until;
    END LOOP;
    RETURN v_made;
END $$;

-- Locks the keepers' rows. From now until the commit the application's writers of these entities wait.
CREATE OR REPLACE FUNCTION troupe.keeper_lock(p_ends int[], p_cluster_id int, p_kind text, p_ids bytea[]) RETURNS int[]
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN ARRAY(
        SELECT CASE WHEN k.ended IS NOT NULL THEN k.ended WHEN NOT EXISTS (
            SELECT FROM troupe.keeper q WHERE q.cluster_id = p_cluster_id AND q.kind = p_kind AND q.id = k.id
            FOR NO KEY UPDATE SKIP LOCKED) THEN 1 END
        FROM unnest(p_ends, p_ids) WITH ORDINALITY k (ended, id, ord) ORDER BY k.ord);
END $$;

-- Ends those as changed that the tables do not keep, or whose rows do not make p_was.
CREATE OR REPLACE FUNCTION troupe.keeper_compare(
    p_ends int[], p_cluster text, p_kind text, p_pids int[], p_ids bytea[], p_was bytea[]) RETURNS int[]
LANGUAGE plpgsql AS $$
BEGIN
    RETURN ARRAY(
        WITH asked AS (
            SELECT array_agg(k.pid) AS pids, array_agg(k.id) AS ids, array_agg(k.ord) AS ords
            FROM unnest(p_ends, p_pids, p_ids) WITH ORDINALITY k (ended, pid, id, ord) WHERE k.ended IS NULL),
        read AS (
            SELECT a.ords[r.o_ord] AS ord, count(*) AS n, min(coalesce(r.o_state, '') COLLATE "C") AS state
            FROM asked a, troupe.read_tables(p_cluster, p_kind, a.pids, a.ids) r WHERE r.o_ord > 0 GROUP BY 1)
        SELECT coalesce(k.ended, CASE WHEN (r.n = 1 AND convert_to(r.state, 'UTF8') = k.was) IS NOT TRUE THEN 2 END)
        FROM unnest(p_ends, p_was) WITH ORDINALITY k (ended, was, ord)
        FULL JOIN read r ON r.ord = k.ord  -- FULL: by hash, whatever the planner believes
        ORDER BY k.ord);
END $$;

-- Sets the keepers of those without an end, and removes the rows of p_made that are not needed after all. A changed
-- row fails each transaction in REPEATABLE READ that began before, and locks it later.
CREATE OR REPLACE FUNCTION troupe.keeper_set(
    p_ends int[], p_cluster_id int, p_keeper text, p_kind text, p_ids bytea[], p_made bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off
SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_moved bytea[] := ARRAY(SELECT k.id FROM unnest(p_ends, p_ids) k (ended, id) WHERE k.ended IS NULL);
BEGIN
    UPDATE troupe.keeper SET keeper = p_keeper, store_oid = DEFAULT WHERE ctid = ANY (ARRAY(
        SELECT (SELECT q.ctid FROM troupe.keeper q WHERE q.cluster_id = p_cluster_id AND q.kind = p_kind AND q.id = k.id)
        FROM unnest(v_moved) k (id)));
    DELETE FROM troupe.restored WHERE cluster_id = p_cluster_id AND kind = p_kind AND id = ANY (v_moved);
    IF p_made <> '{}' THEN
        DELETE FROM troupe.keeper WHERE ctid = ANY (ARRAY(
            SELECT (SELECT q.ctid FROM troupe.keeper q
                    WHERE q.cluster_id = p_cluster_id AND q.kind = p_kind AND q.id = k.id)
            FROM (SELECT unnest(p_made) EXCEPT SELECT unnest(v_moved)) k (id)));
    END IF;
END $$;

-- The arrays from p_stored to p_parked are those of save_rows. p_behind: note the entity as behind.
--
-- Moves of one kind take turns, so a second attempt waits for the first and then sees what that has done. All waiting
-- is done before the first keeper is locked. Later a lock that cannot be skipped, as that of ALTER TABLE, ends the
-- whole move as busy after 10 ms: its holder may be waiting for one of these keepers.
CREATE OR REPLACE FUNCTION troupe.move_keepers(
    p_cluster text, p_name text, p_generation bigint, p_stored boolean[],
    p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[], p_deleted boolean[],
    p_states bytea[], p_dedups bytea[], p_plans bytea[], p_due_ms bigint[], p_reminders int[], p_sends int[],
    p_parked int[], p_revision bigint, p_to_troupe boolean, p_was bytea[], p_saved bigint[], p_discard boolean[],
    p_behind boolean[], p_verify boolean[], p_json bytea[], OUT o_ends int[], OUT o_found text[])
LANGUAGE plpgsql SET jit = off SET row_security = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_kind text := p_kinds[1];
    v_map record;
    v_fenced int[];
    v_ends int[];
    v_made bytea[];
    v_busy int[];
    v_whole boolean;
    v_hold text;
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('troupe.keeper'), hashtext(v_cluster || '/' || v_kind));
    PERFORM troupe.run_share(troupe.run_key(p_cluster, p_name, p_generation), true);
    PERFORM troupe.rescue_lock(p_cluster, p_name, p_generation, false);
    v_fenced := troupe.keeper_fence(
        v_cluster, p_name, p_generation, p_to_troupe, v_kind, p_pids, p_ids, p_epochs, p_versions);
    IF array_position(v_fenced, NULL) IS NULL
       OR NOT pg_try_advisory_xact_lock_shared(hashtext('troupe.map'), hashtext(v_cluster || '/' || v_kind)) THEN
        o_ends := array_replace(v_fenced, NULL, 1);
        RETURN;
    END IF;
    SELECT m.writes, m.noted INTO v_map FROM troupe.map m
    WHERE m.cluster_id = v_cluster AND m.kind = v_kind AND m.revision = p_revision AND m.reads;
    IF NOT FOUND THEN
        o_ends := array_replace(v_fenced, NULL, 2);
        RETURN;
    END IF;
    PERFORM troupe.gate_announce(v_cluster, v_kind) WHERE p_to_troupe;
    BEGIN
        PERFORM set_config('lock_timeout', '10', true);
        v_ends := troupe.keeper_lock_saved(v_fenced, v_cluster, p_to_troupe, v_map.writes AND v_map.noted, v_kind,
                                           p_pids, p_ids, p_epochs, p_versions, p_saved, p_discard);
        IF p_to_troupe THEN
            PERFORM FROM troupe.gate WHERE cluster_id = v_cluster AND kind = v_kind FOR NO KEY UPDATE NOWAIT;
        END IF;
        v_made := troupe.keeper_make(v_ends, v_cluster, v_kind, p_ids);
        v_ends := troupe.keeper_lock(v_ends, v_cluster, v_kind, p_ids);
        IF p_to_troupe THEN
            -- A statement of its own, which sees the rows of each writer that had one of these keepers.
            v_ends := troupe.keeper_compare(v_ends, p_cluster, v_kind, p_pids, p_ids, p_was);
            v_hold := troupe.map_hold_reason(v_cluster, v_kind);
            IF v_hold IS NOT NULL THEN
                v_ends := array_replace(v_ends, NULL, 5);
                o_found := array_fill(v_hold, ARRAY[cardinality(v_ends)]);
            ELSIF v_map.writes AND true = ANY (p_verify) THEN
                SELECT * INTO v_ends, o_found FROM troupe.verify_take(v_ends, v_cluster, v_kind, p_ids, p_verify, p_json);
            END IF;
            INSERT INTO troupe.behind (cluster_id, pid, kind, id)
            SELECT v_cluster, k.pid, v_kind, k.id FROM unnest(v_ends, p_pids, p_ids, p_behind) k (ended, pid, id, behind)
            WHERE k.ended IS NULL AND k.behind AND v_map.writes;
            UPDATE troupe.gate SET takes = takes + 1
            WHERE cluster_id = v_cluster AND kind = v_kind AND array_position(v_ends, NULL) IS NOT NULL;
        ELSE
            IF v_map.writes AND true = ANY (p_verify) THEN
                SELECT * INTO v_ends, o_found FROM troupe.verify_give_back(v_ends, v_cluster, v_kind, p_ids, p_verify, p_was);
            END IF;
            v_busy := (troupe.behind_take(v_cluster, array_positions(v_ends, NULL), p_pids, p_kinds, p_ids)).o_busy;
            FOR i IN 1 .. cardinality(v_busy) LOOP
                v_ends[v_busy[i]] := 1;
            END LOOP;
        END IF;
        PERFORM troupe.keeper_set(
            v_ends, v_cluster, CASE WHEN p_to_troupe THEN 'troupe' ELSE 'tables' END, v_kind, p_ids, v_made);
        SELECT count(*) = troupe.save_rows(
            v_cluster, array_agg(r.stored), array_agg(r.pid), array_agg(v_kind), array_agg(r.id), array_agg(r.epoch),
            array_agg(r.version), array_agg(r.deleted), array_agg(r.state), array_agg(r.dedup), array_agg(r.plans),
            array_agg(r.due_ms) FILTER (WHERE p_due_ms <> '{}'), array_agg(r.reminders), array_agg(r.sends),
            array_agg(r.parked), '{}') INTO v_whole
        FROM unnest(v_ends, p_stored, p_pids, p_ids, p_epochs, p_versions, p_deleted, p_states, p_dedups, p_plans,
                    p_due_ms, p_reminders, p_sends, p_parked)
             r (ended, stored, pid, id, epoch, version, deleted, state, dedup, plans, due_ms, reminders, sends, parked)
        WHERE r.ended IS NULL HAVING count(*) > 0;
        IF NOT v_whole THEN  -- a save has made a newer row where there was none to lock
            RAISE lock_not_available;
        END IF;
        o_ends := array_replace(v_ends, NULL, 0);
    EXCEPTION
        WHEN lock_not_available THEN
            o_ends := array_replace(v_fenced, NULL, 1);
    END;
END $$;
