# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_peers
  SOURCES peers.c
  PUBLIC troupe_node_effects troupe_proto)
