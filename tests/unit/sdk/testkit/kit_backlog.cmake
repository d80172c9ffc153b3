# A test lists a large backlog.
troupe_test(test_kit_backlog LABELS unit SOURCES test_kit_backlog.c LIBS troupe_test_kit)
