troupe_test(test_store_postgres LABELS integration SOURCES test_store_postgres.c LIBS test_pg store_contract)
foreach(name test_store_saves test_store_server test_store_transactions test_tables_postgres)
  troupe_test(${name} LABELS integration SOURCES ${name}.c LIBS test_pg store_contract)
endforeach()
troupe_test(test_store_postgres_doubt LABELS integration SOURCES test_store_postgres_doubt.c ../fixtures/pooler_fixture.c
  LIBS test_pg store_contract)
troupe_test(test_store_extra LABELS integration SOURCES test_store_extra.c ../fixtures/pooler_fixture.c
  ../fixtures/tcp_switch.c LIBS test_pg store_contract)
troupe_test(test_store_full LABELS integration SOURCES test_store_full.c ../fixtures/pooler_fixture.c
  LIBS test_pg store_contract)
foreach(name test_store_redial test_store_hosts)
  troupe_test(${name} LABELS integration SOURCES ${name}.c ../fixtures/tcp_switch.c LIBS test_pg store_contract)
endforeach()
foreach(name test_locked test_migrate test_server_settings test_store_refused)
  troupe_test(${name} LABELS integration SOURCES ${name}.c LIBS test_node_proc test_pg Threads::Threads)
endforeach()
troupe_test_options(test_store_postgres LABELS threads SLOTS 2 COST 500)
troupe_test_options(test_store_saves test_store_server test_store_transactions test_store_postgres_doubt
  test_store_redial test_store_hosts test_store_refused LABELS threads)

# Collections.
troupe_test(test_store_entries LABELS integration SOURCES test_store_entries.c ../fixtures/pooler_fixture.c
  LIBS test_pg store_contract)
target_compile_definitions(test_store_entries PRIVATE TEST_DOCS="${CMAKE_SOURCE_DIR}/docs")
troupe_script_test(entries_failover SCRIPT entries_failover.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_test_options(test_store_entries LABELS threads)
troupe_test_options(entries_failover GROUP failover)

# What old databases become.
troupe_test(test_protocol LABELS integration SOURCES test_protocol.c LIBS test_pg sqlite_fixture troupe_node_trail)
troupe_script_test(old_schemas SCRIPT old_schemas.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_test_options(old_schemas GROUP versions COST 100)

# Backups and restores, by the commands of docs/operations/backups.md.
foreach(name test_recover test_replaced test_restore)
  troupe_test(${name} LABELS integration SOURCES ${name}.c LIBS test_documented)
endforeach()
troupe_test_paths(test_restore TEST_CLI troupe_cli)
target_compile_definitions(test_restore PRIVATE TEST_NEWER_POSTGRES="${CMAKE_SOURCE_DIR}/build/postgres/bin")
troupe_test_options(test_recover test_replaced COST 100)
troupe_test_options(test_restore GROUP failover)

# The same on a newer PostgreSQL than Debian's, if there is one: its catalogs and messages may differ.
troupe_test_cases(newer_restore PROGRAM test_restore CASES a_newer_server LABELS integration)
foreach(name store_server store_entries store_transactions migrate server_settings cli_verdict)
  troupe_add_test(NAME newer_${name} COMMAND test_${name})
  add_custom_target(newer_${name} DEPENDS test_${name})
  set_tests_properties(newer_${name} PROPERTIES LABELS integration
    ENVIRONMENT "POSTGRES_PROGRAMS=${CMAKE_SOURCE_DIR}/build/postgres/bin")
endforeach()
troupe_test_options(newer_restore newer_store_server newer_store_entries newer_store_transactions newer_migrate
  newer_server_settings newer_cli_verdict GROUP versions NEEDS extra_programs)

troupe_script_test(provider_urls SCRIPT provider_urls.py ${CMAKE_BINARY_DIR})
troupe_script_test(pooled_migrations SCRIPT pooled_migrations.py ${CMAKE_BINARY_DIR})
