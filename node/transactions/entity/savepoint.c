/* A lock's savepoints (entities/rollback/savepoint.h): `top` covers the holder's change, and `base`
 * those of the lock's batch. The entity is undecided while it has either. */
#include <stdlib.h>

#include "node/transactions/entity/locks_impl.h"

bool savepoint__push(struct entity_lock *lock, struct troupe_ctx *ctx, bool ids)
{
    INVARIANT(lock->top == NULL && lock->given_version == 0);
    unsigned parts =
        SAVEPOINT_EFFECTS | SAVEPOINT_STATE | SAVEPOINT_RECORDED | (ids ? SAVEPOINT_IDS : 0);
    struct savepoint *s = malloc(sizeof *s);
    if (s == NULL || savepoint_take(s, ctx, parts) != 0) {
        free(s);
        return false;
    }
    lock->stopped_before_top = lock->stops;
    entity__set_undecided(ctx->e, true);
    lock->top = s;
    return true;
}

static void forget(struct entity_lock *lock, struct savepoint **at)
{
    free(*at);
    *at = NULL;
    entity__set_undecided(lock->e, lock->base != NULL || lock->top != NULL);
}

void savepoint__drop(struct entity_lock *lock, struct savepoint **at)
{
    if (*at == NULL)
        return;
    savepoint_release(*at);
    forget(lock, at);
}

/* The marks go with the collections and plans, and cannot be removed while a callback's writes are
 * staged. */
void savepoint__abandon(struct entity_lock *lock)
{
    struct savepoint **both[] = {&lock->top, &lock->base};
    for (size_t i = 0; i < sizeof both / sizeof both[0]; i++) {
        if (*both[i] != NULL) {
            recorded__abandon(&(*both[i])->recorded);
        }
        savepoint__drop(lock, both[i]);
    }
}

void savepoint__merge(struct entity_lock *lock)
{
    if (lock->base != NULL) {
        savepoint_absorb(lock->base, lock->top);
        forget(lock, &lock->top);
        return;
    }
    lock->base = lock->top;
    lock->top = NULL;
}

void savepoint__roll_back(struct entity_lock *lock, struct savepoint **at, struct troupe_ctx *ctx)
{
    INVARIANT(at == &lock->top || lock->top == NULL);
    lock->stops = at == &lock->top && lock->stopped_before_top;
    int rc = savepoint_restore(*at, ctx);
    context__close(ctx);
    savepoint__drop(lock, at);
    if (rc != 0)
        entity__crash(ctx->es, ctx->e, ctx->crash);
}
