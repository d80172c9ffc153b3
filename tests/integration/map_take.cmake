find_program(TROUPE_PYTHON3 python3 REQUIRED)
foreach(store postgres sqlite)
  add_test(NAME map_take_${store}
    COMMAND ${TROUPE_PYTHON3} -B ${CMAKE_CURRENT_LIST_DIR}/map_take.py ${CMAKE_BINARY_DIR} ${store})
  set_tests_properties(map_take_${store} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
