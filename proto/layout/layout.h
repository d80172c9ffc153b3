/* Layouts describe stored JSON: which members it has, and their types. A layout comes from a JSON
 * Schema or from one value, so the same comparisons check new code against earlier code and against
 * stored states.
 *
 * A layout is a JSON array of *options*, one of which each value matches. An option is an object:
 *
 *   "is"        "any", "null", "boolean", "integer", "number", "string", "array" or "object"
 *   "value"     the only value of a scalar
 *   "format"    of a string
 *   "prefix"    the layouts of an array's first items; "items" is that of the rest
 *   "least"     how many items of "prefix" an array must have
 *   "members"   the layouts of an object's members, by name; "others" is that of the rest
 *   "required"  an object with the names of the members that must be present
 *   "keys"      the format of the names of "others"
 *   "found"     only in the layout of a value: "data", or "empty" if it is null, false, 0, or
 *               without characters, items or members
 *
 * An object whose only member is a *tag*, such as "$date", stands for a type that JSON lacks. A
 * collection is the tag "$table" or "$log" with an array of its values. Constraints, defaults and
 * descriptions are not part of a layout.
 *
 * A *path* names a member, as in "address.city". "*" stands for any item: "orders.*.price". */
#ifndef TROUPE_PROTO_LAYOUT_LAYOUT_H
#define TROUPE_PROTO_LAYOUT_LAYOUT_H

#include <jansson.h>
#include <stdbool.h>

enum { LAYOUT_PATH_BYTES = 256, LAYOUT_TYPE_BYTES = 72 };

/* Both return a new reference, or NULL if out of memory. Keywords that they do not know count as
 * "any". Of a value's arrays, only the first items count. */
json_t *layout_of_schema(const json_t *schema);
json_t *layout_of_value(json_t *value);

/* Returns the option's tag, or NULL if it has none. */
const char *layout_tag(const json_t *option);
bool layout_is(const json_t *option, const char *type);
/* Returns whether this is the layout of an empty value. */
bool layout_is_empty(const json_t *layout);

/* ---- types ---- */

/* From best to worst. */
enum layout_fit {
    LAYOUT_READS,
    LAYOUT_UNSURE, /* only the values can tell, because the stored layout says too little */
    LAYOUT_MISMATCH,
};

struct layout_mismatch {
    char path[LAYOUT_PATH_BYTES];
    char stored[LAYOUT_TYPE_BYTES], declared[LAYOUT_TYPE_BYTES]; /* for people: "a number" */
};

/* Returns whether code with the layout `declared` can read all values of `stored`. Members that the
 * code does not declare are ignored. `mismatch`, which may be NULL, is set with LAYOUT_MISMATCH. */
enum layout_fit layout_compare(const json_t *declared, const json_t *stored,
                               struct layout_mismatch *mismatch);
/* The same for one option of each. */
enum layout_fit layout_compare_options(const json_t *declared, const json_t *stored);

/* ---- names ---- */

/* Each is a JSON object with the layouts of members, by their paths. */
struct layout_names {
    json_t *read;   /* stored and declared */
    json_t *missed; /* declared, but missing from a stored object */
    json_t *hidden; /* stored, not empty, and not declared */
};

/* Adds the members of one stored layout to `names`. Returns false if out of memory. */
bool layout_collect_names(const json_t *declared, const json_t *stored, struct layout_names *names);
/* Returns whether a JSON array of paths has the member, or one that contains it. */
bool layout_lists(const json_t *paths, const char *path);

#endif
