foreach(name test_hub test_topics test_topics_limits test_topics_moved test_views)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes)
endforeach()
troupe_test(test_watch_policy LABELS sim SOURCES test_watch_policy.c clubs.c LIBS sim_nodes)
