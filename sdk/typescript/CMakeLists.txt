# The package lies below share/troupe/typescript, here and in an installed tree: `troupe new-kind` leads new projects to it.
# Without npm it is left out, as `build` tells.
set(package ${CMAKE_BINARY_DIR}/share/troupe/typescript)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS src/*.ts src/*.cts)
add_custom_command(OUTPUT ${package}/package.json
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build ${package}
  DEPENDS ${sources} build package.json package-lock.json tsconfig.json tsconfig.build.json
  COMMENT "Building the package for TypeScript" VERBATIM)
add_custom_target(typescript ALL DEPENDS ${package}/package.json)
install(DIRECTORY ${package} DESTINATION ${CMAKE_INSTALL_DATADIR}/troupe COMPONENT runtime USE_SOURCE_PERMISSIONS OPTIONAL)

# Tests of the package for TypeScript that need Troupe's programs, a program for each file: workers, worlds, clusters.
# Those of pages are in tests/unit/sdk/typescript. tools/dev/check-typescript has the compiler's and ESLint's checks.
file(GLOB tests CONFIGURE_DEPENDS tests/*.test.ts tests/collections/*.test.ts tests/deploys/*.test.ts
  tests/errors/*.test.ts tests/indexes/*.test.ts tests/policy/*.test.ts tests/tasks/*.test.ts
  tests/observing/*.test.ts tests/transactions/*.test.ts tests/typing/*.test.ts tests/values/*.test.ts)
foreach(test ${tests})
  get_filename_component(name ${test} NAME_WE)
  troupe_add_test(NAME typescript_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tests/run ${test})
  set_tests_properties(typescript_${name} PROPERTIES LABELS sdk SKIP_RETURN_CODE 77
    ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_BINARY_DIR}/bin)
endforeach()
# These start many processes, or make whole projects with npm, tsx and the compiler.
troupe_test_options(typescript_client_cluster typescript_manual typescript_package typescript_projects typescript_real
  typescript_errors_node typescript_reload typescript_transaction_node typescript_watchdog typescript_worker
  typescript_client_people typescript_client_watch typescript_frames typescript_round_trip typescript_stray_code
  typescript_task_worker typescript_typed_builds LABELS extended)
troupe_test_options(typescript_projects typescript_worker COST 100)
troupe_test_options(typescript_client_cluster typescript_manual typescript_package typescript_real COST 40)
troupe_test_options(typescript_client typescript_frames typescript_reload typescript_round_trip typescript_task_worker
  typescript_transaction_node typescript_watchdog COST 20)
# This test depends on a transaction's time limit of 1 s, and a node retries an attempt that other programs have delayed.
set_tests_properties(typescript_transaction_node PROPERTIES RUN_SERIAL ON)

# Compiles what the tests of both SDKs load. Without Node.js or its packages, the tests report a skip.
add_custom_target(sdk_tests COMMAND sh -c "\"$0\" || [ $? = 77 ]" ${CMAKE_CURRENT_SOURCE_DIR}/tests/support/prepare
  COMMENT "Compiling the tests for TypeScript" VERBATIM)
add_dependencies(sdk_tests python_bytecode)

# Not every user may create namespaces, so this test is not in the default tier.
troupe_add_test(NAME typescript_pid1 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tests/run
  ${CMAKE_CURRENT_SOURCE_DIR}/tests/watchdog/pid1.test.ts)
set_tests_properties(typescript_pid1 PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
