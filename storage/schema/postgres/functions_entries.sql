-- Reads and reaps entries: storage/store_entries.h. The settings make each range an ordered scan of the primary key
-- that stops at its limit, whatever the statistics say.

-- ENTRIES. The first row identifies the tables. Then each range has a row with `applied` and no key, followed by its
-- entries with their versions. STABLE: all statements share one snapshot.
CREATE OR REPLACE FUNCTION troupe.read_entries(
    p_cluster text, p_pids int[], p_numbers bigint[], p_from bytea[], p_to bytea[], p_reverse boolean[], p_limits int[],
    p_bytes bigint[]) RETURNS TABLE (o_number bigint, o_key bytea, o_value bytea)
LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off SET enable_indexscan = on
SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int;
    v_room bigint;
BEGIN
    SELECT id, tableoid::bigint INTO v_cluster, o_number FROM troupe.cluster_meta WHERE name = p_cluster;
    RETURN NEXT;
    FOR i IN 1 .. cardinality(p_pids) LOOP
        SELECT CASE WHEN kind IS NOT NULL THEN applied END, NULL::bytea, NULL::bytea INTO o_number, o_key, o_value
        FROM troupe.collection WHERE cluster_id = v_cluster AND pid = p_pids[i] AND number = p_numbers[i];
        RETURN NEXT;
        CONTINUE WHEN o_number IS NULL;
        v_room := p_bytes[i];
        FOR o_number, o_key, o_value IN
            (SELECT version, key, value FROM troupe.entry
             WHERE NOT p_reverse[i] AND cluster_id = v_cluster AND pid = p_pids[i] AND number = p_numbers[i]
               AND key >= p_from[i] AND key < p_to[i] ORDER BY key LIMIT p_limits[i])
            UNION ALL
            (SELECT version, key, value FROM troupe.entry
             WHERE p_reverse[i] AND cluster_id = v_cluster AND pid = p_pids[i] AND number = p_numbers[i]
               AND key >= p_from[i] AND key < p_to[i] ORDER BY key DESC LIMIT p_limits[i])
        LOOP
            RETURN NEXT;
            v_room := v_room - octet_length(o_value);
            EXIT WHEN v_room <= 0;
        END LOOP;
    END LOOP;
END $$;

-- Deletes the first garbage entries of a collection, until they number p_limit or occupy p_bytes.
-- o_next is the first key of the remaining garbage, or NULL.
CREATE OR REPLACE FUNCTION troupe.reap_entries(
    p_of troupe.collection, p_limit int, p_bytes bigint, OUT o_removed int, OUT o_bytes bigint, OUT o_next bytea)
LANGUAGE plpgsql SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    -- No key has more than 512 bytes.
    v_end bytea := CASE WHEN p_of.kind IS NULL THEN decode(repeat('ff', 513), 'hex') ELSE int8send(p_of.low) END;
    v_size int;
    v_key bytea;
BEGIN
    o_removed := 0;
    o_bytes := 0;
    IF p_of.kind IS NOT NULL AND p_of.low = 0 THEN
        RETURN;
    END IF;
    FOR v_key, v_size IN
        SELECT key, pg_column_size(value) FROM troupe.entry WHERE cluster_id = p_of.cluster_id AND pid = p_of.pid
        AND number = p_of.number AND key >= p_of.reaped AND key < v_end ORDER BY key
    LOOP
        IF o_removed >= p_limit OR o_bytes >= p_bytes THEN
            o_next := v_key;
            EXIT;
        END IF;
        o_removed := o_removed + 1;
        o_bytes := o_bytes + v_size;
    END LOOP;
    DELETE FROM troupe.entry WHERE cluster_id = p_of.cluster_id AND pid = p_of.pid AND number = p_of.number
    AND key >= p_of.reaped AND key < coalesce(o_next, v_end);
    GET DIAGNOSTICS o_removed = ROW_COUNT;
END $$;

-- Records the progress of reap_entries, unless the row is locked: then a later reap does. A save may have trimmed or
-- dropped the collection since p_of was read.
CREATE OR REPLACE FUNCTION troupe.reap_record(p_of troupe.collection, p_next bytea) RETURNS void
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    PERFORM FROM troupe.collection WHERE cluster_id = p_of.cluster_id AND pid = p_of.pid AND number = p_of.number
    FOR UPDATE SKIP LOCKED;
    IF NOT FOUND THEN
        RETURN;
    ELSIF p_of.kind IS NULL AND p_next IS NULL THEN
        DELETE FROM troupe.collection WHERE cluster_id = p_of.cluster_id AND pid = p_of.pid AND number = p_of.number;
    ELSE
        UPDATE troupe.collection
        SET reaped = coalesce(p_next, int8send(nullif(p_of.low, 0)), ''),
            garbage = p_next IS NOT NULL OR kind IS NULL OR low > p_of.low
        WHERE cluster_id = p_of.cluster_id AND pid = p_of.pid AND number = p_of.number;
    END IF;
END $$;

-- REAP. It begins at a random partition, so that logs which are trimmed all the time starve no other garbage.
-- Reapers avoid each other by 32 advisory locks. Saves need the collections' rows, so those are locked last.
-- A cached plan from a small table might search the primary key instead of collection_garbage.
CREATE OR REPLACE FUNCTION troupe.reap(
    p_cluster text, p_limit int, p_for_purge boolean, p_pid int, OUT o_removed int, OUT o_more boolean)
LANGUAGE plpgsql
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_indexscan = on SET plan_cache_mode = force_custom_plan
SET jit = off AS $$
DECLARE
    v_cluster int;
    v_start int;
    v_room bigint := 32 << 20;  -- large values take long to delete
    v_one troupe.collection;
    v_step record;
    v_all troupe.collection[] := '{}';
    v_next bytea[] := '{}';
BEGIN
    SELECT id, floor(random() * partitions) INTO v_cluster, v_start FROM troupe.cluster_meta WHERE name = p_cluster;
    o_removed := 0;
    FOR v_one IN
        WITH g AS NOT MATERIALIZED (
            SELECT * FROM troupe.collection
            WHERE garbage AND cluster_id = v_cluster AND (NOT p_for_purge OR pid = p_pid AND kind IS NULL))
        SELECT * FROM g WHERE pid >= v_start UNION ALL SELECT * FROM g WHERE pid < v_start LIMIT 500
    LOOP
        CONTINUE WHEN NOT pg_try_advisory_xact_lock(hashtext('troupe.reap'), v_cluster << 5 | v_one.pid % 32);
        v_step := troupe.reap_entries(v_one, p_limit - o_removed, v_room);
        o_removed := o_removed + v_step.o_removed;
        v_room := v_room - v_step.o_bytes;
        v_all := array_append(v_all, v_one);
        v_next := array_append(v_next, v_step.o_next);
        EXIT WHEN v_step.o_next IS NOT NULL;
    END LOOP;
    PERFORM troupe.reap_record(v_all[i], v_next[i]) FROM generate_subscripts(v_all, 1) i;
    o_more := EXISTS (SELECT FROM troupe.collection
                      WHERE garbage AND cluster_id = v_cluster AND (NOT p_for_purge OR pid = p_pid AND kind IS NULL));
END $$;
