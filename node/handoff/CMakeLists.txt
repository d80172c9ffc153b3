# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_handoff
  SOURCES commit.c handoff.c in.c incoming.c message.c out.c stream.c vouch.c
  PUBLIC troupe_node_ownership troupe_node_topics)
