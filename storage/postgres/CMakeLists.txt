file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
troupe_library(troupe_storage_postgres
  SOURCES ${sources}
  PUBLIC troupe_storage_common
  PRIVATE PkgConfig::PQ PkgConfig::UV)
troupe_embed_migrations(troupe_storage_postgres postgres)
