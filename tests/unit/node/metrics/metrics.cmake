troupe_test(test_metrics LABELS unit SOURCES test_metrics.c LIBS node_parts troupe_node_metrics)
troupe_test_cases(test_metrics_promtool PROGRAM test_metrics CASES "promtool*" LABELS integration)
target_compile_definitions(test_metrics PRIVATE TEST_SOURCE="${CMAKE_SOURCE_DIR}")
