# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_trail
  SOURCES redo.c rescue.c
  PUBLIC troupe_node_effects)
