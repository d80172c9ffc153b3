# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_ops
  SOURCES status.c top.c access.c ask.c busy.c code.c diagnose.c drain.c evict.c failures.c forget.c heat.c history.c history_kept.c history_lines.c holds.c indexes.c inspect.c kinds.c log.c methods.c metrics.c ops.c planned.c quarantine.c reap.c reload.c remote.c saved_plans.c saved_tasks.c settings.c stats.c pressure.c task_stats.c tasks.c health_conditions.c inventory.c
  PUBLIC troupe_node_metrics troupe_node_transactions troupe_node_handoff troupe_node_plans)
