find_program(TROUPE_PYTHON3 python3 REQUIRED)
troupe_test(test_tables_postgres LABELS integration TIMEOUT 300
  SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_tables_postgres.c LIBS test_pg store_contract)
foreach(name tables_out_sql tables_out keeper_sql)
  add_test(NAME ${name} COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/${name}.py ${CMAKE_BINARY_DIR})
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
