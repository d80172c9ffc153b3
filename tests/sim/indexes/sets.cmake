troupe_test(test_index_sets LABELS sim SOURCES test_index_sets.c LIBS sim_nodes)
troupe_test(test_index_backfill LABELS sim SOURCES test_index_backfill.c LIBS sim_nodes)
troupe_test(test_index_workers LABELS sim SOURCES test_index_workers.c LIBS sim_fake_worker)
troupe_test(test_index_rules LABELS sim SOURCES test_index_rules.c LIBS sim_fake_worker)
