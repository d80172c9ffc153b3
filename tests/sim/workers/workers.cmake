foreach(name test_workers test_workers_unavailable test_workers_life test_workers_moves test_workers_random
    test_workers_rules test_workers_waits)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_fake_worker)
endforeach()
troupe_test(test_workers_deploys LABELS sim SOURCES test_workers_deploys.c LIBS sim_releases)
troupe_test(test_workers_programs LABELS sim SOURCES test_workers_programs.c LIBS sim_releases)
troupe_test_options(test_workers_random LABELS expensive)
troupe_test(test_worker_room LABELS sim SOURCES test_worker_room.c LIBS sim_fake_worker)
target_compile_definitions(test_worker_room PRIVATE TEST_EFFECTS="${CMAKE_CURRENT_LIST_DIR}/effects.txt")
