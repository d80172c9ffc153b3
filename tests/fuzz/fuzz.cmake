troupe_fuzz(name SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_name.c LIBS troupe_base)
troupe_fuzz(section SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_section.c LIBS troupe_base)
troupe_fuzz(dedup SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_dedup.c LIBS troupe_runtime)
set(rpc_oracle ${CMAKE_SOURCE_DIR}/tests/unit/proto/rpc_oracle.c)
troupe_fuzz(rpc_request SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_rpc_request.c ${rpc_oracle} LIBS troupe_proto)
troupe_fuzz(rpc_reply SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_rpc_reply.c ${rpc_oracle} LIBS troupe_proto)
troupe_fuzz(gossip
  SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_gossip.c ${CMAKE_SOURCE_DIR}/tests/unit/proto/gossip_oracle.c
  LIBS troupe_proto)
troupe_fuzz(json_to_message SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_json_to_message.c
  LIBS troupe_proto troupe_test_sample)
troupe_fuzz(json_from_message SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_json_from_message.c
  LIBS troupe_proto troupe_test_sample)
troupe_fuzz(owner_map SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_owner_map.c LIBS troupe_cluster)
troupe_fuzz(acl SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_acl.c LIBS troupe_acl)
troupe_fuzz(gateway SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_gateway.c
  LIBS troupe_node_gateway troupe_test_sample)
troupe_fuzz(http SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_http.c LIBS troupe_http)
troupe_fuzz(jwt SOURCES ${CMAKE_CURRENT_LIST_DIR}/fuzz_jwt.c LIBS troupe_jwt)

troupe_add_test(NAME fuzz COMMAND ${CMAKE_SOURCE_DIR}/tools/dev/fuzz --seconds 30)
set_tests_properties(fuzz PROPERTIES TIMEOUT 1800)
troupe_test_options(fuzz GROUP analysis-2 LABELS release SLOTS BUSY COST 1000)
