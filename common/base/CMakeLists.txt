troupe_library(troupe_base
  SOURCES codes.c invariant.c sm.c arena.c black_box.c built_in.c histogram.c index_key.c index_set.c name.c
          nearest.c record.c section.c slabs.c task_event.c text.c topk.c trail.c treap.c utf8.c wheel.c
          checksums/crc32c.c checksums/sha256.c
  PRIVATE PkgConfig::MD PkgConfig::XXHASH)
