-- The application's tables in a transaction: the part of troupe.transact (functions_transactions.sql) in which a table
-- can refuse a group. A result with any rows makes the caller roll back its attempt, and repeat it without their groups.

-- Before any row is written, keeps the states of restored entities, as write_tables_later does. Such an entity takes
-- no part in transactions until its owner has compared it, so it is also recorded as behind.
CREATE OR REPLACE FUNCTION troupe.transact_keep_restored(
    p_cluster_id int, p_resolves boolean, p_tables int[], p_pids int[], p_kinds text[], p_ids bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    SELECT array_agg(k.pid), array_agg(k.kind), array_agg(k.id) INTO p_pids, p_kinds, p_ids
    FROM unnest(p_tables, p_pids, p_kinds, p_ids) k (what, pid, kind, id) WHERE k.what > 0;
    IF p_resolves THEN  -- otherwise a migration of the tables refuses the rows
        PERFORM troupe.migrated_copy(p_cluster_id, p_pids, p_kinds, p_ids);
    END IF;
    PERFORM troupe.restored_copy(p_cluster_id, p_pids, p_kinds, p_ids);
    INSERT INTO troupe.behind (cluster_id, pid, kind, id)
    SELECT p_cluster_id, k.pid, k.kind, k.id FROM unnest(p_pids, p_kinds, p_ids) k (pid, kind, id)
    WHERE EXISTS (SELECT FROM troupe.restored r WHERE (r.cluster_id, r.kind, r.id) = (p_cluster_id, k.kind, k.id) OFFSET 0)
      AND NOT EXISTS (SELECT FROM troupe.behind b
                      WHERE (b.cluster_id, b.pid, b.kind, b.id) = (p_cluster_id, k.pid, k.kind, k.id) OFFSET 0);
END $$;

-- Writes a group entity by entity, in any order that the constraints accept: an entity that a constraint refuses is tried
-- again after the others. p_finishes: deferred constraints are checked after each entity. o_code NULL: all are written.
CREATE OR REPLACE FUNCTION troupe.transact_out_each(
    p_cluster_id int, p_group int[], p_finishes boolean, p_lock_ms int, p_kinds text[], p_ids bytea[], p_versions bigint[],
    p_deleted boolean[], p_json bytea[], OUT o_place int, OUT o_code text, OUT o_table text, OUT o_why text)
LANGUAGE plpgsql AS $$
DECLARE
    v_failures int := 0;  -- since the last success
BEGIN
    WHILE cardinality(p_group) > v_failures LOOP
        o_place := p_group[1];
        p_group := p_group[2:];
        SELECT * INTO o_code, o_table, o_why FROM troupe.out_try(
            p_cluster_id, ARRAY[p_kinds[o_place]], ARRAY[o_place], p_lock_ms, p_kinds, p_ids, p_versions, p_deleted, p_json, p_finishes);
        IF o_code IS NULL OR p_deleted[o_place] AND troupe.out_is_no_key(p_ids[o_place], o_code, o_why) THEN
            o_code := NULL;
            v_failures := 0;
        ELSIF o_code IN ('23001', '23503', '23505', '23P01', 'P0001') THEN  -- these can depend on other rows
            p_group := p_group || o_place;
            v_failures := v_failures + 1;
        ELSE
            RETURN;
        END IF;
    END LOOP;
END $$;

-- Writes one group, or nothing. o_code NULL: it is written.
CREATE OR REPLACE FUNCTION troupe.transact_out_group(
    p_cluster_id int, p_group int[], p_lock_ms int, p_kinds text[], p_ids bytea[], p_versions bigint[], p_deleted boolean[],
    p_json bytea[], OUT o_place int, OUT o_code text, OUT o_table text, OUT o_why text)
LANGUAGE plpgsql AS $$
DECLARE
    v_alone boolean := cardinality(p_group) = 1;
    v_deferred boolean := false;
    v_culprit record;
BEGIN
    BEGIN
        SELECT * INTO o_place, o_code, o_table, o_why FROM troupe.transact_out_each(
            p_cluster_id, p_group, v_alone, p_lock_ms, p_kinds, p_ids, p_versions, p_deleted, p_json);
        IF o_code IS NULL AND NOT v_alone THEN
            SELECT * INTO o_code, o_table, o_why FROM troupe.out_try(
                p_cluster_id, ARRAY[p_kinds[o_place]], '{}', p_lock_ms, '{}', '{}', '{}', '{}', '{}', true);
            v_deferred := o_code NOT IN ('55P03', '57014');
        END IF;
        IF o_code IS NULL THEN
            RETURN;
        END IF;
        RAISE SQLSTATE 'TM201';
    EXCEPTION WHEN SQLSTATE 'TM201' THEN
        IF NOT v_deferred THEN
            RETURN;
        END IF;
    END;
    -- A deferred constraint does not say whose row it has refused. That is an entity which cannot be written by itself.
    SELECT * INTO v_culprit FROM troupe.transact_out_each(
        p_cluster_id, p_group, true, p_lock_ms, p_kinds, p_ids, p_versions, p_deleted, p_json);
    IF v_culprit.o_code = '57014' THEN
        o_code := v_culprit.o_code;
    ELSIF v_culprit.o_code IS NOT NULL THEN
        o_place := v_culprit.o_place;
    END IF;
    RAISE SQLSTATE 'TM201';
EXCEPTION WHEN SQLSTATE 'TM201' THEN
    RETURN;
END $$;

-- Writes the entities of p_all together, or if that fails, group by group. Returns the rows that stop their groups.
CREATE OR REPLACE FUNCTION troupe.transact_out(
    p_cluster_id int, p_all int[], p_lock_ms int, p_groups int[], p_kinds text[], p_ids bytea[], p_versions bigint[],
    p_deleted boolean[], p_json bytea[]) RETURNS TABLE (o_place int, o_outcome int, o_why text)
LANGUAGE plpgsql AS $$
DECLARE
    v_group int[];
    v_code text;
    v_table text;
BEGIN
    SELECT t.o_code INTO v_code FROM troupe.out_try(
        p_cluster_id, ARRAY(SELECT DISTINCT p_kinds[p] FROM unnest(p_all) p), p_all, p_lock_ms, p_kinds, p_ids, p_versions,
        p_deleted, p_json, true) t;
    IF v_code IS NULL THEN
        RETURN;
    END IF;
    FOR v_group IN SELECT array_agg(p ORDER BY p) FROM unnest(p_all) p GROUP BY p_groups[p] ORDER BY p_groups[p] LOOP
        EXIT WHEN v_code = '57014';
        IF v_code = '55P03' THEN
            p_lock_ms := 10;  -- the lock has had its time
        END IF;
        SELECT * INTO o_place, v_code, v_table, o_why FROM troupe.transact_out_group(
            p_cluster_id, v_group, p_lock_ms, p_kinds, p_ids, p_versions, p_deleted, p_json);
        CONTINUE WHEN v_code IS NULL OR v_code = '57014';
        IF v_code LIKE '53%' THEN  -- the server's fault, such as a full disk
            RAISE USING ERRCODE = v_code, MESSAGE = o_why;
        END IF;
        o_outcome := CASE WHEN v_code = '55P03' OR v_code LIKE '40%' THEN 3 WHEN v_code IN ('23505', '23P01') THEN 6 ELSE 5 END;
        -- Callers of methods see the reason, so it omits the detail "Key (column)=(value)".
        o_why := CASE o_outcome WHEN 3 THEN coalesce('a session that writes to ' || nullif(v_table, ''), '')
                 ELSE concat_ws(': ', nullif(v_table, ''), regexp_replace(o_why, ': .*[)]=[(].*', '')) END;
        RETURN NEXT;
    END LOOP;
    -- The statement's time is over, which is told only once. No map may run after that.
    IF v_code = '57014' THEN
        RETURN QUERY SELECT p, 3, 'a map whose statements take too long' FROM unnest(p_all) p;
    END IF;
END $$;

-- The steps of write_tables for the entities of p_all, with a result instead of notes in `behind`.
CREATE OR REPLACE FUNCTION troupe.transact_write_tables(
    p_cluster_id int, p_all int[], p_lock_ms int, p_groups int[], p_pids int[], p_kinds text[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[], p_deleted boolean[], p_json bytea[])
RETURNS TABLE (o_place int, o_outcome int, o_why text)
LANGUAGE plpgsql AS $$
DECLARE
    v_kept int[];
    v_held int[];
    v_notes troupe.behind[];
    v_busy int[];
BEGIN
    RETURN QUERY SELECT p, 3, 'a session that changes the map' FROM unnest(p_all) p
    WHERE NOT pg_try_advisory_xact_lock_shared(hashtext('troupe.map'), hashtext(p_cluster_id || '/' || p_kinds[p]));
    IF FOUND THEN
        RETURN;
    END IF;
    p_all := ARRAY(SELECT p FROM unnest(p_all) p
                   WHERE p_kinds[p] = ANY (ARRAY(SELECT kind FROM troupe.map WHERE cluster_id = p_cluster_id)));
    -- out_kept would take the new state of any other restored row for the restored one.
    p_kinds := ARRAY(SELECT CASE WHEN k.ord IN (SELECT unnest(p_all)) THEN k.kind ELSE '' END
                     FROM unnest(p_kinds) WITH ORDINALITY k (kind, ord) ORDER BY k.ord);
    SELECT * INTO v_kept, v_held FROM troupe.out_kept(
        p_cluster_id, p_all, '{}', false, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted,
        array_fill(true, ARRAY[cardinality(p_pids)]), p_json);
    SELECT * INTO v_notes, v_busy FROM troupe.behind_take(p_cluster_id, v_kept, p_pids, p_kinds, p_ids);
    RETURN QUERY
    SELECT p, 2, NULL FROM (SELECT unnest(p_all) EXCEPT SELECT unnest(v_kept)) c (p)
    UNION ALL SELECT p, 3, '' FROM unnest(v_busy) p
    UNION ALL SELECT p, CASE WHEN why IS NULL THEN 3 ELSE 5 END, coalesce(why, 'the comparison with restored tables')
              FROM unnest(v_held) p, troupe.map_hold_reason(p_cluster_id, p_kinds[p]) why;
    IF FOUND THEN
        RETURN;
    ELSIF true = ANY (p_deleted) THEN
        p_all := ARRAY(SELECT unnest(p_all) EXCEPT SELECT unnest(
            troupe.out_foreign(p_cluster_id, v_notes, p_pids, p_kinds, p_ids, p_versions, p_deleted)));
    END IF;
    IF p_all <> '{}' THEN
        RETURN QUERY SELECT * FROM troupe.transact_out(
            p_cluster_id, p_all, p_lock_ms, p_groups, p_kinds, p_ids, p_versions, p_deleted, p_json);
    END IF;
END $$;

-- Writes the tables for the rows that are p_good. Rows that resolve, and those that an earlier request has committed
-- (p_repeated), are written as in a save. With p_resolves, the result is the rows that have become conflicts.
CREATE OR REPLACE FUNCTION troupe.transact_tables(
    p_cluster text, p_cluster_id int, p_resolves boolean, p_search_ms int, p_lock_ms int, p_good boolean[], p_repeated int[],
    p_groups int[], p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[], p_deleted boolean[],
    p_tables int[], p_json bytea[]) RETURNS TABLE (o_place int, o_outcome int, o_why text)
LANGUAGE plpgsql AS $$
DECLARE
    v_refusable int[];
    v_decided int[];
BEGIN
    SELECT array_agg(k.ord) FILTER (WHERE NOT k.decided), array_agg(k.ord) FILTER (WHERE k.decided) INTO v_refusable, v_decided
    FROM (SELECT r.ord, p_resolves OR (r.ord IN (SELECT unnest(p_repeated))) IS TRUE
          FROM unnest(p_good, p_tables) WITH ORDINALITY r (good, what, ord) WHERE r.good AND r.what > 0) k (ord, decided);
    IF v_refusable IS NOT NULL THEN
        RETURN QUERY SELECT * FROM troupe.transact_write_tables(
            p_cluster_id, v_refusable, p_lock_ms, p_groups, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_json);
        IF FOUND THEN
            RETURN;
        END IF;
    END IF;
    PERFORM troupe.write_tables(
        p_cluster, p_search_ms, p_lock_ms, array_agg(p_pids[p]), array_agg(p_kinds[p]), array_agg(p_ids[p]), array_agg(p_epochs[p]),
        array_agg(p_versions[p]), array_agg(p_deleted[p]), array_agg(p_tables[p] = 1), array_agg(p_json[p]))
    FROM unnest(v_decided) p HAVING count(*) > 0;
    IF p_resolves AND troupe.conflicts_recorded() > 0 THEN
        RETURN QUERY SELECT p, 2, NULL FROM (SELECT unnest(v_decided) EXCEPT SELECT unnest(
            troupe.out_current(p_cluster_id, p_pids, p_kinds, p_ids, p_epochs, p_versions))) c (p);
    END IF;
END $$;
