/* See shape.h. What contains itself, or lies very deep, is FIELD_ANY. */
#include "tools/map/draft/shape.h"

#include <jansson.h>
#include <string.h>

#include "tools/map/common/catalog.h"

enum { DEPTH_MAX = 8, FIELDS_MAX = 4096 };

struct reading {
    struct arena *arena;
    const json_t *defs;
    const json_t *inside[DEPTH_MAX];
    size_t fields_n;
};

static const char *text_of(const json_t *schema, const char *name)
{
    const char *text = json_string_value(json_object_get(schema, name));
    return text != NULL ? text : "";
}

/* Returns the one choice that is not null; NULL: there are several. */
static json_t *only_choice(json_t *choices, struct field *f)
{
    json_t *choice, *only = NULL;
    size_t i, n = 0;
    json_array_foreach(choices, i, choice)
    {
        if (strcmp(text_of(choice, "type"), "null") == 0) {
            f->nullable = true;
        } else {
            only = choice;
            n++;
        }
    }
    return n == 1 ? only : NULL;
}

static enum field_sort sort_of_enum(struct reading *r, const json_t *values, struct field *f)
{
    size_t texts = 0, integers = 0, n = json_array_size(values);
    f->capitals = true;
    for (size_t i = 0; i < n; i++) {
        const char *text = json_string_value(json_array_get(values, i));
        integers += json_is_integer(json_array_get(values, i));
        if (text != NULL && texts++ == 0)
            f->first = catalog_printf(r->arena, "%s", text);
        f->capitals &= text != NULL && strpbrk(text, "abcdefghijklmnopqrstuvwxyz") == NULL;
    }
    return texts == n ? FIELD_ENUM : integers == n ? FIELD_INT64 : FIELD_ANY;
}

/* Returns whether the schema is that of zod's z.date(), which has nothing but an example. */
static bool is_tagged_date(const json_t *schema)
{
    const json_t *example = json_array_get(json_object_get(schema, "examples"), 0);
    return json_object_get(schema, "type") == NULL && json_object_get(example, "$date") != NULL;
}

static enum field_sort sort_of(const json_t *schema)
{
    static const struct {
        const char *type, *format;
        enum field_sort sort;
    } sorts[] = {
        {"string", "int64", FIELD_INT64},
        {"string", "uint64", FIELD_UINT64},
        {"string", "date-time", FIELD_MOMENT},
        {"string", "date", FIELD_DATE},
        {"string", "decimal", FIELD_DECIMAL},
        {"", "decimal", FIELD_DECIMAL},
        {"string", "uuid", FIELD_UUID},
        {"string", "duration", FIELD_DURATION},
        {"string", "time", FIELD_TIME},
        {"string", "byte", FIELD_BYTES},
        {"", "byte", FIELD_BYTES},
        {"string", NULL, FIELD_TEXT},
        {"integer", "int32", FIELD_INT32},
        {"integer", NULL, FIELD_INT64},
        {"number", NULL, FIELD_DOUBLE},
        {"boolean", NULL, FIELD_BOOL},
        {"", "date-time", FIELD_MOMENT},
    };
    const char *type = text_of(schema, "type"), *format = text_of(schema, "format");
    if (strcmp(text_of(schema, "contentEncoding"), "base64") == 0)
        return FIELD_BYTES;
    if (is_tagged_date(schema))
        return FIELD_MOMENT;
    if (json_object_size(json_object_get(schema, "properties")) > 0)
        return FIELD_RECORD;
    if (json_is_object(json_object_get(schema, "additionalProperties")))
        return FIELD_DICT;
    if (strcmp(type, "array") == 0 && json_object_get(schema, "prefixItems") == NULL)
        return FIELD_LIST;
    for (size_t i = 0; i < sizeof sorts / sizeof *sorts; i++)
        if (strcmp(type, sorts[i].type) == 0 &&
            (sorts[i].format == NULL || strcmp(format, sorts[i].format) == 0))
            return sorts[i].sort;
    return FIELD_ANY;
}

static void read_field(struct reading *r, json_t *schema, struct field *f, unsigned depth);

static void read_member(struct reading *r, json_t *schema, struct field *parent, const char *name,
                        unsigned depth)
{
    struct field *f = &parent->fields[parent->fields_n++];
    f->name = catalog_printf(r->arena, "%s", name);
    f->path = name[0] == '\0' ? parent->path : catalog_join(r->arena, parent->path, ".", f->name);
    f->parent = parent;
    f->protobuf = parent->protobuf;
    f->nullable = f->protobuf && name[0] != '\0' && json_object_get(schema, "default") == NULL;
    r->fields_n++;
    read_field(r, schema, f, depth + 1);
}

static void read_field(struct reading *r, json_t *schema, struct field *f, unsigned depth)
{
    const char *ref = strrchr(text_of(schema, "$ref"), '/');
    f->type = "";
    f->sort = FIELD_ANY;
    if (ref != NULL) {
        const char *dot = strrchr(ref, '.');
        f->type = catalog_printf(r->arena, "%s", (dot != NULL ? dot : ref) + 1);
        schema = json_object_get(r->defs, ref + 1);
    }
    if (json_object_get(schema, "anyOf") != NULL) {
        json_t *only = only_choice(json_object_get(schema, "anyOf"), f);
        if (strcmp(text_of(schema, "format"), "decimal") != 0)
            schema = only;
    }
    bool again = false;
    for (unsigned i = 0; i < depth; i++)
        again |= r->inside[i] == schema;
    if (again || depth == DEPTH_MAX || r->fields_n > FIELDS_MAX)
        return;
    r->inside[depth] = schema;
    json_t *values = json_object_get(schema, "enum"), *member;
    json_t *members = json_object_get(schema, "properties");
    const char *name;
    f->sort = values != NULL ? sort_of_enum(r, values, f) : sort_of(schema);
    f->is_js_date = f->sort == FIELD_MOMENT && json_object_get(schema, "type") == NULL;
    f->needs_js_tag = f->is_js_date && is_tagged_date(schema);
    f->is_js_bytes = f->sort == FIELD_BYTES && json_object_get(schema, "type") == NULL;
    f->fields = catalog_alloc(r->arena, json_object_size(members) + 1, sizeof *f->fields);
    if (shape_is_many(f)) {
        name = f->sort == FIELD_LIST ? "items" : "additionalProperties";
        read_member(r, json_object_get(schema, name), f, "", depth);
        return;
    }
    json_object_foreach(members, name, member) read_member(r, member, f, name, depth);
}

struct field *shape_read(struct arena *arena, const char *schema)
{
    json_t *json = json_loads(schema, 0, NULL);
    struct reading r = {.arena = arena, .defs = json_object_get(json, "$defs")};
    struct field *state = catalog_alloc(arena, 1, sizeof *state);
    state->name = state->path = "";
    state->protobuf = r.defs != NULL;
    read_field(&r, json, state, 0);
    json_decref(json);
    return state->sort == FIELD_RECORD ? state : NULL;
}
