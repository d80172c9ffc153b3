troupe_test(test_trail LABELS sim SOURCES test_trail.c LIBS sim_nodes)
troupe_test(test_numbers LABELS sim SOURCES test_numbers.c LIBS sim_nodes)
