/* Calls wait for a backup, or for the store instead: see copies.h. */
#include <stdlib.h>

#include "node/entities/copies/copies_impl.h"

enum { PURGE_PAUSE_MS = 100 };

/* ---- calls ---- */

static bool begin(struct entities *es)
{
    uint32_t n = es->self->config.partitions;
    es->copies = calloc(1, sizeof *es->copies + n * sizeof es->copies->partitions[0]);
    if (es->copies == NULL)
        return false;
    list_init(&es->copies->spare);
    for (uint32_t pid = 0; pid < n; pid++)
        es->copies->partitions[pid].why =
            es->self->config.peer_address == NULL ? FALLBACK_ALONE : FALLBACK_UNPAIRED;
    return true;
}

enum fallback copies__obstacle(const struct entities *es, const struct entity *e)
{
    uint32_t pid = entity__pid(es, e);
    const struct copy_partition *p = &es->copies->partitions[pid];
    if (p->queue == NULL)
        return (enum fallback)p->why;
    if (e->large || (e->has_copy && e->copy->unfit))
        return FALLBACK_LARGE;
    bool rests = !ownership_is_owned(es->ownership, pid) || es->fx->now.mono_ns < p->paused_ns;
    return rests || e->tabled || e->moving || e->undecided ? FALLBACK_UNPAIRED : FALLBACKS;
}

void copies__queue(struct entities *es, struct copy *c)
{
    list_remove(&c->link);
    if (copies__is_safe(c->e, c->wanted))
        return;
    enum fallback why = copies__obstacle(es, c->e);
    if (why == FALLBACKS) {
        struct copy_queue *queue = copies__partition(es, c->e)->queue;
        list_push(&queue->waiting, &c->link);
        why = queue->closed; /* the backup may be first all the same, if the store is away */
    }
    if (why != FALLBACKS)
        copies__hurry(es, c, why);
}

/* Returns false if the call has to wait for a commit. */
static bool want_copy(struct entities *es, struct entity *e)
{
    if (es->copies == NULL && !begin(es))
        return false;
    if (copies__is_safe(e, e->version)) {
        e->copy->wanted = e->version;
        return true;
    }
    if (e->durable == e->version)
        return false;
    enum fallback why = copies__obstacle(es, e);
    if (why != FALLBACKS) {
        es->copies->fallbacks_n[why]++;
        return false;
    }
    if (!e->has_copy && !copies__new(es, e))
        return false;
    struct copy *c = e->copy;
    struct copy_queue *queue = copies__partition(es, e)->queue;
    c->wanted = e->version;
    c->calls_n++;
    if (list_is_empty(&c->link))
        list_push(&queue->waiting, &c->link);
    if (queue->closed != FALLBACKS)
        copies__hurry(es, c, queue->closed);
    return true;
}

void copies__want(struct entities *es, struct entity *e, enum troupe_ack ack)
{
    if (ack == TROUPE_ACK_MEMORY || entity__is_clean(e))
        return;
    if (ack != TROUPE_ACK_REPLICA || !want_copy(es, e))
        save__want_durable(es, e);
}

/* ---- the store instead ---- */

/* e->durable stays as it is: calls at level `memory` need not wait for this save. */
void copies__hurry(struct entities *es, struct copy *c, enum fallback why)
{
    if (c->crashed)
        return;
    bool was_due = copies__is_due(c->e);
    es->copies->fallbacks_n[why] += c->calls_n;
    c->calls_n = 0;
    c->due = c->wanted > c->offered ? c->wanted : c->offered;
    if (was_due || !copies__is_due(c->e))
        return;
    save__enqueue(es, c->e);
    es->hurried = true;
}

void copies_hurry(struct entities *es, const struct list *list, enum fallback why)
{
    for (struct list *l = list->next; l != list; l = l->next)
        copies__hurry(es, LIST_ENTRY(l, struct copy, link), why);
}

void copies__saved(struct entities *es, struct entity *e)
{
    struct copy *c = e->copy;
    struct copy_partition *p = copies__partition(es, e);
    if (c->offered > e->saved)
        return;
    if (c->offered != 0) {
        const struct store_key key = {.pid = entity__pid(es, e),
                                      .kind = es->kinds->all[e->kind].name,
                                      .id = {e->id, e->id_len}};
        if (p->queue != NULL)
            p->queue->saved(p->queue, &key, c->epoch, e->saved);
        c->offered = 0;
        p->offered_n--;
    }
    if (c->wanted <= e->saved) {
        copies__free(es, e);
        return;
    }
    copies__queue(es, c); /* a record under way is of no use any more */
}

bool copies__holds_move(struct entities *es, struct entity *e)
{
    copies__hurry(es, e->copy, FALLBACK_UNPAIRED);
    return e->copy->offered != 0;
}

bool copies__holds_purge(struct entities *es, struct entity *e)
{
    if (!e->has_copy)
        return false;
    copies__partition(es, e)->paused_ns = es->fx->now.mono_ns + PURGE_PAUSE_MS * NS_PER_MS;
    copies__hurry(es, e->copy, FALLBACK_UNPAIRED);
    return true;
}

/* ---- partitions ---- */

void copies_pair(struct entities *es, uint32_t pid, struct copy_queue *queue)
{
    struct copy_partition *p = &es->copies->partitions[pid];
    INVARIANT(p->queue == NULL && p->offered_n == 0);
    p->queue = queue;
}

/* Forgets the backup's word. Outputs that are still in the gate wait for the store now. */
static void disown(struct copy *c)
{
    list_remove(&c->link);
    if (c->wanted <= c->copied && list_is_empty(&c->e->gate))
        c->wanted = 0;
    c->copied = 0;
}

void copies_unpair(struct entities *es, uint32_t pid, enum fallback why)
{
    struct copy_partition *p = &es->copies->partitions[pid];
    const struct table *t = &es->partitions[pid];
    p->why = (uint8_t)why;
    if (p->queue == NULL)
        return;
    p->queue = NULL;
    for (uint32_t i = 0; p->copies_n > 0 && i < table_slots(t); i++) {
        if (t->slots[i] == NULL || !t->slots[i]->has_copy)
            continue;
        disown(t->slots[i]->copy);
        copies__hurry(es, t->slots[i]->copy, why);
    }
}

bool copies_are_saved(const struct entities *es, uint32_t pid)
{
    return es->copies == NULL || es->copies->partitions[pid].offered_n == 0;
}

bool copies_are_taken(const struct entities *es, uint32_t pid)
{
    const struct copy_queue *queue = es->copies == NULL ? NULL : es->copies->partitions[pid].queue;
    return queue != NULL && queue->closed == FALLBACKS;
}

void copies_stats(const struct entities *es, struct runtime_stats *stats)
{
    stats->copies.replies = es->copies->replies_n;
    memcpy(stats->copies.fallbacks, es->copies->fallbacks_n, sizeof stats->copies.fallbacks);
}
