# The test kit finds what it says that it finds. The counter lends its messages.
foreach(name test_kit test_kit_unchecked test_kit_mistakes test_kit_moves test_kit_rollback test_kit_tags)
  troupe_test(${name} LABELS unit SOURCES ${name}.c probe.c LIBS counter_kind troupe_test_kit)
endforeach()
troupe_test(test_kit_topics LABELS unit SOURCES test_kit_topics.c ${CMAKE_SOURCE_DIR}/tests/sim/fixtures/board.c
  LIBS troupe_test_kit)
target_include_directories(test_kit_topics PRIVATE ${CMAKE_SOURCE_DIR})
troupe_test(test_kit_dangling LABELS unit SOURCES test_kit_dangling.c LIBS counter_kind troupe_test_kit troupe_test_sample)
target_include_directories(test_kit_dangling PRIVATE ${CMAKE_SOURCE_DIR})
troupe_test_dangles(test_kit_dangling)
