# The checkers check themselves: each must catch what it exists to catch.
foreach(tool test-report check-purity check-arrows check-comments messages)
  troupe_add_test(NAME tools_${tool} COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/${tool} --self-test)
  set_tests_properties(tools_${tool} PROPERTIES LABELS unit)
endforeach()
# Each warning and error of the sources is explained in docs/reference/log-messages.md.
troupe_add_test(NAME messages COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/messages)
troupe_add_test(NAME links COMMAND ${CMAKE_CURRENT_LIST_DIR}/links.py ${CMAKE_SOURCE_DIR})
troupe_add_test(NAME doc_checks COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/doc_checks.py)
set_tests_properties(messages links doc_checks PROPERTIES LABELS unit)

# Each page and shell knows what --help names. bash, zsh and fish are asked as far as they are here.
troupe_add_test(NAME manual COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/manual.py ${CMAKE_BINARY_DIR})
set_tests_properties(manual PROPERTIES LABELS integration SKIP_RETURN_CODE 77)

troupe_add_test(NAME revision COMMAND ${CMAKE_CURRENT_LIST_DIR}/revision.py ${CMAKE_SOURCE_DIR})
troupe_add_test(NAME quickstart COMMAND ${CMAKE_CURRENT_LIST_DIR}/quickstart.py ${CMAKE_SOURCE_DIR})
set_tests_properties(revision quickstart PROPERTIES LABELS unit)

troupe_add_test(NAME limits_doc COMMAND ${CMAKE_CURRENT_LIST_DIR}/limits_doc.py ${CMAKE_SOURCE_DIR})
set_tests_properties(limits_doc PROPERTIES LABELS unit)
add_custom_target(limits_doc)

set(bench_path tools/bench/suite tests/support tests/integration/fixtures sdk/python/src)
list(TRANSFORM bench_path PREPEND ${CMAKE_SOURCE_DIR}/)
list(JOIN bench_path ":" bench_path)
troupe_add_test(NAME bench_command COMMAND ${TROUPE_PYTHON3} -B ${CMAKE_CURRENT_LIST_DIR}/bench_command.py)
set_tests_properties(bench_command PROPERTIES LABELS unit ENVIRONMENT "PYTHONPATH=${bench_path}")
add_custom_target(bench_command)

troupe_add_test(NAME bench_sections COMMAND ${CMAKE_SOURCE_DIR}/tools/bench/run ${CMAKE_BINARY_DIR} --quick)
set_tests_properties(bench_sections PROPERTIES LABELS integration TIMEOUT 1200)
troupe_test_options(bench_sections GROUP bench LABELS release SLOTS BUSY COST 1000)
add_custom_target(bench_sections DEPENDS product troupe-bench memo)

troupe_add_test(NAME results_warn COMMAND ${CMAKE_CURRENT_LIST_DIR}/results_warn ${CMAKE_SOURCE_DIR}/include)
set_tests_properties(results_warn PROPERTIES LABELS unit)

# Who takes Troupe into another build is told what to do instead.
set(outer ${CMAKE_BINARY_DIR}/tests/subproject)
file(WRITE ${outer}/CMakeLists.txt "cmake_minimum_required(VERSION 4.4)
project(outer LANGUAGES NONE)
add_subdirectory(${CMAKE_SOURCE_DIR} troupe)
")
troupe_add_test(NAME subproject COMMAND ${CMAKE_COMMAND} --fresh -G Ninja -S ${outer} -B ${outer}/build)
set_tests_properties(subproject PROPERTIES LABELS unit
  PASS_REGULAR_EXPRESSION "install it, and use find_package\\(Troupe REQUIRED\\)")
add_custom_target(subproject)

# The README's two commands on bare systems. One runs as root, the other as a user with sudo.
troupe_add_test(NAME fresh_debian_12 COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/check-fresh --release 12 --as user)
troupe_add_test(NAME fresh_debian_13 COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/check-fresh --release 13 --as root)
set_tests_properties(fresh_debian_12 fresh_debian_13 PROPERTIES TIMEOUT 2400 SKIP_RETURN_CODE 3 RUN_SERIAL ON)
add_custom_target(fresh_debian_12)
add_custom_target(fresh_debian_13)
troupe_test_options(fresh_debian_12 GROUP fresh-12 LABELS release)
troupe_test_options(fresh_debian_13 GROUP fresh-13 LABELS release)

# CI gives only the latest changes to the static analyzer. All files together take too long for one group.
foreach(part 1 2)
  troupe_add_test(NAME static_analysis_${part} COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/check-lint --part=${part}/2)
  set_tests_properties(static_analysis_${part} PROPERTIES TIMEOUT 3600 RESOURCE_LOCK build/clang)
  add_custom_target(static_analysis_${part})
  troupe_test_options(static_analysis_${part} GROUP analysis-${part} LABELS release COST 2000)
endforeach()
