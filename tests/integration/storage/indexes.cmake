troupe_test(test_store_indexes LABELS integration SOURCES test_store_indexes.c ../fixtures/pooler_fixture.c
  LIBS test_pg sqlite_fixture)
