# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_topics
  SOURCES copy.c events.c follow.c hear.c interest.c listen.c news.c notify.c policy.c policy_watch.c
    presence.c presence_report.c presence_entries.c
    publish.c queries.c read.c source.c subscribe.c table.c token.c topics.c view.c watch.c
  PUBLIC troupe_node_access troupe_node_indexes troupe_node_membership troupe_node_peers)
