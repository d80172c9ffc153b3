-- The checks that `verify` of KEEPER asks for (storage/store_tables.h). Arrays and `ends` are as in
-- functions_maps_keeper.sql. The keepers are locked, so the application cannot change these entities' rows.

-- The entries of `-- rows:` in a map's file. The caller has set the map's search path.
CREATE OR REPLACE FUNCTION troupe.verify_tables(
    p_source text, OUT o_tables regclass[], OUT o_aliases text[], OUT o_ids text[])
LANGUAGE plpgsql STABLE SET standard_conforming_strings = on SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_name constant text := '(?:(?:"[^"]*")+|[^[:space:]".:]+)';
BEGIN
    SELECT array_agg(to_regclass(p[1])), array_agg(p[2]), array_agg(p[3]) INTO o_tables, o_aliases, o_ids
    FROM unnest(string_to_array(p_source, chr(10))) line,
         regexp_matches(substr(line, strpos(line, ':') + 1), '(?:--.*|/[*][^*]*[*]/|''[^'']*''|"[^"]*"|[^;''"])+', 'g') entry,
         regexp_match(entry[1], format('(?i)^[[:space:]]*(%1$s(?:[[:space:]]*[.][[:space:]]*%1$s)*)' ||
                                       '[[:space:]]+(?:as[[:space:]]+)?(%1$s)[[:space:]]*:(.*)$', v_name)) p
    WHERE strpos(line, '--') > 0 AND line ~* '^[[:space:]]*--+[[:space:]]*rows[[:space:]]*:'
      AND to_regclass(p[1]) IS NOT NULL;
END $$;

-- For each table, a counter of the rows that this session has written to it and its partitions; NULL: not counted.
CREATE OR REPLACE FUNCTION troupe.verify_writes(p_tables regclass[]) RETURNS bigint[]
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN ARRAY(
        WITH RECURSIVE tree (oid, ord) AS (
            SELECT t::oid, ord FROM unnest(p_tables) WITH ORDINALITY u (t, ord)
            UNION ALL SELECT i.inhrelid, t.ord FROM tree t JOIN pg_inherits i ON i.inhparent = t.oid)
        SELECT sum(pg_stat_get_xact_tuples_inserted(oid) + pg_stat_get_xact_tuples_updated(oid)
                   + pg_stat_get_xact_tuples_deleted(oid))
        FROM tree WHERE current_setting('track_counts')::boolean GROUP BY ord ORDER BY ord);
END $$;

-- The columns that `out` may maintain: those that `in` does not name and the states have no field for.
CREATE OR REPLACE FUNCTION troupe.verify_exempt(p_map int, p_states jsonb[]) RETURNS text[]
LANGUAGE sql STABLE AS $$
    SELECT ARRAY(SELECT c FROM unnest(ARRAY['updated_at', 'lock_version']) c, pg_proc f
                 WHERE f.oid = to_regproc('troupe.map_in_' || p_map) AND strpos(lower(f.prosrc), c) = 0
                   AND strpos(array_to_string(p_states, ''), '"' || c || '":') = 0)
$$;

-- The rows of some entities in one table, as {id: [{column: text}, ...]}, sorted.
CREATE OR REPLACE FUNCTION troupe.verify_rows(
    p_table regclass, p_alias text, p_id text, p_ids text[], p_exempt text[]) RETURNS jsonb
LANGUAGE plpgsql SET TimeZone = 'UTC' SET DateStyle = 'ISO, YMD' SET extra_float_digits = 1 AS $$
DECLARE
    v_names text[];
    v_cells text;
    v_rows jsonb;
BEGIN
    SELECT array_agg(attname), string_agg(format('%s.%I::text COLLATE "C"', p_alias, attname), ', ') INTO v_names, v_cells
    FROM pg_attribute WHERE attrelid = p_table AND attnum > 0 AND NOT attisdropped
      AND attname <> ALL (p_exempt) AND has_column_privilege(p_table, attnum, 'SELECT');
    EXECUTE format(
        'SELECT jsonb_object_agg(id, rows) FROM (SELECT id, jsonb_agg(jsonb_object($1, cells) ORDER BY cells) AS rows'
        ' FROM (SELECT (%1$s)::text AS id, ARRAY[%2$s] AS cells FROM %3$s %4$s WHERE (%1$s) = ANY (%5$L)) r GROUP BY id) e',
        p_id || chr(10), v_cells, p_table, p_alias, p_ids) INTO v_rows USING v_names;
    RETURN coalesce(v_rows, '{}');
END $$;

-- Describes the difference between two lists of verify_rows. It has no values, because any caller may see it.
CREATE OR REPLACE FUNCTION troupe.verify_reason(p_table regclass, p_before jsonb, p_after jsonb) RETURNS text
LANGUAGE sql STABLE AS $$
    SELECT 'writing its state back would change ' || CASE
        WHEN jsonb_array_length(p_before) = jsonb_array_length(p_after) THEN (
            SELECT p_table || '.' || c.key FROM jsonb_array_elements(p_before) WITH ORDINALITY r (cells, ord), jsonb_each(r.cells) c
            WHERE c.value <> p_after -> (r.ord::int - 1) -> c.key LIMIT 1)
        ELSE 'the number of its rows in ' || p_table END
$$;

-- Runs `out` and rolls it back. Returns {id: reason} for the entities whose rows it has changed. Only tables that were
-- written are read, and usually there are none.
CREATE OR REPLACE FUNCTION troupe.verify_out(p_map troupe.map, p_ids text[], p_states jsonb[]) RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog AS $$
DECLARE
    t record;
    v_writes bigint[];
    v_writes_after bigint[];
    v_exempt text[];
    v_before jsonb;
    v_after jsonb[];
    v_reasons jsonb := '{}';
BEGIN
    PERFORM set_config('search_path', p_map.search_path, true);
    t := troupe.verify_tables(p_map.source);
    v_writes := troupe.verify_writes(t.o_tables);
    BEGIN
        SET CONSTRAINTS ALL DEFERRED;
        PERFORM set_config('troupe.writes', p_map.kind, true);
        EXECUTE format('SELECT troupe.map_out_%s($1, $2, ''{}'')', p_map.id) USING p_ids, p_states;
        SET CONSTRAINTS ALL IMMEDIATE;
        v_writes_after := troupe.verify_writes(t.o_tables);
        FOR i IN 1 .. coalesce(cardinality(t.o_tables), 0) LOOP
            CONTINUE WHEN v_writes[i] = v_writes_after[i];
            v_exempt := coalesce(v_exempt, troupe.verify_exempt(p_map.id, p_states));
            v_after[i] := troupe.verify_rows(t.o_tables[i], t.o_aliases[i], t.o_ids[i], p_ids, v_exempt);
        END LOOP;
        RAISE SQLSTATE 'TM0RB';
    EXCEPTION WHEN SQLSTATE 'TM0RB' THEN
        NULL;
    END;
    FOR i IN 1 .. coalesce(array_upper(v_after, 1), 0) LOOP
        CONTINUE WHEN v_after[i] IS NULL;
        v_before := troupe.verify_rows(t.o_tables[i], t.o_aliases[i], t.o_ids[i], p_ids, v_exempt);
        CONTINUE WHEN v_before = v_after[i];
        SELECT jsonb_object_agg(key, troupe.verify_reason(t.o_tables[i], b.value, a.value)) || v_reasons INTO v_reasons
        FROM jsonb_each(v_before) b FULL JOIN jsonb_each(v_after[i]) a USING (key) WHERE b.value IS DISTINCT FROM a.value;
    END LOOP;
    RETURN v_reasons;
END $$;

-- Ends the takes whose rows would not survive `out`. A group that fails is halved, for a limited time; the rest is busy.
CREATE OR REPLACE FUNCTION troupe.verify_take(
    INOUT p_ends int[], p_cluster_id int, p_kind text, p_ids bytea[], p_verify boolean[], p_json bytea[], OUT o_found text[])
LANGUAGE plpgsql AS $$
DECLARE
    v_until timestamptz := clock_timestamp() + interval '200 ms';
    v_map troupe.map := (SELECT m FROM troupe.map m WHERE m.cluster_id = p_cluster_id AND m.kind = p_kind);
    v_left int[] := ARRAY(SELECT k.ord FROM unnest(p_ends, p_verify) WITH ORDINALITY k (ended, verify, ord)
                          WHERE k.ended IS NULL AND k.verify);
    v_n int := cardinality(v_left);
    v_all int := v_n;
    v_reasons jsonb;
    v_at int;
BEGIN
    WHILE v_left <> '{}' AND (cardinality(v_left) = v_all OR clock_timestamp() < v_until) LOOP
        BEGIN
            SELECT troupe.verify_out(v_map, array_agg(convert_from(k.id, 'UTF8')),
                                     array_agg(convert_from(k.json, 'UTF8')::jsonb))
            INTO v_reasons FROM unnest(p_ids, p_json) WITH ORDINALITY k (id, json, ord)
            WHERE (k.ord IN (SELECT unnest(v_left[:v_n]))) IS TRUE;
            FOREACH v_at IN ARRAY CASE v_reasons WHEN '{}' THEN '{}' ELSE v_left[:v_n] END LOOP
                o_found[v_at] := v_reasons ->> convert_from(p_ids[v_at], 'UTF8');
                p_ends[v_at] := CASE WHEN o_found[v_at] IS NOT NULL THEN 5 END;
            END LOOP;
        EXCEPTION WHEN OTHERS OR assert_failure THEN
            IF v_n > 1 THEN
                v_n := v_n / 2;
                CONTINUE;
            END IF;
            p_ends[v_left[1]] := CASE WHEN SQLSTATE = '55P03' OR left(SQLSTATE, 2) IN ('40', '53') THEN 1 ELSE 5 END;
            o_found[v_left[1]] := 'its state cannot be written back: '
                || (troupe.map_error(p_cluster_id, p_kind, SQLSTATE, SQLERRM, '', '', NULL)).o_why;
        END;
        v_left := v_left[v_n + 1:];
        v_n := least(v_n * 2, cardinality(v_left));
    END LOOP;
    FOREACH v_at IN ARRAY v_left LOOP
        p_ends[v_at] := 1;
    END LOOP;
END $$;

-- Ends the give-backs for which `in` does not yield p_was, and returns what it yields.
CREATE OR REPLACE FUNCTION troupe.verify_give_back(
    INOUT p_ends int[], p_cluster_id int, p_kind text, p_ids bytea[], p_verify boolean[], p_was bytea[], OUT o_found text[])
LANGUAGE plpgsql AS $$
DECLARE
    v_ids text[] := ARRAY(
        SELECT CASE WHEN k.ended IS NULL AND k.verify AND position(decode('00', 'hex') IN k.id) = 0
                    THEN convert_from(k.id, 'UTF8') END FROM unnest(p_ends, p_verify, p_ids) k (ended, verify, id));
    v_rows jsonb;
BEGIN
    EXECUTE format('SELECT jsonb_object_agg(id, state) FROM troupe.map_in_%s(array_remove($1, NULL))',
                   (SELECT m.id FROM troupe.map m WHERE m.cluster_id = p_cluster_id AND m.kind = p_kind))
    INTO v_rows USING v_ids;
    FOR i IN 1 .. cardinality(p_ends) LOOP
        CONTINUE WHEN p_ends[i] IS NOT NULL OR NOT p_verify[i]
                   OR convert_to(coalesce(v_rows ->> v_ids[i], ''), 'UTF8') = p_was[i];
        p_ends[i] := 5;
        o_found[i] := v_rows ->> v_ids[i];
    END LOOP;
EXCEPTION
    WHEN lock_not_available OR transaction_rollback OR insufficient_resources THEN
        RAISE;
    WHEN OTHERS THEN
        RAISE EXCEPTION USING ERRCODE = 'TM001', MESSAGE = 'the map''s `in` fails: ' || (
            troupe.map_error(p_cluster_id, p_kind, SQLSTATE, SQLERRM, '', '', NULL)).o_why;
END $$;
