-- A partition's row names the run that has copies of its unsaved changes: storage/store_partitions.h, BACKUP.

ALTER TABLE troupe.partition
    ADD COLUMN backup_generation bigint,
    ADD COLUMN backup_number bigint NOT NULL DEFAULT 0;  -- of the owner's request that has set or emptied `backup` last

-- The partition was claimed while its row named this backup.
ALTER TABLE troupe.partition_history ADD COLUMN lost_backup text;
