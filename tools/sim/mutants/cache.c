/* See cache.h. A cache is freed with its collection, so most of these mutants keep it elsewhere, as
 * a cache by entity and collection name would be. */
#include "tools/sim/mutants/cache.h"

#include "node/collections/entity/entries.h"
#include "tools/sim/wrap.h"

enum { STALE_MAX = 256 };

static enum mutant is;
static const struct entity *purged; /* while its state is being forgotten */
static struct stale_cache {
    uint64_t key; /* 0: unused */
    struct entry_cache cache;
} stale[STALE_MAX];

void mutant_cache_open(enum mutant mutant)
{
    is = mutant;
    for (struct stale_cache *s = stale; s < stale + STALE_MAX; s++) {
        if (s->key != 0)
            cache_clear(&s->cache);
        cache_init(&s->cache, 0);
        s->key = 0;
    }
}

static void move_cache(struct entry_cache *to, struct entry_cache *from)
{
    cache_clear(to);
    list_splice(&to->items, &from->items);
    to->root = from->root;
    to->bytes = from->bytes;
    cache_clear(from);
}

/* ---- writes ---- */

WRAP(void, cache_update, (struct entry_cache * cache, const struct entry_change *change))
{
    if (is != MUTANT_CACHE_NO_UPDATE)
        __real_cache_update(cache, change);
}

WRAP(void, collections_roll_back, (struct collections * cs))
{
    for (struct list *l = cs->all.next; is == MUTANT_CACHE_ROLLBACK && l != &cs->all; l = l->next) {
        struct collection *c = collection_at(l);
        for (struct list *k = c->changes.next; k != &c->changes; k = k->next)
            __real_cache_update(&c->cache, collections__change_at(k));
    }
    __real_collections_roll_back(cs);
}

/* An import is tried and undone before it takes effect, so the old cache must stay. */
static void copy_values(struct entry_cache *to, const struct entry_cache *from)
{
    cache_add(to, &(struct store_range){.to = ENTRY_KEYS_END, .limit = 1, .bytes_max = 1});
    for (const struct list *l = from->items.next; l != &from->items; l = l->next) {
        if (!collections__change_at(l)->removed)
            __real_cache_update(to, collections__change_at(l));
    }
}

WRAP(void, collections_reveal, (struct collections * cs))
{
    for (struct list *l = cs->all.next; is == MUTANT_CACHE_IMPORT && l != &cs->all; l = l->next) {
        struct collection *c = collection_at(l);
        struct collection *old = collections_find(cs, troupe_bytes_of(c->name), false);
        if (collection_is_upload(c) && old != NULL)
            copy_values(&c->cache, &old->cache);
    }
    __real_collections_reveal(cs);
}

/* ---- caches that outlive their entity ---- */

static uint64_t key_of(const struct entities *es, const struct entity *e,
                       const struct collection *c)
{
    return (name_hash(troupe_bytes_of(es->self->config.name), troupe_bytes_of(c->name)) ^ e->hash) |
           1;
}

static struct stale_cache *place_of(uint64_t key)
{
    return &stale[key / 2 % STALE_MAX];
}

static bool outlives(const struct entities *es, const struct entity *e)
{
    bool is_held = ownership_is_held(es->ownership, entity__partition_id(es, e));
    if (is == MUTANT_CACHE_FAILOVER)
        return is_held && entities_are_checking(es);
    if (is == MUTANT_CACHE_PURGE)
        return e == purged;
    return is == MUTANT_CACHE_HANDOFF && !is_held;
}

WRAP(void, entity__forget_state,
     (struct entities * es, struct entity *e, enum troupe_stop_reason reason))
{
    purged = e->tombstone && reason == TROUPE_STOP_REQUEST ? e : NULL;
    __real_entity__forget_state(es, e, reason);
    purged = NULL;
}

WRAP(void, entries__forget, (struct entities * es, struct entity *e))
{
    struct collections *cs = entity__collections(e);
    if (cs != NULL && outlives(es, e)) {
        for (struct list *l = cs->all.next; l != &cs->all; l = l->next) {
            uint64_t key = key_of(es, e, collection_at(l));
            place_of(key)->key = key;
            move_cache(&place_of(key)->cache, &collection_at(l)->cache);
        }
    }
    __real_entries__forget(es, e);
}

WRAP(void, caching__touch, (struct entities * es, struct entity_entries *own))
{
    for (struct list *l = own->set.all.next; l != &own->set.all; l = l->next) {
        uint64_t key = key_of(es, own->e, collection_at(l));
        if (place_of(key)->key != key)
            continue;
        place_of(key)->key = 0;
        move_cache(&collection_at(l)->cache, &place_of(key)->cache);
    }
    __real_caching__touch(es, own);
}
