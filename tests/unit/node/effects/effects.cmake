troupe_test(test_effects LABELS unit SOURCES test_effects.c LIBS node_parts)
troupe_test(test_overlap LABELS unit SOURCES test_overlap.c LIBS troupe_node_effects)
