/* Lets an entity leave memory while its tasks wait for a slot, at no cost to the store.
 *
 * The entity's groups stay in their queues as *tickets*. When a ticket's turn has come and a slot
 * is free, the entity is loaded, and its tasks take the ticket's place.
 *
 * A ticket is only a shortcut. The entity's wake time in the store is always due, so node/plans
 * loads an entity without a ticket within a minute, and its tasks join the end of the queue. */
#include "node/tasks/attempt.h"

enum {
    CALL_MS = 1000,               /* how long a queue waits for an entity that it has woken */
    TICKETS_BYTES_MAX = 64 << 20, /* of a node, or TICKETS_MEMORY_SHARE of `memory-max` */
    TICKETS_MEMORY_SHARE = 8,
};

static struct task_group *group_of(const struct treap_node *node)
{
    return TREAP_ENTRY(node, struct task_group, by_entity);
}

struct task_group *tasks__next_group(const struct entities *es, uint64_t hash, uint8_t kind,
                                     struct troupe_bytes id, const struct task_group *g)
{
    struct task_group *next;
    do {
        g = next = group_of(treap_find(&es->tasks->groups, hash, g == NULL ? 0 : g->by_entity.tie));
    } while (g != NULL &&
             (g->kind != kind || !troupe_bytes_equal(troupe_bytes(g->id, g->id_len), id)));
    return next;
}

static struct task_group *next_of(const struct entities *es, const struct entity *e,
                                  const struct task_group *g)
{
    return tasks__next_group(es, e->hash, e->kind, troupe_bytes(e->id, e->id_len), g);
}

static size_t size_of(const struct task_group *g)
{
    return sizeof *g + g->id_len;
}

static uint32_t partition_id_of(const struct entities *es, const struct task_group *g)
{
    return name_partition(g->by_entity.key, es->self->partition_bits);
}

/* Lets node/plans load an entity, because one of its tasks has no ticket. */
static void allow_wake(struct entities *es, uint64_t hash, uint8_t kind, struct troupe_bytes id)
{
    for (struct task_group *g = NULL; (g = tasks__next_group(es, hash, kind, id, g)) != NULL;)
        g->wake_ms = 0;
}

/* ---- leaving ---- */

static bool has_room(const struct entities *es)
{
    uint64_t share = es->self->config.memory_bytes_max / TICKETS_MEMORY_SHARE;
    return es->tasks->tickets_bytes <
           (share != 0 && share < TICKETS_BYTES_MAX ? share : TICKETS_BYTES_MAX);
}

/* The tasks leave the group's list, but still count as ready. */
static void make_ticket(struct entities *es, struct task_group *g, uint64_t wake_ms)
{
    g->queued_ns = LIST_ENTRY(g->tasks.next, struct plan_task, link)->queued_ns;
    for (struct list *l; (l = list_pop(&g->tasks)) != NULL; g->unloaded_n++) {
        LIST_ENTRY(l, struct plan_task, link)->ready = false;
        list_push(&g->queue->others, l);
    }
    g->queue->totals.postponed_n += g->unloaded_n;
    g->left_ns = es->fx->now.mono_ns;
    g->epoch = es->ownership->entries[partition_id_of(es, g)].epoch;
    g->wake_ms = wake_ms;
    g->called_ns = 0;
    es->tasks->tickets_bytes += size_of(g);
    entities__account(es, 0, size_of(g));
}

void tasks__leave_tickets(struct entities *es, struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL || p->counts[PLANS_QUEUED_TASKS] == 0 || e->partial)
        return;
    e->extra->planning->has_left_tickets = true;
    uint32_t covered_n = 0;
    for (struct task_group *g = NULL; has_room(es) && (g = next_of(es, e, g)) != NULL;) {
        if (g->held_by != NULL)
            tasks__set_ready(g->held_by, true);
        if (g->unloaded_n == 0 && !list_is_empty(&g->tasks))
            make_ticket(es, g, planning__needed_ms(p));
        covered_n += g->unloaded_n;
    }
    if (covered_n < p->counts[PLANS_QUEUED_TASKS])
        allow_wake(es, e->hash, e->kind, troupe_bytes(e->id, e->id_len));
}

/* ---- dropping ---- */

/* Frees the group unless it has tasks in memory. */
static void drop(struct entities *es, struct task_group *g)
{
    if (g->unloaded_n == 0)
        return;
    g->queue->ready_n -= g->unloaded_n;
    es->tasks->ready_n -= g->unloaded_n;
    es->tasks->tickets_bytes -= size_of(g);
    entities__account(es, size_of(g), 0);
    es->tasks->has_work = true;
    g->unloaded_n = 0;
    tasks__place_group(g);
}

bool tasks__drop_tickets(struct entities *es, const struct entity *e)
{
    bool was_called = false;
    for (struct task_group *g = next_of(es, e, NULL), *next; g != NULL; g = next) {
        next = next_of(es, e, g);
        was_called |= g->unloaded_n > 0 && g->called_ns != 0;
        drop(es, g);
    }
    return was_called;
}

void tasks__drop_range(struct entities *es, uint64_t from, uint64_t to)
{
    const struct treap *groups = &es->tasks->groups;
    for (struct treap_node *n = treap_after(groups, from, 0), *next; n != NULL && n->key <= to;
         n = next) {
        next = treap_next(groups, n);
        drop(es, group_of(n));
    }
}

/* ---- waking ---- */

bool tasks__only_waits(const struct entities *es, uint64_t hash, uint8_t kind,
                       struct troupe_bytes id)
{
    const struct task_group *g = NULL;
    bool waits = false;
    while (es->tasks->is_used && (g = tasks__next_group(es, hash, kind, id, g)) != NULL) {
        /* The wake time in the store hides later ones, so the entity has to keep its own time. */
        if (g->called_ns != 0 || g->wake_ms <= es->fx->now.wall_ms + PLANNING_STAYS_MS ||
            !partition__stood(es, partition_id_of(es, g), g->epoch, g->left_ns))
            return false;
        waits = true;
    }
    return waits;
}

/* Returns false if the queue should no longer wait for the entity. A full node soon makes room. */
static bool call(struct entities *es, struct task_group *g)
{
    const struct store_key key = {.partition_id = partition_id_of(es, g),
                                  .kind = es->kinds->all[g->kind].name,
                                  .id = troupe_bytes(g->id, g->id_len)};
    if (g->called_ns == 0)
        g->called_ns = es->fx->now.mono_ns;
    return es->fx->now.mono_ns < g->called_ns + CALL_MS * NS_PER_MS &&
           ownership_is_owned(es->ownership, key.partition_id) &&
           (entities_wake(es, &key) == ENTITY_AWAKE || evict__is_full(es));
}

bool tasks__call_tickets(struct task_queue *q, uint32_t n)
{
    struct entities *es = q->es;
    if (es->tasks->tickets_bytes == 0)
        return false;
    for (struct list *l = q->ready.next, *next; l != &q->ready && n > 0; l = next, n--) {
        struct task_group *g = LIST_ENTRY(l, struct task_group, link);
        next = l->next;
        if (g->unloaded_n == 0 || call(es, g))
            continue;
        allow_wake(es, g->by_entity.key, g->kind, troupe_bytes(g->id, g->id_len));
        drop(es, g);
    }
    const struct task_group *first = LIST_ENTRY(q->ready.next, struct task_group, link);
    if (list_is_empty(&q->ready) || first->unloaded_n == 0)
        return false;
    wheel_set(&es->fx->wheel, &es->tasks->call_timer,
              first->called_ns == 0 ? 0 : es->fx->now.mono_ns + TASK_RECHECK_MS * NS_PER_MS);
    return true;
}

void tasks__drop_partition(struct entities *es, uint32_t partition_id)
{
    int rest = 64 - es->self->partition_bits; /* bits of a hash */
    tasks__drop_range(es, (uint64_t)partition_id << rest,
                      (((uint64_t)partition_id + 1) << rest) - 1);
}
