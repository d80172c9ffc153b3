/* Packing protobuf messages into an arena, and the casts that protobuf-c's structs want: their
 * fields are not const, though packing only reads them. */
#ifndef TROUPE_PROTO_PACK_H
#define TROUPE_PROTO_PACK_H

#include <protobuf-c/protobuf-c.h>

#include "common/base/arena.h"
#include "troupe/bytes.h"

/* Packs a message in the arena. data NULL: out of memory. An empty message has no bytes, and data
 * that is not NULL. */
struct troupe_bytes pack_message(struct arena *arena, const ProtobufCMessage *message);
/* Return what a field of type string, and one of type bytes, takes: the same memory, which must
 * live until the message has been packed. */
char *pack_text(const char *text);
ProtobufCBinaryData pack_binary(struct troupe_bytes bytes);

#endif
