troupe_test(test_copy LABELS unit SOURCES test_copy.c LIBS sqlite_fixture)
troupe_test(test_url LABELS unit SOURCES test_url.c LIBS troupe_storage)
troupe_test(test_sql LABELS unit SOURCES test_sql.c LIBS troupe_storage_postgres PkgConfig::PQ PkgConfig::UV)
