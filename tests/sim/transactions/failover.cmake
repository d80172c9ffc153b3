troupe_test(test_transaction_failover LABELS sim SOURCES test_transaction_failover.c LIBS sim_wallet)
troupe_test(test_archived_keys LABELS sim SOURCES test_archived_keys.c LIBS sim_wallet)
