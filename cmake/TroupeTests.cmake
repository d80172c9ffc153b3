# The functions that define tests. CONTRIBUTING.md has examples.

include(CheckLinkerFlag)
find_program(TROUPE_MOLD ld.mold)
if(TROUPE_MOLD AND CMAKE_C_COMPILER_LOADED)
  check_linker_flag(C -fuse-ld=mold TROUPE_MOLD_WORKS)
endif()

# troupe_test_program(target): there are hundreds of test programs, so they are built for a short build time.
# Their own sources are not optimized; the product's libraries in them are. mold links them, if it is installed.
function(troupe_test_program target)
  set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
  target_compile_options(${target} PRIVATE -O0)
  if(TROUPE_MOLD AND TROUPE_MOLD_WORKS)
    target_link_options(${target} PRIVATE -fuse-ld=mold)
    target_link_libraries(${target} PRIVATE test_mold_tls)
  endif()
endfunction()

# troupe_test_sources(target sources...): adds sources, named from the folder of the file that lists them.
function(troupe_test_sources target)
  foreach(source IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${CMAKE_CURRENT_LIST_DIR} NORMALIZE)
    target_sources(${target} PRIVATE ${source})
  endforeach()
endfunction()

# troupe_fixture(name SOURCES ... LIBS ...): a library that several test programs share.
function(troupe_fixture name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBS" ${ARGN})
  troupe_library(${name} PUBLIC ${ARG_LIBS} test_ports PkgConfig::CMOCKA)
  troupe_test_sources(${name} ${ARG_SOURCES})
endfunction()

# troupe_test_paths(target MACRO built...): builds each of these targets first, and defines MACRO as its path.
function(troupe_test_paths target)
  while(ARGN)
    list(POP_FRONT ARGN macro built)
    target_compile_definitions(${target} PRIVATE ${macro}="$<TARGET_FILE:${built}>")
    add_dependencies(${target} ${built})
  endwhile()
endfunction()

# Seconds after which ctest stops a test that hangs. It does not measure speed. Longer tests set TIMEOUT.
set(TROUPE_TEST_TIMEOUT 600)

# troupe_add_test(NAME name [WORKING_DIRECTORY folder] COMMAND ...): add_test, with a launcher that measures CPU time.
function(troupe_add_test)
  cmake_parse_arguments(PARSE_ARGV 0 ARG "" "NAME;WORKING_DIRECTORY" "COMMAND")
  list(GET ARG_COMMAND 0 program)
  string(LENGTH "${program}" length)
  if(TARGET ${program}) # not with list(), which would split an argument that contains a semicolon
    string(SUBSTRING "${ARG_COMMAND}" ${length} -1 arguments)
    set(ARG_COMMAND "$<TARGET_FILE:${program}>${arguments}")
  endif()
  if(NOT ARG_WORKING_DIRECTORY)
    set(ARG_WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  endif()
  add_test(NAME ${ARG_NAME} WORKING_DIRECTORY ${ARG_WORKING_DIRECTORY}
    COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/run-test ${ARG_NAME} ${ARG_COMMAND})
endfunction()

# troupe_test(name LABELS l SOURCES ... LIBS ...): a cmocka program run by ctest.
function(troupe_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SOURCES;LIBS;LABELS" ${ARGN})
  add_executable(${name})
  troupe_test_sources(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE ${ARG_LIBS} test_case_filter test_ports PkgConfig::CMOCKA)
  troupe_test_program(${name})
  troupe_add_test(NAME ${name} COMMAND ${name})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT ${TROUPE_TEST_TIMEOUT})
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77)
endfunction()

# troupe_script_test(name [TIMEOUT s] SCRIPT file.py arguments...): an integration test in Python.
function(troupe_script_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT" "SCRIPT" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT ${TROUPE_TEST_TIMEOUT})
  endif()
  list(POP_FRONT ARG_SCRIPT script)
  troupe_add_test(NAME ${name} COMMAND ${TROUPE_PYTHON3} -B ${CMAKE_CURRENT_LIST_DIR}/${script} ${ARG_SCRIPT})
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT ${ARG_TIMEOUT} SKIP_RETURN_CODE 77)
endfunction()

# troupe_test_cases(name PROGRAM p CASES pattern LABELS l): moves the cases of a troupe_test that match the pattern
# into a test of their own, which can be in another tier. Once per program.
function(troupe_test_cases name)
  cmake_parse_arguments(ARG "" "PROGRAM;CASES" "LABELS" ${ARGN})
  get_test_property(${ARG_PROGRAM} TIMEOUT timeout)
  troupe_add_test(NAME ${name} COMMAND ${ARG_PROGRAM})
  add_custom_target(${name} DEPENDS ${ARG_PROGRAM})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${timeout}
    ENVIRONMENT "TEST_CASES=${ARG_CASES}")
  set_property(TEST ${ARG_PROGRAM} APPEND PROPERTY ENVIRONMENT "TEST_CASES_EXCEPT=${ARG_CASES}")
endfunction()

# troupe_fuzz(name SOURCES ... LIBS ...): a fuzz target, LLVMFuzzerTestOneInput. Always a test that replays
# its corpus, tests/fuzz/corpus/<name>; with TROUPE_FUZZ also a libFuzzer program for tools/dev/fuzz.
function(troupe_fuzz name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBS" ${ARGN})
  add_executable(fuzz_${name}_replay ${ARG_SOURCES} ${CMAKE_SOURCE_DIR}/tests/fuzz/replay.c)
  target_link_libraries(fuzz_${name}_replay PRIVATE ${ARG_LIBS})
  troupe_test_program(fuzz_${name}_replay)
  troupe_add_test(NAME fuzz_${name}_replay COMMAND fuzz_${name}_replay ${CMAKE_SOURCE_DIR}/tests/fuzz/corpus/${name})
  set_tests_properties(fuzz_${name}_replay PROPERTIES LABELS fuzz)
  if(TROUPE_FUZZ)
    add_executable(fuzz_${name} ${ARG_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE ${ARG_LIBS} -fsanitize=fuzzer)
    set_target_properties(fuzz_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  endif()
endfunction()

# troupe_test_options(tests... [option value...]...): says when and how tests run. Call it after their labels are set.
#
#   GROUP name       makes them slow tests, in that group of tests/suites.txt
#   LABELS names...  further labels; tests/suites.txt explains them
#   NEEDS names...   tests that prepare something for them: old_releases, extra_programs
#   LOCKS names...   two tests with the same lock never run together. Loaded clusters that must meet deadlines take
#                    `clusters`. Tests of `troupe dev`, which prefers port 7700, take `default_port`
#   SLOTS n|BUSY     for tests that keep processors busy. A test takes one slot. tools/test has four per processor, or
#                    two with sanitizers. BUSY takes two per processor
#   COST n           tests with a higher cost start first, so that no long test runs alone at the end
function(troupe_test_options)
  cmake_parse_arguments(ARG "" "GROUP;SLOTS;COST" "LABELS;NEEDS;LOCKS" ${ARGN})
  set(tests ${ARG_UNPARSED_ARGUMENTS})
  if(NOT "${ARG_NEEDS}" MATCHES "^(old_releases|extra_programs|;)*$") # ctest would ignore it
    message(FATAL_ERROR "NEEDS takes old_releases and extra_programs, not ${ARG_NEEDS}")
  endif()
  if(ARG_GROUP)
    list(APPEND ARG_LABELS slow ${ARG_GROUP})
  endif()
  if(ARG_SLOTS STREQUAL BUSY)
    cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
    math(EXPR ARG_SLOTS "2 * ${processors}")
  endif()
  set_property(TEST ${tests} APPEND PROPERTY LABELS ${ARG_LABELS})
  set_property(TEST ${tests} APPEND PROPERTY FIXTURES_REQUIRED ${ARG_NEEDS})
  set_property(TEST ${tests} APPEND PROPERTY RESOURCE_LOCK ${ARG_LOCKS})
  if(ARG_SLOTS)
    set_property(TEST ${tests} PROPERTY PROCESSORS ${ARG_SLOTS})
  endif()
  if(ARG_COST)
    set_property(TEST ${tests} PROPERTY COST ${ARG_COST})
  endif()
endfunction()

# troupe_test_dangles(test): for a test of the node's own check for pointers into the stack. The address sanitizer
# would move those variables off the stack, and report the deliberate mistake first.
function(troupe_test_dangles test)
  set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT_MODIFICATION
    ASAN_OPTIONS=string_append::detect_stack_use_after_return=0)
endfunction()

# troupe_check_group(test): refuses a slow test that no row of tests/suites.txt selects, because it would never run.
function(troupe_check_group test)
  get_test_property(${test} LABELS labels)
  get_test_property(${test} FIXTURES_SETUP prepares)
  if(prepares OR NOT slow IN_LIST labels)
    return()
  endif()
  set(condition -release)
  if(release IN_LIST labels)
    set(condition release)
  endif()
  list(JOIN labels "|" names)
  file(STRINGS ${CMAKE_SOURCE_DIR}/tests/suites.txt rows REGEX "^[a-z].* (${names}) ${condition}$")
  if(NOT rows)
    message(FATAL_ERROR "The slow test ${test} would never run: no row of tests/suites.txt selects its labels, "
      "${labels}. Correct its GROUP, add or remove LABELS release, or add a row that ends in 'NAME ${condition}'")
  endif()
endfunction()
