# Clusters of real processes.
set(cluster_dir ${CMAKE_CURRENT_LIST_DIR})
add_library(test_cluster_fixture STATIC ${cluster_dir}/cluster_fixture.c ${cluster_dir}/cluster_load.c)
target_link_libraries(test_cluster_fixture PUBLIC test_pg troupe_client troupe_proto troupe_base
  Threads::Threads)
target_compile_definitions(test_cluster_fixture PRIVATE TROUPE_NODE_BIN="$<TARGET_FILE:troupe-node>"
  TROUPE_COUNTER="$<TARGET_FILE:counter>")
add_dependencies(test_cluster_fixture troupe-node counter)
foreach(name test_cluster test_cluster_crash test_cluster_net test_cluster_outage)
  troupe_test(${name} LABELS integration TIMEOUT 300
    SOURCES ${cluster_dir}/${name}.c LIBS test_cluster_fixture)
endforeach()
troupe_test_cases(test_cluster_kill PROGRAM test_cluster_crash CASES "*others_take_over*" LABELS smoke)
troupe_test(test_cluster_ring LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_ring.c LIBS test_cluster_fixture)
troupe_test(test_cluster_failover LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_failover.c ${cluster_dir}/tcp_switch.c LIBS test_cluster_fixture)
troupe_test(test_cluster_tls LABELS integration TIMEOUT 300
  SOURCES ${cluster_dir}/test_cluster_tls.c LIBS test_cluster_fixture test_tls_fixture)
troupe_test(test_cluster_stolen LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_stolen.c ${cluster_dir}/forger.c ${cluster_dir}/sp.c
  ${cluster_dir}/tls_pipe.c
  LIBS test_cluster_fixture test_tls_fixture troupe_cluster)
troupe_test(test_ports_fuzz LABELS integration TIMEOUT 300
  SOURCES ${cluster_dir}/test_ports_fuzz.c ${cluster_dir}/sp.c ${cluster_dir}/tls_pipe.c
  LIBS test_cluster_fixture test_tls_fixture troupe_cluster)
target_compile_definitions(test_ports_fuzz PRIVATE TEST_CORPUS="${CMAKE_SOURCE_DIR}/tests/fuzz/corpus")
add_test(NAME ports_fuzz_soak COMMAND test_ports_fuzz)
add_custom_target(ports_fuzz_soak DEPENDS test_ports_fuzz)
set_tests_properties(ports_fuzz_soak PROPERTIES LABELS integration TIMEOUT 300 ENVIRONMENT FUZZ_PORTS_SECONDS=60)
troupe_test(test_cluster_gone LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_gone.c LIBS test_cluster_fixture PkgConfig::SQLITE)
target_compile_definitions(test_cluster_gone PRIVATE TEST_CLI="$<TARGET_FILE:troupe_cli>")
add_dependencies(test_cluster_gone troupe_cli)
troupe_test(test_cluster_families LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_families.c LIBS test_cluster_fixture)
target_compile_definitions(test_cluster_families PRIVATE TEST_CLI="$<TARGET_FILE:troupe_cli>")
add_dependencies(test_cluster_families troupe_cli)
# Waits for a minute most of the time.
troupe_test(test_cluster_strangers LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_strangers.c ${cluster_dir}/sp.c LIBS test_cluster_fixture)
troupe_test(test_cluster_forgers LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_forgers.c ${cluster_dir}/forger.c ${cluster_dir}/sp.c
  LIBS test_cluster_fixture troupe_cluster)
troupe_test(test_cluster_pooler LABELS integration TIMEOUT 300
  SOURCES ${cluster_dir}/test_cluster_pooler.c ${cluster_dir}/pooler_fixture.c ${cluster_dir}/wire_fixture.c
  LIBS test_cluster_fixture)
troupe_test(test_cluster_versions LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_versions.c LIBS test_cluster_fixture)
target_compile_definitions(test_cluster_versions PRIVATE TEST_NODE="$<TARGET_FILE:troupe-node>"
  TEST_OLD_RELEASE="${CMAKE_SOURCE_DIR}/build/old-release/0.2/build/release")
foreach(version 1 2)
  add_library(note_${version} MODULE ${cluster_dir}/note_plugin.c ${cluster_dir}/../sim/note.c)
  target_include_directories(note_${version} PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR})
  target_compile_definitions(note_${version} PRIVATE NOTE_KIND=note_kind_${version})
endforeach()
troupe_test(test_cluster_kinds LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_kinds.c LIBS test_cluster_fixture)
add_dependencies(test_cluster_kinds note_1 note_2)
target_compile_definitions(test_cluster_kinds PRIVATE NOTE_1="$<TARGET_FILE:note_1>" NOTE_2="$<TARGET_FILE:note_2>")
# Kinds that end the process: they mean what they do.
add_library(faulty MODULE ${cluster_dir}/faulty_plugin.c)
target_include_directories(faulty PRIVATE ${PROJECT_SOURCE_DIR}/include)
target_compile_options(faulty PRIVATE -fno-sanitize=all)
target_link_options(faulty PRIVATE -fno-sanitize=all)
troupe_test(test_cluster_contain LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_contain.c LIBS test_cluster_fixture)
add_dependencies(test_cluster_contain faulty counter troupe_cli)
target_compile_definitions(test_cluster_contain PRIVATE TEST_CLI="$<TARGET_FILE:troupe_cli>"
  TEST_COUNTER="$<TARGET_FILE:counter>" TEST_FAULTY="$<TARGET_FILE:faulty>")
troupe_test(test_cluster_saga LABELS integration TIMEOUT 300
  SOURCES ${cluster_dir}/test_cluster_saga.c LIBS test_cluster_fixture saga_messages)
add_dependencies(test_cluster_saga saga)
target_compile_definitions(test_cluster_saga PRIVATE TEST_SAGA="$<TARGET_FILE:saga>")
add_library(clerk MODULE ${cluster_dir}/clerk_plugin.c ${cluster_dir}/../sim/clerk.c)
target_include_directories(clerk PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR})
troupe_test(test_cluster_later LABELS integration TIMEOUT 300
  SOURCES ${cluster_dir}/test_cluster_later.c LIBS test_cluster_fixture)
add_dependencies(test_cluster_later clerk)
target_compile_definitions(test_cluster_later PRIVATE TEST_CLERK="$<TARGET_FILE:clerk>")

# Topics, watched while nodes stop, die and cannot be reached.
add_library(board MODULE ${cluster_dir}/board_plugin.c ${cluster_dir}/../sim/board.c)
target_include_directories(board PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR})
troupe_test(test_cluster_watch LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_cluster_watch.c ${cluster_dir}/onlookers.c LIBS test_cluster_fixture)
add_dependencies(test_cluster_watch board)
target_compile_definitions(test_cluster_watch PRIVATE TEST_BOARD="$<TARGET_FILE:board>")
target_sources(test_cluster_net PRIVATE ${cluster_dir}/onlookers.c)
add_dependencies(test_cluster_net board)
target_compile_definitions(test_cluster_net PRIVATE TEST_BOARD="$<TARGET_FILE:board>"
  TROUPE_COUNTER="$<TARGET_FILE:counter>")

# Backups and restores, by the commands of docs/operations.md.
add_library(test_documented STATIC ${cluster_dir}/documented.c)
target_link_libraries(test_documented PUBLIC test_cluster_fixture)
target_compile_definitions(test_documented PRIVATE TEST_DOCS="${PROJECT_SOURCE_DIR}/docs"
  TEST_BIN="$<TARGET_FILE_DIR:troupe-node>")
troupe_test(test_restore LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_restore.c LIBS test_documented)
troupe_test(test_recover LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_recover.c LIBS test_documented)
troupe_test(test_replaced LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_replaced.c LIBS test_documented)
troupe_test(test_new_clusters LABELS integration TIMEOUT 240
  SOURCES ${cluster_dir}/test_new_clusters.c LIBS test_documented)
troupe_test_cases(newer_restore PROGRAM test_restore CASES a_newer_server LABELS integration)
add_dependencies(test_restore troupe_cli)
target_compile_definitions(test_restore PRIVATE TEST_CLI="$<TARGET_FILE:troupe_cli>"
  TEST_NEWER_POSTGRES="${CMAKE_SOURCE_DIR}/build/postgres/bin")
