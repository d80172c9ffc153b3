# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_membership
  SOURCES joining.c learn.c members.c nodes.c opening.c report.c ring.c rows.c speaker.c trust.c
  PUBLIC troupe_node_store troupe_node_kinds troupe_cluster)
