/* The collections of one entity, as far as they are in memory. README.md explains the counters.
 *
 * Writes take effect at once, and are *staged* until collections_keep or collections_undo. Neither
 * can fail. The functions of marks.c and saving.c require that nothing is staged. */
#ifndef TROUPE_NODE_COLLECTIONS_COLLECTIONS_H
#define TROUPE_NODE_COLLECTIONS_COLLECTIONS_H

#include "node/collections/cache.h"
#include "troupe/error.h"

enum {
    /* The next three limits are per entity, and leave out system collections. */
    STAGED_BYTES_MAX = 8 << 20,   /* of one callback's writes */
    PENDING_BYTES_MAX = 13 << 20, /* calls wait long before this, but timers do not */
    OVERLAY_BYTES_MAX = 8 << 20,  /* above this, applied changes are forgotten early */
    CHANGE_OVERHEAD_BYTES = 64,   /* counted for each change, besides its key and value */
    COLLECTIONS_MARKS_MAX = 2,    /* a transaction batch, and one transaction in it */
};

_Static_assert(sizeof(struct entry_change) <= CHANGE_OVERHEAD_BYTES, "the overhead is realistic");

/* The values to which a collection can return. head 0: the collection did not exist. */
struct collection_point {
    uint64_t head, low, next;
    bool hidden;
};

struct collection_mark {
    struct collection_point point;
    /* A stack of the changes up to point.head that kept writes have since replaced or trimmed,
     * linked by child[0]. They are in neither the overlay nor the sizes, but stay in `changes`, so
     * that they are applied and forgotten in order. A forgotten one is on no list. */
    struct entry_change *displaced;
};

struct collection {
    struct list link; /* in one of the lists of struct collections */
    uint64_t number, floor, base, head;
    uint64_t low, next; /* see struct section_collection */
    bool hidden;
    bool is_system; /* see collection_is_system; such a collection has no limit on its changes */
    /* The values and the deletions. They are apart, so that a read does not step over deletions. */
    struct entry_change *overlay, *deleted;
    struct list changes;         /* the same changes, by ascending number */
    size_t bytes, pending_bytes; /* of all changes; of those after `base` */
    size_t staged_bytes;
    struct collection_point kept; /* before the staged writes */
    /* A stack of the kept changes that staged writes have replaced, linked by child[0]. They stay
     * in `changes` until collections_keep. */
    struct entry_change *replaced;
    struct collection_mark marks[COLLECTIONS_MARKS_MAX]; /* oldest first; unused ones are zero */
    struct entry_cache cache; /* answers for keys that have no change in `changes` */
    char name[];
};

struct collections {
    struct list all;
    struct list dropped; /* by staged writes */
    /* For each mark, the collections that existed then and that kept writes have dropped. */
    struct list retired[COLLECTIONS_MARKS_MAX];
    size_t marks_n;
    size_t system_bytes_max; /* like OVERLAY_BYTES_MAX, for the system collections together */
};

static inline struct collection *collection_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct collection, link);
}

static inline bool collection_is_log(const struct collection *c)
{
    return c->next != 0;
}

/* Returns whether an import is filling the collection. */
static inline bool collection_is_upload(const struct collection *c)
{
    return c->hidden && !c->is_system;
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
/* Returns how many more bytes the running callback may write. cs may be NULL. */
size_t collections_room(const struct collections *cs);
/* Returns whether there is a collection other than system collections. cs may be NULL. */
bool collections_exist(const struct collections *cs);
size_t collections_memory(const struct collections *cs);

/* Stages an empty collection, whose name must be valid and not in use. `random` becomes its number.
 * Errors: TROUPE_ELIMIT (COLLECTIONS_MAX), TROUPE_ENOMEM. */
int collections_add(struct collections *cs, struct troupe_bytes name, bool hidden, bool is_log,
                    uint64_t random, struct collection **added);
/* Stages a copy of the change, ignoring its number. Key and value must be within their limits. A
 * log's key must not be below `low`, and raises `next` if necessary. Errors, which change nothing:
 * TROUPE_ELIMIT (collections_room), TROUPE_ENOMEM. */
int collections_write(struct collections *cs, struct collection *c,
                      const struct section_change *change);
/* Stages a log's bounds. Neither may fall. */
void collection_set_bounds(struct collection *c, uint64_t low, uint64_t next);
/* Stages the removal of the collection with all its entries. `c` is invalid afterwards. */
void collections_drop(struct collections *cs, struct collection *c);
/* Stages the removal of all collections but system collections. */
void collections_drop_all(struct collections *cs);
/* Stages that an import's hidden collections replace the visible ones. */
void collections_reveal(struct collections *cs);

void collections_keep(struct collections *cs);
void collections_undo(struct collections *cs);

/* ---- marks.c ----
 * Marks are nested savepoints. While one exists, collections_applied accepts only sections that
 * were taken before the oldest mark. */

/* Pushes a mark; there must be fewer than COLLECTIONS_MARKS_MAX. */
void collections_mark(struct collections *cs);
/* Undoes everything that was kept since the newest mark, and pops it. This can bring back applied
 * changes, so collections_forget may have work again. They keep the time at which they were
 * applied. */
void collections_roll_back(struct collections *cs);
/* Pops the newest mark and keeps the changes. An older mark can still roll them back. */
void collections_unmark(struct collections *cs);

/* ---- saving.c ---- */

/* Returns the section with the pending changes. A length with NULL data means out of memory. */
struct troupe_bytes collections_section(const struct collections *cs, struct arena *arena);
/* Fills an empty `cs` from a section. Returns 0, TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int collections_load(struct collections *cs, const struct section *from, uint32_t now_s);
/* Notes that the store has applied a row with this section, at now_s by a clock of the caller. */
void collections_applied(struct collections *cs, const struct section *saved, uint32_t now_s);
/* Forgets the changes that were applied before before_s, and then the oldest applied ones above
 * OVERLAY_BYTES_MAX or system_bytes_max. Returns whether applied changes remain. */
bool collections_forget(struct collections *cs, uint32_t before_s);

/* ---- shared inside the folder ---- */

static inline struct entry_change *collections__change_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct entry_change, link);
}

static inline size_t collections__cost(const struct entry_change *change)
{
    return (size_t)CHANGE_OVERHEAD_BYTES + change->key_len + change->value_len;
}

static inline void collections__push(struct entry_change **stack, struct entry_change *change)
{
    change->child[0] = *stack;
    *stack = change;
}

/* Returns NULL if the stack is empty. */
static inline struct entry_change *collections__pop(struct entry_change **stack)
{
    struct entry_change *change = *stack;
    if (change != NULL)
        *stack = change->child[0];
    return change;
}

/* Appends a copy of the change to c->changes only. Returns NULL if out of memory. */
struct entry_change *collections__append(struct collection *c, const struct section_change *from,
                                         uint64_t number);
/* Adds a change that is in c->changes to the overlay and to the sizes. */
void collections__enter(struct collection *c, struct entry_change *change);
/* Removes a change from the overlay and the list, and frees it. */
void collections__discard(struct collection *c, struct entry_change *change);
/* Frees a change that has left the overlay, unless the newest mark needs it. */
void collections__displace(const struct collections *cs, struct collection *c,
                           struct entry_change *change);
/* Frees a dropped collection that is on no list, unless the newest mark needs it. */
void collections__retire(struct collections *cs, struct collection *c);

#endif
