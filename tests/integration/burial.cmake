find_program(TROUPE_PYTHON3 python3 REQUIRED)
foreach(sort sqlite postgres)
  add_test(NAME burial_${sort}
    COMMAND ${TROUPE_PYTHON3} -B ${CMAKE_CURRENT_LIST_DIR}/burial.py ${CMAKE_BINARY_DIR} ${sort})
  set_tests_properties(burial_${sort} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
