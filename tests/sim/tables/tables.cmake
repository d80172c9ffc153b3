foreach(name test_keeper_back test_keeper_changes test_keeper_mishaps test_keeper_versions test_keeper_take
    test_tables_in test_tables_out test_tables_refuse)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes troupe_test_sample)
endforeach()
troupe_test(test_keeper_workers LABELS sim SOURCES test_keeper_workers.c LIBS sim_fake_worker)
troupe_test(test_entry_keys LABELS sim SOURCES test_entry_keys.c LIBS sim_fake_worker troupe_test_sample)
