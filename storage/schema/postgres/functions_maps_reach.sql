-- Runs a map's `out` so that the triggers of tools/map/install/triggers.c know which entities are being saved.
-- A write is *indirect* if one of the application's triggers or cascades makes it. These settings last until the end
-- of the transaction:
--
--   troupe.writes     the kind
--   troupe.saving     the number of buckets; '' outside of a save
--   troupe.saving_N   the ids in bucket N, in hex between commas. Buckets keep the search per row short
--   troupe.reached    set by the triggers: a table in which an indirect write has changed a row of one of these ids

CREATE OR REPLACE FUNCTION troupe.reach_exempt(p_ids text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    v_buckets int := cardinality(p_ids) / 64 + 1;
BEGIN
    PERFORM set_config('troupe.saving', v_buckets::text, true), set_config('troupe.reached', '', true);
    PERFORM set_config('troupe.saving_' || b.n, concat(',', string_agg(b.id, ','), ','), true)
    FROM (SELECT abs(hashtext(id) % v_buckets), encode(convert_to(id, 'UTF8'), 'hex') FROM unnest(p_ids) id
          UNION ALL SELECT generate_series(0, v_buckets - 1), NULL) b (n, id) GROUP BY b.n;
END $$;

-- Fails if an indirect write has left a value in one entity's rows that its next save would overwrite. Repeats `out`
-- twice and rolls that back. A field that changes both times, such as a version counter, does not come from the state.
CREATE OR REPLACE FUNCTION troupe.reach_verify(p_map int, p_id text, p_state jsonb) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    v_table text := current_setting('troupe.reached');
    v_read jsonb;
    v_reads jsonb[];
    v_field text;
BEGIN
    IF v_table = '' OR p_id IS NULL THEN
        RETURN;
    END IF;
    BEGIN
        SET CONSTRAINTS ALL DEFERRED;
        FOR i IN 1 .. 3 LOOP
            EXECUTE format('SELECT state::jsonb FROM troupe.map_in_%s($1)', p_map) INTO v_read USING ARRAY[p_id];
            v_reads[i] := coalesce(v_read, '{}');
            EXIT WHEN i = 3 OR v_reads[2] = v_reads[1];
            EXECUTE format('SELECT troupe.map_out_%s($1, $2, ''{}'')', p_map) USING ARRAY[p_id], ARRAY[p_state];
        END LOOP;
        RAISE SQLSTATE 'TM109';
    EXCEPTION WHEN SQLSTATE 'TM109' THEN
        SELECT min(f.key) INTO v_field FROM jsonb_each(v_reads[2]) f
        WHERE f.value IS DISTINCT FROM v_reads[1] -> f.key AND f.value = v_reads[3] -> f.key;
    END;
    IF v_field IS NOT NULL THEN
        RAISE EXCEPTION USING ERRCODE = 'TM100', MESSAGE = format(
            'a trigger or cascade changes the field %s, and the next save would overwrite it: '
            'compute the same value in the kind, or remove the column from `out`', v_field),
            SCHEMA = (parse_ident(v_table))[1], TABLE = (parse_ident(v_table))[2];
    END IF;
END $$;

-- Runs `out`. If an indirect write reaches one of several entities, any of them may have caused it. Then the entities
-- are written one at a time, so that the outcome does not depend on which of them share a commit.
CREATE OR REPLACE FUNCTION troupe.out_run(p_map int, p_ids text[], p_states jsonb[], p_gone text[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    v_out text := format('SELECT troupe.map_out_%s($1, $2, $3)', p_map);
BEGIN
    PERFORM troupe.reach_exempt(p_ids || p_gone);
    IF cardinality(p_ids) + cardinality(p_gone) <= 1 THEN
        EXECUTE v_out USING p_ids, p_states, p_gone;
        PERFORM troupe.reach_verify(p_map, p_ids[1], p_states[1]);
        RETURN;
    END IF;
    BEGIN
        EXECUTE v_out USING p_ids, p_states, p_gone;
        IF current_setting('troupe.reached') <> '' THEN
            RAISE SQLSTATE 'TM109';
        END IF;
    EXCEPTION WHEN SQLSTATE 'TM109' THEN
        PERFORM troupe.out_run(p_map, ARRAY[e.id], ARRAY[e.state], '{}') FROM unnest(p_ids, p_states) e (id, state);
        PERFORM troupe.out_run(p_map, '{}', '{}', ARRAY[id]) FROM unnest(p_gone) id;
    END;
END $$;

-- Checks deferred constraints and fires deferred triggers, after all maps of an attempt. The other arguments are
-- those of the last out_run. An entity is exempt only if it is alone; out_search splits a group that fails.
CREATE OR REPLACE FUNCTION troupe.out_finish(
    p_alone boolean, p_map int, p_ids text[], p_states jsonb[], p_gone text[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    PERFORM troupe.reach_exempt(coalesce(CASE WHEN p_alone THEN p_ids || p_gone END, '{}'));
    SET CONSTRAINTS ALL IMMEDIATE;
    PERFORM troupe.reach_verify(p_map, p_ids[1], p_states[1]);
    PERFORM set_config('troupe.saving', '', true);
END $$;

-- Announces a take, so that SERIALIZABLE writers stop locking the gate for a minute: see triggers.c.
CREATE OR REPLACE FUNCTION troupe.gate_announce(p_cluster_id int, p_kind text) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    UPDATE troupe.map SET taking_until = now() + interval '1 min' WHERE id = (
        SELECT id FROM troupe.map WHERE cluster_id = p_cluster_id AND kind = p_kind
        AND taking_until < now() + interval '30 s' FOR NO KEY UPDATE SKIP LOCKED);
END $$;
