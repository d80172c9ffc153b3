# The page of a chaos run.
troupe_add_test(NAME chaos_report COMMAND ${TROUPE_PYTHON3} ${CMAKE_CURRENT_LIST_DIR}/test_report.py ${CMAKE_SOURCE_DIR})
set_tests_properties(chaos_report PROPERTIES LABELS unit)
add_custom_target(chaos_report)
