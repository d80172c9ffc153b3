-- Partitions have no backup node. Of backup_number only the holds remain, which were the numbers from 2^62 to below 3 * 2^61.

ALTER TABLE partition RENAME COLUMN backup_number TO hold;
UPDATE partition SET hold = (hold >> 61 = 2) WHERE hold <> 0;

ALTER TABLE partition DROP COLUMN backup;
ALTER TABLE partition DROP COLUMN backup_generation;
ALTER TABLE partition_history DROP COLUMN lost_backup;
