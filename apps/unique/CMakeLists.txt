troupe_plugin(unique PROTO unique.proto SOURCES spelling.c unique.c)
target_include_directories(unique_kind PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_sources(unique PRIVATE unique_plugin.c)

# For kinds in C that call it, and as a map to begin with.
install(FILES unique.proto email.sql DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/unique COMPONENT runtime)
