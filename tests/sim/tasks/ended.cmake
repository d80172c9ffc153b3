troupe_test(test_tasks_ended LABELS sim SOURCES test_tasks_ended.c LIBS sim_nodes PkgConfig::JANSSON)
