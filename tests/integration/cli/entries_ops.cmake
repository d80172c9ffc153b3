troupe_script_test(entries_ops SCRIPT entries_ops.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
foreach(release 0.2 0.3)
  troupe_script_test(entries_old_node_${release}
    SCRIPT entries_old_node.py ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR}/build/old-release/${release}/build/release)
  troupe_test_options(entries_old_node_${release} GROUP versions NEEDS old_releases)
endforeach()
