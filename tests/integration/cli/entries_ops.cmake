troupe_script_test(entries_ops SCRIPT entries_ops.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_script_test(entries_old_node
  SCRIPT entries_old_node.py ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR}/build/old-release/0.2/build/release)
set_tests_properties(entries_old_node PROPERTIES SKIP_RETURN_CODE 77)
troupe_test_options(entries_old_node GROUP versions NEEDS old_releases)
