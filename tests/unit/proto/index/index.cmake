troupe_test(test_index_builder LABELS unit SOURCES test_index_builder.c LIBS troupe_proto)
