# The package for Node.js, installed by npm away from the sources.
troupe_add_test(NAME npm_package COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_npm.py ${CMAKE_BINARY_DIR})
set_tests_properties(npm_package PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
troupe_test_options(npm_package GROUP packages COST 100)

# The shapes of TypeScript projects again, on the versions of Node.js that tools/dev/extra-programs installs.
foreach(version 22 24)
  troupe_add_test(NAME newer_node_${version} COMMAND ${CMAKE_SOURCE_DIR}/sdk/typescript/tests/run
    ${CMAKE_SOURCE_DIR}/sdk/typescript/tests/projects.test.ts)
  set_tests_properties(newer_node_${version} PROPERTIES LABELS integration SKIP_RETURN_CODE 77
    ENVIRONMENT TEST_NODE=${CMAKE_SOURCE_DIR}/build/node-${version}/bin/node
    ENVIRONMENT_MODIFICATION PATH=path_list_prepend:${CMAKE_BINARY_DIR}/bin)
endforeach()
troupe_test_options(newer_node_22 newer_node_24 GROUP versions NEEDS extra_programs)
