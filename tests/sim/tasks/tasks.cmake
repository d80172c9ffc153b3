foreach(name test_tasks test_tasks_faults test_tasks_limits test_tasks_locked test_tasks_processes
             test_tasks_rules)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes PkgConfig::JANSSON)
endforeach()
