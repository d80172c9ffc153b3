# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_access
  SOURCES access.c cache.c check.c denial.c fetch.c
  PUBLIC troupe_node_kinds)
