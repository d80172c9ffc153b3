/* Protobuf messages <-> JSON text, by protobuf-c's descriptors (reflection), after the ProtoJSON
 * rules (https://protobuf.dev/programming-guides/json/): 64-bit integers as strings, bytes as
 * base64, enums by name; field names as in the .proto file (lowerCamelCase is understood too).
 *
 * Otherwise than there: map fields are arrays of {"key": …, "value": …}, because protobuf-c's
 * descriptors do not tell a map from a repeated message; google.protobuf.* have no forms of their
 * own; json_name options are not known. A string cannot contain U+0000. Unknown fields are errors
 * in JSON and left out of it. Pure. */
#ifndef TROUPE_PROTO_JSON_JSON_H
#define TROUPE_PROTO_JSON_JSON_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "common/base/arena.h"
#include "troupe/bytes.h"

enum {
    JSON_DEPTH_MAX = 32,
    JSON_TEXT_BYTES_MAX = 32 << 20,
    JSON_VALUES_MAX = 1 << 18, /* in a text that is read: jansson takes up to 250 bytes for one */
    JSON_WHY_BYTES = 256,
};

/* Packs JSON text as a message, in the arena. On an error why gets a line of UTF-8 that names the
 * field and what was expected ("slots[3].price: expected an integer, not \"ten\""; for an unknown
 * field the nearest known name). Errors: TROUPE_EMALFORMED, TROUPE_ELIMIT (the limits above),
 * TROUPE_ENOMEM (the arena is full). Empty text is the empty message. */
int json_to_message(struct arena *arena, const ProtobufCMessageDescriptor *descriptor,
                    struct troupe_bytes text, struct troupe_bytes *packed,
                    char why[JSON_WHY_BYTES]);

/* Writes a packed message as JSON text on one line, in the arena, with a NUL behind it. Fields that
 * have their default value are left out, unless with_defaults (then only those are that can tell
 * unset from default: submessages, oneofs, proto2's optional ones). Errors as of json_to_message,
 * but a full arena may be TROUPE_ELIMIT, too. */
int json_from_message(struct arena *arena, const ProtobufCMessageDescriptor *descriptor,
                      struct troupe_bytes packed, bool with_defaults, struct troupe_bytes *text,
                      char why[JSON_WHY_BYTES]);

/* Returns an example of such a message, as JSON text on one line in the arena, with a NUL behind
 * it, which json_to_message takes. Each field has a value that shows its type, lists have one
 * element, and of a oneof there is the first member. Deprecated fields are left out, and so are
 * messages within messages of the same type. NULL data: no memory. */
struct troupe_bytes json_example(struct arena *arena, const ProtobufCMessageDescriptor *descriptor);

#endif
