/* A payload that is JSON itself, as kinds of workers have it. Its type stands where others have a
 * protobuf descriptor, so that whoever turns payloads into JSON, or back, need not know: json.h
 * passes such text on. */
#ifndef TROUPE_PROTO_JSON_TYPE_H
#define TROUPE_PROTO_JSON_TYPE_H

#include "proto/json/json.h"

struct json_type {
    ProtobufCMessageDescriptor type; /* for others to hold; it has no fields */
    struct troupe_bytes schema;      /* a JSON Schema without references; "{}": anything */
};

extern const struct json_type json_type_any; /* allows every value */

/* Both must live as long as the type. schema.len 0: anything. */
void json_type_init(struct json_type *t, const char *name, struct troupe_bytes schema);
/* Returns the type if the descriptor is one's; NULL: it is that of a message, or NULL itself. */
const struct json_type *json_type_of(const ProtobufCMessageDescriptor *descriptor);

enum { JSON_TYPE_NAME_BYTES = 16 };

/* A property of an object's schema. */
struct json_property {
    struct troupe_bytes name, schema;
    char type[JSON_TYPE_NAME_BYTES];      /* "integer"; "": unknown, or several besides null */
    char item_type[JSON_TYPE_NAME_BYTES]; /* the same for the items of an array */
    bool is_nullable;
};

/* Returns property i of the type's schema. False: there are no more. */
bool json_type_property(const struct json_type *t, size_t i, struct json_property *p);
/* Returns a value that the schema allows, for people: its own example if it has one. A NUL follows
 * that len does not count. .data is NULL when out of memory. */
struct troupe_bytes json_type_example(struct arena *arena, const struct json_type *t);

#endif
