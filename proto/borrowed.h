/* Finds pointers of a message on the heap (owned.h) that lead into memory which is only borrowed:
 * `state->text = request->text`, where a copy was meant.
 *
 * There are two searches. borrowed_scan is quick, by a table of where a type has pointers, and only
 * says whether the other one is worth it. borrowed_find goes by the descriptors, and names the
 * field. */
#ifndef TROUPE_PROTO_BORROWED_H
#define TROUPE_PROTO_BORROWED_H

#include <protobuf-c/protobuf-c.h>

#include "common/base/arena.h"

/* A list or a message in a message. */
struct borrowed_branch {
    const ProtobufCFieldDescriptor *field;
    const struct borrowed_layout *inner; /* of messages; else NULL */
    uint32_t offset;                     /* the field's, at hand */
    uint32_t stride; /* of a list whose elements end with a pointer: pointers in each; else 0 */
};

/* Where a type of message has pointers. */
struct borrowed_layout {
    uint32_t *leaves; /* offsets of the pointers of single strings and bytes */
    struct borrowed_branch *branches;
    uint32_t leaves_n, branches_n;
    const ProtobufCMessageDescriptor *type;
    struct borrowed_layout *next; /* of all types that were laid out together */
};

/* Makes the layout of a type, and of the types in it, in the arena. NULL: out of memory. */
const struct borrowed_layout *borrowed_lay_out(struct arena *arena,
                                               const ProtobufCMessageDescriptor *type);

static inline bool borrowed_has(struct troupe_bytes span, const void *pointer)
{
    return (uintptr_t)pointer - (uintptr_t)span.data < span.len;
}

static inline const void *borrowed__pointer_at(const void *base, size_t offset)
{
    const void *pointer;
    memcpy(&pointer, (const uint8_t *)base + offset, sizeof pointer);
    return pointer;
}

bool borrowed__scan_branches(const struct borrowed_layout *layout, const void *message,
                             struct troupe_bytes span, bool whole);

/* Returns whether a pointer of the message may lead into the span. Unless `whole`, only the last
 * element of each list is looked at, so that the cost does not grow with the lists. */
static inline bool borrowed_scan(const struct borrowed_layout *layout, const void *message,
                                 struct troupe_bytes span, bool whole)
{
    for (uint32_t i = layout->leaves_n; i > 0; i--) {
        if (borrowed_has(span, borrowed__pointer_at(message, layout->leaves[i - 1])))
            return true;
    }
    return layout->branches_n > 0 && borrowed__scan_branches(layout, message, span, whole);
}

struct borrowed_search {
    /* ---- to be set ---- */
    bool (*is_borrowed)(void *data, const void *pointer);
    void *data;
    bool drops; /* takes what is borrowed out of the message, so that owned_free can free it */

    /* ---- what was found ---- */
    const ProtobufCMessageDescriptor *type; /* of the first such field; NULL: there is none */
    const ProtobufCFieldDescriptor *field;  /* NULL: its unknown fields */
    bool element;                           /* an element of the list is borrowed, not the list */
    size_t fields_n;                        /* the cost: fields that were looked at */
};

/* Looks at every pointer of the message, and follows none that is borrowed. Returns whether one
 * is. */
bool borrowed_find(struct borrowed_search *search, ProtobufCMessage *message);

#endif
