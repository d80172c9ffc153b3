troupe_test(test_start_schedules LABELS sim SOURCES test_start_schedules.c LIBS sim_fake_worker)
