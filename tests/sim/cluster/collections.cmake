troupe_test(test_cluster_collections LABELS sim TIMEOUT 900 SOURCES test_cluster_collections.c LIBS cluster_sim)
