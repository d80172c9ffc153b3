find_program(TROUPE_PYTHON3 python3 REQUIRED)
add_test(NAME migrating COMMAND ${TROUPE_PYTHON3} -B ${CMAKE_CURRENT_LIST_DIR}/migrating.py ${CMAKE_BINARY_DIR})
set_tests_properties(migrating PROPERTIES LABELS integration TIMEOUT 400 SKIP_RETURN_CODE 77)
