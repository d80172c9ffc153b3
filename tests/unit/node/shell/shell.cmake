troupe_test(test_guard LABELS unit SOURCES test_guard.c
  LIBS troupe_shell PkgConfig::OPENSSL PkgConfig::UV nng::nng Threads::Threads)
foreach(name test_discover test_config test_death test_log test_log_tail test_notify test_proof test_kinds_load
    test_source_line test_shares)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS troupe_shell PkgConfig::UV Threads::Threads)
endforeach()
target_link_options(test_proof PRIVATE LINKER:--wrap=stat,--wrap=fopen)
add_dependencies(test_source_line mistake)
target_compile_definitions(test_source_line PRIVATE PLUGIN="$<TARGET_FILE:mistake>")
foreach(name test_core test_listener test_listener_limits test_listener_places
    test_stream_end test_json_calls test_node_expiry)
  troupe_test(${name} LABELS unit SOURCES ${name}.c shell_fixture.c
    LIBS troupe_shell PkgConfig::UV nng::nng Threads::Threads)
endforeach()
foreach(name test_guardian_notes test_regions test_memory_table)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS troupe_shell test_proc PkgConfig::UV)
endforeach()
foreach(name test_gossip_link test_gossip_link_faults test_gossip_places test_ties)
  troupe_test(${name} LABELS unit SOURCES ${name}.c gossip_link_fixture.c
    LIBS troupe_shell PkgConfig::UV nng::nng Threads::Threads)
endforeach()
foreach(name test_peers test_peers_faults)
  troupe_test(${name} LABELS unit SOURCES ${name}.c peers_fixture.c ../../client/fake_node.c
    LIBS troupe_shell troupe_client troupe_proto PkgConfig::UV nng::nng Threads::Threads)
endforeach()
troupe_test(test_gossip_names LABELS unit SOURCES test_gossip_names.c gossip_link_fixture.c
  LIBS troupe_shell test_tls_fixture PkgConfig::UV nng::nng Threads::Threads)
set(integration_dir ${PROJECT_SOURCE_DIR}/tests/integration)
troupe_test(test_peers_names LABELS unit SOURCES test_peers_names.c peers_fixture.c
  ../../client/fake_node.c ${integration_dir}/tls_pipe.c ${integration_dir}/sp.c
  LIBS troupe_shell troupe_client troupe_proto test_tls_fixture PkgConfig::UV nng::nng Threads::Threads)
foreach(name test_throttle test_again)
  troupe_test(${name} LABELS unit SOURCES ${name}.c shell_fixture.c
    ${integration_dir}/tls_pipe.c ${integration_dir}/sp.c
    LIBS troupe_shell test_tls_fixture PkgConfig::UV nng::nng Threads::Threads)
endforeach()
troupe_test(test_scope LABELS unit SOURCES test_scope.c
  LIBS troupe_shell troupe_client PkgConfig::UV nng::nng Threads::Threads)
target_link_options(test_scope PRIVATE LINKER:--wrap=if_nametoindex)
foreach(wrapped nng_stream_recv nng_stream_send nng_stream_free nng_aio_free)
  target_link_options(test_stream_end PRIVATE -Wl,--wrap=${wrapped})
endforeach()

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
