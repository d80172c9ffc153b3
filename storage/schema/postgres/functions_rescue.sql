-- The rescue of storage/store_rows.h.

-- Rescues in a run's name hold this lock shared. The run's purges and changes of keeper hold it alone, as there may be no
-- row to lock for them. It is taken after the run's own lock, before any row's, and in a statement of its own.
CREATE OR REPLACE FUNCTION troupe.rescue_lock(p_cluster text, p_name text, p_generation bigint, p_shared boolean)
RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    IF p_shared THEN
        PERFORM pg_advisory_xact_lock_shared(hashtext('troupe.rescue'), troupe.run_key(p_cluster, p_name, p_generation));
    ELSE
        PERFORM pg_advisory_xact_lock(hashtext('troupe.rescue'), troupe.run_key(p_cluster, p_name, p_generation));
    END IF;
END $$;

-- The session whose transaction has this id, for people; '': not known.
CREATE OR REPLACE FUNCTION troupe.row_holder(p_xid xid) RETURNS text
LANGUAGE sql STABLE AS $$
    SELECT coalesce((
        SELECT concat_ws(', ', 'pid ' || a.pid, 'application ' || nullif(a.application_name, ''), a.state,
                         'for ' || floor(extract(epoch FROM clock_timestamp() - a.xact_start)) || ' s')
        FROM pg_stat_activity a WHERE a.backend_xid = p_xid LIMIT 1), '')
$$;

-- Locks what a rescue may change, in the order of the run's own saves: partitions, rows that exist, wakes. Returns for
-- each row NULL, or with p_around who has locked any of those.
CREATE OR REPLACE FUNCTION troupe.rescue_lock_rows(
    p_cluster_id int, p_around boolean, p_pids int[], p_kinds text[], p_ids bytea[]) RETURNS text[]
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    IF NOT p_around THEN
        PERFORM FROM (SELECT DISTINCT unnest(p_pids) ORDER BY 1) b (pid) CROSS JOIN LATERAL (
            SELECT FROM troupe.partition q WHERE q.cluster_id = p_cluster_id AND q.pid = b.pid FOR SHARE) p;
        PERFORM FROM unnest(p_pids, p_kinds, p_ids) k (pid, kind, id) CROSS JOIN LATERAL (
            SELECT FROM troupe.entity q
            WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid AND q.kind = k.kind AND q.id = k.id FOR NO KEY UPDATE) e;
        RETURN '{}';
    END IF;
    RETURN ARRAY(
        SELECT coalesce(
            (SELECT troupe.row_holder(p.xmax) FROM troupe.partition p WHERE p.cluster_id = p_cluster_id AND p.pid = k.pid
             AND NOT EXISTS (SELECT FROM troupe.partition q WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid
                             FOR SHARE SKIP LOCKED)),
            (SELECT troupe.row_holder(e.xmax) FROM troupe.entity e
             WHERE e.cluster_id = p_cluster_id AND e.pid = k.pid AND e.kind = k.kind AND e.id = k.id
               AND NOT EXISTS (SELECT FROM troupe.entity q WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid
                               AND q.kind = k.kind AND q.id = k.id FOR NO KEY UPDATE SKIP LOCKED)),
            (SELECT troupe.row_holder(w.xmax) FROM troupe.wake w
             WHERE w.cluster_id = p_cluster_id AND w.pid = k.pid AND w.kind = k.kind AND w.id = k.id
               AND NOT EXISTS (SELECT FROM troupe.wake q WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid
                               AND q.kind = k.kind AND q.id = k.id FOR UPDATE SKIP LOCKED)))
        FROM unnest(p_pids, p_kinds, p_ids) WITH ORDINALITY k (pid, kind, id, ord) ORDER BY k.ord);
END $$;

-- A save with `rescue`. The arrays from p_stored to p_bases are those of save_rows; p_hashes: of the names' marks.
-- A row with version -1 is left out.
-- Answers as the statements of a save do: -1, the number of rows applied, and which tables these are; then the
-- partitions that are the run's; then, with 2^30 for a pid, the places of locked rows and who has them.
CREATE OR REPLACE FUNCTION troupe.rescue_rows(
    p_cluster text, p_name text, p_generation bigint, p_stored boolean[],
    p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[], p_deleted boolean[],
    p_states bytea[], p_dedups bytea[], p_plans bytea[], p_due_ms bigint[], p_reminders int[], p_sends int[],
    p_parked int[], p_bases bigint[], p_hashes bigint[], p_around boolean)
RETURNS TABLE (r_pid int, r_number bigint, r_tables bigint, r_holder text)
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
    v_holders text[];
    v_ours int[];
    v_reading text[];
    v_writing text[];
    v_marked boolean;
    v_written int[];
BEGIN
    SELECT id, tableoid::bigint INTO v_cluster, r_tables FROM troupe.cluster_meta WHERE name = p_cluster;
    PERFORM troupe.run_share(troupe.run_key(p_cluster, p_name, p_generation), NOT p_around);
    PERFORM troupe.rescue_lock(p_cluster, p_name, p_generation, true);
    v_holders := troupe.rescue_lock_rows(v_cluster, p_around, p_pids, p_kinds, p_ids);
    -- From here on the partitions, rows, marks and keepers stand still.
    v_ours := ARRAY(
        SELECT b.pid FROM (SELECT DISTINCT * FROM unnest(p_pids, p_epochs) u (pid, epoch)) b
        WHERE EXISTS (SELECT FROM troupe.partition q WHERE q.cluster_id = v_cluster AND q.pid = b.pid AND q.epoch = b.epoch
                      AND q.owner = p_name AND q.owner_generation = p_generation OFFSET 0));
    SELECT coalesce(array_agg(kind) FILTER (WHERE reads), '{}'), array_agg(kind) FILTER (WHERE writes)
    INTO v_reading, v_writing FROM troupe.map WHERE cluster_id = v_cluster;
    v_marked := EXISTS (SELECT FROM troupe.purge_mark WHERE cluster_id = v_cluster);
    PERFORM troupe.migrated_copy(v_cluster, p_pids, p_kinds, p_ids) WHERE v_reading <> '{}';
    PERFORM troupe.restored_copy(v_cluster, p_pids, p_kinds, p_ids) WHERE v_reading <> '{}';
    WITH good AS MATERIALIZED (
        SELECT r.*, e.version IS NOT NULL OR (r.base > 0) IS TRUE AS stored,
               (e.epoch, e.version) IS DISTINCT FROM (r.epoch, r.version) AS newer
        FROM unnest(v_holders, p_hashes, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_states, p_dedups, p_plans,
                    p_due_ms, p_reminders, p_sends, p_parked, p_bases) WITH ORDINALITY
             r (holder, hash, pid, kind, id, epoch, version, deleted, state, dedup, plans, due_ms, reminders, sends, parked,
                base, ord)
        LEFT JOIN LATERAL (SELECT q.epoch, q.version, q.deleted FROM troupe.entity q WHERE q.cluster_id = v_cluster
                           AND q.pid = r.pid AND q.kind = r.kind AND q.id = r.id OFFSET 0) e ON true
        WHERE r.holder IS NULL AND r.version >= 0 AND (r.pid IN (SELECT unnest(v_ours))) IS TRUE
          AND ((e.epoch, e.version) > (r.epoch, r.version)) IS NOT TRUE
          AND NOT (v_marked AND EXISTS (
              SELECT FROM troupe.purge_mark m WHERE m.cluster_id = v_cluster AND m.hash = r.hash
              AND m.at > now() - interval '720 hours'  -- STORE_MARK_DAYS
              AND (m.epoch, m.version) >= (r.epoch, r.version) OFFSET 0))
          AND (r.kind <> ALL (v_reading) OR NOT e.deleted  -- see store_rescue_is_late
               OR CASE WHEN troupe.fingerprint_in(r.plans) IS NULL THEN r.deleted ELSE coalesce(e.version, 0) <= r.version END
               OR troupe.keeper_of(v_cluster, r.kind, r.id) = 'troupe')),
    noted AS (
        INSERT INTO troupe.behind (cluster_id, pid, kind, id)
        SELECT v_cluster, g.pid, g.kind, g.id FROM good g WHERE g.newer AND g.kind = ANY (v_writing))
    SELECT troupe.save_rows(
        v_cluster, array_agg(g.stored), array_agg(g.pid), array_agg(g.kind), array_agg(g.id), array_agg(g.epoch),
        array_agg(g.version), array_agg(g.deleted), array_agg(g.state), array_agg(g.dedup), array_agg(g.plans),
        array_agg(g.due_ms), array_agg(g.reminders), array_agg(g.sends), array_agg(g.parked), array_agg(g.base)),
        array_agg(g.ord) FILTER (WHERE g.kind = ANY (v_reading)) INTO r_number, v_written
    FROM good g HAVING count(*) > 0;
    IF v_written IS NOT NULL THEN
        r_number := r_number - cardinality(troupe.takes_repeat(v_cluster, v_written, p_pids, p_kinds, p_ids, '{}'));
    END IF;
    RETURN QUERY
    SELECT -1, coalesce(r_number, 0), r_tables, NULL
    UNION ALL SELECT unnest(v_ours), 0, 0, NULL
    UNION ALL SELECT 1 << 30, k.ord, 0, k.holder FROM unnest(v_holders, p_pids) WITH ORDINALITY k (holder, pid, ord)
              WHERE k.holder IS NOT NULL AND (k.pid IN (SELECT unnest(v_ours))) IS TRUE
    ORDER BY 1, 2;
END $$;
