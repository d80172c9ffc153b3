-- TRANSACT of storage/store_transactions.h. The entry point is troupe.transact.
--
-- Rows are passed as the parallel arrays of save_rows, and a *place* is a position in them. An outcome is an
-- enum store_group_outcome: 1 fenced, 2 outdated, 3 locked, 4 gap, 5 refused, 6 duplicate, 7 found.
--
-- Locks are taken in the order that claims, transfers, purges and rescues use: the runs' locks by key, their rescue
-- locks by key, partitions by number, and then entities.

-- Rolls back an attempt that has written only some rows of a group.
CREATE OR REPLACE FUNCTION troupe.transact_abort() RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
    RAISE 'some rows of a transaction cannot be written; the node repeats the request to find out which'
    USING ERRCODE = 'TM201';
END $$;

-- Takes the runs' locks, at which claims and transfers queue fairly, and the rescue locks, which keep purges out.
-- Returns false if another session keeps a run's lock. The locks on partitions are then the only fence.
CREATE OR REPLACE FUNCTION troupe.transact_lock_runs(p_cluster text, p_names text[], p_generations bigint[], p_waits boolean)
RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
    v_order int[] := '{1}';
    v_all boolean := true;
    i int;
BEGIN
    IF cardinality(p_names) > 1 THEN
        v_order := ARRAY(SELECT r FROM generate_subscripts(p_names, 1) r
                         ORDER BY troupe.run_key(p_cluster, p_names[r], p_generations[r]));
    END IF;
    FOREACH i IN ARRAY v_order LOOP
        v_all := troupe.run_share(troupe.run_key(p_cluster, p_names[i], p_generations[i]), p_waits AND v_all) IS NULL AND v_all;
    END LOOP;
    FOREACH i IN ARRAY v_order LOOP
        PERFORM troupe.rescue_lock(p_cluster, p_names[i], p_generations[i], true);
    END LOOP;
    RETURN v_all;
END $$;

-- The check of the first attempt, which locks no entity. Returns whether all rows pass the fence, unless p_fenced says
-- so already, and no purge mark covers any of them.
CREATE OR REPLACE FUNCTION troupe.transact_passes(
    p_cluster_id int, p_fenced boolean, p_names text[], p_generations bigint[], p_runs int[], p_hashes bigint[],
    p_pids int[], p_epochs bigint[], p_versions bigint[]) RETURNS boolean
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    RETURN (p_fenced OR NOT EXISTS (
        SELECT FROM (SELECT unnest(p_pids), unnest(p_epochs), unnest(p_runs)) r (pid, epoch, run)
        WHERE NOT EXISTS (SELECT FROM troupe.partition q WHERE q.cluster_id = p_cluster_id AND q.pid = r.pid AND q.epoch = r.epoch
                          AND q.owner = p_names[r.run] AND q.owner_generation = p_generations[r.run] FOR SHARE)))
    AND NOT (EXISTS (SELECT FROM troupe.purge_mark WHERE cluster_id = p_cluster_id) AND EXISTS (
        SELECT FROM (SELECT unnest(p_hashes), unnest(p_epochs), unnest(p_versions)) r (hash, epoch, version)
        WHERE EXISTS (SELECT FROM troupe.purge_mark m WHERE m.cluster_id = p_cluster_id AND m.hash = r.hash
                      AND (m.epoch, m.version) >= (r.epoch, r.version) OFFSET 0)));
END $$;

-- Returns whether another session has inserted this entity and not committed. Only an insertion can find that out.
CREATE OR REPLACE FUNCTION troupe.entity_is_pending(p_cluster_id int, p_pid int, p_kind text, p_id bytea) RETURNS boolean
LANGUAGE plpgsql SET lock_timeout = 5 AS $$
BEGIN
    INSERT INTO troupe.entity (cluster_id, pid, kind, id, epoch, version, deleted, state, dedup)
    VALUES (p_cluster_id, p_pid, p_kind, p_id, 0, 0, true, '', '') ON CONFLICT DO NOTHING;
    RAISE SQLSTATE 'TM201';
EXCEPTION WHEN SQLSTATE 'TM201' OR lock_not_available THEN
    RETURN SQLSTATE <> 'TM201';
END $$;

-- Locks the rows and checks each. Returns those that stop their groups, and with outcome 0 those that are stored already.
CREATE OR REPLACE FUNCTION troupe.transact_check(
    p_cluster_id int, p_around boolean, p_names text[], p_generations bigint[], p_runs int[], p_hashes bigint[],
    p_unless_epochs bigint[], p_unless_versions bigint[], p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[],
    p_versions bigint[]) RETURNS TABLE (o_place int, o_outcome int, o_why text)
LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    v_holders text[] := troupe.rescue_lock_rows(p_cluster_id, p_around, p_pids, p_kinds, p_ids);
BEGIN
    RETURN QUERY
    SELECT * FROM (
        SELECT r.ord::int, CASE
            WHEN NOT EXISTS (SELECT FROM troupe.partition q WHERE q.cluster_id = p_cluster_id AND q.pid = r.pid AND q.epoch = r.epoch
                             AND q.owner = p_names[r.run] AND q.owner_generation = p_generations[r.run] OFFSET 0) THEN 1
            WHEN (e.epoch, e.version) = (r.unless_epoch, r.unless_version) THEN 7
            WHEN r.holder IS NOT NULL THEN 3
            WHEN (e.epoch, e.version) > (r.epoch, r.version) THEN 2
            WHEN (e.epoch, e.version) = (r.epoch, r.version) THEN 0
            WHEN e.version IS NOT NULL THEN NULL
            WHEN EXISTS (SELECT FROM troupe.purge_mark m WHERE m.cluster_id = p_cluster_id AND m.hash = r.hash
                         AND m.at > now() - interval '720 hours'  -- STORE_MARK_DAYS
                         AND (m.epoch, m.version) >= (r.epoch, r.version) OFFSET 0) THEN 2
            WHEN p_around AND troupe.entity_is_pending(p_cluster_id, r.pid, r.kind, r.id) THEN 3 END, r.holder
        FROM unnest(v_holders, p_runs, p_hashes, p_unless_epochs, p_unless_versions, p_pids, p_kinds, p_ids, p_epochs, p_versions)
            WITH ORDINALITY r (holder, run, hash, unless_epoch, unless_version, pid, kind, id, epoch, version, ord)
        LEFT JOIN LATERAL (SELECT q.epoch, q.version FROM troupe.entity q WHERE q.cluster_id = p_cluster_id
                           AND q.pid = r.pid AND q.kind = r.kind AND q.id = r.id OFFSET 0) e ON true OFFSET 0) c (place, outcome, why)
    WHERE c.outcome IS NOT NULL;
END $$;

-- Before rows that resolve are written. An entity without a row could not be locked, so a late commit may be inserting
-- it. A placeholder waits for that commit, or makes it wait. Aborts the attempt if a row in question has appeared.
CREATE OR REPLACE FUNCTION troupe.transact_reserve(
    p_cluster_id int, p_good boolean[], p_unless_epochs bigint[], p_unless_versions bigint[], p_pids int[], p_kinds text[],
    p_ids bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    INSERT INTO troupe.entity AS e (cluster_id, pid, kind, id, epoch, version, deleted, state, dedup)
    SELECT p_cluster_id, r.pid, r.kind, r.id, -1, -1, true, '', ''
    FROM unnest(p_good, p_pids, p_kinds, p_ids) r (good, pid, kind, id) WHERE r.good
    ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE SET version = e.version WHERE false;  -- only locks
    PERFORM troupe.transact_abort()
    FROM unnest(p_good, p_unless_epochs, p_unless_versions, p_pids, p_kinds, p_ids) r (good, epoch, version, pid, kind, id)
    WHERE r.good AND EXISTS (SELECT FROM troupe.entity q WHERE (q.cluster_id, q.pid, q.kind, q.id, q.epoch, q.version)
                             = (p_cluster_id, r.pid, r.kind, r.id, r.epoch, r.version) OFFSET 0);
END $$;

-- Writes all groups that can be written. Each attempt is one subtransaction for the whole request, and writes its rows as
-- a set. The first attempt assumes that all groups pass. One that fails is rolled back, and the next one checks each row,
-- leaves out the groups that have failed, or waits for no lock (p_around).
--
-- The first run is the caller's. p_takeovers: as in save_own if all rows are its own, otherwise 0. The p_unless arrays
-- are empty unless the request resolves. p_tables (enum store_tables_what) and p_json are empty if no row is for the
-- application's tables. The arrays from r_places on are those of save_entries.
--
-- Returns first a row with place -1 for each run: which tables these are, the run's takeovers, and whether the runs' locks were
-- taken. Then come the rows that have stopped their groups, with places from 0.
CREATE OR REPLACE FUNCTION troupe.transact(
    p_cluster text, p_names text[], p_generations bigint[], p_takeovers bigint, p_waits boolean, p_around boolean,
    p_groups int[], p_runs int[], p_hashes bigint[], p_unless_epochs bigint[], p_unless_versions bigint[],
    p_stored boolean[], p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[],
    p_deleted boolean[], p_states bytea[], p_dedups bytea[], p_plans bytea[], p_due_ms bigint[], p_reminders int[],
    p_sends int[], p_parked int[], p_bases bigint[], p_search_ms int, p_lock_ms int, p_tables int[], p_json bytea[],
    r_places int[], r_pids int[], r_kinds text[], r_ids bytea[], c_rows int[], c_numbers bigint[], c_names bytea[],
    c_hidden boolean[], c_bases bigint[], c_heads bigint[], c_lows bigint[], e_collections int[], e_removed boolean[],
    e_versions bigint[], e_keys bytea[], e_values bytea[])
RETURNS TABLE (o_place int, o_outcome int, o_why text, o_tables bigint, o_takeovers bigint, o_locked boolean)
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_resolves boolean := p_unless_epochs <> '{}';
    v_checks boolean := p_around OR v_resolves OR p_tables <> '{}';
    v_cluster int;
    v_fenced boolean;        -- by the run's lock alone
    v_places int[] := '{}';  -- with the next two: the rows that have stopped their groups
    v_outcomes int[] := '{}';
    v_whys text[] := '{}';
    v_repeated int[];        -- the rows that are stored already
    v_good boolean[];        -- for each row, whether its group is written
    v_known int;             -- the length of v_places before an attempt
    v_whole boolean;
    v_surprises int := 0;
    v_detail text;
BEGIN
    o_locked := troupe.transact_lock_runs(p_cluster, p_names, p_generations, p_waits AND NOT p_around);
    SELECT c.id, c.tableoid::bigint,
           o_locked AND p_takeovers <> 0 AND (troupe.run_takeovers(c.id, p_names[1], p_generations[1]) = p_takeovers) IS TRUE
    INTO v_cluster, o_tables, v_fenced FROM troupe.cluster_meta c WHERE c.name = p_cluster;
    IF p_tables <> '{}' THEN
        PERFORM troupe.transact_keep_restored(v_cluster, v_resolves, p_tables, p_pids, p_kinds, p_ids);
    END IF;
    LOOP
        v_known := cardinality(v_places);
        BEGIN
            IF NOT v_checks THEN
                v_good := array_fill(true, ARRAY[cardinality(p_pids)]);
                v_whole := troupe.transact_passes(v_cluster, v_fenced, p_names, p_generations, p_runs, p_hashes,
                                                  p_pids, p_epochs, p_versions);
                IF v_whole THEN
                    v_whole := cardinality(p_pids) = troupe.save_rows(
                        v_cluster, p_stored, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_states, p_dedups,
                        p_plans, p_due_ms, p_reminders, p_sends, p_parked, p_bases);
                END IF;
            ELSE
                SELECT v_places || array_agg(c.o_place) FILTER (WHERE c.o_outcome > 0),
                       v_outcomes || array_agg(c.o_outcome) FILTER (WHERE c.o_outcome > 0),
                       v_whys || array_agg(c.o_why) FILTER (WHERE c.o_outcome > 0),
                       array_agg(c.o_place) FILTER (WHERE c.o_outcome = 0)
                INTO v_places, v_outcomes, v_whys, v_repeated FROM troupe.transact_check(
                    v_cluster, p_around, p_names, p_generations, p_runs, p_hashes, p_unless_epochs, p_unless_versions,
                    p_pids, p_kinds, p_ids, p_epochs, p_versions) c
                WHERE (c.o_place IN (SELECT unnest(v_places))) IS NOT TRUE;
                v_good := ARRAY(SELECT (g IN (SELECT p_groups[p] FROM unnest(v_places) p)) IS NOT TRUE FROM unnest(p_groups) g);
                EXIT WHEN false = ALL (v_good);
                IF v_resolves THEN
                    PERFORM troupe.transact_reserve(v_cluster, v_good, p_unless_epochs, p_unless_versions, p_pids, p_kinds, p_ids);
                END IF;
                SELECT count(*) = troupe.save_rows(
                    v_cluster, array_agg(r.stored), array_agg(r.pid), array_agg(r.kind), array_agg(r.id), array_agg(r.epoch),
                    array_agg(r.version), array_agg(r.deleted), array_agg(r.state), array_agg(r.dedup), array_agg(r.plans),
                    array_agg(r.due_ms) FILTER (WHERE r.due_ms IS NOT NULL), array_agg(r.reminders), array_agg(r.sends),
                    array_agg(r.parked), array_agg(r.base)) INTO v_whole
                FROM unnest(v_good, p_stored, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_states, p_dedups,
                            p_plans, p_due_ms, p_reminders, p_sends, p_parked, p_bases)
                     r (good, stored, pid, kind, id, epoch, version, deleted, state, dedup, plans, due_ms, reminders, sends, parked,
                        base)
                WHERE r.good;
            END IF;
            IF v_whole IS NOT TRUE THEN
                PERFORM troupe.transact_abort();
            END IF;
            IF r_places <> '{}' THEN
                PERFORM troupe.save_entries(
                    p_cluster, false, p_around, r_places, r_pids, r_kinds, r_ids, c_rows, c_numbers, c_names, c_hidden, c_bases,
                    c_heads, c_lows, e_collections, e_removed, e_versions, e_keys, e_values, v_good);
            END IF;
            EXIT WHEN p_tables = '{}';
            v_known := cardinality(v_places);
            SELECT v_places || array_agg(t.o_place), v_outcomes || array_agg(t.o_outcome), v_whys || array_agg(t.o_why),
                   CASE WHEN bool_or(t.o_outcome = 3) THEN 10 ELSE p_lock_ms END  -- the lock has had its time
            INTO v_places, v_outcomes, v_whys, p_lock_ms FROM troupe.transact_tables(
                p_cluster, v_cluster, v_resolves, p_search_ms, p_lock_ms, v_good, v_repeated, p_groups, p_pids, p_kinds, p_ids,
                p_epochs, p_versions, p_deleted, p_tables, p_json) t;
            EXIT WHEN v_resolves OR cardinality(v_places) = v_known;
            PERFORM troupe.transact_abort();
        EXCEPTION
            WHEN lock_not_available THEN
                IF p_around THEN
                    RAISE;
                END IF;
                p_around := true;
            WHEN SQLSTATE 'TM200' THEN
                GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL;
                SELECT v_places || array_agg(m[1]::int + 1), v_outcomes || array_agg(CASE WHEN m[2] IS NULL THEN 4 ELSE 3 END),
                       v_whys || array_agg(m[2]) INTO v_places, v_outcomes, v_whys
                FROM regexp_matches(v_detail, '^([0-9]+)(?: (.*))?$', 'gn') m;
            WHEN SQLSTATE 'TM201' THEN
                v_surprises := v_surprises + (cardinality(v_places) = v_known)::int;
                IF v_surprises > 5 THEN
                    RAISE serialization_failure USING MESSAGE = 'other sessions keep changing the rows of a transaction';
                END IF;
        END;
        v_checks := true;
    END LOOP;
    -- Now that the partitions of the written rows cannot change hands, so that the number stands for them.
    o_place := -1;
    FOR i IN 1 .. cardinality(p_names) LOOP
        o_takeovers := troupe.run_takeovers(v_cluster, p_names[i], p_generations[i]);
        RETURN NEXT;
    END LOOP;
    IF v_places <> '{}' THEN
        RETURN QUERY SELECT s.place - 1, s.outcome, s.why, 0::bigint, 0::bigint, false
                     FROM unnest(v_places, v_outcomes, v_whys) s (place, outcome, why);
    END IF;
END $$;
