-- Writes index rows and states: storage/store_indexes.h. The lock on an entity's row also protects its index rows.
-- The settings and ctid serve as in save_rows.

-- Returns whether this transaction, or one of its subtransactions, has written a visible row: any other writer has
-- committed. The shifts widen xmin to the nearest 64-bit id. The time rules out old rows, whose xmin may have wrapped.
CREATE OR REPLACE FUNCTION troupe.is_own_write(p_xmin xid, p_saved_at timestamptz, p_ours xid8) RETURNS boolean
LANGUAGE sql AS $$
    SELECT CASE WHEN p_saved_at <> now() THEN false WHEN p_xmin = p_ours::xid THEN true ELSE pg_xact_status(
        (p_ours::text::bigint + ((p_xmin::text::bigint - p_ours::text::bigint) << 32 >> 32))::text::xid8) = 'in progress' END
$$;

-- Makes the index rows of the entities r_* equal to w_*, if this transaction has written their rows at r_versions.
-- r_places and w_places are the entities' positions in the request. With p_around, raises TM200 for locked index rows,
-- as save_entries does.
CREATE OR REPLACE FUNCTION troupe.save_index(
    p_cluster text, p_around boolean, r_places int[], r_pids int[], r_kinds text[], r_ids bytea[], r_versions bigint[],
    w_places int[], w_numbers bigint[], w_tags int[], w_keys bytea[], w_values bytea[]) RETURNS void
LANGUAGE plpgsql
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_hashjoin = on SET enable_nestloop = on
SET enable_indexscan = on SET enable_tidscan = on SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_ours xid8 := pg_current_xact_id_if_assigned();
    v_written boolean[];
    v_locked text;
BEGIN
    -- A rescue comes here even in a cluster without indexes.
    IF w_places = '{}' THEN
        IF NOT EXISTS (SELECT FROM troupe.index_row WHERE cluster_id = v_cluster) THEN
            RETURN;
        END IF;
    END IF;
    v_written := ARRAY(
        SELECT (SELECT e.version = r.version AND troupe.is_own_write(e.xmin, e.saved_at, v_ours) FROM troupe.entity e
                WHERE (e.cluster_id, e.pid, e.kind, e.id) = (v_cluster, r.pid, r.kind, r.id)) IS TRUE
        FROM (SELECT unnest(r_pids), unnest(r_kinds), unnest(r_ids), unnest(r_versions)) r (pid, kind, id, version));
    IF p_around THEN
        SELECT string_agg(DISTINCT r.place || ' ' || troupe.row_holder(t.by), chr(10)) INTO v_locked
        FROM unnest(v_written, r_places, r_pids, r_kinds, r_ids) r (written, place, pid, kind, id) CROSS JOIN LATERAL (
            SELECT q.ctid, q.tableoid, q.xmax FROM troupe.index_row q
            WHERE r.written AND (q.cluster_id, q.pid, q.kind, q.id) = (v_cluster, r.pid, r.kind, r.id) OFFSET 0) t (at, heap, by)
        WHERE NOT EXISTS (SELECT FROM troupe.index_row WHERE ctid = t.at AND tableoid = t.heap FOR UPDATE SKIP LOCKED);
        IF v_locked IS NOT NULL THEN
            RAISE 'some index rows are locked; the node repeats the request without their entities'
            USING ERRCODE = 'TM200', DETAIL = v_locked;
        END IF;
    END IF;
    -- Full joins cannot become nested loops, which would compare all rows with all.
    WITH r AS MATERIALIZED (
        SELECT * FROM (SELECT unnest(v_written), unnest(r_places), unnest(r_pids), unnest(r_kinds), unnest(r_ids))
                      u (written, place, pid, kind, id) WHERE written),
    had AS (
        SELECT r.place, t.* FROM r CROSS JOIN LATERAL (
            SELECT q.ctid AS at, q.tableoid AS heap, q.number, q.key, q.tag, q.value FROM troupe.index_row q
            WHERE (q.cluster_id, q.pid, q.kind, q.id) = (v_cluster, r.pid, r.kind, r.id) OFFSET 0) t),
    wanted AS (
        SELECT * FROM (
            SELECT * FROM (SELECT unnest(w_places), unnest(w_numbers), unnest(w_tags), unnest(w_keys), unnest(w_values))
                          w (place, number, tag, key, value) FULL JOIN r USING (place) OFFSET 0) j
        WHERE written AND key IS NOT NULL),
    d AS MATERIALIZED (
        SELECT pid, kind, id, number, key, coalesce(wanted.tag, had.tag) AS tag, at, heap, wanted.value
        FROM had FULL JOIN wanted USING (place, number, key) WHERE had.value IS DISTINCT FROM wanted.value),
    removed AS (DELETE FROM troupe.index_row q USING d WHERE d.value IS NULL AND q.ctid = d.at AND q.tableoid = d.heap),
    altered AS (UPDATE troupe.index_row q SET value = d.value FROM d
                WHERE d.value IS NOT NULL AND q.ctid = d.at AND q.tableoid = d.heap),
    added AS (INSERT INTO troupe.index_row (cluster_id, pid, number, tag, kind, id, key, value)
              SELECT v_cluster, pid, number, tag, kind, id, key, value FROM d WHERE at IS NULL)
    INSERT INTO troupe.index_change (cluster_id, tags) SELECT v_cluster, array_agg(DISTINCT tag) FROM d HAVING count(*) > 0;
END $$;

-- Keeps the arguments in a cursor: `MOVE troupe_save_index` calls save_index with them.
CREATE OR REPLACE FUNCTION troupe.save_index_later(
    text, boolean, int[], int[], text[], bytea[], bigint[], int[], bigint[], int[], bytea[], bytea[]) RETURNS void
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_cursor refcursor := 'troupe_save_index';
BEGIN
    OPEN v_cursor NO SCROLL FOR SELECT troupe.save_index($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12);
END $$;

-- Deletes an entity's index rows, and logs their tags.
CREATE OR REPLACE FUNCTION troupe.index_rows_drop(p_cluster_id int, p_pid int, p_kind text, p_id bytea) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan SET jit = off AS $$
BEGIN
    WITH removed AS (
        DELETE FROM troupe.index_row WHERE (cluster_id, pid, kind, id) = (p_cluster_id, p_pid, p_kind, p_id) RETURNING tag)
    INSERT INTO troupe.index_change (cluster_id, tags)
    SELECT p_cluster_id, array_agg(DISTINCT tag) FROM removed HAVING count(*) > 0;
END $$;

-- The changes of a KINDS. Actions: 0 build, 1 refresh, 2 remove.
CREATE OR REPLACE FUNCTION troupe.index_states_change(
    p_cluster_id int, p_partitions int, p_numbers bigint[], p_actions int[], p_builds int[], p_tags int[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    FOR i IN 1 .. cardinality(p_numbers) LOOP
        IF p_actions[i] = 2 THEN
            DELETE FROM troupe.index_state WHERE cluster_id = p_cluster_id AND number = p_numbers[i];
        ELSE
            INSERT INTO troupe.index_state AS s (cluster_id, number, build, complete, pending)
            VALUES (p_cluster_id, p_numbers[i], p_builds[i], false, decode(repeat('ff', p_partitions / 8), 'hex'))
            ON CONFLICT (cluster_id, number) DO UPDATE
            SET build = excluded.build, pending = excluded.pending, complete = s.complete AND p_actions[i] = 1;
        END IF;
    END LOOP;
    IF p_tags <> '{}' THEN
        INSERT INTO troupe.index_change (cluster_id, tags) VALUES (p_cluster_id, p_tags);
    END IF;
END $$;

-- INDEX_BUILT. The partitions need no lock: their entities were committed before this request, and stay so if the owner
-- changes now.
CREATE OR REPLACE FUNCTION troupe.index_built(
    p_cluster text, p_name text, p_generation bigint, p_number bigint, p_build int, p_tag int, p_pids int[],
    p_epochs bigint[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_pending bytea;
    v_pid int;
BEGIN
    SELECT pending INTO v_pending FROM troupe.index_state
    WHERE (cluster_id, number, build) = (v_cluster, p_number, p_build) AND pending <> '' FOR UPDATE;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    FOR v_pid IN
        SELECT b.pid FROM unnest(p_pids, p_epochs) b (pid, epoch)
        WHERE EXISTS (SELECT FROM troupe.partition q WHERE q.cluster_id = v_cluster AND q.pid = b.pid AND q.epoch = b.epoch
                      AND q.owner = p_name AND q.owner_generation = p_generation OFFSET 0)
    LOOP
        v_pending := set_bit(v_pending, v_pid, 0);
    END LOOP;
    IF btrim(v_pending, decode('00', 'hex')) = '' THEN
        v_pending := '';
        INSERT INTO troupe.index_change (cluster_id, tags) VALUES (v_cluster, ARRAY[p_tag]);
    END IF;
    UPDATE troupe.index_state SET pending = v_pending, complete = complete OR v_pending = ''
    WHERE cluster_id = v_cluster AND number = p_number;
END $$;
