troupe_library(troupe_shell
  SOURCES audit.c burial.c maintenance.c clock.c config.c config_file.c config_origins.c config_print.c config_security.c config_table.c config_value.c cluster.c copy.c core.c core_inbox.c death.c discover.c gossip.c gossip_conn.c gossip_in.c gossip_out.c
    gossip_peer.c guard.c guard_file.c guard_keys.c guard_look.c guard_pass.c guard_word.c guardian.c json_calls.c kinds.c kinds_old.c laps.c last_words.c log.c log_file.c log_sink.c settings.c node.c node_expiry.c node_open.c node_ready.c node_runs.c node_signals.c node_workers.c notify.c peers.c peers_flight.c peers_peer.c peers_ping.c
    peers_send.c shares.c throttle.c procfs.c proof.c rpc.c rpc_again.c rpc_conn.c security.c
    rpc_exchange.c rpc_hold.c rpc_in.c rpc_out.c rpc_throttle.c rpc_places.c rpc_reaper.c watchdog.c web.c web_ask.c web_files.c web_probes.c figures.c log_tail.c web_gzip.c web_answer.c
    web_requests.c web_socket.c web_streams.c web_watch.c
    burial_process.c guardian_notes.c regions.c trail_file.c
    memory_table.c
    source_line.c spawner.c worker_conns.c worker_output.c worker_places.c worker_pool.c worker_programs.c worker_socket.c
  PUBLIC troupe_os troupe_runtime troupe_node_rescue troupe_storage troupe_client troupe_tls troupe_acl troupe_jwt troupe_http troupe_node_gateway troupe_web
  PRIVATE PkgConfig::UV PkgConfig::ZLIB PkgConfig::JANSSON nng::nng Threads::Threads ${CMAKE_DL_LIBS})

# Plug-ins find troupe_reply and its like in the executable.
add_executable(troupe-node main.c)
target_link_libraries(troupe-node PRIVATE troupe_os troupe_revision troupe_shell -Wl,--whole-archive troupe_node_entities -Wl,--no-whole-archive)
set_target_properties(troupe-node PROPERTIES ENABLE_EXPORTS ON)
target_compile_definitions(troupe_shell PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
if(mimalloc_FOUND AND NOT TROUPE_SANITIZE)
  target_link_libraries(troupe-node PRIVATE mimalloc)
endif()
install(TARGETS troupe-node RUNTIME COMPONENT runtime)
