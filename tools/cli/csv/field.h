/* The fields of a state, by its JSON Schema: which one a column's name means, and what it takes.
 * Pure. */
#ifndef TROUPE_TOOLS_CLI_CSV_FIELD_H
#define TROUPE_TOOLS_CLI_CSV_FIELD_H

#include <jansson.h>

#include "tools/cli/csv/csv.h"

enum { CSV_DEPTH_MAX = 16, CSV_NAME_BYTES = 256 };

enum csv_type {
    CSV_ANY, /* the schema does not say, or allows several */
    CSV_TEXT,
    CSV_INTEGER,
    CSV_REAL,
    CSV_DECIMAL, /* a number that JSON has as a string, with all its digits */
    CSV_BOOL,
    CSV_ENUM,
    CSV_BYTES,
    CSV_MS, /* an integer whose name ends with _ms or Ms: a date is ms since 1970 there */
    CSV_MOMENT,
    CSV_DATE,
    CSV_DURATION,
    CSV_FORMATTED, /* a UUID or a time of day: a string that is never empty or "NULL" */
    CSV_LIST,
    CSV_OBJECT,
};

struct csv_shape {
    const json_t *root, *schema; /* root: to which references lead */
    enum csv_type type;
    bool nullable;
    bool in_quotes; /* an integer that JSON has as a string */
};

struct csv_field {
    const char *path[CSV_DEPTH_MAX]; /* names of the schema's; none: the whole state */
    size_t depth;
    struct csv_shape shape;
};

/* Returns what a schema within `root` allows. name: of the field that has it, or "". */
struct csv_shape csv_shape_of(const json_t *root, const json_t *schema, const char *name);

/* Returns whether two names are the same but for letter case, blanks and the signs . _ - */
bool csv_names_match(const char *a, const char *b);
/* Finds the field that a name means: place.name, Place Name, place_name. Returns how many fields it
 * can mean. */
size_t csv_field_find(const json_t *root, const char *name, struct csv_field *field);
/* Finds the field that was probably meant. False: none is near. */
bool csv_field_nearest(const json_t *root, const char *name, struct csv_field *field);
/* Returns the path with dots. */
const char *csv_field_name(const struct csv_field *field, char name[CSV_NAME_BYTES]);

#endif
