# PURE: see tools/dev/check-purity.
file(GLOB swim_source CONFIGURE_DEPENDS swim*.c)
file(GLOB owner_map_source CONFIGURE_DEPENDS owner_map*.c)
troupe_library(troupe_cluster
  SOURCES intern.c lease.c ${owner_map_source} ownership.c ring.c ring_build.c ${swim_source}
  PUBLIC troupe_proto troupe_base
  PRIVATE m)
