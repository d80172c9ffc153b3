# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_workers
  SOURCES answers.c declare.c invocations.c hello.c notes.c results.c shape.c task_workers.c watch.c
          workers.c
  PUBLIC troupe_node_effects troupe_proto
  PRIVATE PkgConfig::JANSSON)
