/* An ordered map from bytes to bytes: a treap whose priorities are the hashes of the keys.
 *
 * Writes are staged first and committed together, so that a request which runs out of memory
 * changes nothing. Reads do not see staged writes. */
#ifndef TROUPE_STORAGE_MEMORY_TREE_H
#define TROUPE_STORAGE_MEMORY_TREE_H

#include "common/base/section.h"

struct tree_item {
    struct tree_item *child[2]; /* smaller and greater keys; while staged, [0] is the next item */
    uint32_t priority, version, value_len;
    uint16_t key_len;
    bool removed;    /* only while staged */
    uint8_t bytes[]; /* the key, then the value */
};

struct tree {
    struct tree_item *root, *staged;
};

static inline struct troupe_bytes tree_key(const struct tree_item *item)
{
    return troupe_bytes(item->bytes, item->key_len);
}

static inline struct troupe_bytes tree_value(const struct tree_item *item)
{
    return troupe_bytes(item->bytes + item->key_len, item->value_len);
}

/* Returns the first item with from <= key < to, or with `reverse` the last one, or NULL. */
const struct tree_item *tree_first(const struct tree *t, struct troupe_bytes from,
                                   struct troupe_bytes to, bool reverse);
/* Return the item with this key, and the first item with a greater key, or NULL. */
const struct tree_item *tree_find(const struct tree *t, struct troupe_bytes key);
const struct tree_item *tree_after(const struct tree *t, struct troupe_bytes key);
/* Stages a copy of a change. Of several changes to one key, the first counts. Returns false if out
 * of memory. */
bool tree_stage(struct tree *t, const struct section_change *change);
/* Commits or discards the staged changes. */
void tree_finish(struct tree *t, bool commit);
/* Removes a key at once, if it is there. */
void tree_remove(struct tree *t, struct troupe_bytes key);
/* Returns false if out of memory; *to must be closed either way. */
bool tree_clone(const struct tree *from, struct tree *to);
void tree_close(struct tree *t);

#endif
