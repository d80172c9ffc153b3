# PURE: see tools/dev/check-purity.
troupe_library(troupe_acl
  SOURCES acl.c advice.c decide.c lint.c own_ids.c glob.c groups.c parse.c patterns.c policies.c table.c users.c
  PUBLIC troupe_base)
