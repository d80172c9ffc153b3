/* See typescript.h. The types have this form:
 *
 *     export interface Kinds {
 *       venue: {
 *         book(request: { seat: number; guest: string }): void;
 *       };
 *     }
 *
 * Messages of protobuf follow as interfaces of their own, for they may contain themselves. */
#include "tools/cli/dev/typescript.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/name.h"

static const char head[] =
    "// Made by `troupe types --typescript` from the kinds of a cluster. Make it again when they "
    "change.\n\n"
    "/** The kinds, for a client: `new Client<Kinds>()`. */\n"
    "export interface Kinds {\n";

/* ---- names ---- */

static bool is_taken(const struct typescript *ts, const char *name)
{
    const char *message;
    json_t *taken;
    for (int side = 0; side < TYPESCRIPT_SIDES_N; side++)
        json_object_foreach(ts->names[side], message,
                            taken) if (strcmp(json_string_value(taken), name) == 0) return true;
    return strcmp(name, "Kinds") == 0;
}

/* Notes what a message is called: GigbookSlot for gigbook.Slot. */
static void name_message(struct typescript *ts, const char *message, enum typescript_side side)
{
    bool is_second =
        side == TYPESCRIPT_SENT && json_object_get(ts->names[TYPESCRIPT_ANSWERED], message) != NULL;
    size_t len = 0, size = strlen(message) + sizeof "Input" + 16;
    char *name = calloc(1, size);
    if (name == NULL)
        return;
    for (const char *c = message; *c != '\0'; c++) {
        bool begins = c == message || !isalnum((unsigned char)c[-1]);
        if (isalnum((unsigned char)*c))
            name[len++] = (char)(begins ? toupper((unsigned char)*c) : *c);
    }
    len += (size_t)snprintf(name + len, size - len, "%s", is_second ? "Input" : "");
    while (is_taken(ts, name) && len < size - 1)
        name[len++] = '_';
    json_object_set_new(ts->names[side], message, json_string(name));
    free(name);
}

/* Names the messages to which a schema refers, however deep. */
static void name_all(struct typescript *ts, json_t *schema, enum typescript_side side)
{
    const char *message = typescript_message(schema), *key;
    json_t *part;
    size_t i;
    if (message != NULL && json_object_get(ts->names[side], message) == NULL) {
        name_message(ts, message, side);
        name_all(ts, json_object_get(ts->messages, message), side);
    }
    json_object_foreach(schema, key, part) name_all(ts, part, side);
    json_array_foreach(schema, i, part) name_all(ts, part, side);
}

static void name_messages(struct typescript *ts, const json_t *kinds, enum typescript_side side)
{
    const char *field = side == TYPESCRIPT_SENT ? "request" : "reply";
    json_t *kind, *method;
    size_t i, k;
    json_array_foreach(kinds, i, kind)
        json_array_foreach(json_object_get(kind, "methods"), k, method)
    {
        json_t *schema = json_object_get(method, field);
        if (side == TYPESCRIPT_ANSWERED || !typescript_is_empty(ts, schema))
            name_all(ts, schema, side);
    }
}

/* Writes book_seat as bookSeat, unless clients would not find back from there (names.ts). */
static void put_method_name(FILE *out, const char *name)
{
    char camel[NAME_KIND_BYTES_MAX + 1];
    size_t len = 0;
    bool leads_back = strlen(name) < sizeof camel;
    for (size_t i = 0; leads_back && name[i] != '\0'; i++) {
        if (name[i] != '_') {
            camel[len++] = name[i];
            continue;
        }
        /* Of two capitals in a row, a word begins with the second one only if a small letter
         * follows. */
        bool behind_capital = len > 0 && isupper((unsigned char)camel[len - 1]);
        leads_back = len > 0 && islower((unsigned char)name[i + 1]) &&
                     (!behind_capital || islower((unsigned char)name[i + 2]));
        camel[len++] = (char)toupper((unsigned char)name[++i]);
    }
    if (strcmp(name, "new") == 0)
        fputs("\"new\"", out); /* else it would make objects */
    else if (leads_back)
        fprintf(out, "%.*s", (int)len, camel);
    else
        fputs(name, out);
}

/* ---- kinds ---- */

static void put_reply(const struct typescript *ts, const json_t *schema)
{
    const char *type = json_string_value(json_object_get(schema, "type"));
    if (json_is_null(schema) || (type != NULL && strcmp(type, "null") == 0))
        fputs("void", ts->out);
    else
        typescript_put_type(ts, schema, TYPESCRIPT_ANSWERED, 2);
}

static void put_method(const struct typescript *ts, const json_t *method)
{
    const json_t *request = json_object_get(method, "request");
    typescript_put_comment(ts->out, json_string_value(json_object_get(method, "text")), 2);
    typescript_put_indent(ts->out, 2);
    put_method_name(ts->out, json_string_value(json_object_get(method, "name")));
    putc('(', ts->out);
    if (!json_is_null(request) && !typescript_is_empty(ts, request)) {
        fputs(typescript_is_optional(ts, request) ? "request?: " : "request: ", ts->out);
        typescript_put_type(ts, request, TYPESCRIPT_SENT, 2);
    }
    fputs("): ", ts->out);
    put_reply(ts, json_object_get(method, "reply"));
    fputs(";\n", ts->out);
}

static void put_kind(const struct typescript *ts, const json_t *kind)
{
    json_t *method;
    size_t i;
    fprintf(ts->out, "  %s: {\n", json_string_value(json_object_get(kind, "name")));
    json_array_foreach(json_object_get(kind, "methods"), i, method) put_method(ts, method);
    fputs("  };\n", ts->out);
}

/* ---- messages ---- */

static void put_messages(const struct typescript *ts, enum typescript_side side)
{
    const char *message;
    json_t *name;
    json_object_foreach(ts->names[side], message, name)
    {
        const json_t *schema = json_object_get(ts->messages, message);
        if (typescript_is_empty(ts, schema)) {
            fprintf(ts->out, "\nexport type %s = Record<string, never>;\n",
                    json_string_value(name));
        } else {
            fprintf(ts->out, "\nexport interface %s ", json_string_value(name));
            typescript_put_members(ts, schema, side, 0);
            putc('\n', ts->out);
        }
    }
}

void typescript_write(FILE *out, const json_t *all)
{
    struct typescript ts = {.out = out, .messages = json_object_get(all, "types")};
    const json_t *kinds = json_object_get(all, "kinds");
    json_t *kind;
    size_t i;
    for (int side = 0; side < TYPESCRIPT_SIDES_N; side++) {
        ts.names[side] = json_object();
        name_messages(&ts, kinds, (enum typescript_side)side);
    }
    fputs(head, out);
    json_array_foreach(kinds, i, kind) put_kind(&ts, kind);
    fputs("}\n", out);
    for (int side = 0; side < TYPESCRIPT_SIDES_N; side++) {
        put_messages(&ts, (enum typescript_side)side);
        json_decref(ts.names[side]);
    }
}
