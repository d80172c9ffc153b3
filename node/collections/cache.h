/* Remembers what the store has returned of one collection: values, and which keys are absent.
 *
 * The cache is a tree of *items* in key order. An item says whether its own key is known, and
 * whether the *span* up to the next item is known to have no keys. Nothing is known before the
 * first item. README.md explains why the cache is exact.
 *
 * No function fails: without memory, the cache forgets everything. */
#ifndef TROUPE_NODE_COLLECTIONS_CACHE_H
#define TROUPE_NODE_COLLECTIONS_CACHE_H

#include "node/collections/overlay.h"
#include "storage/store.h"

/* A bound above all keys: no UTF-8 text and no sequence number begins with this byte. */
#define ENTRY_KEYS_END troupe_bytes("\xff", 1)

struct entry_cache {
    struct entry_change *root;
    struct list items; /* least recently used first */
    size_t bytes;
    uint64_t seed;  /* of the next item's priority */
    int32_t misses; /* decides how far to read ahead; negative after an eviction */
};

/* Returns whether the store's answer has all entries of the range. If not, it has at least one. */
bool range_is_complete(const struct store_range *answer);

void cache_init(struct entry_cache *cache, uint64_t seed);
/* Frees all items. The cache stays usable. */
void cache_clear(struct entry_cache *cache);
/* Frees the least recently used items until at most bytes_max are left. */
void cache_trim(struct entry_cache *cache, size_t bytes_max);
/* Frees the items that say nothing about this key or later ones. */
void cache_drop_before(struct entry_cache *cache, struct troupe_bytes key);

/* Remembers a range that the store has answered. Its `to` must not be empty. */
void cache_add(struct entry_cache *cache, const struct store_range *answer);
/* Applies a change, if the cache knows its key. */
void cache_update(struct entry_cache *cache, const struct entry_change *change);

/* Answers the range as the store would, except for `applied`. The entries point into the cache.
 * Returns false if a part of the answer is unknown, or if the arena is out of memory. */
bool cache_read(struct entry_cache *cache, struct store_range *range, struct arena *arena);
/* Counts a miss of this range. Returns whether the store should also be asked for *ahead, whose
 * `from` is then in the arena. */
bool cache_plan_ahead(struct entry_cache *cache, const struct store_range *missed,
                      struct arena *arena, struct store_range *ahead);

#endif
