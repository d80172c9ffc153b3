troupe_library(troupe_storage_postgres
  SOURCES postgres.c log.c conn.c connect_now.c dial.c copy.c copy_line.c advice.c server.c restored.c rights.c redial.c hosts.c url.c params.c ops.c settings.c verdict.c lease.c partitions.c rows.c wakes.c blames.c migrate.c waits.c inventory.c hang.c lockwait.c maintenance.c
    send.c save.c save_sql.c held.c tables.c tables_out.c keeper.c backup.c
  PUBLIC troupe_storage_common
  PRIVATE PkgConfig::PQ PkgConfig::UV)
troupe_embed_migrations(troupe_storage_postgres store_postgres_migrations
  ${CMAKE_SOURCE_DIR}/storage/migrations/postgres)
