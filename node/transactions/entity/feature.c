/* Connects transactions to the core: see node/entities/features.h. */
#include <stdlib.h>

#include "node/transactions/entity/locks_impl.h"

static int init(struct entities *es)
{
    struct locks *locks = es->locks = arena_calloc(es->self->arena, 1, sizeof *locks);
    if (locks == NULL)
        return TROUPE_ENOMEM;
    list_init(&locks->all);
    list_init(&locks->news);
    list_init(&locks->ready);
    list_init(&locks->all_wait_queues);
    return 0;
}

static bool is_busy(const struct entities *es)
{
    return es->locks->locked_n > 0;
}

struct entity_locks *locks__of(struct entity *e)
{
    struct entity_extra *x = entity__extra(e);
    if (x == NULL)
        return NULL;
    if (x->locks == NULL && (x->locks = calloc(1, sizeof *x->locks)) != NULL)
        list_init(&x->locks->participants);
    return x->locks;
}

/* Participants outlive the entity. */
static void free_locks(struct entity *e)
{
    struct entity_locks *own = e->extra->locks;
    while (own != NULL && list_pop(&own->participants) != NULL)
        continue;
    free(own);
}

const struct feature transactions_feature = {
    .init = init,
    .is_busy = is_busy,
    .free = free_locks,
};
