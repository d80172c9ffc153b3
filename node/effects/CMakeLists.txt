# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_effects
  SOURCES effects.c log.c overlap.c self.c slot.c turn.c
  PUBLIC troupe_base troupe_proto)
