/* See start_effects.h. */
#include "node/workers/entity/start_effects.h"

#include <stdio.h>
#include <stdlib.h>

/* Stays until the entity stops, because a rollback can undo the entity's creation. */
struct start_effects {
    unsigned held;   /* bits of enum effect_class */
    uint64_t random; /* of the `start` call */
    size_t len;
    uint8_t text[];
};

static int hold(struct troupe_ctx *ctx, struct worker_entity *a, struct troupe_bytes effects,
                char why[WORKER_WHY_BYTES])
{
    unsigned held = invocations__classes_of(effects) &
                    (start_effects__was_removed(a->e) ? EFFECT_SAVED | EFFECT_WAKES : EFFECT_SAVED);
    struct start_effects *s = held == 0 ? NULL : malloc(sizeof *s + effects.len);
    if (held != 0 && s == NULL) {
        snprintf(why, WORKER_WHY_BYTES, "the node is out of memory");
        return TROUPE_ENOMEM;
    }
    if (s != NULL) {
        *s = (struct start_effects){.held = held, .random = a->random, .len = effects.len};
        memcpy(s->text, effects.data, effects.len);
    }
    free(a->start_effects);
    a->start_effects = s;
    return invocations__run_some_effects(ctx, a, effects, ~held, why);
}

/* Runs the held effects as `start` would have: without a caller or a trace. */
static int release(struct troupe_ctx *ctx, struct worker_entity *a, char why[WORKER_WHY_BYTES])
{
    const struct start_effects *s = a->start_effects;
    struct message *m = ctx->m;
    struct troupe_bytes behalf = ctx->behalf;
    uint64_t random = a->random;
    char reason[WORKER_WHY_BYTES];
    /* A volatile change leaves the entity absent, and has released the timers already. */
    unsigned classes = a->e->transient ? s->held & ~(unsigned)EFFECT_WAKES : s->held;
    char outer[TRACE_BYTES];
    trace__suspend(ctx->es->fx, outer);
    ctx->m = NULL;
    ctx->behalf = troupe_bytes(NULL, 0);
    a->random = s->random;
    int rc = invocations__run_some_effects(ctx, a, troupe_bytes(s->text, s->len), classes, reason);
    trace__resume(ctx->es->fx, outer);
    ctx->m = m;
    ctx->behalf = behalf;
    a->random = random;
    if (rc != 0)
        snprintf(why, WORKER_WHY_BYTES, "the kind's `start`: %.*s", WORKER_WHY_BYTES - 32, reason);
    return rc == TROUPE_EINVAL ? TROUPE_EMALFORMED : rc; /* the value is not the caller's */
}

bool start_effects__creates(const struct invocation_result *r)
{
    if (r->keep == TROUPE_UNCHANGED)
        return (invocations__classes_of(r->effects) & EFFECT_SAVED) != 0;
    return r->keep != TROUPE_DELETE;
}

int start_effects__run(struct troupe_ctx *ctx, struct worker_entity *a,
                       const struct invocation_result *r, char why[WORKER_WHY_BYTES])
{
    INVARIANT(a->e->absent);
    if (start_effects__is_start(a) && !a->e->table_backed)
        return hold(ctx, a, r->effects, why);
    if (ctx->keeps_absent) /* there are no entries to remove */
        return r->effects.len == 0 ? 0
                                   : invocations__run_some_effects(ctx, a, r->effects,
                                                                   ~(unsigned)EFFECT_REMOVES, why);
    int rc = a->start_effects != NULL && a->todo == 0 && start_effects__creates(r)
                 ? release(ctx, a, why)
                 : 0;
    return rc != 0 || r->effects.len == 0 ? rc : invocations__run_effects(ctx, a, r->effects, why);
}
