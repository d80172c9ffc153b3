/* The memory limit: when there are too many entities, or too much memory in them, the coldest are
 * stopped, persisted first as always. Coldest by sampling, as Redis' approximated LRU does it: of a
 * few entities drawn at random the one longest unused goes. Nothing has to be kept in order for
 * that on the path of a call. */
#include "node/entities/deferred/deferred.h"

enum {
    SAMPLES = 8,
    PARTITIONS_PER_DRAW = 256,
    EVICTIONS_PER_COLLECT = 64,
    FULL_SLACK_ENTITIES = 1024,
    /* For receivers of durable sends, beyond twice the limit. */
    SENDS_SLACK_ENTITIES = 64 << 10,
    SENDS_SLACK_BYTES = 64 << 20,
};

static bool is_over(const struct entities *es)
{
    const struct runtime_config *c = &es->self->config;
    return (c->entities_max != 0 && es->entities_n > c->entities_max) ||
           (c->memory_bytes_max != 0 && es->entity_bytes > c->memory_bytes_max);
}

static bool has_too_many(const struct entities *es)
{
    uint64_t max = es->self->config.entities_max;
    return max != 0 && es->entities_n > max + max / 8 + FULL_SLACK_ENTITIES;
}

/* An eighth over the limit, evicting does not keep up: new entities are refused. */
bool evict__is_full(const struct entities *es)
{
    uint64_t bytes_max = es->self->config.memory_bytes_max;
    return has_too_many(es) || (bytes_max != 0 && es->entity_bytes > bytes_max + bytes_max / 8);
}

bool evict__is_overfull(const struct entities *es)
{
    const struct runtime_config *c = &es->self->config;
    return (c->entities_max != 0 &&
            es->entities_n / 2 > c->entities_max + SENDS_SLACK_ENTITIES / 2) ||
           (c->memory_bytes_max != 0 &&
            es->entity_bytes / 2 > c->memory_bytes_max + SENDS_SLACK_BYTES / 2);
}

void evict__refuse(struct entities *es, struct message *m)
{
    if (has_too_many(es)) {
        es->refused_entities_n++;
        message_shed(es->calls, m,
                     "the node's entity limit is reached and no entity can be unloaded now: retry "
                     "later, raise entities-max, or add a node");
    } else {
        es->refused_memory_n++;
        message_shed(es->calls, m,
                     "the node's memory limit is reached and no entity can be unloaded now: retry "
                     "later, raise memory-max, or add a node");
    }
}

/* Most partitions are empty where entities are few and large, or where nodes are many: so the ones
 * behind an empty one are tried. */
static struct entity *draw(struct entities *es)
{
    uint64_t dice = effects_random(es->fx);
    uint32_t mask = es->self->config.partitions - 1;
    const struct table *t = &es->partitions[dice & mask];
    for (uint32_t i = 1; t->count == 0 && i < PARTITIONS_PER_DRAW; i++)
        t = &es->partitions[(dice + i) & mask];
    if (t->count == 0)
        return NULL;
    for (uint32_t i = (uint32_t)(dice >> 32) & t->mask;; i = (i + 1) & t->mask) {
        if (t->slots[i] != NULL)
            return t->slots[i];
    }
}

static bool can_go(const struct entities *es, const struct entity *e)
{
    return entity__pending(e, PENDING_FOR_EVICTION) == 0 && !e->stop_idle &&
           !timers__must_stay(es, e) && !deferred__is_awaited(es, e);
}

static bool evict_one(struct entities *es)
{
    struct entity *coldest = NULL;
    for (int i = 0; i < SAMPLES; i++) {
        struct entity *e = draw(es);
        if (e != NULL && can_go(es, e) && (coldest == NULL || e->used_ns < coldest->used_ns))
            coldest = e;
    }
    if (coldest == NULL)
        return false;
    es->evicted_n++;
    coldest->stop_idle = true;
    if (!entity__is_clean(coldest)) {
        save__want_soon(es, coldest);
        return true;
    }
    entity__try_stop(es, coldest, TROUPE_STOP_IDLE);
    return true;
}

void evict__flush(struct entities *es)
{
    if (es->self->phase != RUNTIME_SERVING)
        return;
    for (int i = 0; i < EVICTIONS_PER_COLLECT && is_over(es); i++) {
        if (!evict_one(es))
            return;
    }
}
