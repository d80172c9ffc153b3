foreach(name test_node test_kill)
  troupe_test(${name} LABELS integration SOURCES ${name}.c LIBS test_node_proc test_pg troupe_client Threads::Threads)
endforeach()
foreach(name test_node_life test_node_hardship)
  troupe_test(${name} LABELS integration SOURCES ${name}.c LIBS test_node_proc PkgConfig::SQLITE)
endforeach()
troupe_test_paths(test_node_hardship TEST_FAULTY faulty)
troupe_test_options(test_node LABELS threads sanitized COST 100)
troupe_test_options(test_kill COST 100)
troupe_test_options(test_node_life test_node_hardship LABELS threads)

# The fixtures themselves: they start on any machine, or say why not.
troupe_test(test_fixtures LABELS integration SOURCES test_fixtures.c LIBS test_pg)

# Programs without standard input, output or error.
troupe_test(test_closed LABELS integration SOURCES test_closed.c LIBS test_node_proc)
troupe_test_paths(test_closed TEST_CLI troupe_cli)

# A node that dies in all ways there are, under the real guardian.
# It has to run in a release build, too: sanitizers take the signals that a dying node reports.
troupe_test(test_guardian LABELS smoke SOURCES test_guardian.c
  LIBS test_proc troupe_shell PkgConfig::SQLITE PkgConfig::UV)
target_compile_options(test_guardian PRIVATE -fno-sanitize=undefined) # it crashes on purpose
troupe_test_paths(test_guardian SLIP_PLUGIN slip_plugin)

# A node that is killed together with its guardian.
troupe_test(test_run_folder LABELS integration SOURCES test_run_folder.c
  LIBS test_node_proc troupe_shell PkgConfig::SQLITE PkgConfig::UV)
troupe_test_paths(test_run_folder TEST_FAULTY faulty)

# One command that runs four nodes.
troupe_script_test(several_nodes SCRIPT several_nodes.py ${CMAKE_BINARY_DIR})

add_library(four_cores MODULE ${CMAKE_CURRENT_LIST_DIR}/four_cores.c)
target_compile_options(four_cores PRIVATE -fno-sanitize=all)
target_link_options(four_cores PRIVATE -fno-sanitize=all)
troupe_script_test(nodes_and_workers SCRIPT nodes_and_workers.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}
  $<TARGET_FILE:four_cores>)
add_custom_target(nodes_and_workers DEPENDS product four_cores)

# Request ids against a real node: with a kind that can be deleted, and a command whose clock is a day ahead.
add_executable(troupe_tomorrow ${CMAKE_SOURCE_DIR}/tools/cli/main.c ${CMAKE_CURRENT_LIST_DIR}/../fixtures/tomorrow.c)
target_link_libraries(troupe_tomorrow PRIVATE troupe_os troupe_revision troupe_cli_parts)
target_compile_definitions(troupe_tomorrow PRIVATE TROUPE_VERSION="${TROUPE_VERSION}")
target_link_options(troupe_tomorrow PRIVATE -Wl,--wrap=clock_gettime)
set_target_properties(troupe_tomorrow PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
troupe_test(test_ids LABELS integration SOURCES test_ids.c LIBS test_node_proc)
troupe_test_paths(test_ids TEST_CLI troupe_cli TEST_CLI_TOMORROW troupe_tomorrow TEST_SLATE slate)

# A client program without a search path: the test chooses its libtroupe.
add_executable(old_program ${CMAKE_CURRENT_LIST_DIR}/old_program.c)
target_link_libraries(old_program PRIVATE troupe_shared)
set_target_properties(old_program PROPERTIES SKIP_BUILD_RPATH ON RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

troupe_test(test_earlier_mains LABELS integration SOURCES test_earlier_mains.c LIBS test_node_proc test_pg)
troupe_test_paths(test_earlier_mains TEST_OLD_PROGRAM old_program)
target_compile_definitions(test_earlier_mains PRIVATE
  TEST_LIBRARIES="$<TARGET_FILE_DIR:troupe_shared>" TEST_OLD_RELEASES="${PROJECT_SOURCE_DIR}/build/old-release")
troupe_test_options(test_earlier_mains GROUP versions NEEDS old_releases)

troupe_script_test(stop_budget SCRIPT stop_budget.py ${CMAKE_BINARY_DIR})
troupe_script_test(stop_budget_long SCRIPT stop_budget.py ${CMAKE_BINARY_DIR} long)
troupe_test_options(stop_budget_long GROUP failover)
