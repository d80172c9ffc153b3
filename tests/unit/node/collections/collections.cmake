troupe_test(test_collections_model LABELS unit SOURCES test_collections_model.c
  LIBS troupe_node_collections)
troupe_test(test_collections_edges LABELS unit SOURCES test_collections_edges.c
  LIBS troupe_node_collections)
troupe_test(test_collections_marks LABELS unit SOURCES test_collections_marks.c
  LIBS troupe_node_collections)
