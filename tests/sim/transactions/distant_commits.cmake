troupe_test(test_distant_commits LABELS sim SOURCES test_distant_commits.c LIBS sim_wallet)
