/* The collections of one entity, as far as they are in memory. README.md explains the counters.
 *
 * Writes take effect at once, and are *staged* until collections_keep or collections_undo. Neither
 * can fail. The functions of saving.c require that nothing is staged. */
#ifndef TROUPE_NODE_COLLECTIONS_COLLECTIONS_H
#define TROUPE_NODE_COLLECTIONS_COLLECTIONS_H

#include "node/collections/overlay.h"
#include "troupe/error.h"

enum {
    OVERLAY_BYTES_MAX = 8 << 20, /* per entity; applied changes are forgotten first */
    CHANGE_OVERHEAD_BYTES = 64,  /* counted for each change, besides its key and value */
};

_Static_assert(sizeof(struct entry_change) <= CHANGE_OVERHEAD_BYTES, "the overhead is realistic");

struct collection {
    struct list link; /* in collections.all, or collections.dropped */
    uint64_t number, floor, base, head;
    uint64_t low, next; /* see struct section_collection */
    bool hidden;
    /* The values and the deletions. They are apart, so that a read does not step over deletions. */
    struct entry_change *overlay, *deleted;
    struct list changes;         /* the same changes, by ascending number */
    size_t bytes, pending_bytes; /* of all changes; of those after `base` */
    /* The values before the staged writes. head 0: the collection itself is staged. */
    struct {
        uint64_t head, low, next;
        bool hidden;
    } kept;
    /* A stack of the kept changes that staged writes have replaced, linked by child[0]. They stay
     * in `changes` until collections_keep. */
    struct entry_change *replaced;
    char name[];
};

struct collections {
    struct list all;
    struct list dropped; /* by staged writes */
};

static inline struct collection *collection_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct collection, link);
}

static inline bool collection_is_log(const struct collection *c)
{
    return c->next != 0;
}

/* Returns the key's latest value or deletion, or NULL if memory has none. */
static inline struct entry_change *collection_change(const struct collection *c,
                                                     struct troupe_bytes key)
{
    struct entry_change *change = overlay_find(c->overlay, key);
    return change != NULL ? change : overlay_find(c->deleted, key);
}

/* ---- collections.c ---- */

void collections_init(struct collections *cs);
void collections_close(struct collections *cs);
/* Returns the collection, or NULL if it was never written or has been dropped. cs may be NULL. */
struct collection *collections_find(const struct collections *cs, struct troupe_bytes name,
                                    bool hidden);
/* Returns the size of the pending changes. A section needs no more for them. */
size_t collections_pending_bytes(const struct collections *cs);
size_t collections_memory(const struct collections *cs);

/* Stages an empty collection, whose name must be valid and not in use. `random` becomes its number.
 * Errors: TROUPE_ELIMIT (COLLECTIONS_MAX), TROUPE_ENOMEM. */
int collections_add(struct collections *cs, struct troupe_bytes name, bool hidden, bool is_log,
                    uint64_t random, struct collection **added);
/* Stages a copy of the change, ignoring its number. Key and value must be within their limits. A
 * log's key must not be below `low`, and raises `next` if necessary. Errors, which change nothing:
 * TROUPE_ELIMIT (OVERLAY_BYTES_MAX of pending changes), TROUPE_ENOMEM. */
int collections_write(struct collections *cs, struct collection *c,
                      const struct section_change *change);
/* Stages a log's bounds. Neither may fall. */
void collection_set_bounds(struct collection *c, uint64_t low, uint64_t next);
/* Stages the removal of the collection with all its entries. `c` is invalid afterwards. */
void collections_drop(struct collections *cs, struct collection *c);
/* Stages that the hidden collections replace all others. */
void collections_reveal(struct collections *cs);

void collections_keep(struct collections *cs);
void collections_undo(struct collections *cs);

/* ---- saving.c ---- */

/* Returns the section for a row, or with `whole` for a handoff's image, which also has the applied
 * changes. A length with NULL data means out of memory. */
struct troupe_bytes collections_section(const struct collections *cs, bool whole,
                                        struct arena *arena);
/* Fills an empty `cs` from a section. Returns 0, TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int collections_load(struct collections *cs, const struct section *from, uint32_t now_s);
/* Notes that the store has applied a row with this section, at now_s by a clock of the caller. */
void collections_applied(struct collections *cs, const struct section *saved, uint32_t now_s);
/* Makes all changes in memory pending, because the row with this section has a gap. Returns false
 * if the next row would have the same gap. */
bool collections_rewind(struct collections *cs, const struct section *refused);
/* Forgets the changes that were applied before before_s, and then the oldest applied ones above
 * OVERLAY_BYTES_MAX. Returns whether applied changes remain. */
bool collections_forget(struct collections *cs, uint32_t before_s);

/* ---- shared by both files ---- */

static inline struct entry_change *collections__change_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct entry_change, link);
}

static inline size_t collections__cost(const struct entry_change *change)
{
    return (size_t)CHANGE_OVERHEAD_BYTES + change->key_len + change->value_len;
}

/* Appends a copy of the change to c->changes only. Returns NULL if out of memory. */
struct entry_change *collections__append(struct collection *c, const struct section_change *from,
                                         uint64_t number);
/* Adds a change that is in c->changes to the overlay and to the sizes. */
void collections__enter(struct collection *c, struct entry_change *change);
/* Removes a change from the overlay and the list, and frees it. */
void collections__discard(struct collection *c, struct entry_change *change);

#endif
