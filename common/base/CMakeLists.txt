troupe_library(troupe_base
  SOURCES codes.c invariant.c sm.c arena.c black_box.c built_in.c crc32c.c histogram.c name.c
          nearest.c record.c section.c sha256.c slabs.c text.c topk.c trail.c utf8.c wheel.c
  PRIVATE PkgConfig::XXHASH)
