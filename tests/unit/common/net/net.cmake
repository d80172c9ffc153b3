troupe_test(test_dial LABELS unit SOURCES test_dial.c LIBS troupe_net Threads::Threads)
troupe_test_options(test_dial LABELS extended)
