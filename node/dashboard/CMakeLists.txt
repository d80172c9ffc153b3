# The bundle in dist/ is committed, so that a build needs no npm; node/dashboard/README.md tells how it is made.
file(GLOB dist CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/dist/*)
set(assets ${CMAKE_CURRENT_BINARY_DIR}/assets_table.c)
add_custom_command(OUTPUT ${assets}
  COMMAND ${CMAKE_COMMAND} -DOUT=${assets} "-DFILES=${dist}" -P ${CMAKE_CURRENT_SOURCE_DIR}/EmbedAssets.cmake
  DEPENDS ${dist} EmbedAssets.cmake VERBATIM)
troupe_library(troupe_web SOURCES assets.c ${assets})
