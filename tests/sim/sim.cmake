# A node, or a few, in virtual time, and kinds for them.
set(sim_dir ${CMAKE_CURRENT_LIST_DIR})
add_library(sim_nodes STATIC ${sim_dir}/single.c ${sim_dir}/bag.c
  ${sim_dir}/board.c ${sim_dir}/clerk.c ${sim_dir}/diary.c ${sim_dir}/note.c)
target_link_libraries(sim_nodes PUBLIC troupe_troop troupe_storage)

# Stories of one node (single.h).
foreach(name test_contain test_hub test_intake test_later test_later_faults test_limit test_locked_rows test_lost test_once test_persistence test_purge test_reminders test_runtime test_runtime_sim test_sends
    test_store_away test_turns test_turns_random)
  troupe_test(${name} LABELS sim TIMEOUT 300 SOURCES ${name}.c LIBS sim_nodes)
endforeach()
troupe_test(test_gigbook_sim LABELS sim TIMEOUT 300 SOURCES test_gigbook_sim.c
  LIBS gigbook_kinds sim_nodes)

foreach(name test_lent test_typed test_typed_faults)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes troupe_os troupe_test_sample)
endforeach()

# Stories of a few (stories.h).
foreach(name test_deposed test_drain test_failover test_forward test_held test_kinds test_late
    test_later_moves test_lost_troop test_moves test_outages test_owners test_plans_moves test_stolen_key
    test_succession test_topics test_topics_limits test_topics_moved test_traces test_troop test_trust test_views
    test_waits test_warm)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes)
endforeach()

# A simulated worker.
add_library(sim_hand STATIC ${sim_dir}/hand.c ${sim_dir}/hand_jar.c)
target_link_libraries(sim_hand PUBLIC troupe_troop PkgConfig::JANSSON)
foreach(name test_workers test_workers_away test_workers_life test_workers_moves test_workers_random
    test_workers_rules test_workers_waits)
  troupe_test(${name} LABELS sim TIMEOUT 300 SOURCES ${name}.c LIBS sim_hand)
endforeach()
