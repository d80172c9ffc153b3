troupe_test(test_jwt LABELS unit SOURCES test_jwt.c issuer.c LIBS troupe_jwt PkgConfig::OPENSSL Threads::Threads)
