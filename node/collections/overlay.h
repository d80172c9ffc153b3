/* The changes of a collection in key order: a treap (Seidel and Aragon, 1996) that allocates
 * nothing. The tree is a pointer to its root. */
#ifndef TROUPE_NODE_COLLECTIONS_OVERLAY_H
#define TROUPE_NODE_COLLECTIONS_OVERLAY_H

#include "common/base/list.h"
#include "common/base/section.h"

/* The latest value or the deletion of one key. A cache (cache.h) has its own tree of these. */
struct entry_change {
    struct entry_change *child[2]; /* lower keys, higher keys */
    struct list link;              /* in collection.changes, or entry_cache.items */
    union {
        uint64_t number;
        struct {
            bool key, span;
        } known; /* in a cache */
    };
    uint32_t priority;  /* random */
    uint32_t applied_s; /* when the store applied the change; see collections_applied */
    uint32_t version, value_len;
    uint16_t key_len;
    bool removed;
    bool displaced; /* exists only for a rollback: see struct collection_mark */
    uint8_t data[]; /* key, value */
};

static inline struct troupe_bytes entry_change_key(const struct entry_change *change)
{
    return troupe_bytes(change->data, change->key_len);
}

static inline struct troupe_bytes entry_change_value(const struct entry_change *change)
{
    return troupe_bytes(change->data + change->key_len, change->value_len);
}

/* Returns the change of this key, or NULL. */
struct entry_change *overlay_find(struct entry_change *root, struct troupe_bytes key);
/* Returns the first change after the key, or with `reverse` the last one before it, or NULL.
 * inclusive: the key itself counts too. */
struct entry_change *overlay_next(struct entry_change *root, struct troupe_bytes key, bool reverse,
                                  bool inclusive);
/* Adds a change whose key is not in the tree. */
void overlay_insert(struct entry_change **root, struct entry_change *change);
/* Takes out a change that is in the tree. */
void overlay_remove(struct entry_change **root, struct entry_change *change);

#endif
