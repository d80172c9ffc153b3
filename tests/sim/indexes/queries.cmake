foreach(name test_queries test_query_access test_query_input test_live_queries)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes)
endforeach()
troupe_test(test_query_workers LABELS sim SOURCES test_query_workers.c LIBS sim_fake_worker)
