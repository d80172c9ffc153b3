troupe_test(test_kit_transactions LABELS unit SOURCES test_kit_transactions.c probe.c LIBS counter_kind troupe_test_kit)
