/* See type.h. */
#include "proto/json/type.h"

#include <stdio.h>
#include <string.h>

#include "common/base/invariant.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"

/* By this the types are known. Nobody makes a message of such a type. */
static void never(ProtobufCMessage *message)
{
    (void)message;
    INVARIANT(!"a payload of JSON is no message");
}

const struct json_type json_type_any = {
    .type = {.magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
             .name = "json",
             .short_name = "json",
             .c_name = "json",
             .package_name = "",
             .sizeof_message = sizeof(ProtobufCMessage),
             .message_init = never},
    .schema = {(const uint8_t *)"{}", 2},
};

void json_type_init(struct json_type *t, const char *name, struct troupe_bytes schema)
{
    *t = json_type_any;
    t->type.name = t->type.short_name = t->type.c_name = name;
    if (schema.len > 0)
        t->schema = schema;
}

const struct json_type *json_type_of(const ProtobufCMessageDescriptor *descriptor)
{
    bool is_type = descriptor != NULL && descriptor->message_init == never;
    return is_type ? (const struct json_type *)(const void *)descriptor : NULL;
}

/* Finds the member of that name, of text that is an object. If there is none, *value is undefined.
 */
static bool find(struct troupe_bytes object, const char *wanted, struct troupe_bytes *value)
{
    struct json_scan s = json_scan(object);
    struct troupe_bytes name;
    if (!json_scan_enter(&s, '{'))
        return false;
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, value)) {
        if (troupe_bytes_equal(name, troupe_bytes_of(wanted)))
            return true;
    }
    return false;
}

static void read_name(struct troupe_bytes schema, char name[JSON_TYPE_NAME_BYTES])
{
    struct troupe_bytes type;
    name[0] = '\0';
    if (find(schema, "type", &type) && type.len > 2 && type.data[0] == '"')
        snprintf(name, JSON_TYPE_NAME_BYTES, "%.*s", (int)type.len - 2,
                 (const char *)type.data + 1);
}

/* Returns X for a schema that allows X or null, and any other schema as it is. */
static struct troupe_bytes without_null(struct troupe_bytes schema)
{
    struct troupe_bytes choices, choice, other = schema;
    if (!find(schema, "anyOf", &choices))
        return schema;
    struct json_scan s = json_scan(choices);
    size_t nulls = 0, others = 0;
    if (!json_scan_enter(&s, '['))
        return schema;
    while (json_scan_next(&s, ']') && json_scan_value(&s, &choice)) {
        char name[JSON_TYPE_NAME_BYTES];
        read_name(choice, name);
        if (strcmp(name, "null") == 0) {
            nulls++;
        } else {
            others++;
            other = choice;
        }
    }
    return nulls == 1 && others == 1 ? other : schema;
}

static void read_type(struct json_property *p)
{
    struct troupe_bytes schema = without_null(p->schema), items;
    p->is_nullable = schema.data != p->schema.data;
    read_name(schema, p->type);
    p->item_type[0] = '\0';
    if (find(schema, "items", &items))
        read_name(items, p->item_type);
}

bool json_type_property(const struct json_type *t, size_t i, struct json_property *p)
{
    struct troupe_bytes properties;
    if (!find(t->schema, "properties", &properties))
        return false;
    struct json_scan s = json_scan(properties);
    if (!json_scan_enter(&s, '{'))
        return false;
    for (size_t at = 0; json_scan_next(&s, '}'); at++) {
        if (!json_scan_name(&s, &p->name) || !json_scan_value(&s, &p->schema))
            return false;
        if (at == i) {
            read_type(p);
            return true;
        }
    }
    return false;
}

/* ---- examples ---- */

/* The first element of the member of that name, which is an array. */
static bool find_first(struct troupe_bytes object, const char *wanted, struct troupe_bytes *first)
{
    struct troupe_bytes all;
    if (!find(object, wanted, &all))
        return false;
    struct json_scan s = json_scan(all);
    return json_scan_enter(&s, '[') && json_scan_next(&s, ']') && json_scan_value(&s, first);
}

static void put_example(struct json_text *t, struct troupe_bytes schema);

/* An object, if `closing` is '}': its members are named. An array: they are not. */
static void put_members(struct json_text *t, struct troupe_bytes schemas, char closing)
{
    bool named = closing == '}';
    struct json_scan s = json_scan(schemas);
    struct troupe_bytes name, schema;
    const char *separator = "";
    json_text_put_literal(t, named ? "{" : "[");
    if (json_scan_enter(&s, named ? '{' : '['))
        while (json_scan_next(&s, closing) && (!named || json_scan_name(&s, &name)) &&
               json_scan_value(&s, &schema)) {
            json_text_put_literal(t, separator);
            if (named) {
                json_text_put_literal(t, "\"");
                json_text_put(t, (const char *)name.data, name.len);
                json_text_put_literal(t, "\": ");
            }
            put_example(t, schema);
            separator = ", ";
        }
    json_text_put_literal(t, named ? "}" : "]");
}

static void put_list(struct json_text *t, struct troupe_bytes schema)
{
    struct troupe_bytes items;
    if (find(schema, "prefixItems", &items)) {
        put_members(t, items, ']');
        return;
    }
    json_text_put_literal(t, "[");
    if (find(schema, "items", &items))
        put_example(t, items);
    json_text_put_literal(t, "]");
}

/* Returns an example of the schema's format; NULL: it has none that we know. */
static const char *example_of_format(struct troupe_bytes schema)
{
    static const struct {
        const char *format, *example;
    } formats[] = {
        {"\"date\"", "\"2026-12-31\""}, {"\"date-time\"", "\"2026-12-31T20:00:00Z\""},
        {"\"time\"", "\"20:00:00\""},   {"\"duration\"", "\"PT1H30M\""},
        {"\"decimal\"", "\"12.50\""},   {"\"uuid\"", "\"7f3b2f6e-58a1-4c1e-9f0a-0d6b1f1f2c11\""},
        {"\"byte\"", "\"SGk=\""},
    };
    struct troupe_bytes format;
    if (!find(schema, "format", &format))
        return NULL;
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++)
        if (troupe_bytes_equal(format, troupe_bytes_of(formats[i].format)))
            return formats[i].example;
    return NULL;
}

/* Of what has no type, {} is as good as anything. */
static void put_of_type(struct json_text *t, struct troupe_bytes schema)
{
    static const struct {
        const char *type, *example;
    } plain[] = {
        {"\"integer\"", "1"}, {"\"number\"", "0.5"}, {"\"boolean\"", "true"}, {"\"null\"", "null"}};
    struct troupe_bytes type, properties;
    if (!find_first(schema, "type", &type) && !find(schema, "type", &type))
        type = troupe_bytes_of("");
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        if (troupe_bytes_equal(type, troupe_bytes_of(plain[i].type))) {
            json_text_put_literal(t, plain[i].example);
            return;
        }
    if (troupe_bytes_equal(type, troupe_bytes_of("\"string\""))) {
        const char *example = example_of_format(schema);
        json_text_put_literal(t, example != NULL ? example : "\"text\"");
    } else if (troupe_bytes_equal(type, troupe_bytes_of("\"array\""))) {
        put_list(t, schema);
    } else {
        bool has_any = find(schema, "properties", &properties);
        put_members(t, has_any ? properties : troupe_bytes_of("{}"), '}');
    }
}

/* Ends, as the schema is text that is nested JSON_SCAN_DEPTH_MAX deep at most. */
static void put_example(struct json_text *t, struct troupe_bytes schema)
{
    struct troupe_bytes one;
    if (find_first(schema, "examples", &one) || find(schema, "default", &one) ||
        find(schema, "const", &one) || find_first(schema, "enum", &one))
        json_text_put(t, (const char *)one.data, one.len);
    else if (find_first(schema, "anyOf", &one) || find_first(schema, "oneOf", &one))
        put_example(t, one);
    else
        put_of_type(t, schema);
}

struct troupe_bytes json_type_example(struct arena *arena, const struct json_type *t)
{
    struct json_text text = {.arena = arena};
    put_example(&text, t->schema);
    json_text_put(&text, "", 1); /* a NUL that the length does not count */
    return text.is_full ? troupe_bytes(NULL, 0) : troupe_bytes(text.data, text.len - 1);
}
