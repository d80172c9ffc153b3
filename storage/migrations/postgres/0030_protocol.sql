-- Protocol 6 (cluster/protocol.h). No node of an earlier protocol may use the database after this step.

-- Without a default, a registration that began before this step and waited for its locks cannot insert a row.
ALTER TABLE troupe.node_lease ADD COLUMN protocol int NOT NULL DEFAULT 0;
ALTER TABLE troupe.node_lease ALTER COLUMN protocol DROP DEFAULT;

-- Fences the runs that have not left, in case one is only paused: STORE_RENUMBERED in storage/store_runs.h. A partition
-- with a hold keeps its generation, because its run has ended and a crash recovery may still be watching the row.
UPDATE troupe.partition p SET owner_generation = p.owner_generation + 2147483648
FROM troupe.node_lease l
WHERE l.cluster_id = p.cluster_id AND l.name = p.owner AND l.state <> 1 AND p.backup_number < 1::bigint << 62;

UPDATE troupe.partition p SET backup_generation = p.backup_generation + 2147483648
FROM troupe.node_lease l WHERE l.cluster_id = p.cluster_id AND l.name = p.backup AND l.state <> 1;

-- With its incarnation, a run that repeats its registration would be told the new generation.
UPDATE troupe.node_lease SET generation = generation + 2147483648, incarnation = ~incarnation WHERE state <> 1;

-- What only nodes of earlier protocols call. Their crash recovery keeps its trail when it misses save_rescued.
DROP FUNCTION IF EXISTS
    troupe.node_register(text, int, text, bigint, text, text, bigint, boolean, bigint, bigint),
    troupe.node_register(text, int, text, bigint, text, text, text, bigint, boolean, bigint, bigint),
    troupe.node_register(text, int, text, bigint, text, text, text, bigint, bigint, boolean, boolean, bigint, bigint, boolean),
    troupe.node_register(text, int, text, bigint, text, text, text, bigint, bigint, boolean, boolean, bigint, bigint, boolean,
                         boolean, bigint, bigint),
    troupe.node_evict(text, text, bigint, text, bigint, bigint),
    troupe.partition_claim(text, text, bigint, int[]),
    troupe.save_entries(text, boolean, boolean, int[], int[], text[], bytea[], int[], bigint[], bytea[], boolean[], bigint[],
                        bigint[], bigint[], int[], boolean[], bigint[], bytea[], bytea[]),
    troupe.out_try(int, text[], int[], int, text[], bytea[], bigint[], boolean[], bytea[]),
    troupe.index_query(text, bigint[], bytea[], bytea[], bytea[], boolean[], int[], int[]),
    troupe.out_keep, troupe.out_keep_behind, troupe.change_keepers, troupe.index_check_rescue, troupe.save_rescued;
