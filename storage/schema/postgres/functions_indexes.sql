-- Reads indexes and their change log: storage/store_indexes.h. With these settings, `pid >= 0` and an ORDER BY, each
-- range is an ordered scan of index_row_order that stops at its limit, whatever the statistics say.
--
-- The readers are STABLE, so all their statements share one snapshot. The first value of a result identifies the tables.

-- Counts an index's rows with a placeholder, up to p_limit. Runs with the caller's settings.
CREATE OR REPLACE FUNCTION troupe.index_placeholders(p_cluster_id int, p_number bigint, p_key bytea, p_limit int) RETURNS int
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT count(*) FROM (
        SELECT FROM troupe.index_row WHERE pid >= 0 AND (cluster_id, number, key) = (p_cluster_id, p_number, p_key)
        ORDER BY id LIMIT p_limit) t);
END $$;

-- QUERY. Each page has a row without a key, whose o_number has the bits 1 (incomplete) and 2 (stale). Its rows follow,
-- with one more than its limit. A page begins beyond (p_keys, p_ids), and ends at p_ends. The end is no row
-- comparison, because that would not stop the scan among equal keys.
CREATE OR REPLACE FUNCTION troupe.index_query(
    p_cluster text, p_numbers bigint[], p_keys bytea[], p_ids bytea[], p_ends bytea[], p_reverse boolean[], p_limits int[])
RETURNS TABLE (o_number bigint, o_key bytea, o_id bytea, o_value bytea)
LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off SET enable_indexscan = on
SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
    v_placeholder bytea;
BEGIN
    SELECT id, tableoid::bigint INTO v_cluster, o_number FROM troupe.cluster_meta WHERE name = p_cluster;
    RETURN NEXT;
    FOR i IN 1 .. cardinality(p_numbers) LOOP
        IF p_numbers[i] IS DISTINCT FROM p_numbers[i - 1] THEN
            SELECT (NOT complete)::int + 2 * (pending <> '')::int INTO o_number FROM troupe.index_state
            WHERE cluster_id = v_cluster AND number = p_numbers[i];
            o_number := coalesce(o_number, 1);
            SELECT key INTO v_placeholder FROM troupe.index_row
            WHERE pid >= 0 AND cluster_id = v_cluster AND number = p_numbers[i] AND key <= decode('00', 'hex')
            ORDER BY key LIMIT 1;
            IF v_placeholder = '' THEN
                o_number := o_number | 1 | 2 * troupe.index_placeholders(v_cluster, p_numbers[i], decode('00', 'hex'), 1);
            ELSIF FOUND THEN
                o_number := o_number | 2;
            END IF;
        END IF;
        RETURN NEXT;
        IF p_reverse[i] THEN
            RETURN QUERY SELECT NULL::bigint, key, id, value FROM troupe.index_row
            WHERE pid >= 0 AND cluster_id = v_cluster AND number = p_numbers[i]
              AND (key, id) < (p_keys[i], p_ids[i]) AND key >= p_ends[i] ORDER BY key DESC, id DESC LIMIT p_limits[i] + 1;
        ELSE
            RETURN QUERY SELECT NULL::bigint, key, id, value FROM troupe.index_row
            WHERE pid >= 0 AND cluster_id = v_cluster AND number = p_numbers[i]
              AND (key, id) > (p_keys[i], p_ids[i]) AND key < p_ends[i] ORDER BY key, id LIMIT p_limits[i] + 1;
        END IF;
    END LOOP;
END $$;

-- INDEX_STATES.
CREATE OR REPLACE FUNCTION troupe.index_states(p_cluster text, p_counted int)
RETURNS TABLE (o_number bigint, o_build int, o_complete boolean, o_pending bytea, o_missing int, o_stale int)
LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off SET enable_indexscan = on
SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
BEGIN
    SELECT id, tableoid::bigint INTO v_cluster, o_number FROM troupe.cluster_meta WHERE name = p_cluster;
    RETURN NEXT;
    RETURN QUERY
    SELECT number, build, complete, pending, troupe.index_placeholders(v_cluster, number, '', p_counted),
           troupe.index_placeholders(v_cluster, number, decode('00', 'hex'), p_counted)
    FROM troupe.index_state WHERE cluster_id = v_cluster ORDER BY number;
END $$;

-- INDEX_STATES: counts an index's rows with INDEX_KEY_FAILED.
CREATE OR REPLACE FUNCTION troupe.index_failures(p_cluster text, p_number bigint, p_counted int) RETURNS int
LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off SET enable_indexscan = on
SET plan_cache_mode = force_generic_plan SET jit = off AS $$
BEGIN
    RETURN troupe.index_placeholders(
        (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster), p_number, decode('ff', 'hex'), p_counted);
END $$;

-- INDEX_SCAN: the entities with the placeholder p_key, or, if p_number is 0, those of the kind in p_pids.
CREATE OR REPLACE FUNCTION troupe.index_scan(
    p_cluster text, p_number bigint, p_key bytea, p_kind text, p_pids int[], p_after bytea, p_limit int)
RETURNS TABLE (o_pid bigint, o_id bytea, o_deleted boolean)
LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off SET enable_indexscan = on
SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
    v_pid int;
    v_found int;
BEGIN
    SELECT id, tableoid::bigint INTO v_cluster, o_pid FROM troupe.cluster_meta WHERE name = p_cluster;
    RETURN NEXT;
    IF p_number <> 0 THEN
        RETURN QUERY SELECT pid::bigint, id, false FROM troupe.index_row
        WHERE pid >= 0 AND (cluster_id, number, key) = (v_cluster, p_number, p_key) AND id > p_after ORDER BY id LIMIT p_limit;
        RETURN;
    END IF;
    FOREACH v_pid IN ARRAY p_pids LOOP
        RETURN QUERY SELECT pid::bigint, id, deleted FROM troupe.entity
        WHERE (cluster_id, pid, kind) = (v_cluster, v_pid, p_kind) AND id > p_after ORDER BY id LIMIT p_limit;
        GET DIAGNOSTICS v_found = ROW_COUNT;
        p_limit := p_limit - v_found;
        p_after := '';
        EXIT WHEN p_limit = 0;
    END LOOP;
END $$;

-- INDEX_CHANGES. A cursor is a snapshot, because transactions do not commit in the order of their ids. o_tags has 4 bytes
-- for each tag. A visible row whose id lies beyond the current snapshot was restored from another server's dump.
CREATE OR REPLACE FUNCTION troupe.index_changes(
    p_cluster text, p_seen pg_snapshot, p_limit int, OUT o_tables bigint, OUT o_now text, OUT o_all boolean, OUT o_tags bytea)
LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_indexscan = on SET plan_cache_mode = force_generic_plan
SET jit = off AS $$
DECLARE
    v_cluster int;
    v_now pg_snapshot;
BEGIN
    SELECT id, tableoid::bigint INTO v_cluster, o_tables FROM troupe.cluster_meta WHERE name = p_cluster;
    v_now := pg_current_snapshot();
    o_now := v_now::text;
    IF p_seen IS NULL OR o_now = p_seen::text THEN
        RETURN;
    END IF;
    SELECT count(*) > p_limit OR pg_snapshot_xmax(p_seen) > pg_snapshot_xmax(v_now), string_agg(int4send(tag), '')
    INTO o_all, o_tags FROM (
        SELECT unnest(tags) FROM troupe.index_change
        WHERE cluster_id = v_cluster AND xid >= pg_snapshot_xmax(p_seen) AND xid < pg_snapshot_xmax(v_now)
        UNION
        SELECT unnest(c.tags) FROM pg_snapshot_xip(p_seen) was_open CROSS JOIN LATERAL (
            SELECT tags FROM troupe.index_change WHERE cluster_id = v_cluster AND xid = was_open OFFSET 0) c
        LIMIT p_limit + 1) t (tag);
END $$;

-- INDEX_TRIM; also deletes the rows from another server's future. Returns whether more may be left. While one node trims,
-- the others do nothing.
CREATE OR REPLACE FUNCTION troupe.index_trim(p_cluster text, p_seen pg_snapshot, p_limit int) RETURNS boolean
LANGUAGE plpgsql
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_indexscan = on SET enable_tidscan = on
SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_removed int;
BEGIN
    IF NOT pg_try_advisory_xact_lock(hashtext('troupe.index_trim'), v_cluster) THEN
        RETURN false;
    END IF;
    DELETE FROM troupe.index_change WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM troupe.index_change
        WHERE cluster_id = v_cluster AND xid < pg_snapshot_xmax(p_seen) AND pg_visible_in_snapshot(xid, p_seen)
        UNION ALL
        SELECT ctid FROM troupe.index_change WHERE cluster_id = v_cluster AND xid >= pg_snapshot_xmax(pg_current_snapshot())
        LIMIT p_limit));
    GET DIAGNOSTICS v_removed = ROW_COUNT;
    RETURN v_removed = p_limit;
END $$;
