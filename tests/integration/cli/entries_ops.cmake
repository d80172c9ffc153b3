troupe_script_test(entries_ops SCRIPT entries_ops.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
