# Outgoing connections to a node: addresses, dialling and framing. The client library and the node share them.
troupe_library(troupe_net
  SOURCES address.c dial.c link.c link_in.c link_out.c reach.c retired_dialers.c scope.c
  PUBLIC troupe_base troupe_tls
  PRIVATE troupe_proto nng::nng Threads::Threads)
