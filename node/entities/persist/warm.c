/* Warming: after a failover entities start again when they are used, and the first calls would all
 * wait for loads. So a node that has claimed partitions of which nothing is in memory (their owner
 * died, or an earlier run of this node did) finds out in the store which entities were saved lately
 * and loads them before they are asked for. That an entity was only read leaves no trace: it is
 * not warmed. "Lately" is within the kind's idle_timeout: what has been idle for longer would not
 * have been in memory either.
 *
 * Calls go first, everywhere: one look at the store, or one small batch of loads, is under way at a
 * time; a batch is made only while no load of a call waits for one; after each answer it rests for
 * as long as the answer took; what a look reads adapts to how long looks take. Nothing is evicted
 * for it, and it ends: with the limit of entities, an eighth below the limits of memory, after
 * WARM_MS_MAX, and when the node is suspended or stops.
 *
 * A look comes after the claim's answer, and each entity is in its table before its load is asked
 * for, as with any load: what is found is only a hint, and it cannot be stale. */
#include <stdio.h>
#include <string.h>

#include "node/entities/entities_impl.h"

enum {
    WARM_LOADS_MAX = 256, /* entities of one batch */
    WARM_REST_MS_MIN = 1,
    WARM_REST_MS_MAX = 500,
    WARM_MS_MAX = 120000, /* what nobody has asked for by then was not that urgent */
};

void warm__close(struct entities *es)
{
    if (es->warm == NULL)
        return;
    arena_close(&es->warm->look.arena);
}

/* ---- beginning and ending ---- */

void entities_warm(struct entities *es, uint32_t partition_id)
{
    struct warm *w = es->warm;
    if (es->self->config.warm_off || w->wanted[partition_id])
        return;
    w->wanted[partition_id] = true;
    w->wanted_n++;
}

static bool has_work(const struct warm *w)
{
    return w->wanted_n > 0 || w->partition_ids_n > 0 || w->found_at < w->found_n;
}

uint32_t warm__partitions(const struct entities *es)
{
    const struct warm *w = es->warm;
    uint32_t n = w->wanted_n + w->partition_ids_n;
    return n == 0 && w->active ? 1 : n; /* what was found in the last ones is not loaded yet */
}

static void begin(struct entities *es)
{
    struct warm *w = es->warm;
    char partitions[24];
    w->active = true;
    w->begun_ns = es->fx->now.mono_ns;
    w->entities_n = 0;
    w->next_ns = 0;
    slot_worked(&w->look);
    log_add(es->fx, RUNTIME_INFO, "warming: loading recently used entities", "partitions",
            log_number(partitions, w->wanted_n), NULL);
}

/* Requests on their way then come to an end by themselves: loads are loads, and a look finds
 * nobody. */
void warm__end(struct entities *es, const char *why)
{
    struct warm *w = es->warm;
    char entities[24], left[24], ms[24];
    if (w->active)
        log_add(es->fx, RUNTIME_INFO, "warming finished", "why", why, "entities",
                log_number(entities, w->entities_n), "partitions_left",
                log_number(left, w->wanted_n + w->partition_ids_n), "ms",
                log_number(ms, (es->fx->now.mono_ns - w->begun_ns) / NS_PER_MS), NULL);
    w->active = false;
    memset(w->wanted, 0, es->self->config.partitions * sizeof *w->wanted);
    w->wanted_n = w->cursor = w->partition_ids_n = 0;
    w->found_n = w->found_at = 0;
}

void warm__rest(struct entities *es, uint64_t took_ns)
{
    uint64_t least = WARM_REST_MS_MIN * NS_PER_MS, most = WARM_REST_MS_MAX * NS_PER_MS;
    took_ns = took_ns < least ? least : took_ns > most ? most : took_ns;
    es->warm->next_ns = es->fx->now.mono_ns + took_ns;
}

int warm__init(struct entities *es)
{
    struct warm *w = es->warm = arena_calloc(es->self->arena, 1, sizeof *w);
    if (w == NULL)
        return TROUPE_ENOMEM;
    warm__init_look(es);
    w->wanted = arena_calloc(es->self->arena, es->self->config.partitions, sizeof *w->wanted);
    return w->wanted == NULL ? TROUPE_ENOMEM : 0;
}

/* ---- loading ---- */

/* Whether there is no room for n more that nobody has asked for: what calls ask for must find some
 * without anything being evicted. */
static bool is_near_limit(const struct entities *es, uint64_t n)
{
    const struct runtime_config *c = &es->self->config;
    uint64_t each = es->entities_n == 0 ? 0 : es->entity_bytes / es->entities_n;
    return (c->entities_max != 0 && es->entities_n + n > c->entities_max - c->entities_max / 8) ||
           (c->memory_bytes_max != 0 &&
            es->entity_bytes + n * each > c->memory_bytes_max - c->memory_bytes_max / 8);
}

/* Makes the entity, loading, unless it is there already or is not one to be warmed. False: there is
 * no memory. */
static bool warm_one(struct entities *es, const struct store_saved *saved)
{
    const struct store_key *key = &saved->key;
    const struct kind *k = kinds_named(es->kinds, key->kind);
    const char *why;
    if (k == NULL || (kinds_are_known(es->kinds) && !k->open) ||
        name_check_id(key->id, &why) != 0 || saved->age_ms > k->options.idle_timeout_ms)
        return true;
    uint64_t hash = name_hash(key->kind, key->id), age_ns = saved->age_ms * NS_PER_MS;
    uint32_t partition_id = name_partition(hash, es->self->partition_bits);
    uint8_t kind = (uint8_t)(k - es->kinds->all);
    if (partition_id != key->partition_id || !ownership_is_owned(es->ownership, partition_id) ||
        table_find(&es->partitions[partition_id], hash, kind, key->id) != NULL)
        return true;
    struct entity *e = entity__new(es, kind, hash, key->id);
    if (e == NULL)
        return false;
    e->used_ns = es->fx->now.mono_ns > age_ns ? es->fx->now.mono_ns - age_ns : 0;
    e->warm = true;
    es->warm->loading_n++;
    es->warm->entities_n++;
    return true;
}

static void load(struct entities *es)
{
    struct warm *w = es->warm;
    uint32_t max = es->self->config.load_keys_max < WARM_LOADS_MAX ? es->self->config.load_keys_max
                                                                   : WARM_LOADS_MAX;
    w->loads_ns = es->fx->now.mono_ns;
    w->loading_at = w->found_at;
    w->load_failed = false;
    while (w->found_at < w->found_n && w->loading_n < max) {
        if (w->entities_n >= es->self->config.warm_entities_max)
            warm__end(es, "warm-entities is reached");
        else if (is_near_limit(es, w->loading_n + 1))
            warm__end(es, "entities-max or memory-max is almost reached");
        else if (!warm_one(es, &w->found[w->found_at++]))
            warm__end(es, "out of memory");
    }
}

bool warm__loaded(struct entities *es, struct entity *e, const struct store_row *row)
{
    struct warm *w = es->warm;
    INVARIANT(e->warm && w->loading_n > 0);
    if (--w->loading_n == 0) {
        warm__rest(es, es->fx->now.mono_ns - w->loads_ns);
        if (w->load_failed && w->found_n > 0)
            w->found_at = w->loading_at;
    }
    if (row != NULL && !row->deleted && e->phase != ENTITY_DROPPED)
        return true;
    /* Deleted meanwhile, or its load has failed: nobody asked for it, so it is not started. */
    e->warm = false;
    return false;
}

void warm__load_failed(struct entities *es, struct entity *e)
{
    es->warm->load_failed = true;
    es->warm->entities_n--;
    warm__loaded(es, e, NULL);
}

/* ---- driving ---- */

static bool may_load(const struct entities *es)
{
    return es->warm->found_at < es->warm->found_n && es->warm->loading_n == 0;
}

static bool may_look(const struct entities *es)
{
    const struct warm *w = es->warm;
    return w->found_at == w->found_n && w->loading_n == 0 &&
           (w->wanted_n > 0 || w->partition_ids_n > 0) && slot_is_free(es->fx, &w->look);
}

void warm__tick(struct entities *es)
{
    struct warm *w = es->warm;
    if (es->self->phase == RUNTIME_STARTING && !w->active)
        return;
    if (es->self->phase != RUNTIME_SERVING || es->self->draining || es->self->drain_asked) {
        if (has_work(w) || w->active)
            warm__end(es, "the node is not serving, or is about to stop");
        return;
    }
    if (!w->active && has_work(w))
        begin(es);
    if (!w->active || es->fx->now.mono_ns < w->next_ns)
        return;
    if (es->fx->now.mono_ns - w->begun_ns >= WARM_MS_MAX * NS_PER_MS)
        warm__end(es, "it took too long");
    else if (may_load(es) && load__has_room(es))
        load(es);
    else if (may_look(es) && load__has_room(es))
        warm__look(es);
    if (w->active && !has_work(w) && !w->look.out && w->loading_n == 0)
        warm__end(es, "done");
}

uint64_t warm__next_ns(const struct entities *es)
{
    const struct warm *w = es->warm;
    if (es->self->phase != RUNTIME_SERVING || (!w->active && !has_work(w)) || w->look.out ||
        w->loading_n > 0)
        return UINT64_MAX;
    if (!w->active)
        return es->fx->now.mono_ns;
    uint64_t next = w->next_ns > w->look.retry_ns ? w->next_ns : w->look.retry_ns;
    if (next > es->fx->now.mono_ns)
        return next;
    if (!load__has_room(es)) /* an answer makes some, or time does */
        return es->load_retry_ns > es->fx->now.mono_ns ? es->load_retry_ns : UINT64_MAX;
    return es->fx->now.mono_ns + WARM_REST_MS_MIN * NS_PER_MS;
}

bool warm_is_out(const struct entities *es)
{
    return es->warm->look.out;
}
