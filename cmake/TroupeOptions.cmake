# Language level, warnings, sanitizers, coverage: everything that applies to every target.
option(TROUPE_WERROR "Treat warnings as errors" OFF)
option(TROUPE_COVERAGE "Instrument for gcov" OFF)
option(TROUPE_FUZZ "Build the libFuzzer targets (clang only)" OFF)
set(TROUPE_SANITIZE "" CACHE STRING "Value for -fsanitize=, e.g. address,undefined")

if((CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR
    "Troupe needs GCC 16 or clang 22, or newer, but ${CMAKE_C_COMPILER} is version ${CMAKE_C_COMPILER_VERSION}. "
    "Run tools/setup and put build/toolchain/bin first on the PATH. "
    "Then configure with --fresh, because a build folder keeps its compiler.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 -g") # no NDEBUG: invariants stay on

add_compile_definitions(_GNU_SOURCE)
add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wvla
  -Wpointer-arith -Wcast-qual -Wwrite-strings -Wno-unused-parameter -fno-common)
# A method of a kind may leave out the fields that it does not need; gcc agrees.
add_compile_options($<$<C_COMPILER_ID:Clang>:-Wno-missing-field-initializers>)
if(TROUPE_WERROR)
  add_compile_options(-Werror)
endif()
if(TROUPE_SANITIZE)
  add_compile_options(-fsanitize=${TROUPE_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${TROUPE_SANITIZE})
endif()
if(TROUPE_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link) # so that the fuzzer sees which code an input reaches
  add_link_options(-fsanitize=fuzzer-no-link)
endif()
if(TROUPE_COVERAGE)
  add_compile_options(--coverage)
  add_link_options(--coverage)
endif()
