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

# Plug-ins of older interfaces are taken.
foreach(abi 1 2 3)
  add_library(old_plugin_${abi} MODULE ${CMAKE_CURRENT_LIST_DIR}/old_plugin.c)
  target_include_directories(old_plugin_${abi} PRIVATE ${PROJECT_SOURCE_DIR}/include)
  target_compile_definitions(old_plugin_${abi} PRIVATE OLD_ABI=${abi})
  target_compile_options(old_plugin_${abi} PRIVATE -fno-sanitize=all)
  target_link_options(old_plugin_${abi} PRIVATE -fno-sanitize=all)
  add_dependencies(test_kinds_load old_plugin_${abi})
  target_compile_definitions(test_kinds_load PRIVATE
    OLD_PLUGIN_${abi}="$<TARGET_FILE:old_plugin_${abi}>")
endforeach()
