troupe_test(test_rescue LABELS unit SOURCES test_rescue.c
  LIBS troupe_node_rescue troupe_storage)
