# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_routing
  SOURCES accept.c closed.c expire.c forward.c follow.c forward_answer.c intake.c route.c unprotected.c
  PUBLIC troupe_node_ownership troupe_node_topics)
