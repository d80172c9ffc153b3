troupe_test(test_node_kinds LABELS unit SOURCES test_node_kinds.c LIBS node_parts troupe_node_kinds)
troupe_test(test_slow LABELS unit SOURCES test_slow.c LIBS node_parts troupe_node_kinds)
troupe_test(test_interface LABELS unit SOURCES test_interface.c LIBS troupe_node_kinds)
troupe_test_options(test_node_kinds LABELS threads)
