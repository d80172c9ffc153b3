/* After a failover of the store: the copy of the data that took over may lack the last commits.
 * What was committed lately, and is in memory, is written once more. A backup that was restored can
 * be of any age: then all that is in memory is written again. The node goes on as soon as it has
 * written what is recent. The rest is written when nobody waits for anything else, or when somebody
 * asks for it, who is answered after its commit.
 *
 * A lost transaction is never written again, because its other entities may be gone from memory.
 * The store refuses a row that builds on one, and the entity is reloaded (dedup/joint.h). */
#include "node/entities/collections/entries.h"
#include "node/entities/dedup/joint.h"
#include "node/entities/indexes/indexing.h"
#include "node/entities/plans/planning.h"
#include "node/entities/trail/trail.h"

enum { RESAVE_S = 60 }; /* a failover may lose the commits of this many seconds */

static bool is_recent(uint64_t committed_ns, uint64_t now_ns)
{
    return committed_ns != 0 && now_ns - committed_ns <= RESAVE_S * NS_PER_S;
}

/* Returns whether the entity's row can have a gap. The store must then check the row, however old
 * the last commit is: a gap that showed only later would undo acknowledged changes. */
static bool suspect_gap(const struct entity *e)
{
    struct entity_entries *own = entity__entries(e);
    if (own != NULL)
        own->unchecked = true;
    return own != NULL || joint__of(e).version != 0;
}

/* Makes the node wait for the entity's save. In a lost partition, the entity is written when the
 * partition is ours again, if that ever comes. */
static void await_resave(struct entities *es, struct entity *e)
{
    if (e->resave || !ownership_is_held(es->ownership, entity__pid(es, e)))
        return;
    e->resave = true;
    es->resave_n++;
}

/* To write the same version twice does no harm. */
void save__resave(struct entities *es, struct entity *e)
{
    indexing__distrust(e);
    if (entity__postpones(e, AFTER_LOCK_RESAVE)) {
        e->stale_wake = true;
        await_resave(es, e);
        return;
    }
    uint64_t now = es->fx->now.mono_ns;
    planning__failed_over(es, e);
    bool recent = !entity__is_clean(e) || is_recent(e->dirty_ns, now);
    bool may_have_gap = suspect_gap(e);
    e->given = 0;
    e->stale_wake |= recent || es->self->restored || may_have_gap;
    if (entity__is_clean(e)) {
        if (e->version == 0 || (!recent && !es->self->restored && !may_have_gap))
            return;
        e->saved = e->version - 1;
        e->dirty_ns = now;
        es->dirty_n++;
    }
    if (recent)
        await_resave(es, e);
    losses__acked(e, e->version); /* the new server may lack an acknowledged commit */
    planning__unsave(e);
    e->durable = e->version; /* who sees it now waits until it is safe again */
    e->late = !recent;
    if (recent)
        trail__renew(es, e);
    save__enqueue(es, e);
}

void save__check(struct entities *es, struct entity *e)
{
    if (e->phase != ENTITY_ACTIVE || e->io != IO_NONE || e->version == 0 ||
        entity__postpones(e, AFTER_LOCK_CHECK))
        return;
    e->given = 0;
    if (entity__is_clean(e)) {
        e->saved = e->version - 1;
        e->dirty_ns = es->fx->now.mono_ns;
        es->dirty_n++;
    }
    planning__unsave(e);
    e->durable = e->version;
    save__enqueue(es, e);
}

bool save__may_be_lost(const struct entities *es, uint64_t committed_ns, bool failed_over)
{
    if (failed_over)
        return es->self->restored || es->fx->now.mono_ns - committed_ns <= RESAVE_S * NS_PER_S;
    return es->self->timeline_ns != 0 && committed_ns <= es->self->timeline_ns &&
           es->self->timeline_ns - committed_ns <= RESAVE_S * NS_PER_S;
}

void entities_resave(struct entities *es)
{
    for (uint32_t pid = 0; pid < es->self->config.partitions; pid++) {
        const struct table *t = &es->partitions[pid];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            struct entity *e = t->slots[i];
            /* An entity on its way to the tables is saved if it stays: see tables/keeper.h. */
            if (e != NULL && e->io == IO_NONE &&
                (e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING))
                save__resave(es, e);
        }
    }
}

bool entities_are_resaving(const struct entities *es)
{
    return es->resave_n > 0;
}

void save__end_resave(struct entities *es, struct entity *e)
{
    INVARIANT(es->resave_n >= e->resave);
    es->resave_n -= e->resave;
    e->resave = false;
}

void save__go_on_without(struct entities *es, struct entity *e)
{
    if (!e->resave || es->self->phase != RUNTIME_SUSPENDED)
        return;
    if (es->doubted_ns <= es->self->timeline_ns) {
        es->doubted_ns = es->fx->now.mono_ns;
        for (uint32_t pid = 0; pid < es->self->config.partitions; pid++)
            ownership_note_loss(es->ownership, pid);
    }
    save__end_resave(es, e);
}

bool partition_stop_resaving(struct entities *es, uint32_t pid)
{
    const struct table *t = &es->partitions[pid];
    uint64_t before = es->resave_n;
    for (uint32_t i = 0; es->resave_n > 0 && i < table_slots(t); i++) {
        if (t->slots[i] != NULL)
            save__end_resave(es, t->slots[i]);
    }
    return es->resave_n < before;
}
