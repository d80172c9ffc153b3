# Transactions on real nodes, with kinds and clients in Python.
foreach(store postgres sqlite)
  troupe_script_test(transaction_tables_${store} SCRIPT transaction_tables.py ${CMAKE_BINARY_DIR} ${store})
endforeach()
troupe_script_test(transaction_effects SCRIPT transaction_effects.py ${CMAKE_BINARY_DIR})
troupe_script_test(transaction_chaos TIMEOUT 900 SCRIPT transaction_chaos.py ${CMAKE_BINARY_DIR})
foreach(release 0.2 0.3)
  troupe_script_test(transaction_old_node_${release}
    SCRIPT transaction_old_node.py ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR}/build/old-release/${release}/build/release)
  troupe_test_options(transaction_old_node_${release} GROUP versions NEEDS old_releases)
endforeach()
set_property(TEST transaction_tables_postgres transaction_tables_sqlite transaction_effects transaction_chaos
  transaction_old_node_0.2 transaction_old_node_0.3
  PROPERTY ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/sdk/python/src)
troupe_test_options(transaction_chaos GROUP chaos LOCKS clusters SLOTS BUSY COST 1000)
troupe_script_test(transaction_failover SCRIPT transaction_failover.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
troupe_test_options(transaction_failover GROUP failover)
