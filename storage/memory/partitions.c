/* The owners of partitions: claim, transfer, hold, history. Each is one turn under the database's
 * lock, so there is nothing to wait for and nothing to undo. */
#include "storage/memory/database.h"
#include "storage/request.h"

/* Why somebody else may take it: what has become of its owner. 0: it is held by an active run.
 */
static int cause_to_take(const struct cluster *c, const struct cluster_partition *p)
{
    if (p->node == UINT32_MAX)
        return STORE_CAUSE_FIRST;
    const struct cluster_node *n = &c->nodes[p->node];
    if (n->generation != p->generation)
        return STORE_CAUSE_RESTART;
    if (n->state == STORE_NODE_ACTIVE)
        return 0;
    return n->state == STORE_NODE_LEFT ? STORE_CAUSE_LEFT : STORE_CAUSE_DEAD;
}

static bool copy_name(const struct cluster *c, struct arena *a, uint32_t node, const char **name)
{
    const char *text = node == UINT32_MAX ? "" : c->nodes[node].name;
    *name = (const char *)arena_copy(a, troupe_bytes_of(text)).data;
    return *name != NULL;
}

static void give(const struct cluster *c, struct cluster_partition *p,
                 const struct cluster_node *to, enum store_cause cause, uint64_t now_ms)
{
    uint32_t node = (uint32_t)(to - c->nodes);
    uint64_t floor = cluster_epoch_floor(c);
    p->epoch = (p->epoch > floor ? p->epoch : floor) + 1;
    p->changes[p->changes_n++ % STORE_HISTORY_MAX] = (struct cluster_change){
        .epoch = p->epoch, .at_ms = now_ms, .node = node, .previous = p->node, .cause = cause};
    p->hold = 0;
    p->node = node;
    p->generation = to->generation;
}

/* Lists the partitions that the claim must leave to their owners or holds. Returns false if the
 * arena is full. */
static bool find_unavailable(const struct cluster *c, const struct cluster_node *own,
                             struct store_request *r)
{
    struct store_claim *claim = &r->u.claim;
    claim->awaited_n = claim->missed_n = 0;
    for (size_t i = 0; i < claim->partition_ids_n && claim->partition_ids[i] < c->partitions_n;
         i++) {
        const struct cluster_partition *p = &c->partitions[claim->partition_ids[i]];
        if (cause_to_take(c, p) == 0 && &c->nodes[p->node] != own &&
            !store__miss(r, claim->partition_ids[i], p->epoch,
                         troupe_bytes_of(c->nodes[p->node].name)))
            return false;
        if (claim->impatient || cause_to_take(c, p) == 0 || p->hold <= 0)
            continue;
        struct store_awaited awaited = {
            .partition_id = claim->partition_ids[i], .epoch = p->epoch, .hold = (uint64_t)p->hold};
        if (!store__await(r, awaited, troupe_bytes_of(c->nodes[p->node].name)))
            return false;
    }
    return true;
}

int partitions_claim(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_claim *claim = &r->u.claim;
    const struct cluster_node *own = cluster_find_run(c, claim->name, claim->generation);
    if (own == NULL)
        return cluster_fail_fenced(r, claim->name, claim->generation);
    claim->claimed = arena_calloc(r->arena, claim->partition_ids_n, sizeof *claim->claimed);
    if (claim->claimed == NULL || !find_unavailable(c, own, r))
        return store__fail_memory(r);
    claim->claimed_n = 0;
    for (size_t i = 0; i < claim->partition_ids_n && claim->partition_ids[i] < c->partitions_n;
         i++) {
        struct cluster_partition *p = &c->partitions[claim->partition_ids[i]];
        bool ours = cluster_is_owned_by(c, p, own, claim->generation);
        int cause = cause_to_take(c, p);
        if (!ours && (cause == 0 || (!claim->impatient && p->hold > 0)))
            continue;
        struct store_claimed *won = &claim->claimed[claim->claimed_n++];
        *won =
            (struct store_claimed){.partition_id = claim->partition_ids[i], .epoch_prev = p->epoch};
        if (!ours)
            give(c, p, own, (enum store_cause)cause, now_ms);
        won->epoch = p->epoch;
    }
    return 0;
}

int partitions_transfer(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_transfer *t = &r->u.transfer;
    const struct cluster_node *own = cluster_find_run(c, t->name, t->generation);
    if (own == NULL)
        return cluster_fail_fenced(r, t->name, t->generation);
    t->moved = arena_calloc(r->arena, t->moves_n, sizeof *t->moved);
    if (t->moved == NULL)
        return store__fail_memory(r);
    t->moved_n = 0;
    const struct cluster_node *to = cluster_find_node(c, t->to);
    bool open = cluster_find_run(c, t->to, t->to_generation) != NULL;
    for (size_t i = 0; i < t->moves_n && t->moves[i].partition_id < c->partitions_n; i++) {
        const struct store_move *move = &t->moves[i];
        struct cluster_partition *p = &c->partitions[move->partition_id];
        bool done = p->epoch > move->epoch && cluster_is_owned_by(c, p, to, t->to_generation);
        bool ours = p->epoch == move->epoch && cluster_is_owned_by(c, p, own, t->generation);
        if (!done && !(ours && open))
            continue;
        if (!done)
            give(c, p, to, t->cause, now_ms);
        t->moved[t->moved_n++] =
            (struct store_move){.partition_id = move->partition_id, .epoch = p->epoch};
    }
    return 0;
}

/* Returns store_hold.done for a partition of the right owner and epoch. */
static bool change_hold(struct cluster_partition *p, enum store_hold_what what)
{
    bool done = what == STORE_HOLD_BEGIN || p->hold > 0;
    if (done && p->hold >= 0)
        p->hold = what == STORE_HOLD_END ? -1 : p->hold + 1;
    return done;
}

int partitions_hold(struct cluster *c, struct store_request *r)
{
    struct store_hold *h = &r->u.hold;
    h->done = arena_calloc(r->arena, h->partitions_n, sizeof *h->done);
    if (h->done == NULL)
        return store__fail_memory(r);
    const struct cluster_node *own = cluster_find_node(c, h->name);
    for (size_t i = 0; own != NULL && i < h->partitions_n; i++) {
        if (h->partitions[i].partition_id >= c->partitions_n)
            break;
        struct cluster_partition *p = &c->partitions[h->partitions[i].partition_id];
        h->done[i] = p->epoch == h->partitions[i].epoch && p->node == (uint32_t)(own - c->nodes) &&
                     change_hold(p, h->what);
    }
    return 0;
}

int partitions_history(const struct cluster *c, struct store_request *r)
{
    struct store_history *h = &r->u.history;
    h->changes_n = 0;
    h->changes = arena_calloc(r->arena, STORE_HISTORY_MAX, sizeof *h->changes);
    if (h->changes == NULL)
        return store__fail_memory(r);
    if (h->partition_id >= c->partitions_n)
        return 0;
    const struct cluster_partition *p = &c->partitions[h->partition_id];
    while (h->changes_n < STORE_HISTORY_MAX && h->changes_n < p->changes_n) {
        uint32_t slot = (p->changes_n - 1 - (uint32_t)h->changes_n) % STORE_HISTORY_MAX;
        const struct cluster_change *from = &p->changes[slot];
        struct store_change *to = &h->changes[h->changes_n++];
        *to =
            (struct store_change){.epoch = from->epoch, .cause = from->cause, .at_ms = from->at_ms};
        if (!copy_name(c, r->arena, from->node, &to->owner) ||
            !copy_name(c, r->arena, from->previous, &to->previous))
            return store__fail_memory(r);
    }
    return 0;
}
