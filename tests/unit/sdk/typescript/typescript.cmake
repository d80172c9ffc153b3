# Tests of the package in sdk/typescript that need no node: troupe_typescript_test(name files…), below its tests/.
function(troupe_typescript_test name)
  set(tests ${PROJECT_SOURCE_DIR}/sdk/typescript/tests)
  list(TRANSFORM ARGN PREPEND ${tests}/)
  troupe_add_test(NAME ${name} COMMAND ${tests}/run ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS sdk SKIP_RETURN_CODE 77)
endfunction()

troupe_typescript_test(test_typescript_browser browser/bundle.test.ts browser/calls.test.ts browser/pages.test.ts
  browser/failover.test.ts browser/follow.test.ts browser/socket.test.ts browser/sse.test.ts
  browser/tokens.test.ts browser/watches.test.ts)
troupe_test_options(test_typescript_browser COST 50)
