troupe_test(test_policy LABELS unit SOURCES test_policy.c LIBS troupe_node_kinds)
