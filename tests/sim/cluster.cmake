set(cluster_dir ${CMAKE_CURRENT_LIST_DIR}/cluster)
add_library(cluster_sim STATIC
  ${cluster_dir}/account.c ${cluster_dir}/accounts.c ${cluster_dir}/agenda.c ${cluster_dir}/audience.c ${cluster_dir}/batches.c
  ${cluster_dir}/callers.c ${cluster_dir}/changes.c ${cluster_dir}/clients.c ${cluster_dir}/deposed.c ${cluster_dir}/disk.c ${cluster_dir}/doubts.c ${cluster_dir}/ending.c ${cluster_dir}/failover.c ${cluster_dir}/scribes.c ${cluster_dir}/slate.c
  ${cluster_dir}/faults.c ${cluster_dir}/groups.c ${cluster_dir}/guardian.c ${cluster_dir}/haste.c ${cluster_dir}/judge.c ${cluster_dir}/kinds.c ${cluster_dir}/known.c
  ${cluster_dir}/graves.c ${cluster_dir}/mutant_copies.c ${cluster_dir}/mutant_pairs.c ${cluster_dir}/promises.c ${cluster_dir}/records.c ${cluster_dir}/strikes.c
  ${cluster_dir}/keepers.c ${cluster_dir}/keepers_application.c ${cluster_dir}/keepers_askers.c ${cluster_dir}/keepers_records.c ${cluster_dir}/mutant_keeper.c ${cluster_dir}/shelf.c
  ${cluster_dir}/mutant_product.c ${cluster_dir}/mutant_store.c ${cluster_dir}/mutant_wire.c ${cluster_dir}/mutants.c ${cluster_dir}/nodes.c
  ${cluster_dir}/peek.c ${cluster_dir}/planner.c ${cluster_dir}/planners.c ${cluster_dir}/plugin.c ${cluster_dir}/poison.c ${cluster_dir}/post.c ${cluster_dir}/ports.c ${cluster_dir}/story.c ${cluster_dir}/telling.c ${cluster_dir}/traps.c ${cluster_dir}/verdict.c ${cluster_dir}/world.c)
add_subdirectory(${cluster_dir}/shelf ${CMAKE_CURRENT_BINARY_DIR}/shelf)
target_link_libraries(cluster_sim PUBLIC shelf_messages gigbook_kinds troupe_chaos_history troupe_runtime troupe_storage troupe_shell troupe_chaos_calls ${CMAKE_DL_LIBS})
# Calls of these between files of the runtime go through mutant_product.c, mutant_copies.c, changes.c or records.c.
foreach(wrapped dedup_add dedup_look dedup_write entity__crash partition_drop entity__stop_soon evict__flush save__output
    sending__flush gate__post plans_note
    events__restart source__attach
    record_write trail_put trail__flush trail__make copies_take copies__outlive numbers__lose partition_save
    held_copy members_is_listed held__is_overtaken held__is_sealed held__is_saved held__is_for_this_run)
  target_link_options(cluster_sim INTERFACE -Wl,--wrap=${wrapped})
endforeach()

add_executable(troupe-sim ${cluster_dir}/main.c)
# Plug-ins find troupe_reply and its like in the executable, as in troupe-node.
target_link_libraries(troupe-sim PRIVATE troupe_os cluster_sim -Wl,--whole-archive troupe_node_entities -Wl,--no-whole-archive)
set_target_properties(troupe-sim PROPERTIES ENABLE_EXPORTS ON)

troupe_test(test_cluster_history LABELS sim
  SOURCES ${cluster_dir}/test_cluster_history.c
  LIBS cluster_sim)
troupe_test(test_cluster_judge LABELS sim
  SOURCES ${cluster_dir}/test_cluster_judge.c
  LIBS cluster_sim)
troupe_test(test_cluster_sim LABELS sim TIMEOUT 900 SOURCES ${cluster_dir}/test_cluster_sim.c LIBS cluster_sim)
target_compile_definitions(test_cluster_sim PRIVATE FEW_STORIES)
troupe_test(test_cluster_sim_soak TIMEOUT 1800 SOURCES ${cluster_dir}/test_cluster_sim.c LIBS cluster_sim)

add_test(NAME cluster_sim_command COMMAND troupe-sim --seeds 1..3 --nodes 3)
set_tests_properties(cluster_sim_command PROPERTIES LABELS sim TIMEOUT 60
  PASS_REGULAR_EXPRESSION "3 stories, 0 failed.*trace [0-9a-f]+")

# An author's kinds in the simulator.
add_library(faulty_kind MODULE ${cluster_dir}/faulty_kind.c)
target_include_directories(faulty_kind PRIVATE ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(faulty_kind PRIVATE PkgConfig::PROTOBUF_C)
set_target_properties(faulty_kind PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
troupe_test(test_call_file LABELS sim
  SOURCES ${cluster_dir}/test_call_file.c
  LIBS troupe_chaos_calls)
find_program(TROUPE_PYTHON3 python3 REQUIRED)
add_test(NAME sim_kinds_command
  COMMAND ${TROUPE_PYTHON3} ${cluster_dir}/kinds_command.py ${CMAKE_SOURCE_DIR}
    $<TARGET_FILE:troupe-sim> $<TARGET_FILE:counter> $<TARGET_FILE:faulty_kind>)
set_tests_properties(sim_kinds_command PROPERTIES LABELS sim TIMEOUT 600)
