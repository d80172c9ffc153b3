# ctest runs these two before the tests that name them in NEEDS, also when a filter selects only those tests.
troupe_add_test(NAME old_releases COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/old-release)
troupe_add_test(NAME extra_programs COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/extra-programs)
set_tests_properties(old_releases PROPERTIES FIXTURES_SETUP old_releases LABELS slow TIMEOUT 1800 SKIP_RETURN_CODE 3)
set_tests_properties(extra_programs PROPERTIES FIXTURES_SETUP extra_programs LABELS slow TIMEOUT 900 SKIP_RETURN_CODE 77)
troupe_test_options(old_releases SLOTS BUSY COST 1000)
