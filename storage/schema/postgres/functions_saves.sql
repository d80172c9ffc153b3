-- The fence of a run's own saves, which locks no row of troupe.partition.
--
-- Each run has an advisory lock. Its saves hold it shared, and whoever takes partitions from it holds it alone,
-- before any lock on a row, and several in the order of their keys. Such locks queue fairly, which FOR SHARE does not.
-- A save that has the lock and finds its run active, at the same node_lease.takeovers as when it last saw its
-- partitions, still owns them until it commits: claims take from runs that are not active, and transfers change the number.

-- The second half of the lock's key; the first is hashtext('troupe.run'). Runs that share a key only wait for each other.
CREATE OR REPLACE FUNCTION troupe.run_key(p_cluster text, p_name text, p_generation bigint) RETURNS int
LANGUAGE sql IMMUTABLE AS $$
    SELECT hashtext(p_cluster || ' ' || p_name || ' ' || p_generation::text)
$$;

-- The next value of takeovers. The step is random: after a failover or a restore that has lost some steps, counting would
-- give a number that a node knows already to other partitions, and not every server tells that it has gone back.
CREATE OR REPLACE FUNCTION troupe.takeovers_next(p_takeovers bigint) RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    SELECT p_takeovers + 1 + ('x' || left(gen_random_uuid()::text, 8))::bit(32)::bigint
$$;

-- The number of an active run, else NULL. STABLE: of the same moment as the partitions that the calling statement sees.
CREATE OR REPLACE FUNCTION troupe.run_takeovers(p_cluster_id int, p_name text, p_generation bigint) RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT takeovers FROM troupe.node_lease
            WHERE cluster_id = p_cluster_id AND name = p_name AND generation = p_generation AND state = 0);
END $$;

-- Who has the lock, for people: another program rather than a node, and the oldest of those.
CREATE OR REPLACE FUNCTION troupe.run_holder(p_key int) RETURNS text
LANGUAGE sql VOLATILE AS $$
    SELECT coalesce((
        SELECT concat_ws(', ', 'pid ' || a.pid, 'application ' || nullif(a.application_name, ''), a.state,
                         'for ' || floor(extract(epoch FROM clock_timestamp() - a.xact_start)) || ' s')
        FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid AND a.datid = l.database
        WHERE l.locktype = 'advisory' AND l.granted AND l.objsubid = 2 AND a.datname = current_database()
          AND l.classid = hashtext('troupe.run')::oid AND l.objid = p_key::oid
        ORDER BY a.application_name = current_setting('application_name'), a.xact_start NULLS FIRST LIMIT 1), 'unknown')
$$;

-- Takes a run's lock alone. The error at lock_timeout names whoever is in the way.
CREATE OR REPLACE FUNCTION troupe.run_lock(p_key int) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtext('troupe.run'), p_key);
EXCEPTION WHEN lock_not_available THEN
    RAISE lock_not_available USING MESSAGE =
        'a session of the database has the lock of a node''s saves (' || troupe.run_holder(p_key) || '); end that session';
END $$;

-- Takes a run's lock shared, waiting until lock_timeout or not at all. NULL: it is taken; else who is in the way.
CREATE OR REPLACE FUNCTION troupe.run_share(p_key int, p_wait boolean) RETURNS text
LANGUAGE plpgsql AS $$
BEGIN
    IF pg_try_advisory_xact_lock_shared(hashtext('troupe.run'), p_key) THEN
        RETURN NULL;
    ELSIF NOT p_wait THEN
        RETURN troupe.run_holder(p_key);
    END IF;
    BEGIN
        PERFORM pg_advisory_xact_lock_shared(hashtext('troupe.run'), p_key);
        RETURN NULL;
    EXCEPTION WHEN lock_not_available THEN
        RETURN troupe.run_holder(p_key);
    END;
END $$;

-- Writes rows whose partitions the caller has fenced; o_applied: how many. The arrays are the rows' columns; those
-- from p_plans on are empty if no row has plans, and a due_ms of -1 leaves a wake as it is.
--
-- p_bases has each row's store_base.version, or is empty. A row with such a version must count as stored. If the table
-- lacks that version, raises TM202, and the node repeats the request after troupe.check_history, without p_bases.
--
-- The settings hold until the function returns. With them a row can be reached by its key only, and then by its ctid,
-- whatever the planner believes: a plan that was made while the table was small would read all of it.
CREATE OR REPLACE FUNCTION troupe.save_rows(
    p_cluster_id int, p_stored boolean[],
    p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[], p_deleted boolean[],
    p_states bytea[], p_dedups bytea[], p_plans bytea[], p_due_ms bigint[], p_reminders int[], p_sends int[],
    p_parked int[], p_bases bigint[], OUT o_applied bigint)
LANGUAGE plpgsql
SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET enable_nestloop = on
SET enable_indexscan = on SET enable_tidscan = on SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_rows int := cardinality(p_pids);
    v_stored int := cardinality(array_positions(p_stored, true));
    v_updated bigint := 0;
BEGIN
    -- ON CONFLICT would lock each row before it changes it, and log that.
    IF v_stored > 0 THEN
        UPDATE troupe.entity e
        SET epoch = r.epoch, version = r.version, deleted = r.deleted, state = r.state, dedup = r.dedup,
            plans = coalesce(r.plans, ''), saved_at = now()
        FROM (SELECT unnest(p_stored), unnest(p_pids), unnest(p_kinds), unnest(p_ids), unnest(p_epochs), unnest(p_versions),
                     unnest(p_deleted), unnest(p_states), unnest(p_dedups), unnest(p_plans), unnest(p_bases))
             r (stored, pid, kind, id, epoch, version, deleted, state, dedup, plans, base)
        CROSS JOIN LATERAL (
            SELECT q.ctid, q.tableoid FROM troupe.entity q
            WHERE q.cluster_id = p_cluster_id AND q.pid = r.pid AND q.kind = r.kind AND q.id = r.id OFFSET 0) t (place, heap)
        WHERE r.stored AND e.ctid = t.place AND e.tableoid = t.heap AND (e.epoch, e.version) <= (r.epoch, r.version)
          AND (e.version < r.base) IS NOT TRUE;
        GET DIAGNOSTICS v_updated = ROW_COUNT;
        IF v_updated < v_stored THEN
            PERFORM FROM unnest(p_bases, p_pids, p_kinds, p_ids) r (base, pid, kind, id)
            WHERE r.base > 0 AND NOT EXISTS (
                SELECT FROM troupe.entity q WHERE q.cluster_id = p_cluster_id AND q.pid = r.pid AND q.kind = r.kind
                AND q.id = r.id AND q.version >= r.base OFFSET 0) LIMIT 1;
            IF FOUND THEN
                RAISE 'a row builds on a version that this database lacks; the node repeats the request to find out which'
                USING ERRCODE = 'TM202';
            END IF;
        END IF;
    END IF;
    o_applied := v_updated;
    -- New rows; or all once more, if one was missing, newer, or changed meanwhile.
    IF v_updated < v_rows THEN
        INSERT INTO troupe.entity AS e (cluster_id, pid, kind, id, epoch, version, deleted, state, dedup, plans, saved_at)
        SELECT p_cluster_id, r.pid, r.kind, r.id, r.epoch, r.version, r.deleted, r.state, r.dedup, coalesce(r.plans, ''), now()
        FROM (SELECT unnest(p_stored), unnest(p_pids), unnest(p_kinds), unnest(p_ids), unnest(p_epochs), unnest(p_versions),
                     unnest(p_deleted), unnest(p_states), unnest(p_dedups), unnest(p_plans))
             r (stored, pid, kind, id, epoch, version, deleted, state, dedup, plans)
        WHERE NOT r.stored OR v_updated < v_stored
        ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE
        SET epoch = excluded.epoch, version = excluded.version, deleted = excluded.deleted, state = excluded.state,
            dedup = excluded.dedup, plans = excluded.plans, saved_at = excluded.saved_at
        WHERE (e.epoch, e.version) <= (excluded.epoch, excluded.version);
        GET DIAGNOSTICS o_applied = ROW_COUNT;
        o_applied := o_applied + CASE WHEN v_updated = v_stored THEN v_updated ELSE 0 END;
    END IF;
    -- When the entities of rows that were applied must wake; due_ms 0: not any more.
    IF cardinality(p_due_ms) > 0 THEN
        WITH told AS MATERIALIZED (
            SELECT r.* FROM unnest(p_pids, p_kinds, p_ids, p_epochs, p_versions, p_due_ms, p_reminders, p_sends, p_parked)
                 r (pid, kind, id, epoch, version, due_ms, reminders_n, sends_n, parked_n)
            WHERE r.due_ms >= 0 AND (o_applied = v_rows OR EXISTS (
                SELECT FROM troupe.entity q
                WHERE q.cluster_id = p_cluster_id AND q.pid = r.pid AND q.kind = r.kind AND q.id = r.id
                  AND q.epoch = r.epoch AND q.version = r.version OFFSET 0))),
        put AS (
            INSERT INTO troupe.wake (cluster_id, pid, kind, id, due_ms, reminders_n, sends_n, parked_n)
            SELECT p_cluster_id, t.pid, t.kind, t.id, t.due_ms, t.reminders_n, t.sends_n, t.parked_n FROM told t WHERE t.due_ms > 0
            ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE
            SET due_ms = excluded.due_ms, reminders_n = excluded.reminders_n, sends_n = excluded.sends_n,
                parked_n = excluded.parked_n)
        SELECT troupe.wake_drop(p_cluster_id, array_agg(t.pid), array_agg(t.kind), array_agg(t.id)) INTO v_updated
        FROM told t WHERE t.due_ms = 0 HAVING count(*) > 0;
    END IF;
END $$;

-- Writes rows of partitions that the run has owned at p_takeovers. o_applied NULL: nothing was written, because the number
-- is another, the tables are not p_tables (0: any), or o_holder has the lock. The arrays are those of save_rows.
--
-- The lock is taken here, and not by a message of the node before this one: no timeout runs between two messages, so a
-- node that died while its rows were on the wire would keep the lock from its successor.
CREATE OR REPLACE FUNCTION troupe.save_own(
    p_cluster text, p_name text, p_generation bigint, p_takeovers bigint, p_tables bigint, p_stored boolean[],
    p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[], p_deleted boolean[],
    p_states bytea[], p_dedups bytea[], p_plans bytea[], p_due_ms bigint[], p_reminders int[], p_sends int[],
    p_parked int[], p_bases bigint[], OUT o_applied bigint, OUT o_holder text)
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
BEGIN
    o_holder := troupe.run_share(troupe.run_key(p_cluster, p_name, p_generation), true);
    -- A statement of its own, which sees what was committed while the one before waited.
    SELECT c.id INTO v_cluster FROM troupe.cluster_meta c
    WHERE c.name = p_cluster AND p_tables IN (0, c.tableoid::bigint)
      AND troupe.run_takeovers(c.id, p_name, p_generation) = p_takeovers;
    IF NOT FOUND OR o_holder IS NOT NULL THEN
        RETURN;
    END IF;
    o_applied := troupe.save_rows(v_cluster, p_stored, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_states,
                                  p_dedups, p_plans, p_due_ms, p_reminders, p_sends, p_parked, p_bases);
END $$;
