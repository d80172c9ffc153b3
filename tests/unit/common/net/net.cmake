troupe_test(test_dial LABELS unit SOURCES test_dial.c LIBS troupe_net Threads::Threads)
troupe_test_options(test_dial LABELS extended)
troupe_test(test_retired_dialers LABELS unit SOURCES test_retired_dialers.c LIBS troupe_net nng::nng)
