troupe_test(test_started_calls LABELS sim SOURCES test_started_calls.c LIBS sim_fake_worker)
troupe_test(test_internal_methods LABELS sim SOURCES test_internal_methods.c LIBS sim_fake_worker)
troupe_test(test_worker_batches LABELS sim SOURCES test_worker_batches.c LIBS sim_fake_worker)
troupe_test(test_worker_errors LABELS sim SOURCES test_worker_errors.c LIBS sim_fake_worker)
