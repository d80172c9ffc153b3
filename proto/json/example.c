/* An example of a message, made from nothing but its descriptor: what a caller can paste and
 * change. It must be one that can be read back, so a group of alternatives (oneof) has one member
 * only, and a message that contains itself ends somewhere. */
#include "proto/json/json.h"
#include "proto/json/text.h"
#include "proto/json/type.h"
#include "proto/json/walk.h"

enum { FIELDS_MAX = 250 }; /* then messages within messages are left out, for there may be many */

struct example {
    struct json_text text;
    const ProtobufCMessageDescriptor *path[JSON_DEPTH_MAX]; /* the messages that we are in */
    unsigned depth, fields_n;
};

/* ---- values ---- */

/* The first one that is not the default, which often means "not given". */
static void put_enum(struct example *e, const ProtobufCEnumDescriptor *descriptor)
{
    const char *name = descriptor->values[0].name;
    for (unsigned i = 0; i < descriptor->n_values; i++) {
        if (descriptor->values[i].value > 0) {
            name = descriptor->values[i].name;
            break;
        }
    }
    json_text_put_string(&e->text, troupe_bytes_of(name));
}

static void put_message(struct example *e, const ProtobufCMessageDescriptor *descriptor);

static void put_value(struct example *e, const ProtobufCFieldDescriptor *f)
{
    switch (f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        put_message(e, f->descriptor);
        break;
    case PROTOBUF_C_TYPE_ENUM:
        put_enum(e, f->descriptor);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        json_text_put_literal(&e->text, "true");
        break;
    case PROTOBUF_C_TYPE_STRING:
        json_text_put_literal(&e->text, "\"text\"");
        break;
    case PROTOBUF_C_TYPE_BYTES:
        json_text_put_base64(&e->text, troupe_bytes_of("bytes"));
        break;
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        json_text_put_literal(&e->text, "0.5");
        break;
    default: /* integers; those of 64 bits are strings */
        json_text_put_literal(&e->text, json_walk_value_size(f->type) == 8 ? "\"1\"" : "1");
    }
}

/* ---- fields ---- */

/* Whether a message of this type would end in itself, or lead too far. */
static bool goes_too_far(const struct example *e, const ProtobufCFieldDescriptor *f)
{
    if (f->type != PROTOBUF_C_TYPE_MESSAGE)
        return false;
    for (unsigned i = 0; i < e->depth; i++) {
        if (e->path[i] == f->descriptor)
            return true;
    }
    return e->depth == JSON_DEPTH_MAX || e->fields_n > FIELDS_MAX;
}

/* A list that would go too far is shown empty, which is always right. */
static bool is_candidate(const struct example *e, const ProtobufCFieldDescriptor *f)
{
    bool can_be_told = f->label == PROTOBUF_C_LABEL_REPEATED || !goes_too_far(e, f);
    return can_be_told && (f->flags & PROTOBUF_C_FIELD_FLAG_DEPRECATED) == 0;
}

/* Returns whether the example has the field: of alternatives, whose choice is one member of the
 * struct, only the first one. */
static bool is_shown(const struct example *e, const ProtobufCMessageDescriptor *descriptor,
                     unsigned i)
{
    const ProtobufCFieldDescriptor *all = descriptor->fields, *f = &all[i];
    if (f->label == PROTOBUF_C_LABEL_REQUIRED)
        return !goes_too_far(e, f);
    if (!is_candidate(e, f))
        return false;
    for (unsigned k = 0; (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 && k < i; k++) {
        if ((all[k].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
            all[k].quantifier_offset == f->quantifier_offset && is_candidate(e, &all[k]))
            return false;
    }
    return true;
}

static void put_field(struct example *e, const ProtobufCFieldDescriptor *f)
{
    bool is_list = f->label == PROTOBUF_C_LABEL_REPEATED;
    e->fields_n++;
    json_text_put_string(&e->text, troupe_bytes_of(f->name));
    json_text_put_literal(&e->text, is_list ? ": [" : ": ");
    if (!is_list || !goes_too_far(e, f))
        put_value(e, f);
    json_text_put_literal(&e->text, is_list ? "]" : "");
}

static void put_message(struct example *e, const ProtobufCMessageDescriptor *descriptor)
{
    const char *separator = "";
    e->path[e->depth++] = descriptor;
    json_text_put_literal(&e->text, "{");
    for (unsigned i = 0; i < descriptor->n_fields && !e->text.is_full; i++) {
        if (!is_shown(e, descriptor, i))
            continue;
        json_text_put_literal(&e->text, separator);
        put_field(e, &descriptor->fields[i]);
        separator = ", ";
    }
    json_text_put_literal(&e->text, "}");
    e->depth--;
}

struct troupe_bytes json_example(struct arena *arena, const ProtobufCMessageDescriptor *descriptor)
{
    struct example e = {.text = {.arena = arena}};
    const struct json_type *json = json_type_of(descriptor);
    if (json != NULL)
        return json_type_example(arena, json);
    put_message(&e, descriptor);
    json_text_put(&e.text, "", 1); /* a NUL that the length does not count */
    return e.text.is_full ? troupe_bytes(NULL, 0) : troupe_bytes(e.text.data, e.text.len - 1);
}
