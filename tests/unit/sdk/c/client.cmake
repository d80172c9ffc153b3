troupe_test(test_client_parts LABELS unit SOURCES test_client_parts.c LIBS troupe_client)
foreach(name test_client test_client_errors test_client_faults test_client_ids test_client_people test_client_transaction)
  troupe_test(${name} LABELS unit SOURCES ${name}.c fake_node.c
    LIBS troupe_client troupe_proto nng::nng Threads::Threads)
endforeach()
foreach(name test_client_ring test_client_routes)
  troupe_test(${name} LABELS unit SOURCES ${name}.c fake_node.c fake_cluster.c
    LIBS troupe_client troupe_proto nng::nng Threads::Threads)
endforeach()
troupe_test(test_client_call LABELS unit SOURCES test_client_call.c fake_node.c
  LIBS troupe_client troupe_proto troupe_test_sample Threads::Threads)
# Counts the allocations of the client's own code: a steady load must make none.
foreach(name test_client test_client_ring)
  target_link_options(${name} PRIVATE -Wl,--wrap=malloc -Wl,--wrap=calloc -Wl,--wrap=realloc)
endforeach()
target_link_options(test_client_ids PRIVATE -Wl,--wrap=clock_gettime)
troupe_test(test_client_watch LABELS unit SOURCES test_client_watch.c fake_node.c
  LIBS troupe_client troupe_proto Threads::Threads)
target_link_options(test_client_watch PRIVATE -Wl,--wrap=pthread_cond_wait -Wl,--wrap=free)
troupe_test(test_reach LABELS unit SOURCES test_reach.c LIBS troupe_client)
target_link_options(test_reach PRIVATE LINKER:--wrap=getaddrinfo,--wrap=freeaddrinfo)
troupe_test_options(test_client_parts test_client test_client_faults test_client_ids test_client_people
  test_client_transaction test_client_ring test_client_call test_client_watch LABELS threads)
troupe_test_options(test_client_routes LABELS threads COST 100)
troupe_test_options(test_client_faults COST 20)
