troupe_test(test_web_assets LABELS unit SOURCES test_web_assets.c LIBS troupe_web)
