troupe_test(test_cluster_history LABELS sim SOURCES test_cluster_history.c LIBS cluster_sim)
troupe_test(test_cluster_judge LABELS sim SOURCES test_cluster_judge.c LIBS cluster_sim)
troupe_test(test_cluster_sim LABELS sim extended TIMEOUT 900 SOURCES test_cluster_sim.c LIBS cluster_sim)
target_compile_definitions(test_cluster_sim PRIVATE FEW_SCENARIOS)
troupe_test(test_cluster_sim_soak TIMEOUT 1800 SOURCES test_cluster_sim.c LIBS cluster_sim)
troupe_test_options(test_cluster_sim SLOTS 2 COST 500)
troupe_test_options(test_cluster_sim_soak GROUP soak LABELS release SLOTS BUSY COST 1000)

troupe_add_test(NAME cluster_sim_command COMMAND troupe-sim --seeds 1..3 --nodes 3)
set_tests_properties(cluster_sim_command PROPERTIES LABELS sim
  PASS_REGULAR_EXPRESSION "3 runs, 0 failed.*trace [0-9a-f]+")

# An author's kinds in the simulator.
add_library(faulty_kind MODULE ${CMAKE_CURRENT_LIST_DIR}/faulty_kind.c)
target_include_directories(faulty_kind PRIVATE ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(faulty_kind PRIVATE PkgConfig::PROTOBUF_C)
set_target_properties(faulty_kind PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
troupe_test(test_call_file LABELS sim SOURCES test_call_file.c LIBS troupe_chaos_calls)
troupe_add_test(NAME sim_kinds_command
  COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/kinds_command.py ${CMAKE_SOURCE_DIR}
    $<TARGET_FILE:troupe-sim> $<TARGET_FILE:counter> $<TARGET_FILE:faulty_kind>)
set_tests_properties(sim_kinds_command PROPERTIES LABELS sim)
troupe_test_options(sim_kinds_command LABELS expensive extended COST 100)
troupe_test_options(cluster_sim_command LABELS sanitized)
