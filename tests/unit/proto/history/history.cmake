troupe_test(test_history_records LABELS unit SOURCES test_history_records.c LIBS troupe_proto PkgConfig::JANSSON)
