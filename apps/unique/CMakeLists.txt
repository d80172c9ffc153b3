troupe_plugin(unique PROTO unique.proto SOURCES spelling.c unique.c)
target_include_directories(unique_kind PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_sources(unique PRIVATE unique_plugin.c)

add_library(nickname MODULE nickname_plugin.c)
target_link_libraries(nickname PRIVATE unique_kind)
set_target_properties(nickname PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
install(TARGETS nickname LIBRARY DESTINATION lib/troupe COMPONENT runtime)

# For kinds in C that call it, and as a map to begin with.
install(FILES unique.proto email.sql DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/unique COMPONENT runtime)
