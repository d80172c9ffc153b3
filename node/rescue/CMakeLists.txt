# PURE: see tools/check-purity.
troupe_library(troupe_node_rescue
  SOURCES estate.c rescue.c
  PUBLIC troupe_node_effects)
