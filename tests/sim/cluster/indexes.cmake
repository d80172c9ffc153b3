troupe_test(test_cluster_indexes LABELS sim extended TIMEOUT 900 SOURCES test_cluster_indexes.c LIBS cluster_sim)
