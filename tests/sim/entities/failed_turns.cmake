troupe_test(test_failed_turns LABELS sim SOURCES test_failed_turns.c LIBS sim_nodes troupe_os)
