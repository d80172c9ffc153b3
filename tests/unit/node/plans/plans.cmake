troupe_test(test_reminders_alone LABELS unit SOURCES test_reminders_alone.c
  LIBS node_all troupe_node_plans)
troupe_test(test_plans LABELS unit SOURCES entity/test_plans.c LIBS troupe_runtime)
troupe_test(test_plans_entries LABELS unit SOURCES entity/test_plans_entries.c LIBS troupe_runtime)
