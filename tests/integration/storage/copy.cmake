troupe_test(test_copy_entries LABELS integration SOURCES test_copy_entries.c LIBS test_pg sqlite_fixture)
