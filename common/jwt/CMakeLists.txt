troupe_library(troupe_jwt
  SOURCES algorithms.c check.c claims.c keys.c sign.c words.c
  PUBLIC troupe_base
  PRIVATE PkgConfig::CJOSE PkgConfig::JANSSON PkgConfig::OPENSSL)
