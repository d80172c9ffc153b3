-- Keeps rows out of a database that has lost the commits which they build on. See struct store_base in
-- storage/store_rows.h, and server_limit in storage/store_transactions.h.

-- Runs before the statement that writes the rows, in the same transaction. It locks no row: versions only grow.
--
-- Fails if the server's timeline is not p_timeline or the tables are not p_tables. 0 allows any, and -1 none.
-- Raises TM200 if some rows have a gap; each line of the detail is such a row's place. The arrays hold the rows that
-- have a base, and are empty if the next statement tests that itself (storage/postgres/ops/left_out.h).
-- Fenced rows, and rows that a purge has made obsolete, are left to the next statement.
CREATE OR REPLACE FUNCTION troupe.check_history(
    p_cluster text, p_timeline bigint, p_tables bigint, p_places int[], p_pids int[], p_kinds text[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[], p_bases bigint[], p_swept boolean[], p_hashes bigint[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
    v_same boolean;
    v_places int[];
    v_gaps text;
BEGIN
    SELECT c.id, p_timeline >= 0 AND p_tables IN (0, c.tableoid::bigint), ARRAY(
        SELECT i FROM generate_subscripts(p_pids, 1) i
        WHERE coalesce((SELECT q.version < p_bases[i] FROM troupe.entity q WHERE q.cluster_id = c.id AND q.pid = p_pids[i]
                        AND q.kind = p_kinds[i] AND q.id = p_ids[i]), NOT p_swept[i]))
    INTO v_cluster, v_same, v_places FROM troupe.cluster_meta c WHERE c.name = p_cluster;
    -- A statement of its own, because some roles may not call these functions. Their nodes pass 0.
    IF v_same AND p_timeline > 0 THEN
        v_same := p_timeline = ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint;
    END IF;
    IF NOT v_same THEN
        RAISE serialization_failure USING MESSAGE = 'the database has failed over or was restored';
    ELSIF v_places = '{}' THEN
        RETURN;
    END IF;
    SELECT string_agg(p_places[i]::text, chr(10)) INTO v_gaps FROM unnest(v_places) i
    WHERE EXISTS (SELECT FROM troupe.partition q WHERE q.cluster_id = v_cluster AND q.pid = p_pids[i] AND q.epoch = p_epochs[i] OFFSET 0)
      AND NOT EXISTS (SELECT FROM troupe.purge_mark m WHERE m.cluster_id = v_cluster AND m.hash = p_hashes[i]
                      AND m.at > now() - interval '720 hours'  -- STORE_MARK_DAYS
                      AND (m.epoch, m.version) >= (p_epochs[i], p_versions[i]) OFFSET 0);
    IF v_gaps IS NOT NULL THEN
        RAISE 'some rows build on commits that this database has lost; the node repeats the request without them'
        USING ERRCODE = 'TM200', DETAIL = v_gaps;
    END IF;
END $$;
