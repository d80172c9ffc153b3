# Pure: the files of maps, and SQL as tokens.
troupe_library(troupe_sqlmap SOURCES common/sqlmap.c common/sqlmap_needs.c common/sqlmap_scan.c PUBLIC troupe_base)

file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/(main|sqlmap|sqlmap_needs|sqlmap_scan)\\.c$")
troupe_library(troupe_map_parts
  SOURCES ${sources}
  PUBLIC troupe_sqlmap troupe_cli_parts troupe_storage_postgres troupe_storage_sqlite PkgConfig::PQ PkgConfig::SQLITE PkgConfig::UV)

add_executable(troupe-map main.c)
target_link_libraries(troupe-map PRIVATE troupe_revision troupe_map_parts)
troupe_define_version(main.c)
install(TARGETS troupe-map RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
