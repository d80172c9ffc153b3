foreach(name test_gigbook test_venue test_user test_gigbook_faults)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS gigbook_kinds troupe_test_kit)
endforeach()
# Every allocation may fail.
target_link_options(test_gigbook_faults PRIVATE
  LINKER:--wrap=malloc LINKER:--wrap=calloc LINKER:--wrap=realloc LINKER:--wrap=strdup
  LINKER:--wrap=troupe_scratch LINKER:--wrap=troupe_parse LINKER:--wrap=troupe_buffer_add_message
  LINKER:--wrap=troupe_crash)
troupe_add_test(NAME gigbook_places COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_places.py ${CMAKE_SOURCE_DIR})
set_tests_properties(gigbook_places PROPERTIES LABELS unit)
add_custom_target(gigbook_places)
