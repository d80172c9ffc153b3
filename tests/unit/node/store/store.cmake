foreach(name test_health test_stale_primary)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS node_parts troupe_node_store)
endforeach()
