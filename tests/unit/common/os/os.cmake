troupe_test(test_settings_file LABELS unit SOURCES test_settings_file.c LIBS troupe_os)
