troupe_test(test_web_groups LABELS unit SOURCES test_web_groups.c LIBS shell_libraries)
target_link_options(test_web_groups PRIVATE LINKER:--wrap=web__ask)
