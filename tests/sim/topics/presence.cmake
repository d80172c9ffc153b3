troupe_test(test_presence LABELS sim SOURCES test_presence.c rooms.c LIBS sim_nodes PkgConfig::JANSSON)
troupe_test(test_bursts LABELS sim SOURCES test_bursts.c LIBS sim_nodes)
troupe_test(test_view_faults LABELS sim SOURCES test_view_faults.c LIBS sim_nodes)
