# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_collections
  SOURCES cache.c collections.c marks.c overlay.c page.c saving.c
  PUBLIC troupe_node_effects)
