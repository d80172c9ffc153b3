troupe_test(test_cluster_transactions LABELS sim TIMEOUT 900 SOURCES test_cluster_transactions.c LIBS cluster_sim)
