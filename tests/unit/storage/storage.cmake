# The suite that every store passes; each store's test links it and brings a fixture.
file(GLOB store_contract_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/store_contract*.c)
troupe_library(store_contract SOURCES ${store_contract_sources}
  PUBLIC troupe_storage PkgConfig::UV PkgConfig::CMOCKA)
troupe_test(test_store_memory LABELS unit SOURCES test_store_memory.c LIBS store_contract)
foreach(name test_store_sqlite test_store_sqlite_file test_store_sqlite_processes
    test_store_sqlite_names test_store_sqlite_restored test_store_sqlite_runs test_copy)
  troupe_test(${name} LABELS unit TIMEOUT 300 SOURCES ${name}.c sqlite_fixture.c
    LIBS store_contract PkgConfig::SQLITE)
endforeach()
foreach(name test_store_sqlite_faults test_store_sqlite_log test_store_sqlite_note)
  troupe_test(${name} LABELS unit TIMEOUT 300 SOURCES ${name}.c sqlite_faults.c sqlite_fixture.c
    LIBS store_contract PkgConfig::SQLITE)
endforeach()
troupe_test_cases(test_store_sqlite_mounts PROGRAM test_store_sqlite_names CASES "*mounted*" LABELS integration)
troupe_test(test_url LABELS unit SOURCES test_url.c LIBS troupe_storage PkgConfig::CMOCKA)
troupe_test(test_checkpoint LABELS unit SOURCES test_checkpoint.c
  LIBS troupe_storage_sqlite PkgConfig::SQLITE PkgConfig::UV PkgConfig::CMOCKA)
foreach(name test_verdict test_hosts test_sql)
  troupe_test(${name} LABELS unit SOURCES ${name}.c
    LIBS troupe_storage_postgres PkgConfig::PQ PkgConfig::UV PkgConfig::CMOCKA)
endforeach()
