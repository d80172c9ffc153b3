# The chaos suite: its short matrix, its longer scenes, and whether it finds faults that were planted.
set(chaos_dir ${CMAKE_CURRENT_LIST_DIR})
set(chaos_tool ${CMAKE_SOURCE_DIR}/tools/chaos)
add_library(chaos_planted MODULE ${chaos_dir}/planted_plugin.c ${chaos_tool}/clients/desk.c
  ${chaos_tool}/clients/ledger.c)
target_include_directories(chaos_planted PRIVATE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/include)
target_link_libraries(chaos_planted PRIVATE PkgConfig::PROTOBUF_C)
target_link_options(chaos_planted PRIVATE -Wl,--wrap=troupe_publish)
set_target_properties(chaos_planted PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
troupe_add_test(NAME chaos_planted COMMAND ${TROUPE_PYTHON3} ${chaos_dir}/test_planted.py ${chaos_tool}
  $<TARGET_FILE_DIR:troupe-node> $<TARGET_FILE_DIR:chaos> $<TARGET_FILE:chaos_planted>)
set_tests_properties(chaos_planted PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
troupe_add_test(NAME chaos_losses COMMAND ${TROUPE_PYTHON3} ${chaos_dir}/test_losses.py ${chaos_tool})
set_tests_properties(chaos_losses PROPERTIES LABELS unit)
troupe_add_test(NAME chaos_machines COMMAND ${TROUPE_PYTHON3} ${chaos_dir}/test_machines.py ${chaos_tool})
set_tests_properties(chaos_machines PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
troupe_add_test(NAME chaos_command COMMAND ${TROUPE_PYTHON3} ${chaos_dir}/test_command.py ${chaos_tool}
  $<TARGET_FILE_DIR:troupe-node> $<TARGET_FILE_DIR:chaos> $<TARGET_FILE:faulty_kind>)
set_tests_properties(chaos_command PROPERTIES LABELS integration)
# tools/test builds what has the name of the test.
add_dependencies(chaos_planted troupe-chaos)
add_custom_target(chaos_losses)
add_custom_target(chaos_machines)
add_custom_target(chaos_command DEPENDS troupe-chaos faulty_kind)
troupe_test_options(chaos_planted GROUP chaos LOCKS clusters SLOTS BUSY COST 1000)
troupe_test_options(chaos_command GROUP chaos COST 100)

# troupe_chaos_test(name group options...): one run of troupe-chaos.
function(troupe_chaos_test name group)
  troupe_add_test(NAME ${name} COMMAND ${TROUPE_PYTHON3} ${chaos_tool} --programs $<TARGET_FILE_DIR:troupe-node> ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
  troupe_test_options(${name} GROUP ${group} LOCKS clusters SLOTS BUSY COST 1000)
  add_custom_target(${name} DEPENDS troupe-chaos)
endfunction()

# One fault has a test of its own, because sanitizers do not survive a memory limit.
set(no_memory "no memory left")
troupe_chaos_test(chaos_matrix chaos --without ${no_memory})
set_tests_properties(chaos_matrix PROPERTIES TIMEOUT 900)
foreach(scene workers cuts links locks)
  troupe_chaos_test(chaos_${scene} chaos --scenes ${scene} --without ${no_memory})
endforeach()
troupe_chaos_test(chaos_memory chaos --scenes postgres,sqlite,workers --faults ${no_memory})
troupe_test_options(chaos_memory LABELS release)
