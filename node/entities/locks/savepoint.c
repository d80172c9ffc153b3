/* Savepoints: everything that a callback can change in its entity, kept until a transaction is
 * decided. run/undo.c restores the state, timers and subscriptions. It cannot restore the rest,
 * because the callback has been concluded by then. Plans are therefore read again from their saved
 * form, as after a move, and collections have marks of their own. */
#include <stdlib.h>

#include "node/entities/collections/entries.h"
#include "node/entities/copies/trail.h"
#include "node/entities/dedup/trial.h"
#include "node/entities/errands/errand.h"
#include "node/entities/locks/locks_impl.h"
#include "node/entities/plans/planning.h"

enum { CHUNK_BYTES = 512 };

static bool is_lost(struct troupe_bytes bytes)
{
    return bytes.data == NULL && bytes.len > 0;
}

void savepoint__free(struct savepoint *s)
{
    if (s == NULL)
        return;
    dedup_free(s->window);
    arena_close(&s->arena);
    free(s);
}

/* ---- taking ---- */

static bool keep_plans(struct savepoint *s, const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL)
        return true;
    s->trying = e->extra->planning->trying;
    s->tried_version = e->extra->planning->tried_version;
    s->wake = plans_wake(p);
    s->plans = plans_write(p, &s->arena);
    return !is_lost(s->plans);
}

/* Comes last, because a mark must be removed again. */
static bool keep_entries(struct savepoint *s, const struct entity *e)
{
    struct collections *cs = entity__collections(e);
    if (cs == NULL)
        return true;
    s->section = collections_section(cs, false, &s->arena);
    if (is_lost(s->section))
        return false;
    collections_mark(cs);
    return true;
}

bool savepoint__take(struct entity_lock *lock, struct troupe_ctx *ctx, bool window)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    INVARIANT(lock->top == NULL && lock->given_version == 0);
    if (e->changed_at != 0) /* the record must not get the undecided change */
        trail__write_now(es, e);
    struct savepoint *s = malloc(sizeof *s);
    if (s == NULL)
        return false;
    *s = (struct savepoint){.state_version = errands__state_version(es, e),
                            .version = e->version,
                            .saved = e->saved,
                            .durable = e->durable,
                            .dirty_ns = e->dirty_ns,
                            .state_bytes = e->state_bytes,
                            .absent = e->absent,
                            .tombstone = e->tombstone,
                            .transient = e->transient,
                            .skips = e->skips,
                            .stops = lock->stops,
                            .has_window = window};
    arena_init(&s->arena, CHUNK_BYTES, 0);
    if (undo__begin(&s->undo, ctx, &s->arena) != 0 ||
        (window && !dedup_trial__copy(e->dedup, &s->window)) || !keep_plans(s, e) ||
        !keep_entries(s, e)) {
        savepoint__free(s);
        return false;
    }
    s->undo.is_new = e->absent && !e->transient;
    e->extra->gated_view = NULL; /* a new view must not replace it */
    e->undecided = true;
    lock->top = s;
    return true;
}

/* ---- keeping ---- */

static void forget(struct entity_lock *lock, struct savepoint **at)
{
    savepoint__free(*at);
    *at = NULL;
    lock->e->undecided = lock->base != NULL || lock->top != NULL;
}

void savepoint__drop(struct entity_lock *lock, struct savepoint **at)
{
    if ((*at)->section.len > 0)
        collections_unmark(entity__collections(lock->e));
    forget(lock, at);
}

void savepoint__merge(struct entity_lock *lock)
{
    struct savepoint *base = lock->base, *top = lock->top;
    if (base == NULL) {
        lock->base = top;
        lock->top = NULL;
        return;
    }
    base->planned |= top->planned;
    if (!base->has_window && top->has_window) {
        base->has_window = true;
        base->window = top->window;
        top->window = NULL;
    }
    savepoint__drop(lock, &lock->top);
}

/* ---- restoring ---- */

static void restore_versions(struct entities *es, struct entity *e, const struct savepoint *s)
{
    bool was_clean = entity__is_clean(e), changed = e->version != s->version;
    e->version = s->version;
    e->durable = s->durable;
    e->skips = s->skips;
    e->absent = s->absent;
    e->tombstone = s->tombstone;
    e->transient = s->transient;
    e->state_bytes = s->state_bytes;
    INVARIANT(e->saved <= e->version);
    if (!changed)
        return;
    bool saved_since = entity__is_clean(e) && e->saved != s->saved;
    e->dirty_ns = saved_since ? es->fx->now.mono_ns : s->dirty_ns;
    if (was_clean || !entity__is_clean(e))
        return;
    es->dirty_n--;
    entity__dequeue(e);
    trail__saved(es, e);
}

static void restore_window(struct entities *es, struct entity *e, struct savepoint *s)
{
    size_t before = dedup_memory(e->dedup);
    dedup_trial__end(e, s->window);
    s->window = NULL;
    dedup_call__account(es, e, before);
}

static int restore_plans(struct entities *es, struct entity *e, const struct savepoint *s)
{
    planning__forget(es, e);
    int rc = planning__read(es, e, s->plans);
    if (e->extra->planning == NULL)
        return rc;
    e->extra->planning->trying = s->trying;
    e->extra->planning->tried_version = s->tried_version;
    planning__hold_sends(e, e->durable); /* every send was made by a durable change */
    return rc;
}

/* A restart loses what a state keeps only in memory, so an unchanged state stays. */
static bool has_same_state(struct troupe_ctx *ctx, const struct savepoint *s)
{
    struct troupe_bytes now;
    char why[sizeof ctx->crash];
    return context__capture(ctx->es, ctx->e, &ctx->es->scratch, &now, why, sizeof why) == 0 &&
           troupe_bytes_equal(now, s->undo.state);
}

static int restore_state(struct troupe_ctx *ctx, const struct savepoint *s)
{
    int rc = 0;
    if (ctx->kind->worker != NULL)
        rc = errands__restore(ctx->es, ctx->e, s->undo.state, s->state_version);
    else if (!has_same_state(ctx, s))
        rc = undo__state(&s->undo, ctx);
    ctx->resumes = true; /* a topic that the callback has left may have had events */
    return rc == 0 ? undo__effects(&s->undo, ctx) : rc;
}

void savepoint__restore(struct entities *es, struct entity_lock *lock, struct savepoint **at)
{
    struct savepoint *s = *at;
    struct entity *e = lock->e;
    struct troupe_ctx ctx;
    INVARIANT(at == &lock->top || lock->top == NULL);
    if (e->version != s->version)
        save__abort_gate(es, e, s->version, TROUPE_ABORTED,
                         "not executed: the transaction before this call was rolled back: retry");
    restore_versions(es, e, s);
    lock->stops = s->stops;
    if (s->has_window)
        restore_window(es, e, s);
    entries__roll_back(es, e, s->section.len > 0);
    int rc = s->planned ? restore_plans(es, e, s) : 0;
    context__open(&ctx, es, e, NULL);
    if (rc == 0)
        rc = restore_state(&ctx, s);
    context__close(&ctx);
    forget(lock, at);
    if (rc != 0)
        entity__crash(es, e,
                      ctx.crash[0] != '\0' ? ctx.crash : "a transaction could not be rolled back");
}
