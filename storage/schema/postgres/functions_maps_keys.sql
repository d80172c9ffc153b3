-- Keys for new list entries whose table has a serial or identity key. Drafted maps call these functions.
--
-- An entry without a key gets one from the table's sequence. The node copies the key into the state after the
-- commit (node/maps/entry_keys.h). Until a state with the key is written, the table entry_key remembers
-- the entry, so that a repeated or later write finds the same row. storage/sqlite/entry_keys.c does the same.

-- The entries of a list or dictionary. o_key is NULL for a new entry.
CREATE OR REPLACE FUNCTION troupe.list_entries(p_list jsonb, p_field text[])
RETURNS TABLE (o_place text, o_ordinal bigint, o_content text, o_key text)
LANGUAGE sql IMMUTABLE AS $$
    SELECT e.place, e.n, e.content, nullif(nullif(e.value #>> p_field, ''), '0') FROM (
        SELECT (a.n - 1)::text, a.n, a.value::text, a.value
        FROM jsonb_array_elements(CASE jsonb_typeof(p_list) WHEN 'array' THEN p_list END) WITH ORDINALITY a (value, n)
        UNION ALL SELECT o.key, o.n, o.key, o.value
        FROM jsonb_each(CASE jsonb_typeof(p_list) WHEN 'object' THEN p_list END) WITH ORDINALITY o (key, value, n)
    ) e (place, n, content, value)
$$;

-- A database failover can reset a sequence to a value below keys that a node's state already has.
CREATE OR REPLACE FUNCTION troupe.advance_sequence(p_sequence regclass, p_key numeric) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    v_steps numeric := (SELECT ceil((p_key - coalesce(pg_sequence_last_value(seqrelid), seqstart - seqincrement))
                                    / seqincrement)
                        FROM pg_sequence WHERE seqrelid = p_sequence AND seqincrement > 0 AND NOT seqcycle);
BEGIN
    IF v_steps BETWEEN 1 AND 100000 THEN  -- setval would race with the application's nextval
        PERFORM nextval(p_sequence) FROM generate_series(1, v_steps::int);
    END IF;
END $$;

-- Assigns a key to each new entry of the list at the path p_list. p_field is the path of the key in an entry, and
-- p_type its JSON type, 'number' or 'string'. Paths are JSON arrays. A NULL state forgets the entity's entries.
--
-- A new entry keeps the key of a remembered entry, by the first rule that applies:
-- 1. Both are equal and at the same place among the new entries, whose number has not fallen.
-- 2. Both are equal. Entries of a dictionary are compared by name.
-- 3. The entry was edited: both follow the same number of matched entries, and no entry was removed there.
-- The rules use window functions, because joins would take quadratic time under wrong row estimates.
CREATE OR REPLACE FUNCTION troupe.assign_keys(
    p_kind text, p_id text, p_list text, p_sequence text, p_state jsonb, p_field text, p_type text) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
    v_list jsonb := p_state #> ARRAY(SELECT jsonb_array_elements_text(p_list::jsonb));
    v_field text[] := ARRAY(SELECT jsonb_array_elements_text(p_field::jsonb));
    v_remembered troupe.entry_key[];
    v_any_new boolean;
BEGIN
    WITH removed AS (
        DELETE FROM troupe.entry_key k
        WHERE k.kind = p_kind AND k.id = p_id AND k.list = p_list AND k.source = p_sequence RETURNING k)
    SELECT array_agg(k) INTO v_remembered FROM removed;
    SELECT bool_or(o_key IS NULL), troupe.advance_sequence(p_sequence::regclass, max(o_key::numeric))
    INTO v_any_new FROM troupe.list_entries(v_list, v_field);
    IF v_any_new IS NOT TRUE THEN
        RETURN;
    END IF;
    WITH entry AS MATERIALIZED (SELECT * FROM troupe.list_entries(v_list, v_field)),
    item (side, place, n, content, key) AS (
        SELECT 1, o_place, row_number() OVER (ORDER BY o_ordinal), o_content COLLATE "C", NULL
        FROM entry WHERE o_key IS NULL
        UNION ALL SELECT -1, NULL, row_number() OVER (ORDER BY k.ordinal), k.content, k.key
        FROM unnest(v_remembered) k WHERE k.key::text NOT IN (SELECT o_key FROM entry WHERE o_key IS NOT NULL)),
    rule1 AS (SELECT *, CASE WHEN sum(side) OVER () >= 0 AND sum(side) OVER w = 0 THEN max(key) OVER w END AS key1
              FROM item WINDOW w AS (PARTITION BY n, content)),
    copies AS (SELECT *, row_number() OVER (PARTITION BY side, key1, content ORDER BY n) AS nth_copy FROM rule1),
    rule2 AS (SELECT *, CASE WHEN sum(side) OVER w = 0 THEN max(key) OVER w END AS key2
              FROM copies WINDOW w AS (PARTITION BY key1, content, nth_copy)),
    gaps AS (SELECT *, count(key2) OVER (PARTITION BY side ORDER BY n) AS gap FROM rule2),
    edits AS (SELECT *, row_number() OVER (PARTITION BY side, key2, gap ORDER BY n) AS nth_edit FROM gaps),
    rule3 AS (SELECT *, CASE WHEN jsonb_typeof(v_list) = 'array' AND sum(side) OVER (PARTITION BY key2, gap) >= 0
                             THEN max(key) OVER (PARTITION BY key2, gap, nth_edit) END AS key3 FROM edits)
    INSERT INTO troupe.entry_key (kind, id, list, source, place, ordinal, content, field, type, key)
    SELECT p_kind, p_id, p_list, p_sequence, r.place, r.n, r.content, p_field, p_type,
           coalesce(r.key2, r.key3, nextval(p_sequence::regclass))
    FROM (SELECT * FROM rule3 WHERE side = 1 ORDER BY n OFFSET 0) r;
    PERFORM set_config('troupe.assigned_keys', 'on', true);
END $$;

-- The IDs among p_ids that have remembered entries.
CREATE OR REPLACE FUNCTION troupe.with_entry_keys(p_kind text, p_ids text[]) RETURNS SETOF text
LANGUAGE plpgsql STABLE ROWS 10 SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN QUERY SELECT i.id FROM unnest(p_ids) i (id)
    WHERE EXISTS (SELECT FROM troupe.entry_key k WHERE k.kind = p_kind AND k.id = i.id OFFSET 0);
END $$;

-- The key of the new entry with this index (from 0) or name.
CREATE OR REPLACE FUNCTION troupe.assigned_key(p_kind text, p_id text, p_list text, p_sequence text, p_place text)
RETURNS bigint
LANGUAGE plpgsql STABLE SET enable_seqscan = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    RETURN (SELECT k.key FROM troupe.entry_key k WHERE k.kind = p_kind AND k.id = p_id AND k.list = p_list
            AND k.source = p_sequence AND k.place = p_place);
END $$;

-- The keys that this transaction has assigned, in the form of store_row.entry_keys.
CREATE OR REPLACE FUNCTION troupe.transaction_keys() RETURNS TABLE (o_kind text, o_id text, o_keys text)
LANGUAGE plpgsql STABLE SET enable_seqscan = off SET jit = off AS $$
BEGIN
    IF current_setting('troupe.assigned_keys', true) = 'on' THEN
        RETURN QUERY SELECT l.kind, l.id, json_agg(l.record)::text FROM (
            SELECT k.kind, k.id, json_build_array(k.list::json, k.field::json, json_object_agg(
                k.place, CASE k.type WHEN 'string' THEN to_json(k.key::text) ELSE to_json(k.key) END)) AS record
            FROM troupe.entry_key k WHERE k.written_at = now() AND k.written_by = pg_backend_pid()
            GROUP BY k.kind, k.id, k.list, k.field) l
        GROUP BY l.kind, l.id;
    END IF;
END $$;
