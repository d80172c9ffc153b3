-- Rows of an application's tables, written with a save: storage/store_tables.h. troupe.write_tables is the way in.
-- Entities are passed as parallel arrays, and a *group* is an array of places in them. Functions that look rows
-- up forbid whole scans (see wake_drop); those that call a map must not, as the map would inherit the setting.

-- The places of the entities of which the store has this very epoch and version, now locked. Version 0 stands for
-- no row, which cannot be locked: the entity's note in `behind` is locked in its place, by behind_take.
CREATE OR REPLACE FUNCTION troupe.out_current(
    p_cluster_id int, p_pids int[], p_kinds text[], p_ids bytea[], p_epochs bigint[], p_versions bigint[])
RETURNS int[]
LANGUAGE plpgsql SET enable_seqscan = off AS $$
DECLARE
    v_ours xid := pg_current_xact_id_if_assigned()::xid;
BEGIN
    RETURN ARRAY(
        SELECT k.ord FROM unnest(p_pids, p_kinds, p_ids, p_epochs, p_versions)
            WITH ORDINALITY k (pid, kind, id, epoch, version, ord)
        LEFT JOIN LATERAL (SELECT q.ctid, q.xmin, q.epoch, q.version FROM troupe.entity q
                           WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid AND q.kind = k.kind AND q.id = k.id
                           OFFSET 0) e ON true
        WHERE CASE WHEN e.ctid IS NULL THEN k.version = 0
                   WHEN (e.epoch, e.version) <> (k.epoch, k.version) THEN false
                   WHEN e.xmin = v_ours THEN true
                   ELSE EXISTS (SELECT FROM troupe.entity q
                                WHERE q.cluster_id = p_cluster_id AND q.pid = k.pid AND q.kind = k.kind
                                  AND q.id = k.id AND q.epoch = k.epoch AND q.version = k.version
                                FOR NO KEY UPDATE SKIP LOCKED) END);
END $$;

-- Removes the notes of a group from `behind`. o_notes has one for each entity that had any, with its place for a
-- number. o_busy: those of which another transaction has locked a note, and may be about to write rows.
CREATE OR REPLACE FUNCTION troupe.behind_take(
    p_cluster_id int, p_group int[], p_pids int[], p_kinds text[], p_ids bytea[],
    OUT o_notes troupe.behind[], OUT o_busy int[])
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    o_notes := '{}';
    o_busy := '{}';
    PERFORM FROM troupe.behind WHERE cluster_id = p_cluster_id LIMIT 1;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    WITH seen AS MATERIALIZED (
        SELECT k.ord, b.*, EXISTS (SELECT FROM troupe.behind q WHERE q.ctid = b.place FOR UPDATE SKIP LOCKED) AS ours
        FROM unnest(p_pids, p_kinds, p_ids) WITH ORDINALITY k (pid, kind, id, ord)
        CROSS JOIN LATERAL (SELECT q.ctid AS place, q.* FROM troupe.behind q WHERE q.cluster_id = p_cluster_id
                            AND q.pid = k.pid AND q.kind = k.kind AND q.id = k.id OFFSET 0) b
        WHERE (k.ord IN (SELECT unnest(p_group))) IS TRUE),
    gone AS (DELETE FROM troupe.behind WHERE ctid = ANY (ARRAY(SELECT s.place FROM seen s WHERE s.ours)))
    SELECT ARRAY(SELECT DISTINCT ON (s.ord) (s.cluster_id, s.pid, s.kind, s.id, s.ord, s.due_at, s.tries,
                                             s.refused_at, s.table_name, s.why, s.at_once)::troupe.behind
                 FROM seen s WHERE s.ours ORDER BY s.ord, s.tries DESC),
           ARRAY(SELECT DISTINCT s.ord FROM seen s WHERE NOT s.ours)
    INTO o_notes, o_busy;
END $$;

-- Those of a group whose rows are not Troupe's to write, though the store's row is as the caller says:
-- - The entity is deleted, and the tables keep it. A tombstone from before the map, or of a give-back under
--   an earlier map, must not delete their rows.
-- - The store had no row, but has one by now, or the entity's note is not ours. Either way a save may be writing.
CREATE OR REPLACE FUNCTION troupe.out_foreign(
    p_cluster_id int, p_notes troupe.behind[], p_pids int[], p_kinds text[], p_ids bytea[], p_versions bigint[],
    p_deleted boolean[]) RETURNS int[]
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    RETURN ARRAY(
        SELECT k.ord FROM unnest(p_pids, p_kinds, p_ids, p_versions, p_deleted)
            WITH ORDINALITY k (pid, kind, id, version, deleted, ord)
        WHERE k.deleted AND (
            coalesce(troupe.keeper_of(p_cluster_id, k.kind, k.id) = 'tables',
                     k.kind IN (SELECT m.kind FROM troupe.map m WHERE m.cluster_id = p_cluster_id AND m.reads))
            OR k.version = 0 AND (
                k.ord NOT IN (SELECT n.number FROM unnest(p_notes) n)
                OR EXISTS (SELECT FROM troupe.entity e WHERE e.cluster_id = p_cluster_id AND e.pid = k.pid
                           AND e.kind = k.kind AND e.id = k.id OFFSET 0))));
END $$;

-- Removes the keepers' rows of these names.
CREATE OR REPLACE FUNCTION troupe.out_forget(p_cluster_id int, p_kind text, p_purged bytea[]) RETURNS void
LANGUAGE plpgsql SET enable_seqscan = off AS $$
BEGIN
    IF p_purged IS NOT NULL THEN
        DELETE FROM troupe.keeper WHERE cluster_id = p_cluster_id AND kind = p_kind AND id = ANY (p_purged);
    END IF;
END $$;

-- One attempt, in a subtransaction: the maps of p_maps for a group, which may be empty. o_code NULL: it is written.
-- Constraints are deferred for the attempt and checked at its end, where a refusal can still be caught.
-- Without p_finishes they stay deferred, and a later attempt must check them.
CREATE OR REPLACE FUNCTION troupe.out_try(
    p_cluster_id int, p_maps text[], p_group int[], p_lock_ms int, p_kinds text[], p_ids bytea[],
    p_versions bigint[], p_deleted boolean[], p_json bytea[], p_finishes boolean,
    OUT o_code text, OUT o_table text, OUT o_why text)
LANGUAGE plpgsql SET lock_timeout = 0 SET search_path = pg_catalog SET row_security = off AS $$
DECLARE
    m record;
    v_kind text;
    v_path text;
    v_ids text[];
    v_states jsonb[];
    v_gone text[];
    v_purged bytea[];
    v_detail text;
    v_context text;
    v_schema text;
BEGIN
    PERFORM set_config('lock_timeout', p_lock_ms::text, true);
    SET CONSTRAINTS ALL DEFERRED;
    FOR m IN SELECT q.id, q.kind, q.reads, q.writes, q.search_path FROM troupe.map q
             WHERE q.cluster_id = p_cluster_id AND q.kind = ANY (p_maps) ORDER BY q.id LOOP
        v_kind := m.kind;
        v_path := m.search_path;
        SELECT array_agg(convert_from(k.id, 'UTF8')) FILTER (WHERE m.writes AND NOT k.deleted),
               array_agg(convert_from(k.json, 'UTF8')::jsonb) FILTER (WHERE m.writes AND NOT k.deleted),
               array_agg(convert_from(k.id, 'UTF8'))
                   FILTER (WHERE m.writes AND k.deleted AND position(decode('00', 'hex') IN k.id) = 0),
               array_agg(k.id) FILTER (WHERE NOT m.reads OR k.version = 0)  -- without `in`, this ends a give-back
        INTO v_ids, v_states, v_gone, v_purged
        FROM unnest(p_kinds, p_ids, p_versions, p_deleted, p_json)
            WITH ORDINALITY k (kind, id, version, deleted, json, ord)
        WHERE k.kind = m.kind AND (k.ord IN (SELECT unnest(p_group))) IS TRUE;
        IF m.writes THEN
            PERFORM set_config('troupe.writes', m.kind, true), set_config('plan_cache_mode', 'auto', true);
            PERFORM troupe.out_run(m.id, coalesce(v_ids, '{}'), coalesce(v_states, '{}'), coalesce(v_gone, '{}'));
            PERFORM set_config('plan_cache_mode', 'force_generic_plan', true);  -- as write_tables has it
            PERFORM troupe.map_require_schema(p_cluster_id, m.kind);
        END IF;
        PERFORM troupe.out_forget(p_cluster_id, m.kind, v_purged);
    END LOOP;
    IF p_finishes THEN
        PERFORM set_config('search_path', coalesce(v_path, ''), true);
        PERFORM troupe.out_finish(cardinality(p_group) = 1, m.id, v_ids, v_states, v_gone);
    END IF;
EXCEPTION WHEN OTHERS OR query_canceled OR assert_failure THEN
    GET STACKED DIAGNOSTICS v_detail = PG_EXCEPTION_DETAIL, v_context = PG_EXCEPTION_CONTEXT,
                            v_schema = SCHEMA_NAME, o_table = TABLE_NAME;
    o_code := SQLSTATE;
    SELECT * INTO o_table, o_why FROM troupe.map_error(
        p_cluster_id, v_kind, SQLSTATE, SQLERRM, v_detail, split_part(v_context, 'troupe.out_try', 1),
        CASE WHEN o_table <> '' THEN format('%I.%I', v_schema, o_table) END);
END $$;

-- Whether an error says that a key's type cannot hold this id, or a piece of it. No row has such an id.
CREATE OR REPLACE FUNCTION troupe.out_is_no_key(p_id bytea, p_code text, p_why text) RETURNS boolean
LANGUAGE sql STABLE AS $$
    SELECT p_code IN ('22P02', '22003', '22007', '22008') AND EXISTS (
        SELECT FROM encode(p_id, 'escape') id, unnest(id || string_to_array(id, ':')) piece
        WHERE strpos(encode(convert_to(p_why, 'UTF8'), 'escape'), '"' || piece || '"') > 0)
$$;

-- Writes groups (each the text of an array), and returns those that are not written; o_why NULL: no table has
-- refused them yet; o_at_once 0: written after all.
-- A group that fails is cut, by kinds first and then in halves, until the refused stand alone.
-- The search ends with its time, when the statement's time is over (which is told only once), or after 48
-- successes: a server keeps 64 subtransactions of each session in memory, and more slow down all sessions.
CREATE OR REPLACE FUNCTION troupe.out_search(
    p_cluster_id int, p_queue text[], p_search_ms int, p_lock_ms int, p_kinds text[], p_ids bytea[],
    p_versions bigint[], p_deleted boolean[], p_json bytea[])
RETURNS TABLE (o_group int[], o_table text, o_why text, o_at_once int)
LANGUAGE plpgsql AS $$
DECLARE
    v_until timestamptz := clock_timestamp() + p_search_ms * interval '1 ms';
    v_at int := 0;
    v_written int := 0;
    v_maps text[];
    v_n int;
    v_code text;
    v_probe record;
    v_sound text[] := '{}';  -- kinds whose map works without entities
    v_needy int[] := '{}';   -- refused by a foreign key: rows of other groups may help
    v_last_round int;        -- the place in the queue from which those are tried again
BEGIN
    LOOP
        IF v_at = cardinality(p_queue) AND v_last_round IS NULL AND v_needy <> '{}' THEN
            v_last_round := v_at;
            p_queue := p_queue || v_needy::text;
        END IF;
        EXIT WHEN v_at = cardinality(p_queue) OR v_at = 200 OR v_written = 48 OR v_code = '57014'
               OR v_at > 0 AND clock_timestamp() > v_until;
        v_at := v_at + 1;
        o_group := p_queue[v_at];
        o_at_once := NULL;
        v_n := cardinality(o_group);
        v_maps := CASE WHEN p_kinds[1] = ALL (p_kinds) THEN p_kinds[1:1] ELSE ARRAY(
            SELECT DISTINCT k.kind FROM unnest(p_kinds) WITH ORDINALITY k (kind, ord)
            WHERE (k.ord IN (SELECT unnest(o_group))) IS TRUE ORDER BY 1) END;
        SELECT * INTO v_code, o_table, o_why FROM troupe.out_try(
            p_cluster_id, v_maps, o_group, p_lock_ms, p_kinds, p_ids, p_versions, p_deleted, p_json, true);
        IF v_code = '55P03' THEN
            p_lock_ms := 10;  -- the lock has had its time
        ELSIF v_n = 1 AND p_deleted[o_group[1]] AND troupe.out_is_no_key(p_ids[o_group[1]], v_code, o_why) THEN
            v_code := NULL;  -- else nothing could end its being behind
            IF p_versions[o_group[1]] = 0 THEN
                PERFORM troupe.out_forget(p_cluster_id, v_maps[1], ARRAY[p_ids[o_group[1]]]);
            END IF;
        END IF;
        IF v_code IS NULL THEN
            v_written := v_written + 1;
            o_table := '';
            o_at_once := 0;
            IF v_last_round IS NOT NULL THEN
                RETURN NEXT;
            END IF;
        ELSIF v_code = '57014' THEN
            o_at_once := greatest(1, v_n / 8);
            o_why := CASE v_n WHEN 1 THEN o_why END;
            RETURN NEXT;
        ELSIF v_n = 1 THEN
            IF v_code = '23503' AND v_last_round IS NULL AND cardinality(p_queue) > 1 THEN
                v_needy := v_needy || o_group;
            END IF;
            RETURN NEXT;
        ELSIF cardinality(v_maps) > 1 THEN
            p_queue := p_queue || ARRAY(
                SELECT array_agg(g)::text FROM unnest(o_group) g GROUP BY p_kinds[g] ORDER BY p_kinds[g]);
        ELSE
            IF v_maps[1] <> ALL (v_sound) THEN  -- a dropped column or a missing right is no entity's fault
                SELECT * INTO v_probe FROM troupe.out_try(
                    p_cluster_id, v_maps, '{}', p_lock_ms, '{}', '{}', '{}', '{}', '{}', true);
                IF v_probe.o_code IS NOT NULL THEN
                    v_code := v_probe.o_code;
                    RETURN NEXT;
                    CONTINUE;
                END IF;
                v_sound := v_sound || v_maps;
            END IF;
            p_queue := p_queue || o_group[:v_n / 2]::text || o_group[v_n / 2 + 1:]::text;
        END IF;
    END LOOP;
    RETURN QUERY SELECT q::int[], '', NULL, cardinality(q::int[]) FROM unnest(p_queue[v_at + 1:]) q;
END $$;

-- Sorts entities into the groups for out_search, those first that were never refused; into those that are only noted
-- (an entity that took too long waits until it is due); and into those without JSON.
CREATE OR REPLACE FUNCTION troupe.out_groups(
    p_all int[], p_notes troupe.behind[], p_busy int[], p_tries boolean, p_changing text[], p_mapped text[],
    p_writing text[], p_kinds text[], p_said boolean[], OUT o_queue text[], OUT o_later int[], OUT o_unsaid int[])
LANGUAGE plpgsql AS $$
BEGIN
    IF p_tries AND p_all <> '{}' AND p_notes = '{}' AND p_busy = '{}' AND p_changing = '{}' AND p_kinds <@ p_mapped
       AND true = ALL (p_said) THEN  -- as nearly always
        o_queue := ARRAY[p_all::text];
        RETURN;
    END IF;
    WITH k AS (
        SELECT k.ord::int, n.at_once, coalesce(n.tries, 0) > 0 AS refused, CASE
            WHEN k.kind = ANY (p_changing) OR k.ord = ANY (p_busy) THEN 'later'
            WHEN (k.kind = ANY (p_mapped)) IS NOT TRUE THEN 'nothing'
            WHEN NOT k.said AND k.kind = ANY (p_writing) THEN 'unsaid'
            WHEN NOT p_tries OR n.at_once = 1 AND n.due_at > now() THEN 'later' ELSE 'now' END AS what
        FROM unnest(p_kinds, p_said) WITH ORDINALITY k (kind, said, ord)
        FULL JOIN unnest(p_notes) n ON n.number = k.ord  -- FULL: by hash, whatever the planner believes
        WHERE (coalesce(k.ord, 0) IN (SELECT unnest(p_all))) IS TRUE),
    g AS (
        SELECT k.*, (row_number() OVER (PARTITION BY k.refused, k.at_once) - 1) / k.at_once AS part
        FROM k WHERE k.what = 'now' AND k.at_once IS NOT NULL
        UNION ALL SELECT k.*, 0 FROM k WHERE k.what = 'now' AND k.at_once IS NULL)
    SELECT ARRAY(SELECT array_agg(g.ord)::text FROM g GROUP BY g.refused, g.at_once, g.part
                 ORDER BY g.refused, g.at_once DESC, g.part),
           ARRAY(SELECT k.ord FROM k WHERE k.what = 'later'), ARRAY(SELECT k.ord FROM k WHERE k.what = 'unsaid')
    INTO o_queue, o_later, o_unsaid;
END $$;

-- Step 3 of a save, and TABLES_WRITE. Not p_said: p_json is a text that says why the caller has no JSON.
-- p_search_ms 0: nothing is tried, and all is noted as behind.
CREATE OR REPLACE FUNCTION troupe.write_tables(
    p_cluster text, p_search_ms int, p_lock_ms int, p_pids int[], p_kinds text[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[], p_deleted boolean[], p_said boolean[], p_json bytea[]) RETURNS void
LANGUAGE plpgsql SET jit = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_changing text[];  -- kinds whose map is being replaced
    v_mapped text[];
    v_writing text[];
    v_all int[];
    v_notes troupe.behind[];
    v_busy int[];
    v_held int[];
    v_queue text[];
    v_later int[];
    v_unsaid int[];
BEGIN
    v_changing := ARRAY(
        SELECT k FROM (SELECT DISTINCT unnest(p_kinds) OFFSET 0) d (k)
        WHERE NOT pg_try_advisory_xact_lock_shared(hashtext('troupe.map'), hashtext(v_cluster || '/' || k)));
    SELECT array_agg(kind), array_agg(kind) FILTER (WHERE writes) INTO v_mapped, v_writing
    FROM troupe.map WHERE cluster_id = v_cluster;
    v_all := troupe.out_current(v_cluster, p_pids, p_kinds, p_ids, p_epochs, p_versions);
    SELECT * INTO v_all, v_held FROM troupe.out_kept(
        v_cluster, v_all, v_changing, p_search_ms > 0, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_said, p_json);
    SELECT * INTO v_notes, v_busy FROM troupe.behind_take(v_cluster, v_all, p_pids, p_kinds, p_ids);
    IF true = ANY (p_deleted) THEN
        v_all := ARRAY(SELECT unnest(v_all) EXCEPT SELECT unnest(
            troupe.out_foreign(v_cluster, v_notes, p_pids, p_kinds, p_ids, p_versions, p_deleted)));
        -- An entity that had no row may have been taken since: then the note was the take's, and must stay.
        INSERT INTO troupe.behind (cluster_id, pid, kind, id)
        SELECT v_cluster, n.pid, n.kind, n.id FROM unnest(v_notes) n WHERE p_versions[n.number] = 0 AND EXISTS (
            SELECT FROM troupe.entity e WHERE e.cluster_id = v_cluster AND e.pid = n.pid AND e.kind = n.kind
            AND e.id = n.id OFFSET 0);
    END IF;
    SELECT * INTO v_queue, v_later, v_unsaid FROM troupe.out_groups(
        v_all, v_notes, v_busy || v_held, p_search_ms > 0, v_changing, v_mapped, v_writing, p_kinds, p_said);
    IF EXISTS (SELECT FROM unnest(v_notes) n WHERE n.tries > 0 AND n.why LIKE 'another transaction%') THEN
        p_lock_ms := 10;  -- a lock that is known holds up no more saves
    END IF;
    -- A refusal counts when the entity was due: else one that is saved often would soon wait for minutes.
    WITH told AS (
        SELECT unnest(s.o_group) AS ord, s.o_table, s.o_why, s.o_at_once FROM troupe.out_search(
            v_cluster, v_queue, p_search_ms, p_lock_ms, p_kinds, p_ids, p_versions, p_deleted, p_json) s
        UNION ALL SELECT g, '', NULL, NULL FROM unnest(v_later) g
        UNION ALL SELECT unnest(h.ords), '', h.why, NULL FROM (
            SELECT array_agg(g), troupe.map_hold_reason(v_cluster, p_kinds[g]) FROM unnest(v_held) g
            -- restored_check reports on the restored version. If it has run out of time, the entity must stay due.
            WHERE NOT EXISTS (SELECT FROM troupe.restored r WHERE (r.cluster_id, r.kind, r.id, r.epoch, r.version)
                              = (v_cluster, p_kinds[g], p_ids[g], p_epochs[g], p_versions[g]) OFFSET 0)
            GROUP BY p_kinds[g]) h (ords, why) WHERE h.why IS NOT NULL
        UNION ALL SELECT g, '', left(encode(p_json[g], 'escape'), 400), NULL FROM unnest(v_unsaid) g),
    last AS (SELECT DISTINCT ON (t.ord) t.* FROM told t ORDER BY t.ord, (t.o_at_once = 0) IS NOT TRUE, t.o_why)
    INSERT INTO troupe.behind (cluster_id, pid, kind, id, due_at, tries, refused_at, table_name, why, at_once)
    SELECT v_cluster, p_pids[t.ord], p_kinds[t.ord], p_ids[t.ord],
           CASE WHEN t.o_why IS NULL OR n.due_at > now() THEN greatest(n.due_at, clock_timestamp())
                ELSE clock_timestamp() + least(300, 1 << least(coalesce(n.tries, 0), 9)) * interval '1 s' END,
           coalesce(n.tries, 0) + (t.o_why IS NOT NULL AND (n.due_at > now()) IS NOT TRUE)::int,
           coalesce(n.refused_at, CASE WHEN t.o_why IS NOT NULL THEN now() END),
           CASE WHEN t.o_why IS NULL THEN coalesce(n.table_name, '') ELSE t.o_table END,
           coalesce(t.o_why, n.why, ''), coalesce(t.o_at_once, CASE WHEN t.o_why IS NULL THEN n.at_once END)
    FROM last t LEFT JOIN unnest(v_notes) n ON n.number = t.ord WHERE t.o_at_once IS DISTINCT FROM 0;
END $$;

-- Keeps the arguments in a cursor: `MOVE troupe_write_tables` calls write_tables with them.
CREATE OR REPLACE FUNCTION troupe.write_tables_later(
    p_cluster text, p_search_ms int, p_lock_ms int, p_pids int[], p_kinds text[], p_ids bytea[],
    p_epochs bigint[], p_versions bigint[], p_deleted boolean[], p_said boolean[], p_json bytea[]) RETURNS void
LANGUAGE plpgsql SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_cursor refcursor := 'troupe_write_tables';
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
BEGIN
    PERFORM troupe.migrated_copy(v_cluster, p_pids, p_kinds, p_ids);
    PERFORM troupe.restored_copy(v_cluster, p_pids, p_kinds, p_ids);
    OPEN v_cursor NO SCROLL FOR SELECT troupe.write_tables(
        p_cluster, p_search_ms, p_lock_ms, p_pids, p_kinds, p_ids, p_epochs, p_versions, p_deleted, p_said, p_json);
END $$;

-- BEHIND: entities that are due, until their states have p_bytes; then, with o_pid -1, the counts of each kind.
CREATE OR REPLACE FUNCTION troupe.behind_find(p_cluster text, p_pids int[], p_rows int, p_bytes int, p_counts boolean)
RETURNS TABLE (o_pid int, o_kind text, o_id bytea, o_epoch bigint, o_version bigint, o_deleted boolean,
               o_state bytea, o_dedup bytea, o_plans bytea,
               o_entities bigint, o_refused bigint, o_age_ms bigint, o_table text, o_why text)
LANGUAGE plpgsql STABLE SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
BEGIN
    RETURN QUERY
    WITH due AS (
        SELECT d.pid, d.kind, d.id, min(d.due_at) AS due_at FROM (
            SELECT b.* FROM troupe.behind b WHERE b.cluster_id = v_cluster AND b.due_at <= now()
              AND (b.pid IN (SELECT unnest(p_pids))) IS TRUE ORDER BY b.due_at LIMIT p_rows) d
        GROUP BY d.pid, d.kind, d.id),
    found AS (
        SELECT d.*, e.epoch, e.version, e.deleted, e.state, e.dedup, e.plans, row_number() OVER w AS place,
               sum(octet_length(e.state) + octet_length(e.dedup) + octet_length(e.plans)) OVER w AS bytes
        FROM due d LEFT JOIN LATERAL (
            SELECT 1 AS choice, r.epoch, r.version, r.deleted, r.state, r.dedup, ''::bytea AS plans FROM troupe.restored r
            WHERE r.cluster_id = v_cluster AND r.kind = d.kind AND r.id = d.id
              AND (troupe.keepers_in_doubt(v_cluster, ARRAY[r.kind], ARRAY[r.kind], ARRAY[r.id])).o_restored IS NOT NULL
            UNION ALL
            SELECT 2, q.epoch, q.version, q.deleted, q.state, q.dedup, q.plans FROM troupe.entity q
            WHERE q.cluster_id = v_cluster AND q.pid = d.pid AND q.kind = d.kind AND q.id = d.id ORDER BY 1 LIMIT 1) e ON true
        WINDOW w AS (ORDER BY d.due_at, d.pid, d.kind, d.id))
    SELECT f.pid, f.kind, f.id, coalesce(f.epoch, 0), coalesce(f.version, 0), coalesce(f.deleted, true),
           f.state, f.dedup, f.plans, 0::bigint, 0::bigint, 0::bigint, '', ''
    FROM found f WHERE f.place = 1 OR coalesce(f.bytes, 0) <= p_bytes ORDER BY f.place;
    IF NOT p_counts THEN
        RETURN;
    END IF;
    RETURN QUERY
    SELECT -1, c.kind, o.id, 0::bigint, 0::bigint, false, NULL::bytea, NULL::bytea, NULL::bytea, c.entities, c.refused,
           greatest(0, extract(epoch FROM now() - o.refused_at) * 1000)::bigint, o.table_name, o.why
    FROM (SELECT b.kind, count(DISTINCT b.id) AS entities, count(DISTINCT b.id) FILTER (WHERE b.tries > 0) AS refused
          FROM troupe.behind b WHERE b.cluster_id = v_cluster GROUP BY b.kind) c
    LEFT JOIN LATERAL (SELECT b.* FROM troupe.behind b WHERE c.refused > 0 AND b.cluster_id = v_cluster
                       AND b.kind = c.kind AND b.tries > 0 ORDER BY b.refused_at, b.id LIMIT 1) o ON true
    WHERE c.kind IN (SELECT m.kind FROM troupe.map m WHERE m.cluster_id = v_cluster) ORDER BY c.kind;
END $$;

-- Returns those of the entities that are behind, with their numbers. Callers of methods see the reason, so it omits
-- the detail "Key (column)=(value)".
CREATE OR REPLACE FUNCTION troupe.behind_reasons(
    p_cluster text, p_numbers int[], p_pids int[], p_kinds text[], p_ids bytea[])
RETURNS TABLE (o_number int, o_table text, o_why text)
LANGUAGE plpgsql STABLE SET enable_seqscan = off SET jit = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
BEGIN
    PERFORM FROM troupe.behind WHERE cluster_id = v_cluster LIMIT 1;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    RETURN QUERY
    SELECT k.number, b.table_name, regexp_replace(b.why, ': .*[)]=[(].*', '')
    FROM unnest(p_numbers, p_pids, p_kinds, p_ids) k (number, pid, kind, id)
    CROSS JOIN LATERAL (SELECT q.table_name, q.why FROM troupe.behind q
                        WHERE q.cluster_id = v_cluster AND q.pid = k.pid AND q.kind = k.kind AND q.id = k.id
                        ORDER BY q.why = '', q.number DESC LIMIT 1) b;
END $$;
