include(TroupeEmbed)

# request.c, url.c and copy*.c are what the implementations share; store.c chooses one by the scheme of the url.
troupe_library(troupe_storage_common
  SOURCES copy.c copy_tables.c behind.c request.c request_entries.c request_indexes.c
    request_tables.c request_transactions.c maintenance.c mark.c migration.c url.c
  PUBLIC troupe_base
  PRIVATE PkgConfig::XXHASH)
add_subdirectory(memory)
add_subdirectory(sqlite)
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/postgres/CMakeLists.txt)
  add_subdirectory(postgres)
endif()

troupe_library(troupe_storage
  SOURCES store.c
  PUBLIC troupe_storage_common troupe_storage_memory
  PRIVATE troupe_storage_sqlite)
if(TARGET troupe_storage_postgres)
  target_link_libraries(troupe_storage PRIVATE troupe_storage_postgres)
  target_compile_definitions(troupe_storage PRIVATE TROUPE_STORAGE_POSTGRES)
endif()
