troupe_library(troupe_storage_memory
  SOURCES memory.c application.c blames.c database.c entries.c index_log.c index_states.c indexes.c
    inventory.c kinds.c marks.c partitions.c recent.c roster.c rows.c tables.c tables_conflicts.c tables_keeper.c
    tables_out.c transact.c tree.c wakes.c
  PUBLIC troupe_storage_common
  PRIVATE PkgConfig::UV PkgConfig::XXHASH Threads::Threads)
