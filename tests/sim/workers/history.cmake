troupe_test(test_entity_history LABELS sim SOURCES test_entity_history.c LIBS sim_fake_worker)
