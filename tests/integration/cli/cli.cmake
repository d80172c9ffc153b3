# The command and the client library against real nodes.
troupe_test(test_cli_node LABELS integration SOURCES test_cli.c LIBS test_node_proc)
troupe_test_paths(test_cli_node TEST_CHAT chat)
troupe_test(test_cli_tls LABELS integration SOURCES test_cli_tls.c LIBS test_node_proc)
troupe_test(test_cli_acl LABELS integration SOURCES test_cli_acl.c LIBS test_node_proc)
troupe_test(test_cli_verdict LABELS integration SOURCES test_cli_verdict.c LIBS test_node_proc test_pg)
troupe_test(test_cli_ops LABELS integration SOURCES test_cli_ops.c LIBS test_cluster_fixture)
troupe_test(test_cli_store LABELS integration SOURCES test_cli_store.c LIBS test_cluster_fixture)
troupe_test_paths(test_cli_store TEST_NODE troupe-node)
# The command against clusters of fake nodes, which can be in any state.
troupe_test(test_cli_cluster LABELS integration
  SOURCES test_cli_cluster.c ../../unit/sdk/c/fake_node.c ../../unit/tools/cli/cli_fixture.c
  LIBS test_proc troupe_proto Threads::Threads)
foreach(name node tls acl verdict ops store cluster)
  troupe_test_paths(test_cli_${name} TEST_CLI troupe_cli)
endforeach()
troupe_test_options(test_cli_node LABELS sanitized)
troupe_test_options(test_cli_ops test_cli_store COST 100)

troupe_script_test(support SCRIPT support.py $<TARGET_FILE:blab> ${CMAKE_BINARY_DIR})
troupe_script_test(export_all SCRIPT export_all.py ${CMAKE_BINARY_DIR})
troupe_script_test(export_backlog SCRIPT export_backlog.py ${CMAKE_BINARY_DIR})
troupe_script_test(outbox SCRIPT outbox.py ${CMAKE_BINARY_DIR} sqlite)
foreach(language python typescript)
  troupe_script_test(reload_check_${language} SCRIPT reload_check.py ${language} ${CMAKE_BINARY_DIR})
  set_tests_properties(reload_check_${language} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
troupe_script_test(import_command SCRIPT import_command.py ${CMAKE_BINARY_DIR})
troupe_script_test(import_rows SCRIPT import_rows.py ${CMAKE_BINARY_DIR})
troupe_script_test(import_nodes SCRIPT import_nodes.py ${CMAKE_BINARY_DIR})
foreach(store postgres sqlite)
  troupe_script_test(personal_data_${store} SCRIPT personal_data.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
foreach(store postgres sqlite)
  troupe_script_test(questions_${store} SCRIPT questions.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
troupe_script_test(all_places SCRIPT all_places.py $<TARGET_FILE:troupe-node> $<TARGET_FILE:gigbook>
  $<TARGET_FILE:troupe_cli> ${CMAKE_SOURCE_DIR}/apps/gigbook/data/places-to-calls ${CMAKE_SOURCE_DIR}/tests/data/places.tsv.gz)
troupe_test_options(all_places GROUP soak SLOTS 2 COST 500)

# What others build against an installed Troupe.
troupe_script_test(installed SCRIPT installed.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR} ${sanitizer_option})

# A program in C++ can include the client's header.
find_program(TROUPE_CXX NAMES c++ g++ clang++)
if(TROUPE_CXX)
  troupe_add_test(NAME client_header_cxx
    COMMAND ${TROUPE_CXX} -std=c++17 -Wall -Wextra -Wpedantic -Werror -fsyntax-only
      -I ${CMAKE_SOURCE_DIR}/include -x c++ ${CMAKE_SOURCE_DIR}/include/troupe/client.h)
  set_tests_properties(client_header_cxx PROPERTIES LABELS unit)
endif()
troupe_script_test(backlog_commands SCRIPT backlog_commands.py ${CMAKE_BINARY_DIR} sqlite)
