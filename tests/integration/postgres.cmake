set(integration_dir ${CMAKE_CURRENT_LIST_DIR})
troupe_test(test_store_postgres LABELS integration TIMEOUT 600
  SOURCES ${integration_dir}/test_store_postgres.c LIBS test_pg store_contract)
troupe_test(test_store_postgres_doubt LABELS integration TIMEOUT 300
  SOURCES ${integration_dir}/test_store_postgres_doubt.c ${integration_dir}/pooler_fixture.c
  LIBS test_pg store_contract)
troupe_test(test_store_server LABELS integration TIMEOUT 300
  SOURCES ${integration_dir}/test_store_server.c LIBS test_pg store_contract)
foreach(name test_store_redial test_store_hosts)
  troupe_test(${name} LABELS integration TIMEOUT 300
    SOURCES ${integration_dir}/${name}.c ${integration_dir}/tcp_switch.c
    LIBS test_pg store_contract)
endforeach()
# What the operator's handbook says to do works as it stands there.
find_program(TROUPE_PYTHON3 python3 REQUIRED)
add_test(NAME operations_doc
  COMMAND ${TROUPE_PYTHON3} ${integration_dir}/operations_doc.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
set_tests_properties(operations_doc PROPERTIES LABELS integration TIMEOUT 400 SKIP_RETURN_CODE 77)
troupe_test(test_store_refused LABELS integration TIMEOUT 300
  SOURCES ${integration_dir}/test_store_refused.c LIBS test_node_proc test_pg Threads::Threads)
troupe_test(test_locked LABELS integration TIMEOUT 300
  SOURCES ${integration_dir}/test_locked.c LIBS test_node_proc test_pg Threads::Threads)
troupe_test(test_migrate LABELS integration TIMEOUT 300
  SOURCES ${integration_dir}/test_migrate.c LIBS test_node_proc test_pg)
troupe_test(test_server_settings LABELS integration TIMEOUT 300
  SOURCES ${integration_dir}/test_server_settings.c LIBS test_node_proc test_pg)

# The same on a newer PostgreSQL than Debian's, if there is one: its catalogs and messages may differ.
foreach(name store_server migrate server_settings cli_verdict)
  add_test(NAME newer_${name} COMMAND test_${name})
  add_custom_target(newer_${name} DEPENDS test_${name})
  set_tests_properties(newer_${name} PROPERTIES LABELS integration TIMEOUT 300
    ENVIRONMENT "POSTGRES_PROGRAMS=${CMAKE_SOURCE_DIR}/build/postgres/bin")
endforeach()
