troupe_test(test_transaction_views LABELS sim SOURCES test_transaction_views.c LIBS sim_nodes)
