# Clusters of real processes.
foreach(name test_cluster test_cluster_contain test_cluster_crash test_cluster_families test_cluster_kinds
    test_cluster_deferred test_cluster_ring test_cluster_versions)
  troupe_test(${name} LABELS integration SOURCES ${name}.c LIBS test_cluster_fixture)
endforeach()
troupe_test(test_cluster_outage LABELS integration SOURCES test_cluster_outage.c LIBS test_cluster_fixture test_node_proc)
troupe_test_cases(test_cluster_kill PROGRAM test_cluster_crash CASES "*others_take_over*" LABELS smoke)
troupe_test_paths(test_cluster_contain TEST_CLI troupe_cli TEST_COUNTER counter TEST_FAULTY faulty)
troupe_test_paths(test_cluster_families TEST_CLI troupe_cli)
troupe_test_paths(test_cluster_kinds NOTE_1 note_1 NOTE_2 note_2)
troupe_test_paths(test_cluster_deferred TEST_CLERK clerk)
add_executable(next_node ${CMAKE_SOURCE_DIR}/node/shell/main.c ${CMAKE_CURRENT_LIST_DIR}/next_revision.c)
get_target_property(node_libraries troupe-node LINK_LIBRARIES)
target_link_libraries(next_node PRIVATE ${node_libraries})
set_target_properties(next_node PROPERTIES ENABLE_EXPORTS ON RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
troupe_test_paths(test_cluster_versions TEST_NEXT_NODE next_node)
troupe_test_options(test_cluster test_cluster_contain test_cluster_crash test_cluster_outage
  LOCKS clusters SLOTS 2 COST 1000)
troupe_test_options(test_cluster_versions GROUP versions)
troupe_test_options(test_cluster_kill COST 100)

troupe_test(test_cluster_failover LABELS integration SOURCES test_cluster_failover.c ../fixtures/tcp_switch.c
  LIBS test_cluster_fixture)
troupe_test(test_cluster_pooler LABELS integration SOURCES test_cluster_pooler.c ../fixtures/pooler_fixture.c ../fixtures/wire_fixture.c
  LIBS test_cluster_fixture)
troupe_test(test_cluster_gone LABELS integration SOURCES test_cluster_gone.c
  LIBS test_cluster_fixture PkgConfig::SQLITE)
troupe_test_paths(test_cluster_gone TEST_CLI troupe_cli)
troupe_test(test_cluster_saga LABELS integration SOURCES test_cluster_saga.c
  LIBS test_cluster_fixture saga_messages)
troupe_test_paths(test_cluster_saga TEST_SAGA saga)
troupe_test(test_new_clusters LABELS integration SOURCES test_new_clusters.c LIBS test_documented)
troupe_test_options(test_cluster_failover GROUP failover)
troupe_test_options(test_cluster_pooler GROUP failover COST 100)
troupe_test_options(test_cluster_saga GROUP soak COST 100)

# Peers that are not what they claim to be.
troupe_test(test_cluster_tls LABELS integration SOURCES test_cluster_tls.c
  LIBS test_cluster_fixture test_tls_fixture)
troupe_test(test_cluster_stolen LABELS integration SOURCES test_cluster_stolen.c ../fixtures/forger.c
  LIBS test_cluster_fixture test_tls_pipe troupe_cluster)
troupe_test(test_cluster_forgers LABELS integration SOURCES test_cluster_forgers.c ../fixtures/forger.c ../fixtures/sp.c
  LIBS test_cluster_fixture troupe_cluster)
troupe_test(test_cluster_strangers LABELS integration SOURCES test_cluster_strangers.c ../fixtures/sp.c
  LIBS test_cluster_fixture)
troupe_test_options(test_cluster_tls LABELS sanitized COST 100)
troupe_test_options(test_cluster_strangers COST 100)

# Topics, watched while nodes stop, die and cannot be reached.
troupe_test(test_cluster_watch LABELS integration SOURCES test_cluster_watch.c ../fixtures/watchers.c
  LIBS test_cluster_fixture)
troupe_test_paths(test_cluster_watch TEST_BOARD board)
troupe_test(test_cluster_net LABELS integration SOURCES test_cluster_net.c ../fixtures/watchers.c
  LIBS test_cluster_fixture)
troupe_test_paths(test_cluster_net TEST_BOARD board TROUPE_COUNTER counter)
troupe_test_options(test_cluster_watch LABELS sanitized COST 100)
troupe_test_options(test_cluster_net LOCKS clusters SLOTS 2 COST 1000)

foreach(store postgres sqlite)
  troupe_script_test(crash_recovery_${store} SCRIPT crash_recovery.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
troupe_script_test(joins_and_leaves SCRIPT joins_and_leaves.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(operations_doc SCRIPT operations_doc.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_test_options(operations_doc COST 100)

troupe_script_test(lease_end SCRIPT lease_end.py ${CMAKE_BINARY_DIR})
troupe_test_options(lease_end GROUP failover)

troupe_script_test(many_nodes TIMEOUT 1200 SCRIPT many_nodes.py ${CMAKE_BINARY_DIR})
troupe_test_options(many_nodes GROUP failover LABELS release LOCKS clusters SLOTS BUSY COST 500)
