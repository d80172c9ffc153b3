troupe_test(test_sqlmap LABELS unit SOURCES test_sqlmap.c LIBS troupe_sqlmap)
