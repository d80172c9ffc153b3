/* Takes back callbacks whose outcomes have been recorded. undo.c cannot, because plans and
 * collections forget a callback's changes when it ends. Both have marks for this purpose. */
#include "node/entities/rollback/recorded.h"

#include "node/collections/entity/system.h"
#include "node/history/summary.h"
#include "node/indexes/entity/indexing.h"
#include "node/plans/entity/backlog.h"
#include "node/tasks/tasks_impl.h"
#include "node/trail/entity/trail.h"

/* ---- keeping ---- */

static bool keep_plans(struct recorded *r, const struct entity *e, struct arena *arena)
{
    struct plans *p = entity__plans(e);
    if (p == NULL)
        return true;
    r->trying = e->extra->planning->trying;
    r->tried_version = e->extra->planning->tried_version;
    if (p->history != NULL)
        r->history = arena_copy(arena, troupe_bytes(p->history, sizeof *p->history));
    if ((p->history != NULL && r->history.data == NULL) || plans_mark(p) != 0)
        return false;
    r->marked_plans = p;
    return true;
}

int recorded__keep(struct recorded *r, struct entities *es, struct entity *e, struct arena *arena)
{
    if (e->trail.changed_at != 0) /* the trail record must not get a later change */
        trail__write_now(es, e);
    *r = (struct recorded){.version = e->version,
                           .saved = e->saved,
                           .durable = e->durable,
                           .dirty_ns = e->dirty_ns,
                           .state_bytes = e->state_bytes,
                           .absent = e->absent,
                           .tombstone = e->tombstone,
                           .transient = e->transient,
                           .skips = e->skips};
    char why[160];
    if (snapshot_take(es, e, SNAPSHOT_SAVEPOINT, arena, &r->snapshot, why, sizeof why) != 0 ||
        !keep_plans(r, e, arena))
        return TROUPE_ENOMEM;
    r->marked = entity__collections(e);
    if (r->marked != NULL)
        collections_mark(r->marked);
    if (e->extra != NULL)
        e->extra->gated_view = NULL; /* a new view must not replace it */
    return 0;
}

void recorded__release(struct recorded *r)
{
    if (r->marked != NULL)
        collections_unmark(r->marked);
    if (r->marked_plans != NULL)
        plans_unmark(r->marked_plans);
    r->marked = NULL;
    r->marked_plans = NULL;
}

/* ---- restoring ---- */

static void restore_versions(const struct recorded *r, struct entities *es, struct entity *e)
{
    bool was_clean = entity__is_clean(e), changed = e->version != r->version;
    e->version = r->version;
    e->durable = r->durable;
    e->skips = r->skips;
    e->absent = r->absent;
    e->tombstone = r->tombstone;
    e->transient = r->transient;
    e->state_bytes = r->state_bytes;
    INVARIANT(e->saved <= e->version);
    if (!changed)
        return;
    bool saved_since = entity__is_clean(e) && e->saved != r->saved;
    e->dirty_ns = saved_since ? es->fx->now.mono_ns : r->dirty_ns;
    if (was_clean || !entity__is_clean(e))
        return;
    es->dirty_n--;
    entity__dequeue(e);
    trail__saved(es, e);
}

static int restore_plans(struct recorded *r, struct entity *e)
{
    int rc = 0;
    if (entity__plans(e) == NULL)
        return 0;
    struct planning *g = e->extra->planning;
    g->trying = r->trying;
    g->tried_version = r->tried_version;
    g->delivering = NULL;
    g->sure = false; /* the store may have seen another wake time */
    if (r->history.len > 0)
        memcpy(g->plans->history, r->history.data, r->history.len);
    else if (g->plans->history != NULL)
        *g->plans->history = (struct history_summary){0};
    if (r->marked_plans != NULL)
        rc = plans_roll_back(g->plans);
    else
        plans_clear(g->plans);
    r->marked_plans = NULL;
    tasks__saved(e); /* a commit may have skipped a task that seemed cancelled */
    return rc;
}

int recorded__restore(struct recorded *r, struct entities *es, struct entity *e)
{
    if (e->version != r->version)
        save__abort_gate(es, e, r->version, TROUPE_ABORTED, NOT_STARTED(NODE),
                         "the transaction before this call was rolled back: retry");
    restore_versions(r, es, e);
    indexing__restore(e, r->snapshot.index_rows);
    entries__roll_back(es, e, r->marked != NULL);
    r->marked = NULL;
    int rc = restore_plans(r, e);
    backlog__review(es, e);
    timers__rearm(es, e);
    return rc;
}
