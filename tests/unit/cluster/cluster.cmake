foreach(name test_ring test_lease test_owner_map test_owner_map_random)
  troupe_test(${name} LABELS unit SOURCES ${name}.c LIBS troupe_cluster)
endforeach()
troupe_test_options(test_ring LABELS expensive)
