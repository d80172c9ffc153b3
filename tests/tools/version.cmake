troupe_add_test(NAME version COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/version.py
  $<TARGET_FILE:troupe_cli> $<TARGET_FILE:troupe-node> $<TARGET_FILE:troupe-map> $<TARGET_FILE:troupe_world>)
set_tests_properties(version PROPERTIES LABELS unit)
add_custom_target(version DEPENDS troupe_cli troupe-node troupe-map troupe_world)
