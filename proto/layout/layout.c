/* Makes layouts of JSON Schemas and of values: see layout.h. */
#include "proto/layout/layout.h"

#include <string.h>

enum { ITEMS_MAX = 100 }; /* of a value's array that are looked at */

bool layout_is(const json_t *option, const char *type)
{
    const char *is = json_string_value(json_object_get(option, "is"));
    return is != NULL && strcmp(is, type) == 0;
}

bool layout_is_empty(const json_t *layout)
{
    const char *found = json_string_value(json_object_get(json_array_get(layout, 0), "found"));
    return found != NULL && strcmp(found, "empty") == 0;
}

const char *layout_tag(const json_t *option)
{
    static const char *const TAGS[] = {"$date",   "$map",   "$set", "$uint8array",
                                       "$bigint", "$table", "$log"};
    const json_t *members = json_object_get(option, "members");
    for (size_t i = 0; json_object_size(members) == 1 && i < sizeof TAGS / sizeof TAGS[0]; i++) {
        if (json_object_get(members, TAGS[i]) != NULL)
            return TAGS[i];
    }
    return NULL;
}

/* The with_ functions take the references to their JSON arguments, which may be NULL, and return
 * NULL if out of memory. A failure thereby reaches the outermost caller. */

static json_t *with_member(json_t *object, const char *name, json_t *value)
{
    if (json_object_set_new(object, name, value) == 0)
        return object;
    json_decref(object);
    return NULL;
}

static json_t *with_item(json_t *array, json_t *item)
{
    if (json_array_append_new(array, item) == 0)
        return array;
    json_decref(array);
    return NULL;
}

static json_t *with_options(json_t *layout, json_t *more)
{
    int rc = json_array_extend(layout, more);
    json_decref(more);
    if (rc == 0)
        return layout;
    json_decref(layout);
    return NULL;
}

static json_t *option_of_type(const char *type)
{
    return json_pack("{ss}", "is", type);
}

static json_t *option_of_scalar(const json_t *value)
{
    if (json_is_null(value))
        return option_of_type("null");
    if (json_is_array(value) || json_is_object(value))
        return option_of_type("any");
    const char *type = json_is_string(value)    ? "string"
                       : json_is_integer(value) ? "integer"
                       : json_is_real(value)    ? "number"
                                                : "boolean";
    return with_member(option_of_type(type), "value", json_deep_copy(value));
}

/* ---- schemas ---- */

static json_t *array_of_schema(const json_t *schema)
{
    const json_t *prefix = json_object_get(schema, "prefixItems");
    const json_t *items = json_object_get(schema, "items");
    json_t *option = option_of_type("array"), *layouts = json_array();
    for (size_t i = 0; i < json_array_size(prefix); i++)
        layouts = with_item(layouts, layout_of_schema(json_array_get(prefix, i)));
    if (prefix != NULL) {
        json_int_t least = json_integer_value(json_object_get(schema, "minItems"));
        option = with_member(option, "least", json_integer(least));
    }
    option = with_member(option, "prefix", layouts);
    return prefix != NULL && items == NULL ? option
                                           : with_member(option, "items", layout_of_schema(items));
}

/* Returns NULL if the object has no other members, and if out of memory. */
static json_t *others_of_schema(const json_t *schema, bool *has_others)
{
    const json_t *rest = json_object_get(schema, "additionalProperties");
    json_t *patterns = json_object_get(schema, "patternProperties"), *each;
    const char *pattern;
    bool is_open = rest == NULL ? json_object_get(schema, "properties") == NULL && patterns == NULL
                                : !json_is_false(rest);
    *has_others = is_open || patterns != NULL;
    if (!*has_others)
        return NULL;
    json_t *layout = is_open ? layout_of_schema(rest) : json_array();
    json_object_foreach(patterns, pattern, each) layout =
        with_options(layout, layout_of_schema(each));
    return layout;
}

static json_t *object_of_schema(const json_t *schema)
{
    json_t *members = json_object(), *required = json_object(), *each;
    const char *name;
    size_t i;
    bool has_others;
    json_object_foreach(json_object_get(schema, "properties"), name, each) members =
        with_member(members, name, layout_of_schema(each));
    json_array_foreach(json_object_get(schema, "required"), i, each)
    {
        if (json_is_string(each))
            required = with_member(required, json_string_value(each), json_true());
    }
    json_t *option = with_member(option_of_type("object"), "members", members);
    option = with_member(option, "required", required);
    json_t *keys = json_object_get(json_object_get(schema, "propertyNames"), "format");
    if (json_is_string(keys))
        option = with_member(option, "keys", json_copy(keys));
    json_t *others = others_of_schema(schema, &has_others);
    return has_others ? with_member(option, "others", others) : option;
}

static json_t *option_of_schema(const json_t *schema, const char *type)
{
    json_t *format = json_object_get(schema, "format");
    if (type == NULL)
        return option_of_type("any");
    if (strcmp(type, "array") == 0)
        return array_of_schema(schema);
    if (strcmp(type, "object") == 0)
        return object_of_schema(schema);
    if (strcmp(type, "string") == 0 && json_is_string(format))
        return with_member(option_of_type(type), "format", json_copy(format));
    return option_of_type(type);
}

json_t *layout_of_schema(const json_t *schema)
{
    const json_t *type = json_object_get(schema, "type"), *list;
    json_t *layout = json_array();
    if (json_object_get(schema, "const") != NULL)
        return with_item(layout, option_of_scalar(json_object_get(schema, "const")));
    if ((list = json_object_get(schema, "enum")) != NULL) {
        for (size_t i = 0; i < json_array_size(list); i++)
            layout = with_item(layout, option_of_scalar(json_array_get(list, i)));
    } else if ((list = json_object_get(schema, "anyOf")) != NULL ||
               (list = json_object_get(schema, "oneOf")) != NULL) {
        for (size_t i = 0; i < json_array_size(list); i++)
            layout = with_options(layout, layout_of_schema(json_array_get(list, i)));
    } else if (json_is_array(type)) {
        for (size_t i = 0; i < json_array_size(type); i++)
            layout = with_item(
                layout, option_of_schema(schema, json_string_value(json_array_get(type, i))));
    } else if (json_object_get(schema, "not") == NULL || type != NULL) { /* else: no value */
        layout = with_item(layout, option_of_schema(schema, json_string_value(type)));
    }
    return layout;
}

/* ---- values ---- */

static bool is_empty(json_t *value)
{
    const json_t *inner = json_object_iter_value(json_object_iter(value));
    const char *name = json_object_iter_key(json_object_iter(value));
    if (json_object_size(value) == 1 && name[0] == '$' && json_is_array(inner))
        return json_array_size(inner) == 0;
    return !json_is_true(value) && json_number_value(value) == 0 &&
           json_string_length(value) + json_array_size(value) + json_object_size(value) == 0;
}

static json_t *array_of_value(json_t *value)
{
    json_t *prefix = json_array();
    for (size_t i = 0; i < json_array_size(value) && i < ITEMS_MAX; i++)
        prefix = with_item(prefix, layout_of_value(json_array_get(value, i)));
    return with_member(option_of_type("array"), "prefix", prefix);
}

static json_t *object_of_value(json_t *value)
{
    json_t *members = json_object(), *each;
    const char *name;
    json_object_foreach(value, name, each) members =
        with_member(members, name, layout_of_value(each));
    json_t *option = with_member(option_of_type("object"), "required", json_incref(members));
    return with_member(option, "members", members);
}

/* Python tags a value only where its type is not declared, and reads it under any declaration that
 * fits it. A layout without options leaves that to the worker. */
static bool has_python_tag(json_t *value)
{
    return json_object_size(value) == 1 &&
           strncmp(json_object_iter_key(json_object_iter(value)), "$py.", 4) == 0;
}

json_t *layout_of_value(json_t *value)
{
    if (has_python_tag(value))
        return json_array();
    json_t *option = json_is_array(value)    ? array_of_value(value)
                     : json_is_object(value) ? object_of_value(value)
                                             : option_of_scalar(value);
    option = with_member(option, "found", json_string(is_empty(value) ? "empty" : "data"));
    return with_item(json_array(), option);
}
