troupe_test(test_entries_calls LABELS sim SOURCES test_entries_calls.c LIBS sim_nodes)
troupe_test(test_entries_failover LABELS sim SOURCES test_entries_failover.c LIBS sim_nodes)
troupe_test(test_entries_workers LABELS sim SOURCES test_entries_workers.c LIBS sim_fake_worker)
troupe_test(test_entries_reads LABELS sim SOURCES test_entries_reads.c LIBS sim_nodes)
