troupe_test(test_relay LABELS unit SOURCES test_upcalls.c LIBS troupe_runtime PkgConfig::CMOCKA)
troupe_test(test_features LABELS unit SOURCES test_features.c LIBS troupe_runtime)
