troupe_test(test_replica LABELS sim SOURCES test_replica.c LIBS sim_nodes)
