# The commands that take a project to production.
foreach(part alone cluster)
  troupe_script_test(start_${part} SCRIPT start.py ${CMAKE_BINARY_DIR} ${part})
  set_tests_properties(start_${part} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
troupe_script_test(init_deploy SCRIPT init_deploy.py ${CMAKE_BINARY_DIR})
troupe_script_test(start_address SCRIPT start_address.py ${CMAKE_BINARY_DIR})
