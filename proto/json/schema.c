/* See schema.h. */
#include "proto/json/schema.h"

#include <string.h>

#include "proto/json/type.h"

enum { TYPES_MAX = 4096 };

static bool is_known(const struct json_schemas *s, const ProtobufCMessageDescriptor *type)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->all[i] == type || strcmp(s->all[i]->name, type->name) == 0)
            return true;
    }
    return false;
}

static void remember(struct json_schemas *s, const ProtobufCMessageDescriptor *type)
{
    if (s->n == s->room) {
        size_t room = s->room == 0 ? 64 : 2 * s->room;
        const ProtobufCMessageDescriptor **grown =
            room > TYPES_MAX ? NULL : arena_alloc(s->arena, room * sizeof(void *));
        if (grown == NULL) {
            s->is_full = true;
            return;
        }
        if (s->n > 0)
            memcpy(grown, s->all, s->n * sizeof(void *));
        s->all = grown;
        s->room = room;
    }
    s->all[s->n++] = type;
}

/* ---- values; each is written without its closing brace, so that a default may follow ---- */

static void begin_ref(struct json_schemas *s, struct json_text *t,
                      const ProtobufCMessageDescriptor *type)
{
    if (!is_known(s, type))
        remember(s, type);
    json_text_put_literal(t, "{\"$ref\":\"");
    json_text_put_literal(t, s->place);
    json_text_put_literal(t, type->name);
    json_text_put_literal(t, "\"");
}

static void begin_enum(struct json_text *t, const ProtobufCEnumDescriptor *type)
{
    json_text_put_literal(t, "{\"type\":\"string\",\"enum\":[");
    for (unsigned i = 0; i < type->n_values; i++) {
        json_text_put_literal(t, i == 0 ? "" : ",");
        json_text_put_string(t, troupe_bytes_of(type->values[i].name));
    }
    json_text_put_literal(t, "]");
}

static const struct {
    const char *schema, *zero;
} plain[] = {
    [PROTOBUF_C_TYPE_INT32] = {"{\"type\":\"integer\",\"format\":\"int32\"", "0"},
    [PROTOBUF_C_TYPE_SINT32] = {"{\"type\":\"integer\",\"format\":\"int32\"", "0"},
    [PROTOBUF_C_TYPE_SFIXED32] = {"{\"type\":\"integer\",\"format\":\"int32\"", "0"},
    [PROTOBUF_C_TYPE_INT64] = {"{\"type\":\"string\",\"format\":\"int64\"", "\"0\""},
    [PROTOBUF_C_TYPE_SINT64] = {"{\"type\":\"string\",\"format\":\"int64\"", "\"0\""},
    [PROTOBUF_C_TYPE_SFIXED64] = {"{\"type\":\"string\",\"format\":\"int64\"", "\"0\""},
    [PROTOBUF_C_TYPE_UINT32] = {"{\"type\":\"integer\",\"minimum\":0,\"maximum\":4294967295", "0"},
    [PROTOBUF_C_TYPE_FIXED32] = {"{\"type\":\"integer\",\"minimum\":0,\"maximum\":4294967295", "0"},
    [PROTOBUF_C_TYPE_UINT64] = {"{\"type\":\"string\",\"format\":\"uint64\"", "\"0\""},
    [PROTOBUF_C_TYPE_FIXED64] = {"{\"type\":\"string\",\"format\":\"uint64\"", "\"0\""},
    [PROTOBUF_C_TYPE_FLOAT] = {"{\"type\":\"number\",\"format\":\"float\"", "0"},
    [PROTOBUF_C_TYPE_DOUBLE] = {"{\"type\":\"number\",\"format\":\"double\"", "0"},
    [PROTOBUF_C_TYPE_BOOL] = {"{\"type\":\"boolean\"", "false"},
    [PROTOBUF_C_TYPE_STRING] = {"{\"type\":\"string\"", "\"\""},
    [PROTOBUF_C_TYPE_BYTES] = {"{\"type\":\"string\",\"contentEncoding\":\"base64\"", "\"\""},
};

static void begin_value(struct json_schemas *s, struct json_text *t,
                        const ProtobufCFieldDescriptor *f)
{
    if (f->type == PROTOBUF_C_TYPE_MESSAGE)
        begin_ref(s, t, f->descriptor);
    else if (f->type == PROTOBUF_C_TYPE_ENUM)
        begin_enum(t, f->descriptor);
    else
        json_text_put_literal(t, plain[f->type].schema);
}

void json_schemas_put_value(struct json_schemas *s, struct json_text *t,
                            const ProtobufCFieldDescriptor *f)
{
    begin_value(s, t, f);
    json_text_put_literal(t, "}");
}

void json_schemas_put_ref(struct json_schemas *s, struct json_text *t,
                          const ProtobufCMessageDescriptor *type)
{
    const struct json_type *json = json_type_of(type);
    if (json != NULL) {
        json_text_put(t, (const char *)json->schema.data, json->schema.len);
        return;
    }
    begin_ref(s, t, type);
    json_text_put_literal(t, "}");
}

/* ---- messages ---- */

/* Writes what a single field has if nobody has set it. Those that can tell have nothing then. */
static void put_default(struct json_text *t, const ProtobufCFieldDescriptor *f)
{
    if (f->type == PROTOBUF_C_TYPE_MESSAGE || f->label != PROTOBUF_C_LABEL_NONE ||
        (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0)
        return;
    json_text_put_literal(t, ",\"default\":");
    if (f->type != PROTOBUF_C_TYPE_ENUM) {
        json_text_put_literal(t, plain[f->type].zero);
        return;
    }
    const ProtobufCEnumValue *zero = protobuf_c_enum_descriptor_get_value(f->descriptor, 0);
    if (zero == NULL)
        json_text_put_literal(t, "0");
    else
        json_text_put_string(t, troupe_bytes_of(zero->name));
}

static void put_field(struct json_schemas *s, struct json_text *t,
                      const ProtobufCFieldDescriptor *f)
{
    json_text_put_string(t, troupe_bytes_of(f->name));
    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        json_text_put_literal(t, ":{\"type\":\"array\",\"items\":");
        json_schemas_put_value(s, t, f);
        json_text_put_literal(t, ",\"default\":[]}");
        return;
    }
    json_text_put_literal(t, ":");
    begin_value(s, t, f);
    put_default(t, f);
    json_text_put_literal(t, "}");
}

static void put_message(struct json_schemas *s, struct json_text *t,
                        const ProtobufCMessageDescriptor *type)
{
    json_text_put_string(t, troupe_bytes_of(type->name));
    json_text_put_literal(t, ":{\"type\":\"object\",\"properties\":{");
    for (unsigned i = 0; i < type->n_fields; i++) {
        json_text_put_literal(t, i == 0 ? "" : ",");
        put_field(s, t, &type->fields[i]);
    }
    json_text_put_literal(t, "}}");
}

void json_schemas_put_all(struct json_schemas *s, struct json_text *t)
{
    for (size_t i = 0; i < s->n; i++) { /* which grows meanwhile */
        json_text_put_literal(t, i == 0 ? "" : ",");
        put_message(s, t, s->all[i]);
    }
}

struct troupe_bytes json_schema_standalone(struct arena *arena,
                                           const ProtobufCMessageDescriptor *type)
{
    struct json_schemas s = {.arena = arena, .place = "#/$defs/"};
    struct json_text t = {.arena = arena};
    if (json_type_of(type) != NULL)
        return arena_copy(arena, json_type_of(type)->schema);
    begin_ref(&s, &t, type);
    json_text_put_literal(&t, ",\"$defs\":{");
    json_schemas_put_all(&s, &t);
    json_text_put(&t, "}}", 3);
    return t.is_full || s.is_full ? troupe_bytes(NULL, 0) : troupe_bytes(t.data, t.len - 1);
}
