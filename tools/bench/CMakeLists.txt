# What gigbook's venues are made with, without its kinds: a program can have one troupe_plugin only.
set(gen ${CMAKE_CURRENT_BINARY_DIR}/gen)
file(MAKE_DIRECTORY ${gen})
add_custom_command(OUTPUT ${gen}/gigbook.pb-c.c ${gen}/gigbook.pb-c.h
  COMMAND ${PROTOC_C} --c_out=${gen} -I${CMAKE_SOURCE_DIR}/apps/gigbook ${CMAKE_SOURCE_DIR}/apps/gigbook/gigbook.proto
  DEPENDS ${CMAKE_SOURCE_DIR}/apps/gigbook/gigbook.proto DEPENDS_EXPLICIT_ONLY VERBATIM)
set_source_files_properties(${gen}/gigbook.pb-c.c PROPERTIES COMPILE_OPTIONS "-w")

# The command `run` compiles these programs itself. The target gives them the project's warnings and clang-tidy.
add_library(bench_programs OBJECT suite/programs/delay.c suite/programs/http_client.c suite/programs/rpc_client.c)
target_link_libraries(bench_programs PRIVATE troupe_client)

# The plugin of the benchmark `transactions`. It is not installed.
add_library(ledger MODULE kinds/ledger.c)
target_include_directories(ledger PRIVATE ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(ledger PRIVATE saga_messages)
set_target_properties(ledger PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

file(GLOB sources CONFIGURE_DEPENDS *.c cases/*.c)
add_executable(troupe-bench ${sources} ${gen}/gigbook.pb-c.c)
target_include_directories(troupe-bench SYSTEM PRIVATE ${gen})
target_compile_definitions(troupe-bench PRIVATE
  BENCH_BUILD="${CMAKE_BUILD_TYPE}" BENCH_SANITIZE="${TROUPE_SANITIZE}"
  BENCH_COMPILER="${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}"
  BENCH_PLACES="${CMAKE_SOURCE_DIR}/apps/gigbook/data/places.tsv"
  BENCH_WORKERS="${CMAKE_CURRENT_SOURCE_DIR}/workers" BENCH_PYTHON="${CMAKE_SOURCE_DIR}/sdk/python/src"
  BENCH_TYPESCRIPT="${CMAKE_BINARY_DIR}/share/troupe/typescript/dist/worker/main.js")
add_dependencies(troupe-bench bench_programs ledger saga troupe_cli typescript)
target_link_libraries(troupe-bench PRIVATE
  troupe_os troupe_children counter_kind troupe_runtime troupe_client troupe_tls troupe_acl troupe_jwt troupe_proto
  saga_messages nng::nng PkgConfig::JANSSON PkgConfig::PQ PkgConfig::SQLITE Threads::Threads m)
if(mimalloc_FOUND AND NOT TROUPE_SANITIZE) # as troupe-node, so that memory compares
  target_link_libraries(troupe-bench PRIVATE mimalloc)
endif()
