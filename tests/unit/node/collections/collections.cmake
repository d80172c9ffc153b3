troupe_test(test_collections_model LABELS unit SOURCES test_collections_model.c
  LIBS troupe_node_collections)
