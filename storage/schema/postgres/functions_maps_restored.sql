-- Compares restored entities with their table rows: storage/conflicts.h. The entry points are restored_copy, before a
-- save; restored_check, before `out`; and recover_maps.

-- Returns whether each trigger function of a map still has a trigger. Dropping the schema `troupe` drops the triggers,
-- and a dump of that schema does not contain them.
CREATE OR REPLACE FUNCTION troupe.map_has_triggers(p_map int) RETURNS boolean
LANGUAGE sql STABLE AS $$
    SELECT NOT EXISTS (
        SELECT FROM pg_proc f WHERE f.pronamespace = 'troupe'::regnamespace AND f.proname ~ ('^map_row_' || p_map || '_[0-9]+$')
          AND NOT EXISTS (SELECT FROM pg_trigger t WHERE t.tgfoid = f.oid AND t.tgenabled IN ('O', 'A')))
$$;

-- Returns whether a list or dictionary has more entries in the rows than in the state.
CREATE OR REPLACE FUNCTION troupe.rows_have_more(p_rows jsonb, p_state jsonb) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
    SELECT EXISTS (SELECT FROM jsonb_each(jsonb_strip_nulls(p_rows)) r WHERE
        CASE jsonb_typeof(r.value) || ' ' || jsonb_typeof(p_state -> r.key)
            WHEN 'array array' THEN jsonb_array_length(r.value) > jsonb_array_length(p_state -> r.key)
            WHEN 'object object' THEN (SELECT count(*) FROM jsonb_object_keys(r.value))
                                      > (SELECT count(*) FROM jsonb_object_keys(p_state -> r.key)) END)
$$;

-- The store_oid of an entity that awaits a comparison after a migration that kept the triggers. Restoring a dump
-- changes the table's OID, and so invalidates this mark.
CREATE OR REPLACE FUNCTION troupe.migrated_mark(p_keeper_table oid) RETURNS oid
LANGUAGE sql IMMUTABLE AS $$
    SELECT (~ p_keeper_table::int)::oid
$$;

-- Returns the fields whose extra rows are known to be pruned entries. After a restore or without triggers, such rows
-- may be newer than the state, and a later entry with the same key would overwrite them.
CREATE OR REPLACE FUNCTION troupe.known_pruned(p_map troupe.map, p_id bytea) RETURNS text[]
LANGUAGE sql STABLE AS $$
    SELECT CASE WHEN p_map.pruned <> '{}' AND p_map.definitions_revision = p_map.revision AND EXISTS (
        SELECT FROM troupe.keeper WHERE (cluster_id, kind, id) = (p_map.cluster_id, p_map.kind, p_id)
           AND store_oid = troupe.migrated_mark(tableoid)) THEN p_map.pruned ELSE '{}' END
$$;

-- Runs `out` in a subtransaction that is rolled back. o_differ has for each entity whether its rows differ from the
-- state, or NULL if the comparison failed for the reason o_why.
CREATE OR REPLACE FUNCTION troupe.rows_differ(
    p_map troupe.map, p_ids bytea[], p_deleted boolean[], p_json bytea[], OUT o_differ boolean[], OUT o_why text)
LANGUAGE plpgsql SET enable_seqscan = on AS $$
DECLARE
    v_n int := cardinality(p_ids);
    v_before text[];
    v_code text;
BEGIN
    BEGIN
        PERFORM set_config('troupe.comparing', 'on', true);  -- lets `out` run although triggers are missing
        PERFORM troupe.map_require_schema(p_map.cluster_id, p_map.kind);  -- errors of an outdated map prove nothing
        v_before := troupe.rows_json(p_map.id, p_ids);
        SELECT t.o_code, t.o_why INTO v_code, o_why FROM troupe.out_try(
            p_map.cluster_id, ARRAY[p_map.kind], ARRAY(SELECT generate_series(1, v_n)), 100,
            array_fill(p_map.kind, ARRAY[v_n]), p_ids, array_fill(1::bigint, ARRAY[v_n]), p_deleted, p_json, true) t;
        IF v_code IS NULL THEN
            o_differ := ARRAY(
                SELECT CASE WHEN k.before = '' OR k.after = '' THEN k.before <> k.after
                            WHEN k.before::jsonb <> k.after::jsonb THEN true
                            WHEN k.deleted THEN false
                            ELSE troupe.rows_have_more(k.before::jsonb - troupe.known_pruned(p_map, k.id),
                                                       convert_from(k.json, 'UTF8')::jsonb) END
                FROM unnest(p_ids, v_before, troupe.rows_json(p_map.id, p_ids), p_deleted, p_json)
                    k (id, before, after, deleted, json));
        END IF;
        RAISE SQLSTATE 'TM0RB';
    EXCEPTION
        WHEN SQLSTATE 'TM0RB' THEN
            NULL;
        WHEN OTHERS OR query_canceled THEN
            v_code := SQLSTATE;
            o_why := SQLERRM;
    END;
    IF v_code IS NULL THEN
        RETURN;
    ELSIF v_code !~ '^(21|22|23|P0|TM1)' THEN  -- the error is not caused by an entity's values
        o_differ := array_fill(NULL::boolean, ARRAY[v_n]);
    ELSIF v_n = 1 THEN
        o_differ := ARRAY[NOT p_deleted[1] OR v_before[1] IS DISTINCT FROM ''];
    ELSE
        SELECT a.o_differ || b.o_differ INTO o_differ
        FROM troupe.rows_differ(p_map, p_ids[:v_n / 2], p_deleted[:v_n / 2], p_json[:v_n / 2]) a,
             troupe.rows_differ(p_map, p_ids[v_n / 2 + 1:], p_deleted[v_n / 2 + 1:], p_json[v_n / 2 + 1:]) b;
    END IF;
END $$;

-- Copies the states of restored entities, before a save replaces them.
CREATE OR REPLACE FUNCTION troupe.restored_copy(p_cluster_id int, p_pids int[], p_kinds text[], p_ids bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    v_restored int[] := (troupe.keepers_in_doubt(p_cluster_id, ARRAY(
        SELECT kind FROM troupe.map WHERE cluster_id = p_cluster_id AND reads AND writes), p_kinds, p_ids)).o_restored;
BEGIN
    IF v_restored IS NOT NULL THEN
        INSERT INTO troupe.restored
        SELECT e.* FROM unnest(v_restored) i CROSS JOIN LATERAL (
            SELECT cluster_id, kind, id, epoch, version, deleted, state, dedup FROM troupe.entity
            WHERE (cluster_id, pid, kind, id) = (p_cluster_id, p_pids[i], p_kinds[i], p_ids[i]) OFFSET 0) e
        ORDER BY e.kind, e.id ON CONFLICT DO NOTHING;
    END IF;
END $$;

-- While a migration holds a map, treats the entities of a save as restored, so that the states last written to their
-- rows are kept for a comparison. `map use` marks the other entities, and those whose keeper is locked now.
CREATE OR REPLACE FUNCTION troupe.migrated_copy(p_cluster_id int, p_pids int[], p_kinds text[], p_ids bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    v_kind text;
BEGIN
    FOR v_kind IN SELECT kind FROM troupe.map
                  WHERE cluster_id = p_cluster_id AND kind = ANY (p_kinds) AND reads AND writes AND noted ORDER BY kind LOOP
        CONTINUE WHEN troupe.map_hold_reason(p_cluster_id, v_kind) IS NULL;
        WITH copied AS (
            INSERT INTO troupe.restored
            SELECT e.* FROM unnest(array_positions(p_kinds, v_kind)) i CROSS JOIN LATERAL (
                SELECT cluster_id, kind, id, epoch, version, deleted, state, dedup FROM troupe.entity
                WHERE (cluster_id, pid, kind, id) = (p_cluster_id, p_pids[i], v_kind, p_ids[i]) OFFSET 0) e
            WHERE troupe.keeper_of(p_cluster_id, v_kind, e.id) = 'troupe' AND NOT EXISTS (
                SELECT FROM troupe.behind b
                WHERE (b.cluster_id, b.pid, b.kind, b.id) = (p_cluster_id, p_pids[i], v_kind, e.id) OFFSET 0)
            ORDER BY e.id ON CONFLICT DO NOTHING RETURNING id)
        UPDATE troupe.keeper SET store_oid = CASE WHEN store_oid = tableoid AND NOT EXISTS (
            SELECT FROM troupe.map_schema_changes(p_cluster_id, v_kind) WHERE o_new_type IS NULL)
            THEN troupe.migrated_mark(tableoid) ELSE 0 END
        WHERE ctid = ANY (ARRAY(
            SELECT (SELECT k.ctid FROM troupe.keeper k WHERE (k.cluster_id, k.kind, k.id) = (p_cluster_id, v_kind, c.id)
                    FOR NO KEY UPDATE SKIP LOCKED) FROM copied c));
    END LOOP;
END $$;

-- Acts on one comparison: records a conflict, releases the entity, or with p_why postpones the decision.
CREATE OR REPLACE FUNCTION troupe.restored_decide(
    p_cluster_id int, p_pid int, p_kind text, p_id bytea, p_json bytea, p_differs boolean, p_why text) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF p_differs THEN
        SELECT coalesce(later_json, p_json) INTO p_json FROM troupe.restored
        WHERE (cluster_id, kind, id) = (p_cluster_id, p_kind, p_id);
        PERFORM troupe.conflict_record(p_cluster_id, p_pid, p_kind, p_id, p_json, 'restore');
    ELSIF p_why IS NULL THEN
        UPDATE troupe.keeper SET store_oid = DEFAULT WHERE (cluster_id, kind, id) = (p_cluster_id, p_kind, p_id);
        DELETE FROM troupe.restored WHERE (cluster_id, kind, id) = (p_cluster_id, p_kind, p_id);
    ELSE
        UPDATE troupe.behind
        SET tries = tries + 1, refused_at = coalesce(refused_at, now()), why = left('held for a comparison: ' || p_why, 400),
            due_at = clock_timestamp() + least(300, 1 << least(tries, 9)) * interval '1 s'
        WHERE (cluster_id, pid, kind, id) = (p_cluster_id, p_pid, p_kind, p_id);
    END IF;
END $$;

-- Compares those of p_group for which the caller passes the restored version, for up to 200 ms. An entity whose rows
-- have been refused is compared alone, in case it is slow. p_json is NULL for a state that the node cannot convert.
CREATE OR REPLACE FUNCTION troupe.restored_check(
    p_cluster_id int, p_group int[], p_current int[], p_compares boolean, p_pids int[], p_kinds text[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[], p_deleted boolean[], p_json bytea[], OUT o_conflicts int[], OUT o_held int[])
LANGUAGE plpgsql STRICT SET enable_seqscan = off AS $$
DECLARE
    v_until timestamptz := clock_timestamp() + interval '200 ms';
    g record;
    v_map troupe.map;
    v_differ boolean[];
    v_why text;
    v_unguarded text;
    v_place int;
BEGIN
    PERFORM troupe.restored_copy(p_cluster_id, p_pids, p_kinds, p_ids);
    FOR g IN
        SELECT k.kind, array_agg(k.ord::int) AS ords, array_agg(k.id) AS ids, array_agg(k.deleted) AS deleted,
               array_agg(k.json) AS json
        FROM unnest(p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_json)
            WITH ORDINALITY k (pid, kind, id, epoch, version, deleted, json, ord)
        CROSS JOIN LATERAL (SELECT coalesce(max(b.tries), 0) AS tries FROM troupe.behind b
                            WHERE (b.cluster_id, b.pid, b.kind, b.id) = (p_cluster_id, k.pid, k.kind, k.id)) n
        WHERE p_compares AND (k.ord IN (SELECT unnest(p_group))) IS TRUE
          AND EXISTS (SELECT FROM troupe.restored r WHERE (r.cluster_id, r.kind, r.id, r.epoch, r.version)
                      = (p_cluster_id, k.kind, k.id, k.epoch, k.version) FOR UPDATE SKIP LOCKED)
          AND EXISTS (SELECT FROM troupe.entity e WHERE (e.cluster_id, e.pid, e.kind, e.id)
                      = (p_cluster_id, k.pid, k.kind, k.id) FOR NO KEY UPDATE SKIP LOCKED)
        GROUP BY k.kind, CASE WHEN k.json IS NULL OR n.tries > 0 THEN -k.ord ELSE k.ord / 100 END
        ORDER BY min(n.tries)  -- otherwise retries could use up the time of every call
    LOOP
        SELECT * INTO v_map FROM troupe.map WHERE cluster_id = p_cluster_id AND kind = g.kind;
        IF g.json[1] IS NOT NULL THEN
            SELECT * INTO v_differ, v_why FROM troupe.rows_differ(v_map, g.ids, g.deleted, g.json);
        ELSE  -- once the entity has changed, no later attempt can upgrade the restored state
            v_differ := ARRAY[nullif(g.ords[1] <> ALL (p_current), false)];
            v_why := 'its owner cannot convert the state to JSON';
        END IF;
        v_unguarded := CASE WHEN NOT troupe.map_has_triggers(v_map.id)
                            THEN 'the map''s triggers are missing; run `troupe map use FILE`'
                            ELSE troupe.map_hold_reason(p_cluster_id, g.kind) END;
        PERFORM troupe.restored_decide(p_cluster_id, p_pids[k.ord], g.kind, k.id, k.json, k.differs,
                                       CASE WHEN k.differs IS NULL THEN v_why ELSE v_unguarded END)
        FROM unnest(g.ords, g.ids, g.json, v_differ) k (ord, id, json, differs);
        o_conflicts := o_conflicts || ARRAY(SELECT g.ords[i] FROM unnest(array_positions(v_differ, true)) i);
        EXIT WHEN clock_timestamp() > v_until;
    END LOOP;
    FOR v_place IN SELECT unnest(p_group) INTERSECT SELECT unnest(p_current) LOOP
        UPDATE troupe.restored SET later_json = p_json[v_place]
        WHERE (cluster_id, kind, id) = (p_cluster_id, p_kinds[v_place], p_ids[v_place]);
        IF FOUND THEN
            o_held := o_held || v_place;
        END IF;
    END LOOP;
END $$;

-- Compares the taken entities of one map whose states are stored as JSON. Entities that differ or cannot be compared
-- here are recorded as behind, so that their owners compare them. Returns a line of maintenance_db.compare.
CREATE OR REPLACE FUNCTION troupe.recover_map(p_map troupe.map) RETURNS text
LANGUAGE plpgsql SET jit = off AS $$
DECLARE
    g record;
    v_guarded boolean := troupe.map_has_triggers(p_map.id);
    v_differ boolean[];
    v_all bigint := 0;
    v_same bigint := 0;
    v_different bigint := 0;
    v_first bytea;
BEGIN
    UPDATE troupe.keeper SET store_oid = 0
    WHERE (cluster_id, kind) = (p_map.cluster_id, p_map.kind) AND store_oid = troupe.migrated_mark(tableoid);
    FOR g IN
        SELECT e.is_json, array_agg(e.pid) AS pids, array_agg(e.id) AS ids, array_agg(e.deleted) AS deleted,
               array_agg(e.state) FILTER (WHERE e.is_json) AS states
        FROM (SELECT q.*, (q.deleted OR substring(q.state FOR 1) = '{') AND q.id NOT IN (
                         SELECT id FROM troupe.restored WHERE cluster_id = p_map.cluster_id AND kind = p_map.kind) AS is_json,
                     sum(length(q.state) + 20000) OVER (ROWS UNBOUNDED PRECEDING) / 4000000 AS page  -- 200 states or 4 MB
              FROM troupe.entity q WHERE q.cluster_id = p_map.cluster_id AND q.kind = p_map.kind
                AND troupe.keeper_of(q.cluster_id, q.kind, q.id) = 'troupe') e
        GROUP BY e.page, e.is_json
    LOOP
        v_differ := CASE WHEN g.is_json THEN (troupe.rows_differ(p_map, g.ids, g.deleted, g.states)).o_differ ELSE '{}' END;
        v_all := v_all + cardinality(g.ids);
        v_same := v_same + cardinality(array_positions(v_differ, false));
        v_different := v_different + cardinality(array_positions(v_differ, true));
        v_first := coalesce(v_first, g.ids[array_position(v_differ, true)]);
        FOR i IN 1 .. cardinality(g.ids) LOOP
            UPDATE troupe.keeper SET store_oid = CASE WHEN v_guarded AND NOT v_differ[i] THEN tableoid ELSE 0 END
            WHERE (cluster_id, kind, id) = (p_map.cluster_id, p_map.kind, g.ids[i]);
        END LOOP;
        INSERT INTO troupe.behind (cluster_id, pid, kind, id)
        SELECT p_map.cluster_id, k.pid, p_map.kind, k.id FROM unnest(g.pids, g.ids, v_differ) k (pid, id, differs)
        WHERE NOT v_guarded OR k.differs IS NOT FALSE;
    END LOOP;
    RETURN format('%s %s %s %s %s %s', p_map.kind, v_guarded::int, v_all, v_same, v_different,
                  replace(encode(v_first, 'escape'), chr(10), ' ')) || chr(10);
END $$;

CREATE OR REPLACE FUNCTION troupe.recover_maps(p_cluster_id int) RETURNS text
LANGUAGE sql AS $$
    UPDATE troupe.keeper SET store_oid = DEFAULT WHERE cluster_id = p_cluster_id AND keeper = 'troupe' AND store_oid <> tableoid
      AND kind IN (SELECT kind FROM troupe.map WHERE cluster_id = p_cluster_id AND NOT writes);
    SELECT string_agg(CASE WHEN m.writes THEN troupe.recover_map(m)
                           ELSE format('%s %s 0 0 0 ', m.kind, troupe.map_has_triggers(m.id)::int) || chr(10) END, '' ORDER BY m.kind)
    FROM troupe.map m WHERE m.cluster_id = p_cluster_id AND m.reads
$$;
