troupe_script_test(index_releases SCRIPT index_releases.py ${CMAKE_BINARY_DIR})
