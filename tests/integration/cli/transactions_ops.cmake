troupe_script_test(transactions_ops SCRIPT transactions_ops.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
