troupe_fixture(sqlite_fixture SOURCES sqlite_fixture.c LIBS store_contract PkgConfig::SQLITE)
foreach(name test_store_sqlite test_store_sqlite_file test_store_sqlite_guest test_store_sqlite_names
    test_store_sqlite_entries test_store_sqlite_indexes test_store_sqlite_processes test_store_sqlite_restored
    test_store_sqlite_runs)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS sqlite_fixture)
endforeach()
troupe_test_cases(test_store_sqlite_mounts PROGRAM test_store_sqlite_names CASES "*mounted*" LABELS integration)
foreach(name test_store_sqlite_faults test_store_sqlite_log test_store_sqlite_note)
  troupe_test(${name} LABELS unit SOURCES ${name}.c sqlite_faults.c LIBS sqlite_fixture)
endforeach()
foreach(name test_store_sqlite_maps test_store_sqlite_tables)
  troupe_test(${name} LABELS unit SOURCES ${name}.c sqlite_maps.c LIBS sqlite_fixture troupe_map_parts)
endforeach()
troupe_test(test_checkpoint LABELS unit SOURCES test_checkpoint.c LIBS troupe_storage_sqlite PkgConfig::SQLITE PkgConfig::UV)
troupe_test_options(test_store_sqlite LABELS threads COST 100)
troupe_test_options(test_store_sqlite_file test_store_sqlite_guest test_store_sqlite_names test_store_sqlite_entries
  test_store_sqlite_processes test_store_sqlite_restored test_store_sqlite_runs test_store_sqlite_mounts
  test_store_sqlite_log test_store_sqlite_note test_store_sqlite_maps test_store_sqlite_tables LABELS threads)
troupe_test_options(test_store_sqlite_faults LABELS expensive extended threads COST 100)
