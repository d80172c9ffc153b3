/* The entities of one partition, together: they go on, come to rest before they move, or are lost.
 */
#include "node/entities/deferred/deferred.h"
#include "node/entities/persist/check.h"

/* Entities that were set aside while the partition was in doubt go on. */
void partition_resume(struct entities *es, uint32_t partition_id)
{
    struct table *t = &es->partitions[partition_id];
    check__gained(es);
    EACH_FEATURE (es, f, gained)
        f->gained(es, partition_id);
    for (uint32_t i = 0; i < table_slots(t); i++) {
        struct entity *e = t->slots[i];
        if (e == NULL)
            continue;
        if (e->phase == ENTITY_LOADING && e->io == IO_NONE)
            entity__load(es, e);
        if (e->phase == ENTITY_ACTIVE && es->kinds->all[e->kind].worker != NULL)
            invocations__want(es, e);
        if (e->phase == ENTITY_LOADING || entity__is_clean(e))
            continue;
        if (e->durable <= e->saved) /* a previous owner may have acknowledged the change */
            losses__acked(e, e->version);
        trail__renew(es, e); /* the epoch may be new */
        save__enqueue(es, e);
        save__want_soon(es, e); /* its change may be older than those that wait in the dirty list */
    }
}

bool partition__stood(const struct entities *es, uint32_t partition_id, uint64_t epoch,
                      uint64_t sent_ns)
{
    bool older = es->self->timeline_ns != 0 && sent_ns <= es->self->timeline_ns;
    return ownership_is_held(es->ownership, partition_id) &&
           es->ownership->entries[partition_id].epoch == epoch && !older;
}

/* The call that it has waited for longest, if that was made by then; else NULL. */
static struct outcall *waited_since(const struct entity *e, uint64_t waited_ns)
{
    if (e->phase != ENTITY_ACTIVE || e->extra == NULL || list_is_empty(&e->extra->outcalls))
        return NULL;
    struct outcall *oldest = LIST_ENTRY(e->extra->outcalls.next, struct outcall, link);
    return oldest->made_ns <= waited_ns ? oldest : NULL;
}

/* An entity may answer each of these with a new call, at once. That one has its time, too:
 * otherwise this would never end. */
static void expire_outcalls(struct entities *es, struct entity *e, uint64_t waited_ns)
{
    struct outcall *call;
    while ((call = waited_since(e, waited_ns)) != NULL && entity__stops(es, e, INPUT_TIMEOUT) == 0)
        entity__outcall_expired(es, call);
}

/* Handlers run, upon which entities may go, and others move in their table: some may be missed,
 * till the next time. */
static void expire_all(struct entities *es, const struct table *t, uint64_t waited_ns)
{
    for (uint32_t s = table_slots(t); s-- > 0;) {
        struct entity *e = s < table_slots(t) ? t->slots[s] : NULL;
        if (e != NULL && e->phase == ENTITY_ACTIVE)
            expire_outcalls(es, e, waited_ns);
    }
}

static void drop_all(struct entities *es, uint32_t partition_id, bool uncertain)
{
    struct table *t = &es->partitions[partition_id];
    tasks__drop_partition(es, partition_id);
    while (t->count > 0) {
        uint32_t i = 0;
        while (t->slots[i] == NULL)
            i++;
        entity__drop(es, t->slots[i], uncertain);
    }
}

void partition_drop(struct entities *es, uint32_t partition_id, bool uncertain)
{
    if (es->ownership->entries[partition_id].kept != 0 || es->partitions[partition_id].count > 0)
        ownership_note_loss(es->ownership, partition_id);
    drop_all(es, partition_id, uncertain);
}

/* Removing an entity may bring another one into a slot that has been looked at: so this goes on
 * until a whole round finds none. */
void partition_drop_stateless(struct entities *es, uint32_t partition_id)
{
    struct table *t = &es->partitions[partition_id];
    bool found = t->count > 0;
    while (found) {
        found = false;
        for (uint32_t i = 0; i < table_slots(t); i++) {
            struct entity *e = t->slots[i];
            bool stateless = e != NULL && !e->moving &&
                             (e->phase == ENTITY_LOADING || e->phase == ENTITY_QUARANTINED);
            found |= stateless;
            if (stateless)
                entity__drop(es, e, false);
        }
    }
}

void partition_drop_moved(struct entities *es, uint32_t partition_id)
{
    const struct table *t = &es->partitions[partition_id];
    for (uint32_t i = 0; i < table_slots(t); i++) {
        if (t->slots[i] == NULL)
            continue;
        deferred__send_on(es, t->slots[i]);
        t->slots[i]->acked = false; /* the new owner has the changes */
    }
    drop_all(es, partition_id, false);
}

uint64_t partition_bytes(const struct entities *es, uint32_t partition_id)
{
    const struct table *t = &es->partitions[partition_id];
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < table_slots(t); i++)
        bytes += t->slots[i] == NULL ? 0 : entity__memory(t->slots[i]);
    return bytes;
}

uint32_t partition_entities(const struct entities *es, uint32_t partition_id)
{
    return es->partitions[partition_id].count;
}

/* A change that moves unsaved is in no trail that counts until the receiver
 * hears of the transfer. The receiver of stale index rows could overlook their save when it
 * reports to a rule's barrier. */
static bool must_be_saved(const struct entities *es, const struct entity *e)
{
    return e->phase == ENTITY_ACTIVE && !entity__is_clean(e) &&
           (es->trailing != NULL || unsaved__has_stale_rows(&es->kinds->all[e->kind], e));
}

bool partition_is_held(const struct entities *es, uint32_t partition_id)
{
    const struct table *t = &es->partitions[partition_id];
    for (uint32_t i = 0; es->locked.n + es->unwritten_n > 0 && i < table_slots(t); i++) {
        const struct entity *e = t->slots[i];
        if (e != NULL && (e->locked || e->unwritten) &&
            (e->durable > e->saved || must_be_saved(es, e)))
            return true;
    }
    return false;
}

bool partition_save(struct entities *es, uint32_t partition_id)
{
    const struct table *t = &es->partitions[partition_id];
    bool saved = true;
    for (uint32_t s = 0; es->dirty_n > 0 && s < table_slots(t); s++) {
        struct entity *e = t->slots[s];
        if (e == NULL || !must_be_saved(es, e))
            continue;
        save__want_first(es, e);
        saved = false;
    }
    es->hurried |= !saved;
    return saved;
}

bool partition_rest(struct entities *es, uint32_t partition_id, uint64_t waited_ns)
{
    const struct table *t = &es->partitions[partition_id];
    bool quiet = wait_queues__return_partition(es, partition_id);
    if (waited_ns > 0)
        expire_all(es, t, waited_ns);
    partition_drop_stateless(es, partition_id); /* their messages wait for the partition */
    for (uint32_t s = 0; s < table_slots(t); s++) {
        struct entity *e = t->slots[s];
        if (e == NULL || e->phase != ENTITY_ACTIVE)
            continue;
        if (es->kinds->all[e->kind].worker == NULL)
            mailbox__return(es, e); /* messages that wait for a turn do, too */
        else if (waited_ns > 0)
            invocations__give_up(es, e);
    }
    for (uint32_t s = 0; s < table_slots(t) && quiet; s++)
        quiet = t->slots[s] == NULL || entity__pending(t->slots[s], PENDING_FOR_HANDOFF) == 0;
    return quiet;
}

struct table *entities_table(const struct entities *es, uint32_t partition_id)
{
    return &es->partitions[partition_id];
}
