troupe_script_test(transaction_clients SCRIPT transactions.py ${CMAKE_BINARY_DIR})
