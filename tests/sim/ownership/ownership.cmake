foreach(name test_deposed test_drain test_failover test_forward test_lost test_lost_cluster test_moves test_outages
    test_owners test_stolen_key test_store_unavailable test_succession test_testcluster test_trust test_waits
    test_lease_end test_cuts test_roster)
  troupe_test(${name} LABELS sim SOURCES ${name}.c LIBS sim_nodes)
endforeach()
troupe_test_options(test_store_unavailable LABELS threads)
troupe_test(test_lost_commits LABELS sim SOURCES test_lost_commits.c LIBS sim_wallet)
