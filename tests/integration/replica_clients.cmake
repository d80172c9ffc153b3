find_program(TROUPE_PYTHON3 python3 REQUIRED)
add_test(NAME replica_clients COMMAND ${TROUPE_PYTHON3} ${CMAKE_SOURCE_DIR}/sdk/python/tests/reporter.py replica_clients)
set_tests_properties(replica_clients PROPERTIES LABELS integration TIMEOUT 300
  ENVIRONMENT "PYTHONPATH=${CMAKE_SOURCE_DIR}/sdk/python/src:${CMAKE_SOURCE_DIR}/sdk/python/tests:${CMAKE_CURRENT_LIST_DIR};PYTHONDONTWRITEBYTECODE=1"
  ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_BINARY_DIR}/bin)
