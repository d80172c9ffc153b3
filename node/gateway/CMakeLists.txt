# PURE: see tools/dev/check-purity.
troupe_library(troupe_node_gateway
  SOURCES answer.c calls.c cluster.c origin.c files.c key.c news.c openapi.c params.c routes.c socket_message.c socket.c stream.c
          query.c transaction.c watch.c
  PUBLIC troupe_proto PRIVATE PkgConfig::JANSSON)
