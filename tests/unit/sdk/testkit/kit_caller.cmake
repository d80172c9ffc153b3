# A test says who calls.
troupe_test(test_kit_caller LABELS unit SOURCES test_kit_caller.c LIBS kit_row_limits troupe_test_kit)
