# The kinds as objects, for gigbook.so and for their unit tests, which bring a node of their own.
add_library(gigbook_kinds OBJECT
  calendar.c check.c gigs.c idset.c inbox.c plugin.c slot.c
  user.c user_follow.c user_gigs.c user_news.c user_state.c
  venue.c venue_book.c venue_forget.c venue_notice.c venue_show.c venue_slots.c venue_state.c venue_taken.c)
target_include_directories(gigbook_kinds PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(gigbook_kinds PUBLIC PkgConfig::PROTOBUF_C)
troupe_protobuf(gigbook_kinds gigbook.proto)

add_library(gigbook MODULE)
target_link_libraries(gigbook PRIVATE gigbook_kinds)
set_target_properties(gigbook PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
install(TARGETS gigbook LIBRARY DESTINATION lib/troupe COMPONENT runtime) # where a node looks for it
install(DIRECTORY web/dist/ DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe/gigbook COMPONENT runtime)
