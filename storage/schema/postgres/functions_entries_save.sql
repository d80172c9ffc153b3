-- Saves the collections of rows that have a section: storage/store_entries.h. The lock on an entity's row also
-- protects its collections and entries. Only troupe.reap changes them without it.
--
-- A plan may have been made while the tables were empty, so each query leaves the planner one index: a search by
-- entity adds 0 to cluster_id and pid to rule out the primary key. The settings and ctid serve as in save_rows.
--
-- The arguments are parallel arrays: r_* for rows, c_* for their collections, and e_* for changed entries.
-- c_rows and e_collections are positions in the preceding group. r_places are the rows' positions in the request.

-- Drops an entity's collections, except those numbered p_kept. Returns how many it has dropped.
CREATE OR REPLACE FUNCTION troupe.collections_drop(
    p_cluster_id int, p_pid int, p_kind text, p_id bytea, p_kept bigint[], OUT o_dropped int)
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan SET jit = off AS $$
BEGIN
    UPDATE troupe.collection SET kind = NULL, id = NULL, name = NULL, garbage = true
    WHERE kind = p_kind AND id = p_id AND cluster_id + 0 = p_cluster_id AND pid + 0 = p_pid AND number <> ALL (p_kept);
    GET DIAGNOSTICS o_dropped = ROW_COUNT;
END $$;

-- Locks what save_entries may change, without waiting. Returns the rows for which another session has such a lock.
CREATE OR REPLACE FUNCTION troupe.entries_lock(
    p_cluster_id int, r_counts int[], r_pids int[], r_kinds text[], r_ids bytea[], c_rows int[], c_numbers bigint[],
    e_collections int[], e_keys bytea[]) RETURNS TABLE (o_row int, o_holder text)
LANGUAGE plpgsql AS $$
BEGIN
    RETURN QUERY
    SELECT r.ord::int, troupe.row_holder(t.by)
    FROM unnest(r_pids, r_kinds, r_ids) WITH ORDINALITY r (pid, kind, id, ord) CROSS JOIN LATERAL (
        SELECT q.ctid, q.tableoid, q.xmax FROM troupe.collection q WHERE r_counts[r.ord] > 0 AND q.kind = r.kind
        AND q.id = r.id AND q.cluster_id + 0 = p_cluster_id AND q.pid + 0 = r.pid OFFSET 0) t (place, heap, by)
    WHERE NOT EXISTS (SELECT FROM troupe.collection WHERE ctid = t.place AND tableoid = t.heap FOR NO KEY UPDATE SKIP LOCKED)
    UNION
    SELECT c_rows[e.c], troupe.row_holder(t.by)
    FROM unnest(e_collections, e_keys) e (c, key) CROSS JOIN LATERAL (
        SELECT q.ctid, q.tableoid, q.xmax FROM troupe.entry q WHERE r_counts[c_rows[e.c]] > 0 AND q.cluster_id = p_cluster_id
        AND q.pid = r_pids[c_rows[e.c]] AND q.number = c_numbers[e.c] AND q.key = e.key OFFSET 0) t (place, heap, by)
    WHERE NOT EXISTS (SELECT FROM troupe.entry WHERE ctid = t.place AND tableoid = t.heap FOR UPDATE SKIP LOCKED);
END $$;

-- Checks the rows that this transaction has written, and applies their changes unless it is a rescue.
-- Raises TM200 if some rows must be left out. Each line of the detail is "PLACE" for a gap, or "PLACE HOLDER" for a lock.
-- p_written says for each place which rows were written. NULL: those written outside any subtransaction.
CREATE OR REPLACE FUNCTION troupe.save_entries(
    p_cluster text, p_rescue boolean, p_around boolean, r_places int[], r_pids int[], r_kinds text[], r_ids bytea[],
    c_rows int[], c_numbers bigint[], c_names bytea[], c_hidden boolean[], c_bases bigint[], c_heads bigint[], c_lows bigint[],
    e_collections int[], e_removed boolean[], e_versions bigint[], e_keys bytea[], e_values bytea[],
    p_written boolean[]) RETURNS void
LANGUAGE plpgsql
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_hashjoin = off SET enable_mergejoin = off
SET enable_nestloop = on SET enable_indexscan = on SET enable_tidscan = on SET plan_cache_mode = force_generic_plan
SET jit = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_ours xid := pg_current_xact_id_if_assigned()::xid;
    r_counts int[];      -- the entity's stored collections; -1: its row was not written
    c_applied bigint[];  -- 0: new; -1: dropped; its head if the row was not written, so that nothing is applied
    v_stored bigint;
    v_listed bigint;
    v_refused text;
BEGIN
    -- A frozen row may have our xid from before a wraparound, but not our time.
    SELECT array_agg(t.n), sum(t.n) FILTER (WHERE t.n > 0) INTO r_counts, v_stored FROM (
        SELECT coalesce((
            SELECT (SELECT count(*)::int FROM troupe.collection q
                    WHERE q.kind = r.kind AND q.id = r.id AND q.cluster_id + 0 = v_cluster AND q.pid + 0 = r.pid)
            FROM troupe.entity e WHERE e.cluster_id = v_cluster AND e.pid = r.pid AND e.kind = r.kind AND e.id = r.id
            AND coalesce(p_written[r.place + 1], e.xmin = v_ours AND e.saved_at = now())), -1)
        FROM (SELECT unnest(r_places), unnest(r_pids), unnest(r_kinds), unnest(r_ids)) r (place, pid, kind, id) OFFSET 0) t (n);
    SELECT array_agg(t.applied), count(*) FILTER (WHERE t.applied > 0 AND r_counts[c_rows[t.c]] > 0),
           string_agg(r_places[c_rows[t.c]]::text, chr(10)) FILTER (WHERE t.applied NOT BETWEEN c_bases[t.c] AND c_heads[t.c])
    INTO c_applied, v_listed, v_refused FROM (
        SELECT c, CASE WHEN r_counts[c_rows[c]] < 0 THEN c_heads[c] ELSE coalesce((
            SELECT CASE WHEN q.kind IS NULL THEN -1 ELSE q.applied END FROM troupe.collection q
            WHERE q.cluster_id = v_cluster AND q.pid = r_pids[c_rows[c]] AND q.number = c_numbers[c]), 0) END
        FROM generate_subscripts(c_rows, 1) c OFFSET 0) t (c, applied);
    IF v_refused IS NULL AND p_around AND NOT p_rescue THEN
        SELECT string_agg(r_places[o_row] || ' ' || o_holder, chr(10)) INTO v_refused
        FROM troupe.entries_lock(v_cluster, r_counts, r_pids, r_kinds, r_ids, c_rows, c_numbers, e_collections, e_keys);
    END IF;
    IF v_refused IS NOT NULL THEN
        RAISE 'some collections lack earlier changes or are locked; the node repeats the save without them'
        USING ERRCODE = 'TM200', DETAIL = v_refused;
    ELSIF p_rescue THEN
        RETURN;
    END IF;

    IF v_stored > v_listed THEN
        PERFORM troupe.collections_drop(v_cluster, r.pid, r.kind, r.id, k.kept)
        FROM unnest(r_pids, r_kinds, r_ids) WITH ORDINALITY r (pid, kind, id, ord) CROSS JOIN LATERAL (
            SELECT ARRAY(SELECT c_numbers[c] FROM unnest(array_positions(c_rows, r.ord::int)) c WHERE c_applied[c] > 0)
            OFFSET 0) k (kept)
        WHERE r_counts[r.ord] > cardinality(k.kept);
    END IF;
    -- Not by ctid, which troupe.reap may change meanwhile.
    INSERT INTO troupe.collection AS q (cluster_id, pid, number, kind, id, name, hidden, applied, low, garbage)
    SELECT v_cluster, r_pids[c_rows[c]], c_numbers[c], r_kinds[c_rows[c]], r_ids[c_rows[c]], c_names[c], c_hidden[c],
           c_heads[c], c_lows[c], false
    FROM generate_subscripts(c_rows, 1) c WHERE c_applied[c] < c_heads[c]
    ON CONFLICT (cluster_id, pid, number) DO UPDATE
    SET applied = excluded.applied, hidden = excluded.hidden, low = excluded.low, garbage = q.garbage OR excluded.low > q.low;
    IF true = ANY (e_removed) THEN
        DELETE FROM troupe.entry d USING unnest(e_collections, e_removed, e_keys) e (c, removed, key) CROSS JOIN LATERAL (
            SELECT q.ctid, q.tableoid FROM troupe.entry q WHERE q.cluster_id = v_cluster AND q.pid = r_pids[c_rows[e.c]]
            AND q.number = c_numbers[e.c] AND q.key = e.key OFFSET 0) t (place, heap)
        WHERE e.removed AND c_applied[e.c] < c_heads[e.c] AND d.ctid = t.place AND d.tableoid = t.heap;
    END IF;
    IF false = ANY (e_removed) THEN
        INSERT INTO troupe.entry (cluster_id, pid, number, version, key, value)
        SELECT v_cluster, r_pids[c_rows[e.c]], c_numbers[e.c], e.version, e.key, e.value
        FROM (SELECT unnest(e_collections), unnest(e_removed), unnest(e_versions), unnest(e_keys), unnest(e_values))
             e (c, removed, version, key, value)
        WHERE NOT e.removed AND c_applied[e.c] < c_heads[e.c]
        ON CONFLICT (cluster_id, pid, number, key) DO UPDATE SET version = excluded.version, value = excluded.value;
    END IF;
END $$;

-- Keeps the arguments in a cursor: `MOVE troupe_save_entries` calls save_entries with them.
CREATE OR REPLACE FUNCTION troupe.save_entries_later(
    text, boolean, boolean, int[], int[], text[], bytea[], int[], bigint[], bytea[], boolean[], bigint[], bigint[], bigint[],
    int[], boolean[], bigint[], bytea[], bytea[]) RETURNS void
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_cursor refcursor := 'troupe_save_entries';
BEGIN
    OPEN v_cursor NO SCROLL FOR
    SELECT troupe.save_entries($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, $19, NULL);
END $$;
