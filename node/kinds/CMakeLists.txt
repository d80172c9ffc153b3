# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_kinds
  SOURCES declarers.c index_proposal.c index_registry.c
    failures.c interface.c kinds.c lacks.c lists.c maps.c methods.c mixed.c opening.c policy.c protection.c redeclare.c rows.c slow.c tally.c
  PUBLIC troupe_node_calls troupe_node_workers troupe_cluster)
