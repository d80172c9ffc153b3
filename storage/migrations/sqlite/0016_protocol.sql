-- Protocol 6 (cluster/protocol.h). No node of an earlier protocol may use the file after this step.

ALTER TABLE node_lease ADD COLUMN protocol INTEGER NOT NULL DEFAULT 0;

-- A node that already has the file open reads this when it registers again.
UPDATE cluster_meta SET schema_version = 16;

-- Fences the runs that have not left, in case one is only paused: STORE_RENUMBERED in storage/store_runs.h. A partition
-- with a hold keeps its generation, because its run has ended and a crash recovery may still be watching the row.
UPDATE partition SET owner_generation = owner_generation + 2147483648
WHERE (cluster_id, owner) IN (SELECT cluster_id, name FROM node_lease WHERE state <> 1) AND backup_number < 1 << 62;

UPDATE partition SET backup_generation = backup_generation + 2147483648
WHERE (cluster_id, backup) IN (SELECT cluster_id, name FROM node_lease WHERE state <> 1);

UPDATE node_lease SET generation = generation + 2147483648 WHERE state <> 1;
