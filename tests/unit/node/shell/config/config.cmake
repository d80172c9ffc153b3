troupe_test(test_config LABELS unit SOURCES test_config.c LIBS shell_libraries)
troupe_test(test_memory_table LABELS unit SOURCES test_memory_table.c LIBS shell_libraries test_proc)
