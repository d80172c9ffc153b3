troupe_library(troupe_http
  SOURCES answer.c backlog.c body.c conn.c head.c in.c out.c proxies.c range.c slots.c server.c shared.c socket.c sweep.c
  PUBLIC troupe_base troupe_tls PkgConfig::UV llhttp wslay
  PRIVATE PkgConfig::OPENSSL)
