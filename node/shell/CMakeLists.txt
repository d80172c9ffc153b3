file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
troupe_library(troupe_shell
  SOURCES ${sources}
  PUBLIC troupe_os troupe_runtime troupe_node_trail troupe_storage troupe_net troupe_tls
    troupe_acl troupe_jwt troupe_http troupe_node_gateway troupe_web
  PRIVATE PkgConfig::UV PkgConfig::ZLIB PkgConfig::JANSSON nng::nng Threads::Threads ${CMAKE_DL_LIBS})

# Plug-ins find troupe_reply and its like in the executable.
add_executable(troupe-node main.c)
target_link_libraries(troupe-node PRIVATE troupe_os troupe_revision troupe_shell PkgConfig::OPENSSL -Wl,--whole-archive troupe_node_entities -Wl,--no-whole-archive)
set_target_properties(troupe-node PROPERTIES ENABLE_EXPORTS ON)
troupe_define_version(node.c guardian/regions.c)
if(mimalloc_FOUND AND NOT TROUPE_SANITIZE)
  target_link_libraries(troupe-node PRIVATE mimalloc)
endif()
install(TARGETS troupe-node RUNTIME COMPONENT runtime)
