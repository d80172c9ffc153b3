file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
troupe_library(troupe_storage_sqlite
  SOURCES ${sources}
  PUBLIC troupe_storage_common
  PRIVATE PkgConfig::SQLITE PkgConfig::UV PkgConfig::XXHASH)
troupe_embed_migrations(troupe_storage_sqlite sqlite)
