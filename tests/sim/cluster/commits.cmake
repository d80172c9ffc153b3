troupe_test(test_cluster_commits LABELS sim extended TIMEOUT 900 SOURCES test_cluster_commits.c LIBS cluster_sim)
