troupe_plugin(checkout PROTO checkout.proto SOURCES checkout.c)
