# The package for Node.js, installed by npm away from the sources.
troupe_add_test(NAME npm_package COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_npm.py ${CMAKE_BINARY_DIR})
set_tests_properties(npm_package PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
troupe_test_options(npm_package GROUP packages COST 100)
