# Transactions on real nodes, with kinds and clients in Python.
foreach(store postgres sqlite)
  troupe_script_test(transaction_tables_${store} SCRIPT transaction_tables.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
troupe_script_test(transaction_effects SCRIPT transaction_effects.py ${CMAKE_BINARY_DIR})
troupe_script_test(transaction_chaos TIMEOUT 900 SCRIPT transaction_chaos.py ${CMAKE_BINARY_DIR})
set_property(TEST transaction_tables_postgres transaction_tables_sqlite transaction_effects transaction_chaos
  PROPERTY ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/sdk/python/src)
troupe_test_options(transaction_chaos GROUP chaos LOCKS clusters SLOTS BUSY COST 1000)
troupe_script_test(transaction_failover SCRIPT transaction_failover.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_test_options(transaction_failover GROUP failover)
