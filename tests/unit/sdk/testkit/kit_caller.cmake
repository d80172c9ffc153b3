# A test says who calls.
troupe_test(test_kit_caller LABELS unit SOURCES test_kit_caller.c LIBS troupe_test_kit)
# A world enforces policies.
troupe_test(test_kit_policy LABELS unit SOURCES test_kit_policy.c LIBS counter_kind troupe_test_kit)
troupe_test(test_kit_queries LABELS unit SOURCES test_kit_queries.c LIBS counter_kind troupe_test_kit)
