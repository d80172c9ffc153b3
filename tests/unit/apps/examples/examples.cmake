foreach(name counter limiter chat checkout saga tables)
  troupe_test(test_${name} LABELS unit SOURCES test_${name}.c LIBS ${name}_kind troupe_test_kit)
endforeach()
troupe_test(test_gig_index LABELS unit SOURCES test_gig_index.c LIBS troupe_test_kit)

# Authors may have all warnings on, in C11 and in C++17.
# Only tests need it: without one, they fail and the rest is built.
find_program(TROUPE_CXX NAMES c++ g++ clang++)
set(headers_check -Wall -Wextra -Wpedantic -Werror -fsyntax-only -I${CMAKE_SOURCE_DIR}/include
  ${CMAKE_CURRENT_LIST_DIR}/headers.c)
troupe_add_test(NAME headers_c11 COMMAND ${CMAKE_C_COMPILER} -std=c11 ${headers_check})
troupe_add_test(NAME headers_cpp17 COMMAND ${TROUPE_CXX} -x c++ -std=c++17 ${headers_check})
set_tests_properties(headers_c11 headers_cpp17 PROPERTIES LABELS unit)

# docs/guides/c-plugins.md and docs/reference/c-testing.md are true: their commands work.
troupe_script_test(kinds_doc SCRIPT kinds_doc.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR} ${sanitizer_option})

# What `troupe new-kind` writes passes its test, here too.
troupe_test(test_new_kind LABELS unit SOURCES ${CMAKE_SOURCE_DIR}/apps/new-kind/test_sample.c
  LIBS sample_kind troupe_test_kit)
