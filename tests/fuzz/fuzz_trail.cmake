troupe_fuzz(trail SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_trail.c LIBS troupe_base)
