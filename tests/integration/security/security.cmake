troupe_script_test(gigbook_acl SCRIPT gigbook_acl.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(security_ways SCRIPT security_ways.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(signed_tokens SCRIPT signed_tokens.py ${CMAKE_BINARY_DIR})
troupe_script_test(caller_errors SCRIPT errors.py ${CMAKE_BINARY_DIR})
troupe_script_test(key_downloads SCRIPT key_downloads.py ${CMAKE_BINARY_DIR})
troupe_script_test(token_command SCRIPT token_command.py $<TARGET_FILE:troupe_cli>)
foreach(language python typescript)
  troupe_script_test(login_${language} SCRIPT login_example.py ${language} ${CMAKE_BINARY_DIR})
endforeach()

troupe_test(test_security_doc LABELS integration SOURCES test_security_doc.c LIBS test_proc)
target_compile_definitions(test_security_doc PRIVATE TEST_BIN="$<TARGET_FILE_DIR:troupe_cli>"
  TEST_DOC="${PROJECT_SOURCE_DIR}/docs/operations/security.md")
add_dependencies(test_security_doc troupe_cli troupe-node counter)

troupe_test(test_ports_fuzz LABELS integration SOURCES test_ports_fuzz.c
  LIBS test_cluster_fixture test_tls_pipe troupe_cluster)
target_compile_definitions(test_ports_fuzz PRIVATE TEST_CORPUS="${CMAKE_SOURCE_DIR}/tests/fuzz/corpus")
troupe_add_test(NAME ports_fuzz_soak COMMAND test_ports_fuzz)
add_custom_target(ports_fuzz_soak DEPENDS test_ports_fuzz)
set_tests_properties(ports_fuzz_soak PROPERTIES LABELS integration ENVIRONMENT FUZZ_PORTS_SECONDS=60)
troupe_test_options(test_ports_fuzz LABELS sanitized COST 100)
troupe_test_options(ports_fuzz_soak GROUP soak COST 100)

troupe_script_test(secret_role SCRIPT secret_role.py ${CMAKE_BINARY_DIR})
troupe_script_test(acl_wildcards SCRIPT wildcards.py ${CMAKE_BINARY_DIR})
troupe_script_test(acl_policies SCRIPT policies.py ${CMAKE_BINARY_DIR})
troupe_script_test(reserved_ids SCRIPT reserved_ids.py ${CMAKE_BINARY_DIR})
foreach(acl default permissive)
  troupe_script_test(access_table_${acl} TIMEOUT 600 SCRIPT access_table.py ${CMAKE_BINARY_DIR} ${acl})
  set_property(TEST access_table_${acl} APPEND PROPERTY
    ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/sdk/python/src)
endforeach()
