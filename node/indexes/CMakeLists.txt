# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_indexes
  SOURCES batch.c bound.c calls.c changes.c cursor.c indexes.c live.c page.c range.c shares.c target.c trim.c watchers.c
  PUBLIC troupe_node_access troupe_node_store)
