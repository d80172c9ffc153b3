# A test of the shell links `shell_libraries`; one that runs the core and its listener links `shell_fixture`.
add_library(shell_libraries INTERFACE)
target_link_libraries(shell_libraries INTERFACE troupe_shell PkgConfig::UV nng::nng Threads::Threads)
troupe_fixture(shell_fixture SOURCES shell_fixture.c LIBS shell_libraries)

troupe_test(test_kinds_load LABELS unit SOURCES test_kinds_load.c LIBS shell_libraries)
troupe_test(test_connection_limits LABELS unit SOURCES test_connection_limits.c LIBS shell_libraries)
troupe_test(test_node_expiry LABELS unit SOURCES test_node_expiry.c LIBS shell_fixture)
troupe_test(test_shell_cluster LABELS unit SOURCES test_shell_cluster.c LIBS gossip_link_fixture)
troupe_test(test_scope LABELS unit SOURCES test_scope.c LIBS shell_libraries troupe_client)
target_link_options(test_scope PRIVATE LINKER:--wrap=if_nametoindex)
troupe_test_options(test_node_expiry test_shell_cluster LABELS threads)

# A plug-in that claims another interface.
add_library(stale_plugin MODULE ${CMAKE_CURRENT_LIST_DIR}/stale_plugin.c)
target_include_directories(stale_plugin PRIVATE ${PROJECT_SOURCE_DIR}/include)
troupe_test_paths(test_kinds_load TEST_STALE_PLUGIN stale_plugin)
