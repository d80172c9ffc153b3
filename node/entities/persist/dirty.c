/* Entities with changes that are not persisted yet, and when it is their turn: those that somebody
 * waits for, those whose change is old enough, and, oldest first, the others. */
#include "node/entities/entities_impl.h"

uint32_t dirty__low_ms(const struct entities *es)
{
    return (uint32_t)(es->fx->now.mono_ns / NS_PER_MS);
}

static bool is_urgent(const struct entities *es, const struct entity *e)
{
    EACH_FEATURE (es, f, is_urgent) {
        if (f->is_urgent(e))
            return true;
    }
    return false;
}

/* Where a dirty entity waits for its turn. Not while it is being saved: the end of that puts it
 * here again. */
void save__enqueue(struct entities *es, struct entity *e)
{
    INVARIANT(!entity__is_clean(e));
    if (e->saving != 0 || e->undecided)
        return;
    e->waiting_ms = dirty__low_ms(es);
    if (e->locked)
        entity__enqueue(e, QUEUE_LOCKED, &es->locked.queue, false);
    else if (e->durable > e->saved)
        entity__enqueue(e, QUEUE_DURABLE, &es->durable_queue, false);
    else if (e->phase != ENTITY_ACTIVE || e->stop_idle || e->slowed ||
             es->self->phase == RUNTIME_STOPPING || (e->extra != NULL && is_urgent(es, e)))
        entity__enqueue(e, QUEUE_DUE, &es->due_queue, false);
    else
        entity__enqueue(e, QUEUE_DIRTY, &es->kinds->all[e->kind].dirty, false);
}

void locked__over(struct entities *es, struct entity *e)
{
    if (!e->locked)
        return;
    INVARIANT(es->locked.n > 0);
    es->locked.n--;
    e->locked = e->told = false;
}

void save__changed(struct entities *es, struct entity *e, bool durable)
{
    bool was_clean = entity__is_clean(e), was_waited_for = e->durable > e->saved;
    bool is_oldest = was_clean || e->version == e->saving; /* of what no save has */
    if (e->skips)
        versions__skip(es, e);
    e->version++;
    kinds_note_changed_entity(es->kinds, &es->kinds->all[e->kind]);
    if (!durable && es->trailing != NULL)
        durable = e->undecided || !trail__changed(es, e);
    if (was_clean)
        es->dirty_n++;
    if (is_oldest)
        e->dirty_ns = es->fx->now.mono_ns;
    if (durable)
        e->durable = e->version;
    if (was_clean || (durable && !was_waited_for))
        save__enqueue(es, e);
}

void save__touch(struct entities *es, struct entity *e)
{
    bool provisional = keeper__is_provisional(es, e);
    save__changed(es, e, true);
    if (provisional)
        keeper__loosen(es, e);
}

/* A save that may apply entries needs a version of its own. Otherwise no base would show its loss.
 */
void save__check(struct entities *es, struct entity *e)
{
    if (e->phase != ENTITY_ACTIVE || e->io != IO_NONE || e->version == 0 ||
        entity__postpones(e, AFTER_LOCK_CHECK))
        return;
    e->given = 0;
    if (entity__is_clean(e) && e->extra != NULL && e->extra->entries != NULL) {
        save__touch(es, e);
    } else if (entity__is_clean(e)) {
        e->saved--;
        e->rechecks = true;
        e->dirty_ns = es->fx->now.mono_ns;
        es->dirty_n++;
    }
    planning__unsave(e);
    save__requeue_durable(es, e);
}

void save__requeue_durable(struct entities *es, struct entity *e)
{
    e->durable = e->version;
    save__enqueue(es, e);
}

void save__want_durable(struct entities *es, struct entity *e)
{
    INVARIANT(!entity__is_clean(e));
    bool was_waited_for = e->durable > e->saved;
    e->durable = e->version;
    if (!was_waited_for)
        save__enqueue(es, e);
}

void save__want_soon(struct entities *es, struct entity *e)
{
    INVARIANT(!entity__is_clean(e));
    if (e->saving != 0 || e->durable > e->saved || e->locked)
        return;
    entity__enqueue(e, QUEUE_DUE, &es->due_queue, false);
}

void save__want_first(struct entities *es, struct entity *e)
{
    INVARIANT(!entity__is_clean(e));
    if (e->saving != 0 || e->durable > e->saved || e->locked)
        return;
    entity__enqueue(e, QUEUE_DUE, &es->due_queue, true);
}

void entities_persist_all(struct entities *es)
{
    struct entity *e;
    for (size_t i = 0; i < es->kinds->n; i++) {
        while ((e = entity__pop(&es->kinds->all[i].dirty)) != NULL)
            entity__enqueue(e, QUEUE_DUE, &es->due_queue, false);
    }
}

/* How long before its interval is over a change becomes due: the time the backlog takes, twice
 * over. */
static uint64_t lead_ns(const struct entities *es, uint64_t interval_ns)
{
    uint64_t rows_per_s = es->rows_per_s > 0 ? es->rows_per_s : 5000;
    uint64_t backlog_ns = es->dirty_n * (2 * NS_PER_S / rows_per_s);
    uint64_t least = interval_ns / 10, most = interval_ns * 8 / 10;
    uint64_t lead = least + backlog_ns;
    return lead < most ? lead : most;
}

uint64_t dirty__due_ns(const struct entities *es, const struct kind *k, const struct entity *e)
{
    uint64_t interval_ns = k->options.persist_interval_ms * NS_PER_MS;
    return e->dirty_ns + interval_ns - lead_ns(es, interval_ns);
}

void save__tick(struct entities *es)
{
    for (size_t i = 0; i < es->kinds->n; i++) {
        struct kind *k = &es->kinds->all[i];
        while (!list_is_empty(&k->dirty)) {
            struct entity *e = LIST_ENTRY(k->dirty.next, struct entity, ready);
            if (dirty__due_ns(es, k, e) > es->fx->now.mono_ns)
                break;
            entity__enqueue(e, QUEUE_DUE, &es->due_queue, false);
        }
    }
}
