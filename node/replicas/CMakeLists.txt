# PURE: see tools/dev/check-purity.
file(GLOB sources CONFIGURE_DEPENDS *.c)
troupe_library(troupe_node_replicas
  SOURCES ${sources}
  PUBLIC troupe_node_ownership troupe_node_rescue)
