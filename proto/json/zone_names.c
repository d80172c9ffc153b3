/* See zone_names.h. Suffixes are overwritten in a copy of the text: the closing quote moves forward
 * and blanks fill the gap. All other values keep their positions, so a value can be visited once
 * for each choice of a union. */
#include "proto/json/zone_names.h"

#include <string.h>

#include "proto/json/scan.h"

bool json_may_have_zone_names(struct troupe_bytes json)
{
    for (size_t i = 0; i + 1 < json.len; i++) {
        const uint8_t *bracket = memchr(json.data + i, ']', json.len - 1 - i);
        if (bracket == NULL)
            return false;
        if (bracket[1] == '"')
            return true;
        i = (size_t)(bracket - json.data);
    }
    return false;
}

/* Returns a name from json_scan_name with the quotes around it. */
static struct troupe_bytes quoted(struct troupe_bytes name)
{
    return troupe_bytes(name.data - 1, name.len + 2);
}

/* Returns a name from json_scan_name with its escapes decoded. */
static struct troupe_bytes decoded(struct arena *arena, struct troupe_bytes name)
{
    struct json_scan s = json_scan(quoted(name));
    struct troupe_bytes text;
    return json_scan_string(&s, arena, &text) ? text : name;
}

/* Returns the object's member of that name; len is 0 if there is none. */
static struct troupe_bytes member(struct arena *arena, struct troupe_bytes object,
                                  struct troupe_bytes wanted)
{
    struct json_scan s = json_scan(object);
    struct troupe_bytes name, value;
    if (json_scan_enter(&s, '{'))
        while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value))
            if (troupe_bytes_equal(decoded(arena, name), wanted))
                return value;
    return troupe_bytes(NULL, 0);
}

static struct troupe_bytes keyword(struct arena *arena, struct troupe_bytes schema,
                                   const char *name)
{
    return member(arena, schema, troupe_bytes_of(name));
}

/* Returns whether the text has the form, in which 0 stands for any digit. */
static bool has_form(const char *text, const char *form)
{
    for (; *form != '\0'; text++, form++) {
        if (*form == '0' ? *text < '0' || *text > '9' : *text != *form)
            return false;
    }
    return true;
}

/* Returns whether a JSON string is a timestamp, followed by a zone's name at `suffix`. A union may
 * allow other text in the same place. */
static bool is_zoned(struct troupe_bytes string, const char *suffix)
{
    static const char begin[] = "\"0000-00-00T00:00";
    const char *text = (const char *)string.data, *last = text + string.len - 2;
    if (suffix < text + strlen(begin) || *last != ']' || !has_form(text, begin))
        return false;
    const char *rest = text + strlen(begin);
    return rest + strspn(rest, "0123456789:.+-Z") == suffix &&
           memchr(suffix, ' ', (size_t)(last - suffix)) == NULL;
}

static void drop_in_string(struct arena *arena, struct troupe_bytes schema,
                           struct troupe_bytes string)
{
    char *text = (char *)(uintptr_t)string.data, *suffix = memchr(text, '[', string.len);
    if (suffix == NULL || !is_zoned(string, suffix) ||
        !troupe_bytes_equal(keyword(arena, schema, "format"), troupe_bytes_of("\"date-time\"")))
        return;
    memset(suffix, ' ', (size_t)(text + string.len - suffix));
    *suffix = '"';
}

static void drop(struct arena *arena, struct troupe_bytes schema, struct troupe_bytes value);

static void drop_in_object(struct arena *arena, struct troupe_bytes schema,
                           struct troupe_bytes object)
{
    struct troupe_bytes properties = keyword(arena, schema, "properties");
    struct troupe_bytes others = keyword(arena, schema, "additionalProperties");
    struct troupe_bytes names = keyword(arena, schema, "propertyNames"), name, value;
    struct json_scan s = json_scan(object);
    json_scan_enter(&s, '{');
    while (json_scan_next(&s, '}') && json_scan_name(&s, &name) && json_scan_value(&s, &value)) {
        if (json_may_have_zone_names(value)) {
            struct troupe_bytes own = member(arena, properties, decoded(arena, name));
            drop(arena, own.len > 0 ? own : others, value);
        }
        drop(arena, names, quoted(name));
    }
}

static void drop_in_array(struct arena *arena, struct troupe_bytes schema,
                          struct troupe_bytes array)
{
    struct troupe_bytes items = keyword(arena, schema, "items"), own, value;
    struct json_scan s = json_scan(array), tuple = json_scan(keyword(arena, schema, "prefixItems"));
    bool in_tuple = json_scan_enter(&tuple, '[');
    json_scan_enter(&s, '[');
    while (json_scan_next(&s, ']') && json_scan_value(&s, &value)) {
        in_tuple = in_tuple && json_scan_next(&tuple, ']') && json_scan_value(&tuple, &own);
        drop(arena, in_tuple ? own : items, value);
    }
}

/* Recurses no deeper than the schema is nested, which JSON_SCAN_DEPTH_MAX limits. */
static void drop(struct arena *arena, struct troupe_bytes schema, struct troupe_bytes value)
{
    static const char *const unions[] = {"anyOf", "oneOf", "allOf"};
    struct json_scan whole = json_scan(value);
    if (schema.len == 0 || !json_may_have_zone_names(value) || !json_scan_value(&whole, &value))
        return;
    if (value.data[0] == '"')
        drop_in_string(arena, schema, value);
    else if (value.data[0] == '{')
        drop_in_object(arena, schema, value);
    else
        drop_in_array(arena, schema, value);
    for (size_t i = 0; i < sizeof unions / sizeof *unions; i++) {
        struct json_scan s = json_scan(keyword(arena, schema, unions[i]));
        struct troupe_bytes choice;
        if (json_scan_enter(&s, '['))
            while (json_scan_next(&s, ']') && json_scan_value(&s, &choice))
                drop(arena, choice, value);
    }
}

struct troupe_bytes json_drop_zone_names(struct arena *arena, struct troupe_bytes schema,
                                         struct troupe_bytes json)
{
    if (!json_may_have_zone_names(json))
        return json;
    struct troupe_bytes copy = arena_copy(arena, json);
    if (copy.data != NULL)
        drop(arena, schema, copy);
    return copy;
}
