-- Partitions have no backup node. Of backup_number only the holds remain, which were the numbers from 2^62 to below 3 * 2^61.

ALTER TABLE troupe.partition RENAME COLUMN backup_number TO hold;
ALTER TABLE troupe.partition DROP COLUMN backup, DROP COLUMN backup_generation;
UPDATE troupe.partition SET hold = (hold >> 61 = 2)::int WHERE hold <> 0;

ALTER TABLE troupe.partition_history DROP COLUMN lost_backup;

-- partition_claim returns other columns, and the functions that write rows also take the versions that the rows build on.
-- Older schemas have several functions of some of these names.
DO $$
DECLARE
    f regprocedure;
BEGIN
    FOR f IN SELECT oid FROM pg_proc WHERE pronamespace = 'troupe'::regnamespace
             AND proname IN ('partition_backup', 'partition_claim', 'save_rows', 'save_own', 'rescue_rows', 'transact',
                             'check_history') LOOP
        EXECUTE 'DROP FUNCTION ' || f;
    END LOOP;
END $$;
