# PURE: see tools/dev/check-purity.
file(GLOB json_source CONFIGURE_DEPENDS json/*.c)
file(GLOB map_source CONFIGURE_DEPENDS map/*.c)
troupe_library(troupe_proto
  SOURCES behalf.c borrowed.c cause.c cause_json.c gossip.c key.c owned.c pack.c peer_method.c rpc_frame.c rpc_reply.c
    query.c rpc_request.c trace.c transaction.c unpack.c uri.c window.c
    history/diff.c history/record.c history/redact.c history/undo.c
    index/builder.c index/declared.c index/order.c index/shorten.c
    layout/compare.c layout/layout.c layout/names.c ${json_source} ${map_source}
  PUBLIC troupe_base PkgConfig::PROTOBUF_C
  PRIVATE PkgConfig::JANSSON m)
troupe_protobuf(troupe_proto access.proto gossip.proto indexes.proto inventory.proto keeper.proto peer.proto plans.proto roles.proto rpc.proto status.proto
  telemetry.proto topic.proto)
