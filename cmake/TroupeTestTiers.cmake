# Which tests are left to `tools/test --slow`, what they need first, and in which order all tests start.

set(old_release_tests entries_old_node kubernetes_versions test_cluster_versions test_earlier_mains transaction_old_node)
set(extra_program_tests kubernetes_chart kubernetes_database kubernetes_pods kubernetes_server kubernetes_settings
  kubernetes_releases kubernetes_versions newer_cli_verdict newer_migrate newer_node_22 newer_node_24 newer_restore
  newer_map_schema newer_server_settings newer_store_entries newer_store_server newer_store_transactions
  typescript_deno_bun)
# These need a build without sanitizers, or make their own builds.
set(release_tests fresh_debian_12 fresh_debian_13 fuzz image kubernetes_pods kubernetes_versions packages
  kubernetes_releases server_packages static_analysis test_cluster_sim_soak)

# ctest runs these two before the tests that need them, also when a filter selects only those.
add_test(NAME old_releases COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/old-release)
add_test(NAME extra_programs COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/extra-programs)
set_tests_properties(old_releases PROPERTIES FIXTURES_SETUP old_releases TIMEOUT 1800 SKIP_RETURN_CODE 3)
set_tests_properties(extra_programs PROPERTIES FIXTURES_SETUP extra_programs TIMEOUT 900 SKIP_RETURN_CODE 77)
set_property(TEST ${old_release_tests} APPEND PROPERTY FIXTURES_REQUIRED old_releases)
set_property(TEST ${extra_program_tests} APPEND PROPERTY FIXTURES_REQUIRED extra_programs)

set_property(TEST ${release_tests} APPEND PROPERTY LABELS release)
set(slow_tests old_releases extra_programs ${old_release_tests} ${extra_program_tests} ${release_tests}
  chaos_command chaos_cuts chaos_links chaos_locks chaos_matrix chaos_planted chaos_workers # chaos
  task_chaos task_deploys_reloads transaction_chaos
  all_places ports_fuzz_soak test_cluster_saga                      # soak
  twenty_releases_python twenty_releases_typescript dev_debugpy test_web_react_project
  map_property_soak_postgres map_property_soak_sqlite map_property_sweep_postgres map_property_sweep_sqlite
  entries_failover patroni test_cluster_failover test_cluster_pooler test_restore # failovers
  deploy_doc_python deploy_doc_typescript lease_end npm_package old_schemas)
list(REMOVE_DUPLICATES slow_tests)
set_property(TEST ${slow_tests} APPEND PROPERTY LABELS slow)

# Sanitizers make these quick tests slow. CI runs them without sanitizers, and the slow tier with them.
set_property(TEST sim_kinds_command test_membership_sim test_ring test_runtime_sim test_store_sqlite_faults
  test_workers_random APPEND PROPERTY LABELS expensive)

# tools/test has four slots per processor, or two in CI's sanitizer runs. Most tests take one; PROCESSORS gives more to
# those that keep processors busy. ctest starts the tests with the highest COST first, so that no long test runs
# alone at the end.
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR two_per_processor "2 * ${processors}")
# Clusters under load that must meet deadlines never run beside each other.
set_property(TEST chaos_cuts chaos_links chaos_locks chaos_matrix chaos_planted chaos_workers test_cluster test_cluster_contain
  test_cluster_crash test_cluster_net test_cluster_outage transaction_chaos APPEND PROPERTY RESOURCE_LOCK clusters)
set_tests_properties(test_cluster test_cluster_contain test_cluster_crash test_cluster_net test_cluster_outage
  PROPERTIES PROCESSORS 2 COST 1000)
set_tests_properties(chaos_cuts chaos_links chaos_locks chaos_matrix chaos_planted chaos_workers fuzz image kubernetes_pods
  kubernetes_releases kubernetes_versions old_releases packages server_packages test_cluster_sim_soak transaction_chaos
  PROPERTIES PROCESSORS ${two_per_processor} COST 1000)
# `troupe dev` prefers port 7700, so one test could reach the node of another.
set_property(TEST dev dev_typescript test_web_dev APPEND PROPERTY RESOURCE_LOCK default_port)
set_tests_properties(static_analysis PROPERTIES COST 2000) # at the lowest priority, so it takes only idle time
set_tests_properties(all_places migrating patroni test_cluster_sim test_store_postgres test_web_bundles
  twenty_releases_python twenty_releases_typescript test_web_assistant test_web_dashboard_tasks
  test_web_client test_web_dashboard test_web_dashboard_signed test_web_dev test_web_extremes test_web_gigbook
  test_web_harness test_web_react test_web_react_project test_web_seats PROPERTIES PROCESSORS 2 COST 500)
set_tests_properties(chaos_command npm_package old_schemas operations_doc ports_fuzz_soak sim_kinds_command test_reauth test_cli_ops
  test_cli_store test_client_routes test_cluster_kill test_cluster_pooler test_cluster_saga test_cluster_strangers
  test_cluster_tls test_cluster_watch test_kill test_membership_sim test_node test_ports_fuzz test_recover
  test_replaced test_runtime_sim test_store_sqlite test_store_sqlite_faults test_typescript_browser worker_faults
  PROPERTIES COST 100)

get_directory_property(all_tests TESTS)
foreach(name ${all_tests})
  get_test_property(${name} TIMEOUT timeout)
  if(NOT timeout)
    set_tests_properties(${name} PROPERTIES TIMEOUT ${TROUPE_TEST_TIMEOUT})
  endif()
endforeach()
