find_program(TROUPE_PYTHON3 python3 REQUIRED)
add_test(NAME take_kills COMMAND ${TROUPE_PYTHON3} -B ${CMAKE_CURRENT_LIST_DIR}/take_kills.py ${CMAKE_BINARY_DIR})
set_tests_properties(take_kills PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
