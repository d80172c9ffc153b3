# Tests of the TypeScript package with other libraries and in other runtimes.
set(typescript_tests ${PROJECT_SOURCE_DIR}/sdk/typescript/tests)
troupe_add_test(NAME typescript_interop COMMAND ${typescript_tests}/run
  ${typescript_tests}/interop/builtins.test.ts ${typescript_tests}/interop/handles.test.ts)
troupe_add_test(NAME typescript_deno_bun COMMAND ${typescript_tests}/run ${typescript_tests}/interop/deno_bun.test.ts)
set_tests_properties(typescript_interop typescript_deno_bun PROPERTIES SKIP_RETURN_CODE 77
  ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_BINARY_DIR}/bin)
set_tests_properties(typescript_interop PROPERTIES LABELS sdk)
set_tests_properties(typescript_deno_bun PROPERTIES LABELS integration)
set_property(TEST typescript_deno_bun APPEND PROPERTY
  ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${PROJECT_SOURCE_DIR}/build/deno-bun/bin)
troupe_test_options(typescript_deno_bun GROUP versions NEEDS extra_programs)
