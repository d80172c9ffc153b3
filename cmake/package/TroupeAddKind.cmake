# troupe_add_kind(NAME PROTO file.proto... SOURCES file.c... [TEST file.c...])
#
# Builds the plug-in NAME.so (target NAME_kind) out of the sources, in C or C++, and of what protoc-c
# makes of the .proto files; a source includes that as "file.pb-c.h".
#
# TEST: sources of a program (target NAME_test) that is linked with the same sources and with the test
# kit, and that ctest runs as the test NAME. It is built with the address and undefined-behaviour
# sanitizers if the compiler has them; -DTROUPE_TEST_SANITIZE=OFF leaves them out. There is no such
# program in a project that does not call enable_testing().
include_guard(GLOBAL)
include(CheckCSourceCompiles)

set(CMAKE_REQUIRED_FLAGS -fsanitize=address,undefined)
check_c_source_compiles("int main(void) { return 0; }" TROUPE_HAVE_SANITIZERS)
unset(CMAKE_REQUIRED_FLAGS)
option(TROUPE_TEST_SANITIZE "Build the tests of kinds with sanitizers" ${TROUPE_HAVE_SANITIZERS})

function(troupe_add_kind name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "" "PROTO;SOURCES;TEST")
  if(NOT ARG_SOURCES OR ARG_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "usage: troupe_add_kind(NAME PROTO file.proto... SOURCES file.c... [TEST file.c...])")
  endif()
  set(generated_dir ${CMAKE_CURRENT_BINARY_DIR}/${name}.gen)
  troupe__generate(generated ${generated_dir} ${ARG_PROTO})
  add_library(${name}_kind MODULE ${ARG_SOURCES} ${generated})
  target_include_directories(${name}_kind PRIVATE ${generated_dir})
  target_link_libraries(${name}_kind PRIVATE Troupe::kind)
  set_target_properties(${name}_kind PROPERTIES OUTPUT_NAME ${name} PREFIX "" SUFFIX .so
    C_VISIBILITY_PRESET hidden CXX_VISIBILITY_PRESET hidden)
  if(ARG_TEST AND CMAKE_TESTING_ENABLED)
    troupe__add_test(${name} ${ARG_TEST} ${ARG_SOURCES} ${generated})
  elseif(ARG_TEST)
    message(STATUS "${name}: test skipped because the project does not call enable_testing()")
  endif()
endfunction()

# The generated code is exempt from the project's warnings.
function(troupe__generate out dir)
  file(MAKE_DIRECTORY ${dir})
  set(files)
  if(ARGN AND NOT (TROUPE_PROTOC_C AND TROUPE_PROTOBUF_C_INCLUDE_DIR AND TROUPE_PROTOBUF_C_LIBRARY))
    message(FATAL_ERROR "protoc-c or libprotobuf-c is missing; on Debian: "
      "apt-get install protobuf-c-compiler libprotobuf-c-dev")
  endif()
  foreach(proto IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH proto NORMALIZE)
    cmake_path(GET proto PARENT_PATH folder)
    cmake_path(GET proto STEM LAST_ONLY stem)
    set(made ${dir}/${stem}.pb-c.c ${dir}/${stem}.pb-c.h)
    add_custom_command(OUTPUT ${made} DEPENDS ${proto} VERBATIM
      COMMAND ${TROUPE_PROTOC_C} --c_out=${dir} -I${folder} ${proto})
    set_source_files_properties(${dir}/${stem}.pb-c.c PROPERTIES COMPILE_OPTIONS -w)
    list(APPEND files ${made})
  endforeach()
  set(${out} ${files} PARENT_SCOPE)
endfunction()

function(troupe__add_test name)
  add_executable(${name}_test ${ARGN})
  # Otherwise make would run protoc-c for both at the same time.
  add_dependencies(${name}_test ${name}_kind)
  target_include_directories(${name}_test PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.gen)
  target_link_libraries(${name}_test PRIVATE Troupe::kind Troupe::test)
  target_compile_options(${name}_test PRIVATE -g -UNDEBUG) # assert() is to work in every build type
  if(TROUPE_TEST_SANITIZE)
    target_compile_options(${name}_test PRIVATE -fsanitize=address,undefined -fno-sanitize-recover=all)
    target_link_options(${name}_test PRIVATE -fsanitize=address,undefined)
  endif()
  add_test(NAME ${name} COMMAND ${name}_test)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300)
endfunction()
