# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_ownership
  SOURCES awaited.c map.c review.c claims.c failover.c gossip.c pace.c promise.c register.c renew.c roster.c server.c shared_address.c ownership_part.c waits.c
  PUBLIC troupe_node_entities troupe_node_membership troupe_node_peers)
