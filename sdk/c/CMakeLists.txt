troupe_library(troupe_client
  SOURCES batch.c batch_reply.c call.c check.c client.c clock.c due.c engine.c engine_in.c engine_token.c ids.c
    reconnect.c ring_table.c route.c split.c token.c topic.c transaction.c watch.c watch_news.c watch_poll.c
  PUBLIC troupe_base troupe_net troupe_tls
  PRIVATE troupe_proto nng::nng Threads::Threads)

# The same code as libtroupe.so, for programs that are not built here. Everything but the public
# functions is hidden. SOVERSION grows with each release in which a program that was linked to the one
# before could break: a function that is gone or takes other arguments, a struct that has grown.
add_library(troupe_shared SHARED $<TARGET_OBJECTS:troupe_client>)
target_link_libraries(troupe_shared PRIVATE troupe_base troupe_net troupe_os troupe_proto troupe_tls nng::nng Threads::Threads)
target_link_options(troupe_shared PRIVATE # public, and not used by the client itself
  -Wl,-u,troupe_status_name -Wl,-u,troupe_reason_name -Wl,-u,troupe_error_name -Wl,-u,troupe_error_text)
set_target_properties(troupe_shared PROPERTIES
  OUTPUT_NAME troupe LINKER_LANGUAGE C VERSION ${PROJECT_VERSION} SOVERSION 1)

set_target_properties(troupe_shared PROPERTIES EXPORT_NAME client)
target_include_directories(troupe_shared INTERFACE
  $<BUILD_INTERFACE:${CMAKE_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
install(TARGETS troupe_shared EXPORT Troupe
  LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT runtime NAMELINK_COMPONENT dev)
