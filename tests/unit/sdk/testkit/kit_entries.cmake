# Tables and logs of a kind in C.
troupe_test(test_kit_entries LABELS unit SOURCES test_kit_entries.c probe.c LIBS counter_kind troupe_test_kit)
