/* TypeScript types of kinds, for the clients of the package troupe. The same kinds give the same
 * text. */
#ifndef TROUPE_TOOLS_CLI_DEV_TYPESCRIPT_H
#define TROUPE_TOOLS_CLI_DEV_TYPESCRIPT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* Writes them; `all` is what `troupe types --json` prints. */
void typescript_write(FILE *out, const json_t *all);

/* ---- typescript_value.c: types of single values ---- */

/* Fields that a node fills in may be left out of what is sent to it, and are always there in what
 * it answers. So a message that goes both ways has two types. */
enum typescript_side { TYPESCRIPT_ANSWERED, TYPESCRIPT_SENT, TYPESCRIPT_SIDES_N };

struct typescript {
    FILE *out;
    const json_t *messages;            /* schemas to which others refer, by name */
    json_t *names[TYPESCRIPT_SIDES_N]; /* the types of those that are used, by the same name */
};

/* Returns the message to which a schema refers; NULL: it says itself what it allows. */
const char *typescript_message(const json_t *schema);
/* Writes the type that a JSON Schema allows. depth: of the indentation of its lines. */
void typescript_put_type(const struct typescript *ts, const json_t *schema,
                         enum typescript_side side, int depth);
/* Writes the members of an object between braces, each on its line. */
void typescript_put_members(const struct typescript *ts, const json_t *schema,
                            enum typescript_side side, int depth);
/* Returns whether all members may be left out. */
bool typescript_is_optional(const struct typescript *ts, const json_t *schema);
/* Returns whether nothing but an empty object is allowed. */
bool typescript_is_empty(const struct typescript *ts, const json_t *schema);
/* Writes a text as a comment that it cannot end, on lines of its own; NULL or "": nothing. */
void typescript_put_comment(FILE *out, const char *text, int depth);
void typescript_put_indent(FILE *out, int depth);

#endif
