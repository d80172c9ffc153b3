troupe_test(test_cron LABELS unit SOURCES test_cron.c LIBS troupe_runtime)
troupe_test(test_tzif LABELS unit SOURCES test_tzif.c LIBS troupe_runtime troupe_os)
troupe_test(test_calendar LABELS unit SOURCES test_calendar.c LIBS troupe_runtime troupe_os)
target_compile_definitions(test_calendar PRIVATE
  TEST_PYTHON="${TROUPE_PYTHON3}" TEST_ORACLE="${CMAKE_CURRENT_LIST_DIR}/oracle.py")
