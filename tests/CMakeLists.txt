# Every area of tests lists its programs in a file of its own, beside them: unit/storage/storage.cmake …
file(GLOB_RECURSE TROUPE_TEST_AREAS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cmake)
foreach(area ${TROUPE_TEST_AREAS})
  include(${area})
endforeach()

# ctest begins with the tests of the highest COST. A place that gets free goes to a test that needs no more than
# one, if there is any; so those that need two come first, and then the longest, so that none is alone at the end.
#
# Tests that measure time in clusters of real processes keep half of the places (tools/test has two for each
# processor), and never run beside each other. Together they take longer than all else.
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
set_tests_properties(chaos_matrix test_cluster test_cluster_contain test_cluster_crash test_cluster_net
  test_cluster_outage PROPERTIES PROCESSORS ${processors} RESOURCE_LOCK clusters COST 1000)
# A browser, or a cluster of databases, beside three nodes.
set_tests_properties(patroni test_web_bundles test_web_client test_web_dashboard test_web_gigbook test_web_harness
  test_web_seats PROPERTIES PROCESSORS 2 COST 500)
# The longest of the others, as tools/test-report names them.
set_tests_properties(all_places chaos_command chaos_planted chaos_workers kubernetes_server newer_migrate npm_package
  old_schemas operations_doc sim_kinds_command test_again test_cli_ops test_cli_store test_client_routes
  test_cluster_saga test_cluster_sim test_cluster_strangers test_cluster_tls test_cluster_watch test_drain test_kill
  test_membership_sim test_migrate test_node test_ports_fuzz test_recover test_replaced test_restore test_ring
  test_runtime_sim test_saga test_store_postgres test_user worker_faults PROPERTIES COST 100)
