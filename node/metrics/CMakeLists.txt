# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_metrics
  SOURCES labelled.c table.c text.c
  PUBLIC troupe_node_kinds troupe_node_workers)
