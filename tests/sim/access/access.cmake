troupe_test(test_access_calls LABELS sim SOURCES test_access_calls.c folder.c LIBS sim_nodes)
troupe_test(test_access_workers LABELS sim SOURCES test_access_workers.c folder.c LIBS troupe_testcluster PkgConfig::JANSSON)
troupe_test(test_access_tables LABELS sim SOURCES test_access_tables.c LIBS sim_nodes troupe_test_sample)
troupe_test(test_access_marks LABELS sim SOURCES test_access_marks.c folder.c LIBS sim_nodes troupe_acl)
