# PURE: see tools/dev/check-purity.
troupe_library(troupe_runtime
  SOURCES config.c isolation.c life.c peer_methods.c upcalls.c runtime.c stop.c wire.c
  PUBLIC troupe_node_ops troupe_node_releases)
