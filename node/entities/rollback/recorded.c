/* Takes back callbacks whose outcomes have been recorded. undo.c cannot, because features
 * forget a callback's changes when it ends. They have marks for this purpose: see struct feature.
 */
#include "node/entities/rollback/recorded.h"

/* ---- keeping ---- */

int recorded__keep(struct recorded *r, struct entities *es, struct entity *e, struct arena *arena)
{
    if (e->trail.changed_at != 0) /* the trail record must not get a later change */
        trail__write_now(es, e);
    *r = (struct recorded){.es = es,
                           .version = e->version,
                           .saved = e->saved,
                           .durable = e->durable,
                           .dirty_ns = e->dirty_ns,
                           .state_bytes = e->state_bytes,
                           .absent = e->absent,
                           .tombstone = e->tombstone,
                           .transient = e->transient,
                           .skips = e->skips};
    char why[160];
    if (snapshot_take(es, e, SNAPSHOT_SAVEPOINT, arena, &r->snapshot, why, sizeof why) != 0)
        return TROUPE_ENOMEM;
    EACH_FEATURE (es, f, mark) {
        if (f->mark(e, arena, &r->marks[FEATURE_INDEX(es, f)]) != 0)
            return TROUPE_ENOMEM;
    }
    if (e->extra != NULL)
        e->extra->gated_view = NULL; /* a new view must not replace it */
    return 0;
}

void recorded__release(struct recorded *r)
{
    if (r->es == NULL)
        return;
    EACH_FEATURE (r->es, f, unmark) {
        void *mark = r->marks[FEATURE_INDEX(r->es, f)];
        if (mark != NULL)
            f->unmark(mark);
    }
    recorded__abandon(r);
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

int recorded__restore(struct recorded *r, struct entities *es, struct entity *e)
{
    if (e->version != r->version)
        save__abort_gate(es, e, r->version, TROUPE_ABORTED, NOT_STARTED(NODE),
                         "the transaction before this call was rolled back: retry");
    restore_versions(r, es, e);
    int rc = 0;
    EACH_FEATURE (es, f, roll_back) {
        int own_rc = f->roll_back(es, e, &r->snapshot, r->marks[FEATURE_INDEX(es, f)]);
        rc = rc != 0 ? rc : own_rc;
    }
    recorded__abandon(r);
    backlog__review(es, e);
    timers__rearm(es, e);
    return rc;
}
