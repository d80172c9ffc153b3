/* See cache.h. */
#include "node/collections/cache.h"

#include <stdlib.h>

#include "common/base/invariant.h"
#include "common/base/name.h"

enum {
    ITEM_OVERHEAD_BYTES = 72, /* counted for each item, besides its key and value */
    BOUND_BYTES_MAX = ENTRY_KEY_BYTES_MAX + 1,
    AHEAD_STEP = 32,          /* entries by which each miss extends the next read-ahead */
    AHEAD_VALUE_BYTES = 256,  /* allowed for each of these entries */
    AHEAD_PAUSE_MISSES = 512, /* after an eviction, because further entries would not stay */
};

_Static_assert(sizeof(struct entry_change) <= ITEM_OVERHEAD_BYTES, "the overhead is realistic");

/* ---- keys ---- */

/* Returns whether no key lies between the two. */
static bool is_successor(struct troupe_bytes key, struct troupe_bytes next)
{
    return next.len == key.len + 1 && next.data[key.len] == 0 &&
           troupe_bytes_equal(troupe_bytes(next.data, key.len), key);
}

static struct troupe_bytes successor(struct troupe_bytes key, uint8_t *room)
{
    if (key.len > 0)
        memcpy(room, key.data, key.len);
    room[key.len] = 0;
    return troupe_bytes(room, key.len + 1);
}

static int compare(const struct entry_change *item, struct troupe_bytes key)
{
    return entry_key_compare(entry_change_key(item), key);
}

static struct entry_change *item_before(const struct entry_cache *cache, struct troupe_bytes key)
{
    return overlay_next(cache->root, key, true, false);
}

/* Returns the item that has the key, or in whose span it lies, or NULL. */
static struct entry_change *item_around(const struct entry_cache *cache, struct troupe_bytes key)
{
    return overlay_next(cache->root, key, true, true);
}

static struct entry_change *item_after(const struct entry_cache *cache, struct troupe_bytes key)
{
    return overlay_next(cache->root, key, false, false);
}

bool range_is_complete(const struct store_range *answer)
{
    size_t bytes = 0;
    for (size_t i = 0; i < answer->entries_n; i++)
        bytes += answer->entries[i].value.len;
    return answer->entries_n < answer->limit && bytes < answer->bytes_max;
}

/* ---- items ---- */

static size_t cost(const struct entry_change *item)
{
    return (size_t)ITEM_OVERHEAD_BYTES + item->key_len + item->value_len;
}

/* Adds an item whose key and span are known. Returns NULL if out of memory. */
static struct entry_change *insert(struct entry_cache *cache, struct store_entry entry, bool exists)
{
    INVARIANT(entry.key.len <= BOUND_BYTES_MAX && entry.value.len <= UINT32_MAX);
    struct entry_change *item = malloc(sizeof *item + entry.key.len + entry.value.len);
    if (item == NULL)
        return NULL;
    cache->seed++;
    *item = (struct entry_change){
        .known = {.key = true, .span = true},
        .priority = (uint32_t)name_text_hash(troupe_bytes(&cache->seed, sizeof cache->seed)),
        .version = entry.version,
        .value_len = (uint32_t)entry.value.len,
        .key_len = (uint16_t)entry.key.len,
        .removed = !exists,
    };
    if (entry.key.len > 0)
        memcpy(item->data, entry.key.data, entry.key.len);
    if (entry.value.len > 0)
        memcpy(item->data + entry.key.len, entry.value.data, entry.value.len);
    overlay_insert(&cache->root, item);
    list_push(&cache->items, &item->link);
    cache->bytes += cost(item);
    return item;
}

/* The previous item's span grows, so the caller must correct it. */
static void discard(struct entry_cache *cache, struct entry_change *item)
{
    overlay_remove(&cache->root, item);
    list_remove(&item->link);
    cache->bytes -= cost(item);
    free(item);
}

static void touch(struct entry_cache *cache, struct entry_change *item)
{
    if (item == NULL)
        return;
    list_remove(&item->link);
    list_push(&cache->items, &item->link);
}

void cache_init(struct entry_cache *cache, uint64_t seed)
{
    *cache = (struct entry_cache){.seed = seed};
    list_init(&cache->items);
}

void cache_clear(struct entry_cache *cache)
{
    for (struct list *l; (l = list_pop(&cache->items)) != NULL;)
        free(LIST_ENTRY(l, struct entry_change, link));
    cache->root = NULL;
    cache->bytes = 0;
}

void cache_trim(struct entry_cache *cache, size_t bytes_max)
{
    while (cache->bytes > bytes_max) {
        struct entry_change *item = LIST_ENTRY(cache->items.next, struct entry_change, link);
        struct entry_change *previous = item_before(cache, entry_change_key(item));
        if (previous != NULL)
            previous->known.span = false;
        discard(cache, item);
        cache->misses = -AHEAD_PAUSE_MISSES;
    }
}

void cache_drop_before(struct entry_cache *cache, struct troupe_bytes key)
{
    struct entry_change *item, *first = item_around(cache, key);
    while (first != NULL && (item = item_before(cache, entry_change_key(first))) != NULL)
        discard(cache, item);
}

/* ---- learning ---- */

/* Makes the keys from `from` on count as absent, up to the next item. */
static bool open_range(struct entry_cache *cache, struct troupe_bytes from, bool has_item)
{
    struct entry_change *previous = item_before(cache, from);
    if (previous != NULL && is_successor(entry_change_key(previous), from))
        previous->known.span = true;
    return has_item || (previous != NULL && previous->known.span) ||
           insert(cache, (struct store_entry){.key = from}, false) != NULL;
}

/* Makes the keys from `to` on unknown, up to the next item. */
static bool close_range(struct entry_cache *cache, struct troupe_bytes to)
{
    struct entry_change *last = item_before(cache, to);
    INVARIANT(last != NULL && last->known.span);
    if (!is_successor(entry_change_key(last), to)) {
        last = insert(cache, (struct store_entry){.key = to}, false);
        if (last == NULL)
            return false;
        last->known.key = false;
    }
    last->known.span = false;
    return true;
}

/* Notes that the keys with from <= key < to are exactly those of the entries, in any order. */
static void replace(struct entry_cache *cache, struct troupe_bytes from, struct troupe_bytes to,
                    const struct store_entry *entries, size_t n)
{
    struct entry_change *item = item_around(cache, to);
    bool continues = item != NULL && (item->known.span || compare(item, to) == 0);
    while ((item = item_before(cache, to)) != NULL && compare(item, from) >= 0)
        discard(cache, item);
    bool has_memory = true, has_first = false;
    for (size_t i = 0; has_memory && i < n; i++) {
        has_first |= troupe_bytes_equal(entries[i].key, from);
        has_memory = insert(cache, entries[i], true) != NULL;
    }
    if (!has_memory || !open_range(cache, from, has_first) ||
        !(continues || close_range(cache, to)))
        cache_clear(cache);
}

void cache_add(struct entry_cache *cache, const struct store_range *answer)
{
    uint8_t room[BOUND_BYTES_MAX];
    struct troupe_bytes from = answer->from, to = answer->to;
    size_t n = answer->entries_n;
    for (size_t i = 0; i < n; i++) {
        if (answer->entries[i].key.len > ENTRY_KEY_BYTES_MAX) /* the database is damaged */
            return;
    }
    bool is_cut = !range_is_complete(answer);
    if (is_cut && answer->reverse)
        from = answer->entries[n - 1].key;
    else if (is_cut)
        to = successor(answer->entries[n - 1].key, room);
    if (entry_key_compare(from, to) < 0)
        replace(cache, from, to, answer->entries, n);
}

void cache_update(struct entry_cache *cache, const struct entry_change *change)
{
    uint8_t room[BOUND_BYTES_MAX];
    struct store_entry entry = {entry_change_key(change), entry_change_value(change),
                                change->version};
    const struct entry_change *item = item_around(cache, entry.key);
    if (item != NULL && (item->known.span || compare(item, entry.key) == 0))
        replace(cache, entry.key, successor(entry.key, room), &entry, !change->removed);
}

/* ---- reading ---- */

/* Returns whether the item's span is known, as far as it lies in the range. */
static bool knows_span(const struct entry_change *item, const struct store_range *range)
{
    return item->known.span || is_successor(entry_change_key(item), range->to);
}

/* Adds the item's entry to the answer, if it has one. Returns whether the answer is full. */
static bool take(const struct entry_change *item, struct store_range *range, size_t *bytes)
{
    if (item->removed)
        return false;
    range->entries[range->entries_n++] =
        (struct store_entry){entry_change_key(item), entry_change_value(item), item->version};
    *bytes += item->value_len;
    return range->entries_n == range->limit || *bytes >= range->bytes_max;
}

/* A span depends on the items at both of its ends, so both count as used. */
static bool read_forward(struct entry_cache *cache, struct store_range *range)
{
    size_t bytes = 0;
    struct entry_change *item = item_around(cache, range->from);
    if (item == NULL)
        return false;
    for (; item != NULL && compare(item, range->to) < 0;
         item = item_after(cache, entry_change_key(item))) {
        bool is_inside = compare(item, range->from) >= 0;
        touch(cache, item);
        if (is_inside && !item->known.key)
            return false;
        if ((is_inside && take(item, range, &bytes)) ||
            is_successor(entry_change_key(item), range->to))
            return true;
        if (!item->known.span)
            return false;
    }
    touch(cache, item);
    return true;
}

static bool read_backward(struct entry_cache *cache, struct store_range *range)
{
    size_t bytes = 0;
    struct entry_change *item = item_before(cache, range->to);
    if (item != NULL && item->known.span)
        touch(cache, item_after(cache, entry_change_key(item)));
    for (; item != NULL && knows_span(item, range);
         item = item_before(cache, entry_change_key(item))) {
        int order = compare(item, range->from);
        touch(cache, item);
        if (order >= 0 && !item->known.key)
            return false;
        if (order < 0 || take(item, range, &bytes) || order == 0)
            return true;
    }
    return false;
}

bool cache_read(struct entry_cache *cache, struct store_range *range, struct arena *arena)
{
    range->entries_n = 0;
    if (entry_key_compare(range->from, range->to) >= 0)
        return true;
    if (cache->root == NULL)
        return false;
    range->entries = arena_alloc(arena, range->limit * sizeof *range->entries);
    return range->entries != NULL &&
           (range->reverse ? read_backward(cache, range) : read_forward(cache, range));
}

/* ---- reading ahead ----
 * A new key is in no range that was read before, so only a whole table answers `has` for it. Each
 * miss therefore also reads from the start of the unknown keys around it. The first read-ahead is
 * short, and covers a small table. They grow with the misses, so their cost follows the use. */

bool cache_plan_ahead(struct entry_cache *cache, const struct store_range *missed,
                      struct arena *arena, struct store_range *ahead)
{
    cache->misses += cache->misses * AHEAD_STEP < ENTRIES_READ_MAX;
    const struct entry_change *item = item_around(cache, missed->from);
    if (cache->misses <= 0 || (item != NULL && item->known.span))
        return false;
    uint32_t limit = (uint32_t)cache->misses * AHEAD_STEP;
    limit = limit < ENTRIES_READ_MAX ? limit : ENTRIES_READ_MAX;
    *ahead =
        (struct store_range){.partition_id = missed->partition_id,
                             .number = missed->number,
                             .from = item == NULL ? troupe_bytes("", 0) : entry_change_key(item),
                             .to = ENTRY_KEYS_END,
                             .limit = limit,
                             .bytes_max = limit * AHEAD_VALUE_BYTES};
    uint8_t *room = arena_alloc(arena, ahead->from.len + 1);
    if (room == NULL)
        return false;
    size_t len = ahead->from.len;
    ahead->from = successor(ahead->from, room);
    if (item == NULL || !item->known.key || len == BOUND_BYTES_MAX)
        ahead->from.len = len;
    bool is_covered = missed->limit >= limit && !missed->reverse &&
                      troupe_bytes_equal(missed->to, ENTRY_KEYS_END) &&
                      troupe_bytes_equal(missed->from, ahead->from);
    return !is_covered;
}
