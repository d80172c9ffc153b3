# A few nodes in one process, in virtual time: also for the scenarios in tests/sim.
troupe_library(troupe_testcluster SOURCES cluster/testcluster.c cluster/calls.c cluster/store.c cluster/wire.c
  PUBLIC troupe_runtime troupe_storage_memory)

# libtroupe-test, to which tests of kinds are linked. It is a shared library, so that only what
# troupe/test.h and troupe/entity.h declare is seen, and a test can make its kind's allocations fail
# (ld --wrap) without making the node's fail.
add_library(troupe_kit OBJECT caller.c calls.c settle.c checks.c child.c entries.c faults.c frames.c unchecked.c inspect.c messages.c outside.c plans.c
  participants.c program.c published.c queries.c records.c remote.c report.c take.c task_workers.c tasks.c transactions.c watcher_polls.c watchers.c world.c)
target_include_directories(troupe_kit PRIVATE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(troupe_kit PUBLIC troupe_testcluster troupe_os PkgConfig::PROTOBUF_C PkgConfig::JANSSON)
add_library(troupe_test_kit SHARED)
target_include_directories(troupe_test_kit
  PUBLIC $<BUILD_INTERFACE:${CMAKE_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(troupe_test_kit PRIVATE troupe_kit
  -Wl,--whole-archive troupe_node_entities -Wl,--no-whole-archive)
target_link_options(troupe_test_kit PRIVATE # public, and not used by the kit itself
  -Wl,-u,troupe_status_name -Wl,-u,troupe_error_name -Wl,-u,troupe_error_text)
set_target_properties(troupe_test_kit PROPERTIES
  OUTPUT_NAME troupe-test LINKER_LANGUAGE C VERSION ${PROJECT_VERSION} SOVERSION 0)
set_target_properties(troupe_test_kit PROPERTIES EXPORT_NAME test)
install(TARGETS troupe_test_kit EXPORT Troupe LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)

# The same for tests in other languages: a program.
add_executable(troupe_world main.c commands.c)
target_link_libraries(troupe_world PRIVATE troupe_kit troupe_os)
troupe_define_version(main.c)
set_target_properties(troupe_world PROPERTIES OUTPUT_NAME troupe-world)
install(TARGETS troupe_world RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT runtime)
