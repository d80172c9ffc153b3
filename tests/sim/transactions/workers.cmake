troupe_test(test_transaction_workers LABELS sim SOURCES test_transaction_workers.c LIBS troupe_testcluster PkgConfig::JANSSON)
