-- store_claim.missed of storage/store_partitions.h.

-- Returns those of the partitions that another active run owns. VOLATILE gives it a new snapshot, which includes the claims
-- that the caller's claim has waited for.
CREATE OR REPLACE FUNCTION troupe.partition_missed(p_cluster text, p_name text, p_pids int[])
RETURNS TABLE (r_pid int, r_epoch bigint, r_owner text)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    v_cluster int := (SELECT id FROM troupe.cluster_meta WHERE name = p_cluster);
BEGIN
    RETURN QUERY
    SELECT p.pid, p.epoch, p.owner FROM troupe.partition p
    WHERE p.cluster_id = v_cluster AND p.pid = ANY (p_pids) AND p.owner <> p_name
      AND ((p.owner, p.owner_generation) IN (SELECT l.name, l.generation FROM troupe.node_lease l
                                             WHERE l.cluster_id = v_cluster AND l.state = 0)) IS TRUE;
END $$;
