troupe_test(test_sqlmap LABELS unit SOURCES test_sqlmap.c LIBS troupe_proto)
troupe_test(test_map_fit LABELS unit SOURCES test_map_fit.c LIBS troupe_proto)
