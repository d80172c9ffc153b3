/* Connects the operators' methods to the core: see node/entities/features.h. */
#include "node/ops/entity/entries_call.h"
#include "node/ops/entity/hot.h"
#include "node/ops/entity/import.h"
#include "node/ops/entity/purge.h"

static int init(struct entities *es)
{
    es->admin = arena_calloc(es->self->arena, 1, sizeof *es->admin);
    return es->admin == NULL ? TROUPE_ENOMEM : purge__init(es);
}

static void detach(struct entities *es)
{
    if (es->admin == NULL)
        return;
    purge__close(es);
    hot__close(es);
}

static void tick(struct entities *es)
{
    if (es->admin->hot != NULL)
        hot__tick(es);
    purge__tick(es);
}

const struct feature ops_feature = {
    .init = init,
    .detach = detach,
    .after_saves = tick,
    .next_ns = purge__next_ns,
    .is_busy = purge__is_out,
    .methods = FEATURE_METHODS({METHOD_IMPORT, import__run}, {METHOD_ENTRIES, entries_call__run}),
};
