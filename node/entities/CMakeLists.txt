# PURE: see tools/dev/check-purity.
# The core and its features call each other, so they are one library.
set(folders entities history maps tasks
  access/entity collections/entity indexes/entity ops/entity plans/entity trail/entity
  transactions/entity workers/entity)
list(TRANSFORM folders REPLACE ".+" "${CMAKE_SOURCE_DIR}/node/\\0/*.c")
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folders})
troupe_library(troupe_node_entities
  SOURCES ${sources}
  PUBLIC troupe_node_access troupe_node_kinds troupe_node_trail troupe_node_collections
  PRIVATE PkgConfig::JANSSON)
