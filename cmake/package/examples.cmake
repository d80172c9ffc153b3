# Builds the examples against an installed Troupe, and tests them:
#
#     cmake -G Ninja -B build -S THIS_FOLDER && cmake --build build && ctest --test-dir build
#
# A folder is a kind: its .proto and .c files; those that begin with test_ are its test.
cmake_minimum_required(VERSION 4.4)
project(troupe-examples LANGUAGES C)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
enable_testing()
find_package(Troupe REQUIRED)

file(GLOB protos CONFIGURE_DEPENDS */*.proto)
foreach(proto IN LISTS protos)
  cmake_path(GET proto PARENT_PATH folder)
  cmake_path(GET folder FILENAME name)
  file(GLOB sources CONFIGURE_DEPENDS ${folder}/*.c)
  file(GLOB tests CONFIGURE_DEPENDS ${folder}/test_*.c)
  list(FILTER sources EXCLUDE REGEX "/test_[^/]*$")
  troupe_add_kind(${name} PROTO ${proto} SOURCES ${sources} TEST ${tests})
endforeach()
