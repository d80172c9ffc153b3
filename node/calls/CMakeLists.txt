# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_calls
  SOURCES calls.c hidden.c message.c refusal.c request.c shed.c
  PUBLIC troupe_node_effects troupe_cluster troupe_proto)
