# The database fails over by a real Patroni, behind haproxy and pgbouncer.
troupe_add_test(NAME patroni
  COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_patroni.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
set_tests_properties(patroni PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
add_custom_target(patroni DEPENDS troupe-node counter) # tools/test builds what has the name of the test
troupe_test_options(patroni GROUP failover SLOTS 2 COST 500)
