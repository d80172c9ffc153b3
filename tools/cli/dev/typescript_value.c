/* JSON Schemas as types of TypeScript. What a schema says of values beyond their types, such as the
 * largest number, TypeScript cannot say; a schema that this code does not know allows anything. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/dev/typescript.h"

static const char place[] = "#/types/";
enum { MEMBERS_ON_A_LINE_MAX = 4 };

const char *typescript_message(const json_t *schema)
{
    const char *ref = json_string_value(json_object_get(schema, "$ref"));
    bool is_ours = ref != NULL && strncmp(ref, place, sizeof place - 1) == 0;
    return is_ours ? ref + sizeof place - 1 : NULL;
}

/* ---- comments ---- */

void typescript_put_indent(FILE *out, int depth)
{
    fprintf(out, "%*s", 2 * depth, "");
}

/* One line of a comment. */
static void put_line(FILE *out, const char *line, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        bool ends = line[i] == '/' && i > 0 && line[i - 1] == '*';
        fputs(ends ? "\\" : "", out);
        putc((unsigned char)line[i] < ' ' || line[i] == 0x7f ? ' ' : line[i], out);
    }
}

void typescript_put_comment(FILE *out, const char *text, int depth)
{
    size_t len = text == NULL ? 0 : strlen(text);
    while (len > 0 && strchr(" \n", text[len - 1]) != NULL)
        len--;
    if (len == 0)
        return;
    bool is_long = memchr(text, '\n', len) != NULL;
    typescript_put_indent(out, depth);
    fputs(is_long ? "/**\n" : "/** ", out);
    for (const char *line = text, *end = text + len; is_long && line < end;) {
        const char *next = memchr(line, '\n', (size_t)(end - line));
        size_t n = (size_t)((next == NULL ? end : next) - line);
        typescript_put_indent(out, depth);
        fputs(n > 0 ? " * " : " *", out);
        put_line(out, line, n);
        putc('\n', out);
        line += n + 1;
    }
    if (is_long)
        typescript_put_indent(out, depth);
    else
        put_line(out, text, len);
    fputs(" */\n", out);
}

/* ---- objects ---- */

static const json_t *resolve(const struct typescript *ts, const json_t *schema)
{
    const char *message = typescript_message(schema);
    return message == NULL ? schema : json_object_get(ts->messages, message);
}

static bool is_required(const json_t *schema, const char *name)
{
    const json_t *all = json_object_get(schema, "required");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *required = json_string_value(json_array_get(all, i));
        if (required != NULL && strcmp(required, name) == 0)
            return true;
    }
    return false;
}

static bool is_object(const json_t *schema)
{
    const char *type = json_string_value(json_object_get(schema, "type"));
    return type != NULL ? strcmp(type, "object") == 0
                        : json_object_get(schema, "properties") != NULL;
}

bool typescript_is_optional(const struct typescript *ts, const json_t *schema)
{
    const json_t *object = resolve(ts, schema);
    return is_object(object) && json_array_size(json_object_get(object, "required")) == 0;
}

bool typescript_is_empty(const struct typescript *ts, const json_t *schema)
{
    const json_t *object = resolve(ts, schema);
    const json_t *more = json_object_get(object, "additionalProperties");
    return is_object(object) && json_object_size(json_object_get(object, "properties")) == 0 &&
           !json_is_object(more) && !json_is_true(more);
}

/* As it is, or in quotes if it is no identifier. */
static void put_name(FILE *out, const char *name)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_$";
    size_t len = strlen(name);
    bool is_plain = len > 0 && strchr(letters, name[0]) != NULL;
    for (size_t i = 1; i < len; i++)
        is_plain = is_plain && (strchr(letters, name[i]) != NULL || strchr("0123456789", name[i]));
    json_t *text = json_string(name);
    if (is_plain)
        fputs(name, out);
    else
        json_dumpf(text, out, JSON_ENCODE_ANY);
    json_decref(text);
}

static void put_member(const struct typescript *ts, const json_t *object, const char *name,
                       enum typescript_side side, int depth)
{
    const json_t *schema = json_object_get(json_object_get(object, "properties"), name);
    bool is_filled_in = side == TYPESCRIPT_ANSWERED && json_object_get(schema, "default") != NULL;
    put_name(ts->out, name);
    fputs(is_required(object, name) || is_filled_in ? ": " : "?: ", ts->out);
    typescript_put_type(ts, schema, side, depth);
}

void typescript_put_members(const struct typescript *ts, const json_t *schema,
                            enum typescript_side side, int depth)
{
    const char *name;
    json_t *member;
    fputs("{\n", ts->out);
    json_object_foreach(json_object_get(schema, "properties"), name, member)
    {
        typescript_put_comment(ts->out, json_string_value(json_object_get(member, "description")),
                               depth + 1);
        typescript_put_indent(ts->out, depth + 1);
        put_member(ts, schema, name, side, depth + 1);
        fputs(";\n", ts->out);
    }
    typescript_put_indent(ts->out, depth);
    putc('}', ts->out);
}

static bool fits_on_a_line(json_t *properties)
{
    const char *name;
    json_t *member;
    json_object_foreach(properties, name,
                        member) if (json_object_get(member, "description") != NULL) return false;
    return json_object_size(properties) <= MEMBERS_ON_A_LINE_MAX;
}

/* Objects with the same type for all of their members, by whatever name: {"7": "ann"}. */
static void put_dictionary(const struct typescript *ts, const json_t *schema,
                           enum typescript_side side, int depth)
{
    const json_t *more = json_object_get(schema, "additionalProperties");
    fputs("{ [name: string]: ", ts->out);
    typescript_put_type(ts, json_is_false(more) ? NULL : more, side, depth);
    fputs(" }", ts->out);
}

static void put_object(const struct typescript *ts, const json_t *schema, enum typescript_side side,
                       int depth)
{
    json_t *properties = json_object_get(schema, "properties");
    bool has_more = json_is_object(json_object_get(schema, "additionalProperties"));
    const char *name;
    json_t *member;
    if (json_object_size(properties) == 0) {
        put_dictionary(ts, schema, side, depth);
        return;
    }
    if (!fits_on_a_line(properties)) {
        typescript_put_members(ts, schema, side, depth);
    } else {
        const char *separator = "{ ";
        json_object_foreach(properties, name, member)
        {
            fputs(separator, ts->out);
            put_member(ts, schema, name, side, depth);
            separator = "; ";
        }
        fputs(" }", ts->out);
    }
    if (has_more) {
        fputs(" & ", ts->out);
        put_dictionary(ts, schema, side, depth);
    }
}

/* ---- several types ---- */

/* Writes each of them once, between separators. What is none of them is written as `literal`. */
static void put_choices(const struct typescript *ts, const json_t *choices, bool literal,
                        const char *separator, enum typescript_side side, int depth)
{
    json_t *seen = json_object();
    for (size_t i = 0; i < json_array_size(choices); i++) {
        const json_t *choice = json_array_get(choices, i);
        char *text = NULL;
        size_t len = 0;
        struct typescript inner = *ts;
        inner.out = open_memstream(&text, &len);
        if (inner.out == NULL)
            break;
        if (literal)
            json_dumpf(choice, inner.out, JSON_ENCODE_ANY | JSON_COMPACT);
        else
            typescript_put_type(&inner, choice, side, depth);
        fclose(inner.out);
        if (json_object_get(seen, text) == NULL)
            fprintf(ts->out, "%s%s", json_object_size(seen) > 0 ? separator : "", text);
        json_object_set_new(seen, text, json_true());
        free(text);
    }
    json_decref(seen);
}

static const json_t *choices_of(const json_t *schema)
{
    static const char *const words[] = {"enum", "anyOf", "oneOf", "allOf"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (json_array_size(json_object_get(schema, words[i])) > 0)
            return json_object_get(schema, words[i]);
    const json_t *type = json_object_get(schema, "type");
    return json_array_size(type) > 0 ? type : NULL;
}

/* ---- lists ---- */

static void put_list(const struct typescript *ts, const json_t *schema, enum typescript_side side,
                     int depth)
{
    const json_t *places = json_object_get(schema, "prefixItems");
    const json_t *items = json_object_get(schema, "items");
    if (places != NULL) {
        putc('[', ts->out);
        for (size_t i = 0; i < json_array_size(places); i++) {
            fputs(i > 0 ? ", " : "", ts->out);
            typescript_put_type(ts, json_array_get(places, i), side, depth);
        }
        putc(']', ts->out);
        return;
    }
    bool is_compound = json_array_size(choices_of(items)) > 1 ||
                       json_is_object(json_object_get(items, "additionalProperties"));
    fputs(is_compound ? "(" : "", ts->out);
    typescript_put_type(ts, items, side, depth);
    fputs(is_compound ? ")[]" : "[]", ts->out);
}

/* ---- values ---- */

static void put_of_type(const struct typescript *ts, const json_t *schema, const char *type,
                        enum typescript_side side, int depth)
{
    static const char *const plain[][2] = {{"string", "string"},
                                           {"integer", "number"},
                                           {"number", "number"},
                                           {"boolean", "boolean"},
                                           {"null", "null"}};
    if (strcmp(type, "object") == 0) {
        put_object(ts, schema, side, depth);
        return;
    }
    if (strcmp(type, "array") == 0) {
        put_list(ts, schema, side, depth);
        return;
    }
    const char *name = "unknown";
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++)
        if (strcmp(type, plain[i][0]) == 0)
            name = plain[i][1];
    fputs(name, ts->out);
}

/* Of a schema that has a list of types. */
static void put_types(const struct typescript *ts, const json_t *schema, const json_t *types,
                      enum typescript_side side, int depth)
{
    json_t *choices = json_array();
    for (size_t i = 0; i < json_array_size(types); i++) {
        json_t *choice = json_copy((json_t *)(uintptr_t)schema);
        json_object_set(choice, "type", json_array_get(types, i));
        json_array_append_new(choices, choice);
    }
    put_choices(ts, choices, false, " | ", side, depth);
    json_decref(choices);
}

void typescript_put_type(const struct typescript *ts, const json_t *schema,
                         enum typescript_side side, int depth)
{
    const char *message = typescript_message(schema);
    const json_t *choices = choices_of(schema), *type = json_object_get(schema, "type");
    const json_t *constant = json_object_get(schema, "const");
    if (message != NULL)
        fputs(json_string_value(json_object_get(ts->names[side], message)), ts->out);
    else if (constant != NULL)
        json_dumpf(constant, ts->out, JSON_ENCODE_ANY | JSON_COMPACT);
    else if (choices != NULL && choices == type)
        put_types(ts, schema, type, side, depth);
    else if (choices != NULL)
        put_choices(ts, choices, choices == json_object_get(schema, "enum"),
                    choices == json_object_get(schema, "allOf") ? " & " : " | ", side, depth);
    else if (json_is_string(type))
        put_of_type(ts, schema, json_string_value(type), side, depth);
    else
        put_of_type(ts, schema, is_object(schema) ? "object" : "", side, depth);
}
