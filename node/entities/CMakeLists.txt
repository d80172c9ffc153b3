# PURE: see tools/dev/check-purity.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
troupe_library(troupe_node_entities
  SOURCES ${sources}
  PUBLIC troupe_node_access troupe_node_kinds troupe_node_rescue troupe_node_collections
  PRIVATE PkgConfig::JANSSON)
