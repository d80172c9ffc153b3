# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_transactions
  SOURCES admission.c batch.c calls.c commit.c conflicts.c coordinator.c doubt.c ending.c loading.c reads.c remote.c request.c served.c transactions.c
  PUBLIC troupe_node_routing)
