# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_store
  SOURCES stale_primary.c health.c verdict.c
  PUBLIC troupe_node_effects)
