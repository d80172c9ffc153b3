/* Connects policies to the core: see node/entities/features.h. */
#include "node/access/entity/guard.h"

static int init(struct entities *es)
{
    es->guard = arena_calloc(es->self->arena, 1, sizeof *es->guard);
    if (es->guard == NULL)
        return TROUPE_ENOMEM;
    list_init(&es->guard->waits);
    return 0;
}

const struct feature access_feature = {
    .init = init,
    .detach = guard__close,
    .methods = FEATURE_METHODS({METHOD_ROLES, roles__run}),
};
