/* Limits the memory of the collections' caches (node/collections/cache.h): see entries.h.
 *
 * Caches count toward `memory-max`, so cold entities are unloaded to make room for them. If that
 * does not keep up, the caches shrink, long before the node refuses calls. */
#include "node/collections/entity/entries.h"

enum {
    NODE_CACHE_BYTES_DEFAULT = 256 << 20, /* without `memory-max` */
    NODE_SHARE = 4,                       /* of `memory-max` */
    SLACK_SHARE = 64,                     /* of `memory-max`: the excess from which caches shrink */
    TABLE_CACHE_BYTES_MAX = 32 << 20,
    LOG_CACHE_BYTES_MAX = 4 << 20, /* a log needs no cache to know its absent keys */
    SHRINK_BYTES_MAX = 1 << 20,    /* given to entities in one step */
};

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t node_limit(const struct entities *es)
{
    const struct runtime_config *config = &es->self->config;
    if (config->entry_cache_bytes_max != 0)
        return config->entry_cache_bytes_max;
    return config->memory_bytes_max == 0 ? NODE_CACHE_BYTES_DEFAULT
                                         : config->memory_bytes_max / NODE_SHARE;
}

void caching__count(struct entities *es, struct entity_entries *own)
{
    uint8_t low[ENTRY_SEQ_BYTES];
    size_t bytes = 0;
    for (struct list *l = own->set.all.next; l != &own->set.all; l = l->next) {
        struct collection *c = collection_at(l);
        if (c->cache.bytes == 0)
            continue;
        if (collection_is_log(c))
            cache_drop_before(&c->cache, entry_seq_key(c->low, low));
        cache_trim(&c->cache,
                   lower(collection_is_log(c) ? LOG_CACHE_BYTES_MAX : TABLE_CACHE_BYTES_MAX,
                         node_limit(es) / 2));
        bytes += c->cache.bytes;
    }
    entities__account(es, own->cached, bytes);
    es->entries->figures.cached_bytes = es->entries->figures.cached_bytes - own->cached + bytes;
    own->cached = bytes;
    if (bytes == 0)
        list_remove(&own->cache_link);
    else if (list_is_empty(&own->cache_link))
        list_push(&es->entries->caching, &own->cache_link);
}

void caching__touch(struct entities *es, struct entity_entries *own)
{
    list_remove(&own->cache_link);
    caching__count(es, own);
}

static uint64_t excess_bytes(const struct entities *es)
{
    uint64_t cached = es->entries->figures.cached_bytes, max = es->self->config.memory_bytes_max;
    uint64_t excess = cached - lower(cached, node_limit(es));
    uint64_t over =
        max == 0 ? 0 : es->entity_bytes - lower(es->entity_bytes, max + max / SLACK_SHARE);
    over = lower(over, SHRINK_BYTES_MAX);
    return lower(cached, excess > over ? excess : over);
}

void caching__trim(struct entities *es)
{
    struct entries *node = es->entries;
    for (uint64_t left = excess_bytes(es); left > 0 && !list_is_empty(&node->caching);) {
        struct entity_entries *own =
            LIST_ENTRY(node->caching.next, struct entity_entries, cache_link);
        for (struct list *l = own->set.all.next; l != &own->set.all; l = l->next) {
            struct entry_cache *cache = &collection_at(l)->cache;
            size_t before = cache->bytes;
            cache_trim(cache, before - lower(before, left));
            left -= lower(left, before - cache->bytes);
        }
        caching__count(es, own);
    }
}
