troupe_test(test_keeper LABELS sim TIMEOUT 60 SOURCES test_keeper.c
  LIBS sim_nodes troupe_test_sample)
troupe_test(test_keeper_workers LABELS sim TIMEOUT 60 SOURCES test_keeper_workers.c LIBS sim_hand)
