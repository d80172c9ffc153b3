troupe_library(troupe_storage_sqlite
  SOURCES sqlite.c worker.c gate.c blames.c checkpoint.c connection.c copy.c inventory.c query.c names.c note.c restored.c runs.c statements.c migrate.c maintenance.c marks.c lease.c partitions.c owners.c recent.c rows.c url.c wakes.c
    backup.c behind.c guest.c keeper.c map.c tables_in.c tables_out.c
  PUBLIC troupe_storage_common
  PRIVATE PkgConfig::SQLITE PkgConfig::UV PkgConfig::XXHASH)
troupe_embed_migrations(troupe_storage_sqlite store_sqlite_migrations
  ${CMAKE_SOURCE_DIR}/storage/migrations/sqlite)
