file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/main\\.c$")
troupe_library(troupe_map_parts
  SOURCES ${sources}
  PUBLIC troupe_proto troupe_cli_parts troupe_storage_postgres troupe_storage_sqlite PkgConfig::PQ PkgConfig::SQLITE PkgConfig::UV)

add_executable(troupe-map main.c)
target_link_libraries(troupe-map PRIVATE troupe_revision troupe_map_parts)
troupe_define_version(main.c)
install(TARGETS troupe-map RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
