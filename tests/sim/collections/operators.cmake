troupe_test(test_entries_import LABELS sim SOURCES test_entries_import.c LIBS sim_nodes)
