troupe_test(test_backup LABELS sim SOURCES test_backup.c LIBS sim_nodes)
