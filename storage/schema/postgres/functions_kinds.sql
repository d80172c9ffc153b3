-- The cluster's record of its kinds: storage/store_kinds.h.

CREATE OR REPLACE FUNCTION troupe.kinds_list(p_cluster_id int) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (SELECT coalesce(string_agg(name || ':' || number, ',' ORDER BY place), '')
            FROM troupe.kind_entry WHERE cluster_id = p_cluster_id);
END $$;

-- KINDS. Returns whether the list was replaced, or NULL if the run is not active. The run's row is locked, so that nobody
-- can evict it meanwhile. Whoever changes the list locks the cluster's row.
CREATE OR REPLACE FUNCTION troupe.kinds_replace(
    p_cluster text, p_name text, p_generation bigint, p_was text, p_is text,
    p_numbers bigint[], p_actions int[], p_builds int[], p_tags int[]) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
    v_partitions int;
    v_before text[];
BEGIN
    PERFORM FROM troupe.node_lease
    WHERE cluster_id = v_cluster AND name = p_name AND generation = p_generation AND state = 0 FOR SHARE;
    IF NOT FOUND THEN
        RETURN NULL;
    END IF;
    SELECT partitions INTO v_partitions FROM troupe.cluster_meta WHERE id = v_cluster FOR NO KEY UPDATE;
    IF troupe.kinds_list(v_cluster) <> p_was THEN
        RETURN false;
    END IF;
    WITH gone AS (DELETE FROM troupe.kind_entry WHERE cluster_id = v_cluster RETURNING name)
    SELECT array_agg(name) INTO v_before FROM gone;
    INSERT INTO troupe.kind_entry
    SELECT v_cluster, split_part(e.entry, ':', 1), split_part(e.entry, ':', 2)::bigint, e.place
    FROM unnest(string_to_array(p_is, ',')) WITH ORDINALITY e (entry, place);
    DELETE FROM troupe.kind_layout l WHERE l.cluster_id = v_cluster AND l.kind = ANY (v_before)
    AND NOT EXISTS (SELECT FROM troupe.kind_entry e WHERE e.cluster_id = v_cluster AND e.name = l.kind);
    PERFORM troupe.index_states_change(v_cluster, v_partitions, p_numbers, p_actions, p_builds, p_tags);
    RETURN true;
END $$;
