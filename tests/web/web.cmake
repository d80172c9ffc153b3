# Tests in a real browser. troupe_web_test(name FILE.mjs DEPENDS targets…): NAME is a target, too, which
# builds what the test starts. Pictures of the pages are in build/…/pictures.
set(TROUPE_WEB_TESTS ${CMAKE_CURRENT_LIST_DIR})
function(troupe_web_test name file)
  cmake_parse_arguments(ARG "" "TIMEOUT" "DEPENDS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT ${TROUPE_TEST_TIMEOUT})
  endif()
  add_custom_target(${name})
  if(ARG_DEPENDS)
    add_dependencies(${name} ${ARG_DEPENDS})
  endif()
  troupe_add_test(NAME ${name} COMMAND ${TROUPE_WEB_TESTS}/run ${file})
  set_tests_properties(${name} PROPERTIES LABELS web TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77
    ENVIRONMENT "TROUPE_BUILD=${CMAKE_BINARY_DIR};TROUPE_PICTURES=${CMAKE_BINARY_DIR}/pictures")
  troupe_test_options(${name} SLOTS 2 COST 500)
endfunction()

troupe_web_test(test_web_harness test_harness.mjs)
troupe_web_test(test_web_bundles bundles.mjs)
troupe_web_test(test_web_client client.mjs DEPENDS troupe-node counter chat)
troupe_web_test(test_web_gigbook gigbook.mjs DEPENDS troupe-node troupe_cli gigbook TIMEOUT 900)
troupe_web_test(test_web_extremes extremes.mjs DEPENDS troupe-node gigbook)
troupe_web_test(test_web_get_started get_started.mjs DEPENDS troupe-node typescript)
