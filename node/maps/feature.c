/* Connects maps to the core: see node/entities/features.h. */
#include <stdlib.h>

#include "node/entities/snapshot.h"
#include "node/maps/keeper.h"
#include "node/maps/map_fit.h"
#include "node/maps/tables_in.h"
#include "node/maps/tables_out.h"

/* ---- the node ---- */

static int init(struct entities *es)
{
    es->maps = arena_calloc(es->self->arena, 1, sizeof *es->maps);
    int rc = es->maps == NULL ? TROUPE_ENOMEM : tables_in__init(es);
    if (rc == 0)
        rc = behind__init(es);
    if (rc == 0)
        rc = map_fit__init(es);
    return rc != 0 ? rc : keeper__init(es);
}

static void detach(struct entities *es)
{
    if (es->maps == NULL)
        return;
    tables_in__close(es);
    keeper__close(es);
    map_fit__close(es);
    behind__close(es);
}

static void tick(struct entities *es)
{
    keeper__flush(es);
    behind__tick(es);
}

static uint64_t next_ns(const struct entities *es)
{
    return earlier_ns(earlier_ns(tables_in__next_ns(es), behind__next_ns(es)),
                      earlier_ns(keeper__next_ns(es), map_fit__next_ns(es)));
}

static bool has_work(const struct entities *es)
{
    return es->maps->came_n > 0;
}

static bool is_busy(const struct entities *es)
{
    return tables_in__is_out(es) || keeper__is_out(es);
}

static void add_stats(const struct entities *es, struct runtime_stats *stats)
{
    stats->entities_taken = es->maps->keepers->taken_n;
    stats->entities_given_back = es->maps->keepers->given_back_n;
    behind__stats(es, stats);
}

/* ---- an entity ---- */

const struct entity_maps *maps__peek(const struct entity *e)
{
    static const struct entity_maps none;
    return e->extra == NULL || e->extra->maps == NULL ? &none : e->extra->maps;
}

struct entity_maps *maps__find(struct entity *e)
{
    return e->extra == NULL ? NULL : e->extra->maps;
}

struct entity_maps *maps__ensure(struct entity *e)
{
    struct entity_extra *x = entity__extra(e);
    if (x != NULL && x->maps == NULL)
        x->maps = calloc(1, sizeof *x->maps);
    return maps__find(e);
}

static int prepare(struct entities *es, struct entity *e, enum snapshot_use use)
{
    if (snapshot_is_for_store(use) && es->kinds->all[e->kind].map != 0)
        keeper__update_mark(es, e);
    return 0;
}

static void saved(struct entities *es, struct entity *e, const struct store_row *row)
{
    if (row->tables == STORE_TABLES_STATE)
        tables_out__given(es, e, row);
}

static void forget(struct entities *es, struct entity *e)
{
    tables_in__forget_fresh(e);
}

static void free_maps(struct entity *e)
{
    struct entity_maps *own = e->extra->maps;
    if (own == NULL)
        return;
    free(own->rows_error);
    free(own->rows_warning);
    free(own->tombstone);
    free(own);
}

const struct feature maps_feature = {
    .init = init,
    .detach = detach,
    .resume_work = tables_in__go_on,
    .after_saves = tick,
    .next_ns = next_ns,
    .has_work = has_work,
    .is_busy = is_busy,
    .stats = add_stats,
    .prepare = prepare,
    .saved = saved,
    .forget = forget,
    .free = free_maps,
};
