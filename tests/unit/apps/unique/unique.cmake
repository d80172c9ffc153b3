troupe_test(test_unique LABELS unit SOURCES test_unique.c LIBS unique_kind troupe_test_kit)
