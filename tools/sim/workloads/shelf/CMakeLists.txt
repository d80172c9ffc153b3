add_library(shelf_messages STATIC)
target_link_libraries(shelf_messages PUBLIC PkgConfig::PROTOBUF_C)
troupe_protobuf(shelf_messages shelf.proto)
