foreach(name test_confirmed test_dedup test_dedup_archive test_dedup_keys test_dedup_log test_dedup_oracle test_dedup_owed test_format test_table)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS troupe_runtime)
endforeach()

add_library(entities_alone STATIC ${CMAKE_CURRENT_LIST_DIR}/alone.c)
target_link_libraries(entities_alone PUBLIC node_parts troupe_runtime)
foreach(name test_admit test_entities test_mailbox test_missed test_partitions test_pending test_refused)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS entities_alone)
endforeach()
