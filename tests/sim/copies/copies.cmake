foreach(name test_backup test_held test_replica test_trail)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes)
endforeach()
