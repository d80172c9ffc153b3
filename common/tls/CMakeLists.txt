troupe_library(troupe_tls
  SOURCES context.c identity.c keys.c secret.c session.c session_again.c mint.c networks.c slots.c revoke.c session_trust.c stream.c
  PUBLIC troupe_base troupe_os PkgConfig::OPENSSL nng::nng
  PRIVATE Threads::Threads)
