find_program(TROUPE_PYTHON3 python3 REQUIRED)
foreach(sort postgres sqlite)
  add_test(NAME personal_data_${sort}
    COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/personal_data.py ${CMAKE_BINARY_DIR} ${sort})
  set_tests_properties(personal_data_${sort} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
add_test(NAME export_all COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/export_all.py ${CMAKE_BINARY_DIR})
set_tests_properties(export_all PROPERTIES LABELS integration TIMEOUT 300)
