#include "node/ops/entity/hot.h"

#include <stdlib.h>

#include "node/entities/entities_impl.h"

/* A call counts as a microsecond, and a byte as a nanosecond, so that who is only called often, or
 * only sends much, has a slot, too. */
enum { CALL_NS = 1000 };

static const double KEPT = 0.8; /* of all sums, from second to second */

void hot__close(struct entities *es)
{
    struct hot *hot = es->admin->hot;
    if (hot == NULL)
        return;
    topk_close(&hot->top);
    for (size_t i = 0; hot->methods != NULL && i < es->kinds->n; i++)
        free(hot->methods[i]);
    free(hot->methods);
    free(hot);
    es->admin->hot = NULL;
    entities__set_hook(es, HOOK_PROFILE, false);
}

static bool init(struct entities *es, struct hot *hot)
{
    if (!topk_init(&hot->top, HOT_ENTITIES_MAX))
        return false;
    hot->methods = calloc(es->kinds->n + 1, sizeof *hot->methods);
    for (size_t i = 0; hot->methods != NULL && i < es->kinds->n; i++) {
        hot->methods[i] = calloc(es->kinds->all[i].def->methods_n + 1, sizeof **hot->methods);
        if (hot->methods[i] == NULL)
            return false;
    }
    return hot->methods != NULL;
}

struct hot *entities_watch_costs(struct entities *es)
{
    uint64_t now_ns = es->fx->now.mono_ns;
    if (es->self->config.clock_ns == NULL)
        return NULL;
    if (es->admin->hot == NULL) {
        es->admin->hot = calloc(1, sizeof *es->admin->hot);
        if (es->admin->hot == NULL || !init(es, es->admin->hot)) {
            hot__close(es);
            return NULL;
        }
        es->admin->hot->begun_ns = es->admin->hot->faded_ns = now_ns;
        entities__set_hook(es, HOOK_PROFILE, true);
    }
    es->admin->hot->until_ns = now_ns + HOT_WATCHED_MS * NS_PER_MS;
    return es->admin->hot;
}

double hot_seconds(const struct hot *hot, uint64_t now_ns)
{
    return hot->seconds + (double)(now_ns - hot->faded_ns) / 1e9;
}

/* ---- counting ---- */

static void add(struct hot_cost *sum, double ns, double bytes)
{
    sum->calls++;
    sum->ns += ns;
    sum->bytes += bytes;
}

void hot__note(struct entities *es, const struct entity *e, uint8_t method, size_t bytes,
               uint64_t begun_ns)
{
    struct hot *hot = es->admin->hot;
    uint64_t now_ns = turn_clock_ns(&es->fx->turn);
    double ns = now_ns > begun_ns ? (double)(now_ns - begun_ns) : 0;
    bool fresh;
    uint32_t slot = topk_add(&hot->top, e->hash, ns + CALL_NS + (double)bytes, &fresh);
    struct hot_entity *entity = &hot->entities[slot];
    if (fresh) {
        *entity = (struct hot_entity){.kind = e->kind, .id_len = e->id_len};
        memcpy(entity->id, e->id, e->id_len);
    }
    add(&entity->cost, ns, (double)bytes);
    add(&hot->methods[e->kind][method], ns, (double)bytes);
    add(&hot->all, ns, (double)bytes);
}

static void fade_cost(struct hot_cost *cost)
{
    cost->calls *= KEPT;
    cost->ns *= KEPT;
    cost->bytes *= KEPT;
}

static void fade(struct entities *es, struct hot *hot)
{
    topk_fade(&hot->top, KEPT);
    for (uint32_t i = 0; i < hot->top.n; i++)
        fade_cost(&hot->entities[i].cost);
    for (size_t k = 0; k < es->kinds->n; k++) {
        for (size_t m = 0; m < es->kinds->all[k].def->methods_n; m++)
            fade_cost(&hot->methods[k][m]);
    }
    fade_cost(&hot->all);
}

void hot__tick(struct entities *es)
{
    struct hot *hot = es->admin->hot;
    uint64_t now_ns = es->fx->now.mono_ns;
    if (now_ns >= hot->until_ns) {
        hot__close(es);
        return;
    }
    if (now_ns - hot->faded_ns < NS_PER_S)
        return;
    hot->seconds = hot_seconds(hot, now_ns) * KEPT;
    hot->faded_ns = now_ns;
    fade(es, hot);
}
