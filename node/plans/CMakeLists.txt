# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_plans
  SOURCES reminders.c look.c parked.c
  PUBLIC troupe_node_ownership)
