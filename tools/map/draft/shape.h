/* The shape of a kind's state: its JSON Schema as a tree of fields, whatever the kind's language.
 */
#ifndef TROUPE_TOOLS_MAP_DRAFT_SHAPE_H
#define TROUPE_TOOLS_MAP_DRAFT_SHAPE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/arena.h"

enum field_sort {
    FIELD_TEXT,
    FIELD_ENUM,
    FIELD_MOMENT, /* a text of ISO 8601 */
    FIELD_DATE,
    FIELD_DECIMAL,
    FIELD_UUID,
    FIELD_DURATION, /* in ISO 8601 */
    FIELD_TIME,     /* of day */
    FIELD_BYTES,    /* in base64 */
    FIELD_BOOL,
    FIELD_INT32,
    FIELD_INT64,
    FIELD_UINT64,
    FIELD_DOUBLE,
    FIELD_RECORD,
    FIELD_LIST,
    FIELD_DICT,
    FIELD_ANY,
};

struct field {
    const char *name; /* "" of the state itself, and of an item */
    const char *path; /* for people: "slots.booking.user" */
    const char *type; /* of a message: its name, without the package; or "" */
    enum field_sort sort;
    bool nullable;     /* null, or missing, is a value of its own */
    bool protobuf;     /* null stands for the default */
    bool capitals;     /* an enum without small letters */
    bool is_js_date;   /* a moment in whole ms, which is saved as {"$date": text} */
    bool needs_js_tag; /* is_js_date, and the kind does not accept the text alone */
    bool is_js_bytes;  /* bytes that are saved as {"$uint8array": base64} */
    const char *first; /* of an enum */
    struct field *parent;
    struct field *fields; /* of a record; of a list or dict its one item */
    size_t fields_n;
};

/* Returns the state, in the arena. NULL: the schema does not name its fields. */
struct field *shape_read(struct arena *arena, const char *schema);

static inline bool shape_is_many(const struct field *f)
{
    return f->sort == FIELD_LIST || f->sort == FIELD_DICT;
}

/* Returns whether exact.c converts the field. */
static inline bool shape_is_exact(const struct field *f)
{
    return f->sort >= FIELD_DECIMAL && f->sort <= FIELD_TIME;
}

static inline bool shape_is_integer(const struct field *f)
{
    return f->sort == FIELD_INT32 || f->sort == FIELD_INT64 || f->sort == FIELD_UINT64;
}

#endif
