/* See field.h. */
#include "tools/cli/csv/field.h"

#include <ctype.h>
#include <stdio.h>

#include "common/base/nearest.h"
#include "common/base/text.h"

enum { FIELDS_SEEN_MAX = 20000 }; /* in one search: messages may contain themselves */

/* ---- shapes ---- */

static bool says(const json_t *schema, const char *key, const char *word)
{
    const char *value = json_string_value(json_object_get(schema, key));
    return value != NULL && strcmp(value, word) == 0;
}

static const json_t *referred(const json_t *root, const json_t *schema)
{
    const char *ref = json_string_value(json_object_get(schema, "$ref"));
    if (ref == NULL || ref[0] != '#')
        return schema;
    for (ref++; *ref == '/'; ref += 1 + strcspn(ref + 1, "/"))
        root = json_object_getn(root, ref + 1, strcspn(ref + 1, "/"));
    return root;
}

/* Returns the only choice that is not null; NULL: there are several. Choices are schemas, or names
 * of types. */
static const json_t *only_choice(const json_t *choices, bool *nullable)
{
    const json_t *found = NULL;
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(choices); i++) {
        const json_t *choice = json_array_get(choices, i);
        const char *name = json_string_value(choice);
        if (name != NULL ? strcmp(name, "null") == 0 : says(choice, "type", "null")) {
            *nullable = true;
        } else {
            found = choice;
            n++;
        }
    }
    return n == 1 ? found : NULL;
}

static bool is_in_ms(const char *name)
{
    size_t len = strlen(name);
    return len > 3 && (strcmp(name + len - 3, "_ms") == 0 || strcmp(name + len - 2, "Ms") == 0);
}

static enum csv_type type_of_string(const json_t *schema)
{
    if (says(schema, "format", "int64") || says(schema, "format", "uint64"))
        return CSV_INTEGER;
    if (says(schema, "format", "date-time"))
        return CSV_MOMENT;
    if (says(schema, "format", "date"))
        return CSV_DATE;
    if (says(schema, "format", "decimal"))
        return CSV_DECIMAL;
    if (says(schema, "format", "duration"))
        return CSV_DURATION;
    if (says(schema, "format", "uuid") || says(schema, "format", "time"))
        return CSV_FORMATTED;
    bool is_bytes = says(schema, "contentEncoding", "base64") || says(schema, "format", "byte");
    return is_bytes ? CSV_BYTES : CSV_TEXT;
}

static enum csv_type type_of(const json_t *schema, const char *type)
{
    static const char *const names[] = {[CSV_INTEGER] = "integer",
                                        [CSV_REAL] = "number",
                                        [CSV_BOOL] = "boolean",
                                        [CSV_LIST] = "array",
                                        [CSV_OBJECT] = "object"};
    if (json_is_array(json_object_get(schema, "enum")))
        return CSV_ENUM;
    if (type == NULL && says(schema, "format", "date-time")) /* a Date of TypeScript */
        return CSV_MOMENT;
    if (type == NULL && says(schema, "format", "byte")) /* a Uint8Array of TypeScript */
        return CSV_BYTES;
    if (type == NULL)
        return json_object_get(schema, "properties") != NULL ? CSV_OBJECT : CSV_ANY;
    if (strcmp(type, "string") == 0)
        return type_of_string(schema);
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (names[i] != NULL && strcmp(names[i], type) == 0)
            return (enum csv_type)i;
    return CSV_ANY;
}

struct csv_shape csv_shape_of(const json_t *root, const json_t *schema, const char *name)
{
    struct csv_shape s = {.root = root, .schema = referred(root, schema)};
    const json_t *choices = json_object_get(s.schema, "anyOf");
    if (choices != NULL)
        s.schema = referred(root, only_choice(choices, &s.nullable));
    const json_t *type = json_object_get(s.schema, "type");
    if (json_is_array(type))
        type = only_choice(type, &s.nullable);
    s.type = type_of(s.schema, json_string_value(type));
    s.in_quotes = s.type == CSV_INTEGER && says(s.schema, "type", "string");
    if ((s.type == CSV_INTEGER || s.type == CSV_REAL) && is_in_ms(name))
        s.type = CSV_MS;
    return s;
}

/* ---- names ---- */

static const char *next_letter(const char *at)
{
    for (size_t n; *at != '\0'; at += n)
        if ((n = strchr("._-\r\n", *at) != NULL ? 1 : text_blank(at)) == 0)
            break;
    return at;
}

/* Returns what follows in the name if it begins with that word, or else NULL. */
static const char *behind(const char *name, const char *word)
{
    for (;; name++, word++) {
        name = next_letter(name);
        word = next_letter(word);
        if (*word == '\0')
            return name;
        if (tolower((unsigned char)*name) != tolower((unsigned char)*word))
            return NULL;
    }
}

bool csv_names_match(const char *a, const char *b)
{
    const char *rest = behind(a, b);
    return rest != NULL && *rest == '\0';
}

const char *csv_field_name(const struct csv_field *field, char name[CSV_NAME_BYTES])
{
    size_t used = 0;
    snprintf(name, CSV_NAME_BYTES, "state");
    for (size_t i = 0; i < field->depth && used < CSV_NAME_BYTES; i++)
        used += (size_t)snprintf(name + used, CSV_NAME_BYTES - used, "%s%s", i > 0 ? "." : "",
                                 field->path[i]);
    return name;
}

/* ---- searching ---- */

struct search {
    const char *name;
    struct csv_field at, *found;
    size_t n, seen;
    size_t distance; /* of the nearest so far */
    bool exact;
};

static json_t *properties_of(const struct search *s)
{
    bool is_open = s->at.depth < CSV_DEPTH_MAX && s->seen < FIELDS_SEEN_MAX;
    return is_open ? json_object_get(s->at.shape.schema, "properties") : NULL;
}

static void enter(struct search *s, const char *name, const json_t *schema)
{
    s->at.path[s->at.depth++] = name;
    s->at.shape = csv_shape_of(s->at.shape.root, schema, name);
    s->seen++;
}

static void note_match(struct search *s)
{
    char name[CSV_NAME_BYTES];
    if (s->exact)
        return;
    s->exact = strcmp(csv_field_name(&s->at, name), s->name) == 0;
    s->n = s->exact ? 1 : s->n + 1;
    *s->found = s->at;
}

static void find_in(struct search *s, const char *name)
{
    json_t *properties = properties_of(s), *schema;
    const char *key;
    json_object_foreach(properties, key, schema)
    {
        const char *rest = behind(name, key);
        if (rest == NULL)
            continue;
        enter(s, key, schema);
        if (*rest == '\0')
            note_match(s);
        else
            find_in(s, rest);
        s->at.depth--;
    }
}

size_t csv_field_find(const json_t *root, const char *name, struct csv_field *field)
{
    const struct csv_field whole = {.shape = csv_shape_of(root, root, "")};
    struct search s = {.name = name, .at = whole, .found = field};
    find_in(&s, name);
    if (s.n > 0 || !csv_names_match(name, "state"))
        return s.n;
    *field = whole;
    return 1;
}

/* Compares the name with the whole path, and with its last part. Of two that are as near, the one
 * with the shorter path wins. */
static void note_distance(struct search *s)
{
    char name[CSV_NAME_BYTES];
    const char *last = s->at.path[s->at.depth - 1];
    size_t whole = nearest_distance(s->name, csv_field_name(&s->at, name));
    size_t part = behind(last, s->name) != NULL ? !csv_names_match(last, s->name)
                                                : nearest_distance(s->name, last);
    size_t distance = whole < part ? whole : part;
    if (distance < s->distance ||
        (s->n > 0 && distance == s->distance && s->at.depth < s->found->depth)) {
        s->distance = distance;
        s->n = 1;
        *s->found = s->at;
    }
}

static void look_around(struct search *s)
{
    json_t *properties = properties_of(s), *schema;
    const char *key;
    json_object_foreach(properties, key, schema)
    {
        enter(s, key, schema);
        note_distance(s);
        if (s->at.depth < 4)
            look_around(s);
        s->at.depth--;
    }
}

bool csv_field_nearest(const json_t *root, const char *name, struct csv_field *field)
{
    char lower[CSV_NAME_BYTES];
    size_t len = strnlen(name, sizeof lower - 1);
    for (size_t i = 0; i < len; i++)
        lower[i] = (char)tolower((unsigned char)name[i]);
    lower[len] = '\0';
    struct search s = {.name = lower,
                       .at.shape = csv_shape_of(root, root, ""),
                       .found = field,
                       .distance = len / 3 + 1};
    look_around(&s);
    return s.n > 0;
}
