# Every area of tests lists its programs in a file of its own, beside them: unit/proto/proto.cmake …
# tools/test selects tests by their labels, as suites.txt says.
add_library(test_case_filter OBJECT support/case_filter.c)
target_link_libraries(test_case_filter PRIVATE PkgConfig::CMOCKA)
add_library(test_mold_tls OBJECT support/mold_tls.c)
troupe_library(test_ports SOURCES support/ports.c)

# Programs that a test builds against this build need the sanitizers' runtime if the build has it.
set(sanitizer_option)
if(TROUPE_SANITIZE)
  set(sanitizer_option -fsanitize=${TROUPE_SANITIZE})
endif()

file(GLOB_RECURSE TROUPE_TEST_AREAS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cmake)
foreach(area ${TROUPE_TEST_AREAS})
  include(${area})
endforeach()

# The programs that tests in other languages than C run. tools/test builds this for a test that is no target.
# Packages are installed here so that the download does not count against a test's time limit. If it fails,
# the tests that need them report a skip.
add_custom_target(test_helpers)
add_custom_target(python_packages VERBATIM COMMAND
  ${CMAKE_COMMAND} -E env PYTHON=${TROUPE_PYTHON3} sh -c "\"$0\" || true" ${CMAKE_SOURCE_DIR}/tools/dev/python-packages)
add_dependencies(test_helpers python_packages sdk_tests product mistake memo blab faulty faulty_kind troupe-membership-sim)

# Every test is in a suite, has a time limit, and can import the shared Python modules.
get_directory_property(all_tests TESTS)
foreach(name ${all_tests})
  troupe_check_group(${name})
  get_test_property(${name} TIMEOUT timeout)
  if(NOT timeout)
    set_tests_properties(${name} PROPERTIES TIMEOUT ${TROUPE_TEST_TIMEOUT})
  endif()
endforeach()
set_property(TEST ${all_tests} APPEND PROPERTY ENVIRONMENT_MODIFICATION
  PYTHONPATH=path_list_append:${CMAKE_CURRENT_SOURCE_DIR}/support
  PYTHONPATH=path_list_append:${CMAKE_CURRENT_SOURCE_DIR}/integration/fixtures)
