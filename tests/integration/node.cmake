# Real processes: proc starts and watches them, node_proc starts nodes and calls them.
add_library(test_proc STATIC ${CMAKE_CURRENT_LIST_DIR}/proc.c)
target_include_directories(test_proc PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(test_proc PUBLIC test_ports troupe_children PkgConfig::CMOCKA)

add_library(test_pg STATIC ${CMAKE_CURRENT_LIST_DIR}/pg_fixture.c)
target_link_libraries(test_pg PUBLIC test_proc PkgConfig::PQ)

add_library(test_node_proc STATIC ${CMAKE_CURRENT_LIST_DIR}/node_proc.c)
target_link_libraries(test_node_proc PUBLIC test_proc troupe_proto nng::nng)
target_compile_definitions(test_node_proc PRIVATE
  TEST_NODE_PROGRAM="$<TARGET_FILE:troupe-node>"
  TEST_GIGBOOK="$<TARGET_FILE:gigbook>"
  TEST_COUNTER="$<TARGET_FILE:counter>")
add_dependencies(test_node_proc troupe-node gigbook counter)

foreach(name life hardship)
  troupe_test(test_node_${name} LABELS integration
    SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_node_${name}.c LIBS test_node_proc PkgConfig::SQLITE)
endforeach()
add_dependencies(test_node_hardship faulty)
target_compile_definitions(test_node_hardship PRIVATE TEST_FAULTY="$<TARGET_FILE:faulty>")

# The fixtures themselves: they start on any machine, or say why not.
troupe_test(test_fixtures LABELS integration
  SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_fixtures.c LIBS test_pg)

# Programs without standard input, output or error.
troupe_test(test_closed LABELS integration
  SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_closed.c LIBS test_node_proc)
target_compile_definitions(test_closed PRIVATE TEST_CLI="$<TARGET_FILE:troupe_cli>")
add_dependencies(test_closed troupe_cli)

# A node that dies in all ways there are, under the real guardian.
# It has to run in a release build, too: sanitizers take the signals that a dying node reports.
troupe_test(test_guardian LABELS smoke SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_guardian.c
  LIBS test_proc troupe_shell PkgConfig::SQLITE PkgConfig::UV)
target_compile_options(test_guardian PRIVATE -fno-sanitize=undefined) # it means what it does
add_library(slip_plugin MODULE ${CMAKE_CURRENT_LIST_DIR}/slip_plugin.c)
set_target_properties(slip_plugin PROPERTIES PREFIX "")
target_compile_options(slip_plugin PRIVATE -fno-sanitize=all)
target_link_options(slip_plugin PRIVATE -fno-sanitize=all)
add_dependencies(test_guardian slip_plugin)
target_compile_definitions(test_guardian PRIVATE SLIP_PLUGIN="$<TARGET_FILE:slip_plugin>")

# A node that is killed together with its guardian.
troupe_test(test_run_folder LABELS integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_run_folder.c
  LIBS test_node_proc troupe_shell PkgConfig::SQLITE PkgConfig::UV)
add_dependencies(test_run_folder faulty)
target_compile_definitions(test_run_folder PRIVATE TEST_FAULTY="$<TARGET_FILE:faulty>")
