troupe_test(test_ops LABELS unit SOURCES test_ops.c LIBS node_all troupe_node_ops)
troupe_test(test_inspection LABELS unit SOURCES test_inspection.c LIBS node_all troupe_node_ops)
troupe_test(test_pressure LABELS unit SOURCES test_pressure.c LIBS troupe_node_ops)
