troupe_test(test_trail LABELS sim SOURCES test_trail.c LIBS sim_nodes)
