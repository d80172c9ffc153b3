foreach(name test_contain test_intake test_kinds test_late test_deferred test_deferred_faults test_deferred_moves test_limit
    test_locked_rows test_versions test_request_ids test_persistence test_plans_moves test_purge test_reminders test_runtime
    test_runtime_sim test_sends test_parked test_traces test_runqueue test_runqueue_random test_warm)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes)
endforeach()
foreach(name test_dangling test_typed test_typed_faults)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes troupe_os troupe_test_sample)
endforeach()
troupe_test(test_gigbook_sim LABELS sim SOURCES test_gigbook_sim.c LIBS gigbook_kinds sim_nodes)
troupe_test(test_callers LABELS sim SOURCES test_callers.c LIBS troupe_testcluster troupe_storage)
troupe_test(test_sweep LABELS sim SOURCES test_sweep.c LIBS sim_nodes)
troupe_test(test_idempotency_keys LABELS sim SOURCES test_idempotency_keys.c LIBS sim_nodes)
troupe_test_options(test_runtime_sim LABELS expensive COST 100)
