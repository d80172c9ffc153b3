troupe_test(test_reap LABELS sim SOURCES test_reap.c LIBS sim_nodes)
