-- Detects migrations of mapped tables. troupe.map.definitions is an array of [schema, table, column, type, attributes],
-- recorded by `troupe map use`. An entry with the column '' stands for the map's trigger on that table. Entries have
-- names instead of OIDs, so they survive a dump and restore.

-- Whether the map's row triggers are enabled on a table and on those that inherit from it. Partitions get their
-- triggers automatically.
CREATE OR REPLACE FUNCTION troupe.table_is_guarded(p_map int, p_table oid) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT bool_and(tgenabled IN ('O', 'A')) FROM pg_trigger WHERE tgrelid = p_table AND tgtype & 1 = 1
            AND starts_with(tgfoid::regproc::text, format('troupe.map_row_%s_', p_map))) IS TRUE
       AND ((SELECT relkind = 'p' FROM pg_class WHERE oid = p_table)
            OR true = ALL (SELECT troupe.table_is_guarded(p_map, inhrelid) FROM pg_inherits WHERE inhparent = p_table));
END $$;

-- The current entries for a table. Type names depend on the search path, which callers set to pg_catalog.
CREATE OR REPLACE FUNCTION troupe.table_definitions(p_map int, p_table oid)
RETURNS TABLE (o_column name, o_type text, o_attributes text)
LANGUAGE sql STABLE AS $$
    SELECT attname, format_type(atttypid, atttypmod), CASE WHEN attnotnull THEN ' not null' ELSE '' END
           || CASE attgenerated WHEN 's' THEN ' generated' WHEN 'v' THEN ' virtual' ELSE '' END
    FROM pg_attribute WHERE attrelid = p_table AND attnum > 0 AND NOT attisdropped
    UNION ALL
    SELECT ''::name, ''::text, ''::text WHERE troupe.table_is_guarded(p_map, p_table)
$$;

-- The entries for those columns of the tables whose names are among p_words. NULL selects all columns.
CREATE OR REPLACE FUNCTION troupe.map_definitions(p_map int, p_tables oid[], p_words text[]) RETURNS jsonb
LANGUAGE sql STABLE SET search_path = pg_catalog SET quote_all_identifiers = off AS $$
    SELECT coalesce(jsonb_agg(jsonb_build_array(n.nspname, c.relname, d.o_column, d.o_type, d.o_attributes)), '[]')
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, troupe.table_definitions(p_map, c.oid) d
    WHERE c.oid = ANY (p_tables) AND n.nspname <> 'troupe' AND c.relkind <> 'S'
      AND (p_words IS NULL OR d.o_column = '' OR d.o_column = ANY (p_words))
$$;

-- The recorded entries that no longer hold. o_new_type is NULL if the column or trigger is missing.
CREATE OR REPLACE FUNCTION troupe.map_schema_changes(p_cluster_id int, p_kind text)
RETURNS TABLE (o_change text, o_old_type text, o_new_type text)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog SET quote_all_identifiers = off SET jit = off
SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN QUERY
    SELECT CASE WHEN e->>2 = '' THEN format('a trigger on %I.%I or its descendants is missing or disabled',
                                            e->>0, e->>1)
                WHEN d.o_type IS NULL THEN format('column %I.%I.%I is missing', e->>0, e->>1, e->>2)
                ELSE format('column %I.%I.%I changed from %s%s to %s%s', e->>0, e->>1, e->>2, e->>3, e->>4,
                            d.o_type, d.o_attributes) END, e->>3, d.o_type
    FROM troupe.map m CROSS JOIN jsonb_array_elements(m.definitions) e
    LEFT JOIN LATERAL (
        SELECT t.* FROM pg_class c CROSS JOIN LATERAL (
            SELECT * FROM troupe.table_definitions(m.id, c.oid) WHERE o_column = (e->>2)::name OFFSET 0) t
        WHERE c.relname = (e->>1)::name AND c.relnamespace = to_regnamespace(quote_ident(e->>0)) OFFSET 0) d ON true
    WHERE m.cluster_id = p_cluster_id AND m.kind = p_kind AND m.definitions_revision = m.revision
      AND (d.o_type, d.o_attributes) IS DISTINCT FROM (e->>3, e->>4)
      AND (e->>2 <> '' OR current_setting('troupe.comparing', true) IS DISTINCT FROM 'on');  -- see rows_differ
END $$;

-- Why `out` and takes are held, or NULL. Call it after the map's statements: their locks keep ALTER TABLE out until
-- the commit, and this function's new snapshot sees any migration that they waited for.
CREATE OR REPLACE FUNCTION troupe.map_hold_reason(p_cluster_id int, p_kind text) RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN (SELECT o_change || '; update the map, then run troupe map use'
            FROM troupe.map_schema_changes(p_cluster_id, p_kind) LIMIT 1);
END $$;

CREATE OR REPLACE FUNCTION troupe.map_require_schema(p_cluster_id int, p_kind text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    v_change text := troupe.map_hold_reason(p_cluster_id, p_kind);
BEGIN
    IF v_change IS NOT NULL THEN
        RAISE EXCEPTION USING ERRCODE = 'TM001', MESSAGE = v_change;
    END IF;
END $$;

-- For maps that were installed before schema 19, records the tables and columns whose names are words of their statements.
WITH code AS (
    SELECT m.id, ARRAY(
        SELECT coalesce(w[1], lower(w[2]))
        FROM regexp_matches(m.source,
                            '--[^' || chr(10) || $re$]*|'[^']*'|"([^"]+)"|([[:alnum:]_$]+)$re$, 'g') w) AS words
    FROM troupe.map m WHERE m.definitions IS NULL)
UPDATE troupe.map m SET definitions_revision = m.revision, definitions = troupe.map_definitions(m.id, ARRAY(
    SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND c.relname = ANY (code.words)
      AND (n.nspname = ANY (code.words) OR quote_ident(n.nspname) = ANY (string_to_array(m.search_path, ', ')))),
    code.words)
FROM code WHERE code.id = m.id;
