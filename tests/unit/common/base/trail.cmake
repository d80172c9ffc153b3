troupe_test(test_record LABELS unit SOURCES test_record.c LIBS troupe_base)
troupe_test(test_trail_memory LABELS unit SOURCES test_trail_memory.c LIBS troupe_base)
