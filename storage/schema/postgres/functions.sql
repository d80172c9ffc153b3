-- The functions of the schema troupe. They are created after schema.sql, or replaced after the last step of a migration,
-- in the same transaction. To change one, change it here and add a step to storage/migrations/postgres, which may hold
-- only a comment. Nodes of the same protocol keep running during a migration, so the signatures that they call must stay.
--
-- Inside a function of READ COMMITTED each statement sees what is committed when it begins, which a
-- single statement with its one snapshot does not.
--
-- Locks are taken in one order: runs by key (functions_saves.sql), partitions by number, and lease rows by name.
-- Lease rows come last because a renewal needs its row: nobody may hold one while waiting for a partition.

-- No epoch is below it, so that a failover to another copy of the data never hands one out twice. A server
-- that does not tell its timeline (managed services; store-timeline = none) can be used, too: epochs and
-- generations grow from what is in the rows then, and that a failover does not lose them is the operator's
-- to exclude.
CREATE OR REPLACE FUNCTION troupe.epoch_floor() RETURNS bigint
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint << 40;
EXCEPTION
    WHEN insufficient_privilege OR undefined_function OR feature_not_supported
      OR object_not_in_prerequisite_state THEN  -- Aurora's, unless it replicates logically
        RETURN 0;
END $$;

-- The same for one cluster: with its incarnation.
CREATE OR REPLACE FUNCTION troupe.epoch_floor(p_cluster_id int) RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    SELECT troupe.epoch_floor() + incarnation FROM troupe.cluster_meta WHERE id = p_cluster_id
$$;

-- Whether a lease stands by our clock. A renewal that lies in the future, by a clock that was ahead, counts
-- as one of this moment, for one TTL at the most.
CREATE OR REPLACE FUNCTION troupe.is_fresh(p_renewed_at timestamptz, p_ttl_ms bigint) RETURNS boolean
LANGUAGE sql VOLATILE AS $$
    SELECT clock_timestamp() BETWEEN p_renewed_at - p_ttl_ms * interval '1 ms'
                                 AND p_renewed_at + p_ttl_ms * interval '1 ms'
$$;

-- A node has been told of the floor p_floor. If the cluster has no higher one, and yet has forgotten what
-- the node knows, it gets another incarnation. Returns the one that stands. A node that knows nothing yet
-- has nothing that could be forgotten. 0 is a floor, too: that of a server which does not tell its timeline.
CREATE OR REPLACE FUNCTION troupe.cluster_turn(p_cluster text, p_floor bigint, p_forgot boolean) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
    c troupe.cluster_meta%ROWTYPE;
    v_base bigint := troupe.epoch_floor();
BEGIN
    SELECT * INTO c FROM troupe.cluster_meta WHERE name = p_cluster;
    IF v_base + c.incarnation > p_floor OR v_base + c.incarnation = p_floor AND NOT p_forgot THEN
        RETURN c.incarnation;
    END IF;
    -- Of several nodes that find it at once, one does it.
    SELECT * INTO c FROM troupe.cluster_meta WHERE name = p_cluster FOR UPDATE;
    IF v_base + c.incarnation <= p_floor THEN
        UPDATE troupe.cluster_meta SET incarnation = (((p_floor >> 40) + 1) << 40) - v_base
        WHERE id = c.id RETURNING incarnation INTO c.incarnation;
    END IF;
    RETURN c.incarnation;
END $$;

-- outcome 0: registered as o_generation; 1: the name is held by the run in h_*; 2: another number of partitions;
-- 3: there is no such cluster, and p_create is false. p_known: the generation that the caller had before;
-- p_floor: see cluster_turn. p_protocol: the caller's CLUSTER_PROTOCOL; nodes that send none get the refusal, too.
CREATE OR REPLACE FUNCTION troupe.node_register(
    p_cluster text, p_partitions int, p_name text, p_incarnation bigint, p_addr text, p_gossip text,
    p_proof text, p_ttl_ms bigint, p_outage_ms bigint, p_draining boolean, p_supersede boolean,
    p_generation bigint, p_renew_seq bigint, p_former_gone boolean,
    p_create boolean, p_floor bigint, p_known bigint, p_protocol int DEFAULT NULL,
    OUT outcome int, OUT o_generation bigint, OUT o_uid text, OUT o_partitions int,
    OUT h_generation bigint, OUT h_incarnation bigint, OUT h_addr text, OUT h_proof text,
    OUT h_renew_seq bigint, OUT h_ttl_ms bigint, OUT h_expired boolean, OUT h_age_ms bigint,
    OUT h_gossip text, OUT h_outage_ms bigint, OUT h_draining boolean, OUT o_joined bigint,
    OUT o_incarnation bigint, OUT o_floor bigint, OUT o_made boolean, OUT o_others text)
LANGUAGE plpgsql AS $$
DECLARE
    c troupe.cluster_meta%ROWTYPE;
    l troupe.node_lease%ROWTYPE;
    v_protocol CONSTANT int := 6;
BEGIN
    -- With this error code (42883), a node of any release prints the message and exits.
    IF p_protocol IS DISTINCT FROM v_protocol THEN
        RAISE undefined_function USING MESSAGE = format(
            'this node speaks protocol %s, but the database is for protocol %s. To upgrade: stop all nodes, migrate, start',
            coalesce(p_protocol::text, '5 or earlier'), v_protocol);
    END IF;
    -- One registration of a cluster at a time: the first one makes it.
    PERFORM pg_advisory_xact_lock(hashtext('troupe.cluster'), hashtext(p_cluster));
    SELECT * INTO c FROM troupe.cluster_meta WHERE name = p_cluster;
    o_made := NOT FOUND;
    o_others := '';
    IF o_made THEN
        SELECT coalesce(string_agg(quote_literal(o.name), ', ' ORDER BY o.name), '') INTO o_others
        FROM (SELECT name FROM troupe.cluster_meta ORDER BY name LIMIT 8) o;
        IF NOT p_create THEN
            outcome := 3;
            RETURN;
        END IF;
        INSERT INTO troupe.cluster_meta (name, uid, partitions, schema_version)
        VALUES (p_cluster, gen_random_uuid()::text, p_partitions, 1) RETURNING * INTO c;
        INSERT INTO troupe.partition (cluster_id, pid, epoch)
        SELECT c.id, g, 0 FROM generate_series(0, p_partitions - 1) g;
    END IF;
    o_uid := c.uid;
    o_partitions := c.partitions;
    IF c.partitions <> p_partitions THEN
        outcome := 2;
        RETURN;
    END IF;
    SELECT * INTO l FROM troupe.node_lease WHERE cluster_id = c.id AND name = p_name FOR UPDATE;
    -- The server may count its timelines anew, as after pg_upgrade: epochs of later ones are the floor then.
    o_incarnation := troupe.cluster_turn(
        p_cluster, (SELECT max(epoch) >> 40 << 40 FROM troupe.partition WHERE cluster_id = c.id), false);
    o_incarnation := troupe.cluster_turn(p_cluster, p_floor, coalesce(l.generation, 0) < p_known);
    o_floor := troupe.epoch_floor(c.id);
    IF FOUND AND l.state = 0 THEN
        IF l.incarnation = p_incarnation THEN
            UPDATE troupe.node_lease
            SET addr = p_addr, gossip = p_gossip, proof = p_proof, ttl_ms = p_ttl_ms,
                outage_ms = p_outage_ms, draining = p_draining, renew_seq = renew_seq + 1,
                renewed_at = clock_timestamp()
            WHERE cluster_id = c.id AND name = p_name;
            outcome := 0;
            o_generation := l.generation;
            o_joined := l.joined;
            RETURN;
        END IF;
        IF NOT (p_supersede AND l.generation = p_generation AND l.renew_seq = p_renew_seq) THEN
            outcome := 1;
            h_generation := l.generation;
            h_incarnation := l.incarnation;
            h_addr := l.addr;
            h_proof := l.proof;
            h_renew_seq := l.renew_seq;
            h_ttl_ms := l.ttl_ms;
            h_age_ms := greatest(0, extract(epoch FROM clock_timestamp() - l.renewed_at) * 1000)::bigint;
            h_expired := NOT troupe.is_fresh(l.renewed_at, l.ttl_ms);
            h_gossip := l.gossip;
            h_outage_ms := l.outage_ms;
            h_draining := l.draining;
            RETURN;
        END IF;
    END IF;
    outcome := 0;
    o_generation := greatest(coalesce(l.generation, 0), o_floor - (1::bigint << 40)) + 1;
    o_joined := CASE WHEN l.state = 0 AND p_former_gone THEN nullif(l.joined, 0) END;
    IF o_joined IS NULL THEN
        UPDATE troupe.cluster_meta SET joins = greatest(joins, o_floor) + 1
        WHERE id = c.id RETURNING joins INTO o_joined;
    END IF;
    INSERT INTO troupe.node_lease (
        cluster_id, name, generation, incarnation, addr, gossip, proof, renew_seq, ttl_ms, outage_ms,
        draining, joined, seen, state, renewed_at, protocol)
    VALUES (c.id, p_name, o_generation, p_incarnation, p_addr, p_gossip, p_proof, 0, p_ttl_ms,
            p_outage_ms, p_draining, o_joined, 0, 0, clock_timestamp(), p_protocol)
    ON CONFLICT (cluster_id, name) DO UPDATE
    SET generation = excluded.generation, incarnation = excluded.incarnation, addr = excluded.addr,
        gossip = excluded.gossip, proof = excluded.proof, renew_seq = 0, ttl_ms = excluded.ttl_ms,
        outage_ms = excluded.outage_ms, draining = excluded.draining, joined = excluded.joined, seen = 0,
        state = 0, renewed_at = excluded.renewed_at, protocol = excluded.protocol;
END $$;

-- 0: the evictor itself is not active any more; 1: not evicted; 2: the target's run is dead, or has left.
-- p_why is an enum store_evict_why: 2 is an operator's order, after which the target has left (state 1), and
-- which is for dead runs, too, with generation 0 of whichever.
CREATE OR REPLACE FUNCTION troupe.node_evict(
    p_cluster text, p_name text, p_generation bigint, p_target text, p_target_generation bigint,
    p_renew_seq bigint, p_why int) RETURNS int
LANGUAGE plpgsql AS $$
DECLARE
    v_cluster int;
    v_end int := CASE p_why WHEN 2 THEN 1 ELSE 2 END;
BEGIN
    SELECT id INTO v_cluster FROM troupe.cluster_meta WHERE name = p_cluster;
    -- In the order of names, as whoever locks more than one lease does: of two that would evict each
    -- other the second one waits here, and then sees that it is dead.
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name IN (p_name, p_target)
    ORDER BY name COLLATE "C" FOR NO KEY UPDATE;
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name = p_name AND generation = p_generation AND state = 0;
    IF NOT FOUND THEN
        RETURN 0;
    END IF;
    UPDATE troupe.node_lease SET state = v_end
    WHERE cluster_id = v_cluster AND name = p_target
      AND (generation = p_target_generation AND state = 0 AND renew_seq = p_renew_seq
               AND (p_why > 0 OR NOT troupe.is_fresh(renewed_at, ttl_ms))
           OR p_why = 2 AND state = 2 AND p_target_generation IN (0, generation));
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name = p_target AND state = v_end
      AND (generation = p_target_generation OR p_why = 2 AND p_target_generation = 0);
    RETURN CASE WHEN FOUND THEN 2 ELSE 1 END;
END $$;

-- 0: the node itself is not active any more; 1: refused, for nobody would be left; 2: done.
CREATE OR REPLACE FUNCTION troupe.node_drain(p_cluster text, p_name text, p_generation bigint, p_drain boolean)
RETURNS int
LANGUAGE plpgsql AS $$
DECLARE
    v_cluster int;
BEGIN
    SELECT id INTO v_cluster FROM troupe.cluster_meta WHERE name = p_cluster;
    -- All rows, in the order of names: of two that drain at once the second one waits here, and then
    -- sees that the first one does.
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND state = 0 ORDER BY name COLLATE "C" FOR NO KEY UPDATE;
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name = p_name AND generation = p_generation AND state = 0;
    IF NOT FOUND THEN
        RETURN 0;
    END IF;
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name <> p_name AND state = 0 AND NOT draining
      AND troupe.is_fresh(renewed_at, ttl_ms);
    IF p_drain AND NOT FOUND THEN
        RETURN 1;
    END IF;
    UPDATE troupe.node_lease SET draining = p_drain WHERE cluster_id = v_cluster AND name = p_name;
    RETURN 2;
END $$;

-- A run of p_name has died. p_kind '': in no entity's callback. The same death again changes nothing.
CREATE OR REPLACE FUNCTION troupe.node_died(
    p_cluster text, p_name text, p_generation bigint, p_why text, p_version text, p_kind text, p_id bytea,
    p_pid int) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
    v_cluster int;
    v_day interval := interval '1 day';  -- STORE_STRIKES_MS
BEGIN
    SELECT id INTO v_cluster FROM troupe.cluster_meta WHERE name = p_cluster;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    IF p_kind <> '' THEN
        DELETE FROM troupe.blame  -- what no longer counts; STORE_STRIKES_MAX
        WHERE cluster_id = v_cluster AND strikes < 3 AND at < clock_timestamp() - v_day;
        INSERT INTO troupe.blame AS b (cluster_id, pid, kind, id, node, generation, why, version, strikes, at)
        VALUES (v_cluster, p_pid, p_kind, p_id, p_name, p_generation, p_why, p_version, 1, clock_timestamp())
        ON CONFLICT (cluster_id, pid, kind, id) DO UPDATE
        SET node = excluded.node, generation = excluded.generation, why = excluded.why,
            version = excluded.version, at = excluded.at,
            strikes = CASE WHEN b.version = excluded.version AND excluded.at - b.at <= v_day
                           THEN b.strikes + 1 ELSE 1 END
        WHERE (b.node, b.generation) <> (excluded.node, excluded.generation);
    END IF;
    INSERT INTO troupe.node_death AS d (cluster_id, name, generation, why, at)
    VALUES (v_cluster, p_name, p_generation, p_why, clock_timestamp())
    ON CONFLICT (cluster_id, name) DO UPDATE
    SET generation = excluded.generation, why = excluded.why, at = excluded.at
    WHERE excluded.generation > d.generation;
    RETURN true;
END $$;

-- The run has left (p_state 1) or is dead (2), and how it died, if p_why is not ''.
CREATE OR REPLACE FUNCTION troupe.node_leave(
    p_cluster text, p_name text, p_generation bigint, p_state int, p_why text, p_version text,
    p_kind text, p_id bytea, p_pid int) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    IF p_why <> '' THEN
        PERFORM troupe.node_died(p_cluster, p_name, p_generation, p_why, p_version, p_kind, p_id, p_pid);
    END IF;
    UPDATE troupe.node_lease SET state = p_state
    WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster)
      AND name = p_name AND generation = p_generation AND state = 0;
END $$;

-- No row when the claimant itself is not active any more; a row with pid -1 first when it is. What is won is
-- written into the history.
CREATE OR REPLACE FUNCTION troupe.partition_claim(
    p_cluster text, p_name text, p_generation bigint, p_pids int[], p_impatient boolean)
RETURNS TABLE (r_pid int, r_epoch bigint, r_epoch_prev bigint)
LANGUAGE plpgsql AS $$
DECLARE
    v_cluster int;
    v_floor bigint;
    v_keys int[];
    v_key int;
BEGIN
    SELECT id INTO v_cluster FROM troupe.cluster_meta WHERE name = p_cluster;
    -- Saves of the runs that are over are waited for (functions_saves.sql). Those of active runs are not held up.
    v_keys := ARRAY(
        SELECT DISTINCT troupe.run_key(p_cluster, o.owner, o.owner_generation)
        FROM (SELECT DISTINCT owner, owner_generation FROM troupe.partition
              WHERE cluster_id = v_cluster AND pid = ANY (p_pids) AND owner IS NOT NULL) o
        WHERE o.owner_generation IS NOT NULL AND troupe.run_takeovers(v_cluster, o.owner, o.owner_generation) IS NULL
        ORDER BY 1);
    FOREACH v_key IN ARRAY v_keys LOOP
        PERFORM troupe.run_lock(v_key);
    END LOOP;
    -- A run that is already over neither waits for partitions nor holds up their owners.
    IF troupe.run_takeovers(v_cluster, p_name, p_generation) IS NULL THEN
        RETURN;
    END IF;
    PERFORM FROM troupe.partition
    WHERE cluster_id = v_cluster AND pid = ANY (p_pids) ORDER BY pid FOR NO KEY UPDATE;
    -- Whoever evicts us waits until this transaction is over, or we see that we are evicted.
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name = p_name AND generation = p_generation AND state = 0 FOR NO KEY UPDATE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    -- From here on the rows stand still, and the next statement sees them, and the leases, as they are now.
    v_floor := troupe.epoch_floor(v_cluster);
    RETURN QUERY SELECT -1, 0::bigint, 0::bigint;
    RETURN QUERY
    WITH won AS (
        UPDATE troupe.partition p
        SET epoch = greatest(p.epoch, v_floor) + 1, owner = p_name, owner_generation = p_generation,
            hold = 0, changes = p.changes + 1
        FROM troupe.partition old
        WHERE p.cluster_id = v_cluster AND p.pid = ANY (p_pids)
          -- + 0: without it the planner counts on a cluster that it has no statistics of to have no rows.
          AND old.cluster_id = p.cluster_id + 0 AND old.pid = p.pid
          AND (p.owner, p.owner_generation) IS DISTINCT FROM (p_name, p_generation)
          -- Not from a run that has ended only since the locks were taken: its saves may be under way.
          AND (p.owner IS NULL OR p.owner_generation IS NULL
               OR troupe.run_key(p_cluster, p.owner, p.owner_generation) = ANY (v_keys))
          AND NOT EXISTS (
              SELECT FROM troupe.node_lease l
              WHERE l.cluster_id = v_cluster AND l.name = p.owner AND l.generation = p.owner_generation
                AND l.state = 0)
          AND (p_impatient OR p.hold <= 0)
        RETURNING p.pid, p.epoch, p.changes, old.epoch AS epoch_prev, old.owner AS previous,
                  old.owner_generation AS previous_generation),
    counted AS (
        UPDATE troupe.node_lease SET takeovers = troupe.takeovers_next(takeovers)
        WHERE cluster_id = v_cluster AND name = p_name AND EXISTS (SELECT FROM won)),
    noted AS (
        INSERT INTO troupe.partition_history (cluster_id, pid, slot, epoch, owner, previous, cause, at)
        SELECT v_cluster, w.pid, w.changes % 8, w.epoch, p_name, w.previous,
               CASE WHEN w.previous IS NULL THEN 1
                    WHEN l.generation <> w.previous_generation THEN 4
                    WHEN l.state = 1 THEN 2
                    ELSE 3 END,
               clock_timestamp()
        FROM won w LEFT JOIN troupe.node_lease l ON l.cluster_id = v_cluster AND l.name = w.previous
        ON CONFLICT (cluster_id, pid, slot) DO UPDATE
        SET epoch = excluded.epoch, owner = excluded.owner, previous = excluded.previous,
            cause = excluded.cause, at = excluded.at)
    SELECT w.pid, w.epoch, w.epoch_prev FROM won w
    UNION ALL
    SELECT p.pid, p.epoch, p.epoch FROM troupe.partition p
    WHERE p.cluster_id = v_cluster AND p.pid = ANY (p_pids)
      AND p.owner = p_name AND p.owner_generation = p_generation
    ORDER BY 1;
END $$;

-- No row when the giver itself is not active any more; a row with pid -1 first when it is.
CREATE OR REPLACE FUNCTION troupe.partition_transfer(
    p_cluster text, p_name text, p_generation bigint, p_to text, p_to_generation bigint, p_cause int,
    p_pids int[], p_epochs bigint[])
RETURNS TABLE (r_pid int, r_epoch bigint)
LANGUAGE plpgsql AS $$
DECLARE
    v_cluster int;
    v_floor bigint;
    v_open boolean;
BEGIN
    SELECT id INTO v_cluster FROM troupe.cluster_meta WHERE name = p_cluster;
    -- The giver's saves are waited for (functions_saves.sql), so the receiver loads what they wrote.
    PERFORM troupe.run_lock(troupe.run_key(p_cluster, p_name, p_generation));
    -- A run that is already over neither waits for partitions nor holds up their owners.
    IF troupe.run_takeovers(v_cluster, p_name, p_generation) IS NULL THEN
        RETURN;
    END IF;
    -- A save without the run's lock holds its partitions FOR SHARE, and is waited for here.
    PERFORM FROM troupe.partition
    WHERE cluster_id = v_cluster AND pid = ANY (p_pids) ORDER BY pid FOR NO KEY UPDATE;
    -- Whoever evicts one of the two, and either's own leave, waits until this transaction is over, or
    -- we see what it has done.
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name IN (p_name, p_to) AND state = 0 ORDER BY name COLLATE "C" FOR NO KEY UPDATE;
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name = p_name AND generation = p_generation AND state = 0;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    v_floor := troupe.epoch_floor(v_cluster);
    v_open := EXISTS (
        SELECT FROM troupe.node_lease
        WHERE cluster_id = v_cluster AND name = p_to AND generation = p_to_generation AND state = 0);
    RETURN QUERY SELECT -1, 0::bigint;
    -- IN ... IS TRUE and LATERAL ... OFFSET 0: lookups in a hash table and by key, whatever the planner
    -- believes about the sizes. The second part sees the table as it was before the first.
    RETURN QUERY
    WITH moved AS (
        UPDATE troupe.partition p
        SET epoch = greatest(p.epoch, v_floor) + 1, owner = p_to, owner_generation = p_to_generation,
            hold = 0, changes = p.changes + 1
        WHERE v_open AND p.cluster_id = v_cluster AND p.pid = ANY (p_pids)
          AND p.owner = p_name AND p.owner_generation = p_generation
          AND ((p.pid, p.epoch) IN (SELECT m.pid, m.epoch FROM unnest(p_pids, p_epochs) m (pid, epoch))) IS TRUE
        RETURNING p.pid, p.epoch, p.changes),
    counted AS (
        UPDATE troupe.node_lease SET takeovers = troupe.takeovers_next(takeovers)
        WHERE cluster_id = v_cluster AND name IN (p_name, p_to) AND EXISTS (SELECT FROM moved)),
    noted AS (
        INSERT INTO troupe.partition_history (cluster_id, pid, slot, epoch, owner, previous, cause, at)
        SELECT v_cluster, m.pid, m.changes % 8, m.epoch, p_to, p_name, p_cause, clock_timestamp()
        FROM moved m
        ON CONFLICT (cluster_id, pid, slot) DO UPDATE
        SET epoch = excluded.epoch, owner = excluded.owner, previous = excluded.previous,
            cause = excluded.cause, at = excluded.at)
    SELECT m.pid, m.epoch FROM moved m
    UNION ALL
    SELECT t.pid, t.epoch FROM unnest(p_pids, p_epochs) m (pid, epoch)
    CROSS JOIN LATERAL (
        SELECT q.pid, q.epoch FROM troupe.partition q
        WHERE q.cluster_id = v_cluster AND q.pid = m.pid AND q.epoch > m.epoch
          AND q.owner = p_to AND q.owner_generation = p_to_generation
        OFFSET 0) t
    ORDER BY 1;
END $$;

-- These entities need not wake any more. Whoever calls it has locked their rows, and sees here what was
-- committed while it waited for them. It is a function for its settings only, as wake_find is: a plan that
-- was made while the table was small would read all of it for each entity, also when it has grown.
CREATE OR REPLACE FUNCTION troupe.wake_drop(p_cluster_id int, p_pids int[], p_kinds text[], p_ids bytea[]) RETURNS int
LANGUAGE plpgsql SET enable_seqscan = off SET enable_hashjoin = off SET enable_mergejoin = off
SET enable_sort = off SET jit = off AS $$
BEGIN
    -- Only the primary key has this order. A plan that was made while the table was empty might otherwise read every
    -- row of the cluster or of the partition. The rows keep their places: the caller has locked their entities.
    DELETE FROM troupe.wake w USING unnest(p_pids, p_kinds, p_ids) t (pid, kind, id)
    CROSS JOIN LATERAL (
        SELECT q.ctid, q.tableoid FROM troupe.wake q
        WHERE q.cluster_id = p_cluster_id AND q.pid = t.pid AND q.kind = t.kind AND q.id BETWEEN t.id AND t.id
        ORDER BY q.id LIMIT 1) f (place, heap)
    WHERE w.ctid = f.place AND w.tableoid = f.heap;
    RETURN 0;
END $$;

-- Partition by partition, what is due until p_until_ms, at most p_rows; of the first partition only what
-- comes behind (p_due_ms, p_kind, p_id).
CREATE OR REPLACE FUNCTION troupe.wake_find(
    p_cluster text, p_pids int[], p_until_ms bigint, p_due_ms bigint, p_kind text, p_id bytea, p_rows bigint)
RETURNS SETOF troupe.wake
LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
DECLARE
    v_cluster int;
BEGIN
    SELECT id INTO v_cluster FROM troupe.cluster_meta WHERE name = p_cluster;
    RETURN QUERY
    SELECT w.* FROM (SELECT * FROM unnest(p_pids) WITH ORDINALITY u (pid, ord) ORDER BY ord) p
    CROSS JOIN LATERAL (
        SELECT q.* FROM troupe.wake q
        WHERE q.cluster_id = v_cluster AND q.pid = p.pid AND q.due_ms <= p_until_ms
          AND (q.due_ms, q.kind, q.id) > (CASE p.ord WHEN 1 THEN p_due_ms ELSE 0 END,
                                          CASE p.ord WHEN 1 THEN p_kind ELSE '' END,
                                          CASE p.ord WHEN 1 THEN p_id ELSE '' END)
        ORDER BY q.due_ms, q.kind, q.id LIMIT p_rows) w
    ORDER BY p.ord, w.due_ms, w.kind, w.id LIMIT p_rows;
END $$;
