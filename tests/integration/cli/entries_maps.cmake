troupe_script_test(entries_maps SCRIPT entries_maps.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR})
