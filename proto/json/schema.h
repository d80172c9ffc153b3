/* JSON Schema (2020-12, as OpenAPI 3.1 has it) of messages, after the rules of json.h. Whoever
 * writes schemas puts references to messages first, and then all messages that have been named. */
#ifndef TROUPE_PROTO_JSON_SCHEMA_H
#define TROUPE_PROTO_JSON_SCHEMA_H

#include "proto/json/json.h"
#include "proto/json/text.h"

struct json_schemas {
    struct arena *arena;
    const char *place;                      /* where the messages stand: "#/components/schemas/" */
    const ProtobufCMessageDescriptor **all; /* that have been named so far */
    size_t n, room;
    bool is_full;
};

/* Writes {"$ref":…}, and remembers the type; of a payload that is JSON itself, its own schema. */
void json_schemas_put_ref(struct json_schemas *s, struct json_text *t,
                          const ProtobufCMessageDescriptor *type);
/* Writes the schema of a field's value, without that it may be there several times. */
void json_schemas_put_value(struct json_schemas *s, struct json_text *t,
                            const ProtobufCFieldDescriptor *f);
/* Writes all types that have been named, and those that these name: "name":{…},… A field with a
 * "default" may be left out of what is sent, and is always there in what a node answers. */
void json_schemas_put_all(struct json_schemas *s, struct json_text *t);

/* Returns a type's schema with the messages that it names in "$defs". The result is in the arena,
 * and is followed by a NUL; .data is NULL when out of memory. */
struct troupe_bytes json_schema_standalone(struct arena *arena,
                                           const ProtobufCMessageDescriptor *type);

#endif
