# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_releases
  SOURCES record.c refusals.c releases.c sample.c verdict.c
  PUBLIC troupe_node_kinds
  PRIVATE PkgConfig::JANSSON)
