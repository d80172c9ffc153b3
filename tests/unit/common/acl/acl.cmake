troupe_test(test_acl LABELS unit SOURCES test_acl.c LIBS troupe_acl)
troupe_test(test_acl_oracle LABELS unit SOURCES test_acl_oracle.c LIBS troupe_acl)
troupe_test(test_acl_users LABELS unit SOURCES test_acl_users.c LIBS troupe_acl)
troupe_test(test_acl_built_ins LABELS unit SOURCES test_acl_built_ins.c LIBS troupe_acl)
