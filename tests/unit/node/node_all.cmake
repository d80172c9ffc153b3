# Entities, ownership and topics on top of node_parts.cmake: see node_all.h.
add_library(node_all STATIC ${CMAKE_CURRENT_LIST_DIR}/node_all.c
  ${CMAKE_CURRENT_LIST_DIR}/../../sim/fixtures/note.c)
target_link_libraries(node_all PUBLIC node_parts troupe_runtime)
