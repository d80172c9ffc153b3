troupe_test(test_rescue LABELS unit SOURCES test_rescue.c
  LIBS troupe_node_trail troupe_storage)
troupe_test(test_rescue_failover LABELS unit SOURCES test_rescue_failover.c
  LIBS troupe_node_trail troupe_storage)
