-- A partition's row names the run that has copies of its unsaved changes: storage/store_partitions.h, BACKUP.

ALTER TABLE partition ADD COLUMN backup_generation INTEGER;
-- Of the owner's request that has set or emptied `backup` last.
ALTER TABLE partition ADD COLUMN backup_number INTEGER NOT NULL DEFAULT 0;

-- The partition was claimed while its row named this backup.
ALTER TABLE partition_history ADD COLUMN lost_backup TEXT;
