/* What a node says of itself and of the others: its status, the members as it sees them, the ring
 * with the owners of all partitions. */
#include <string.h>

#include "node/ops/ops_impl.h"

static const char *phase_name(const struct ops *ops)
{
    bool draining = ops->self->draining || ops->self->drain_asked;
    return draining && ops->self->phase == RUNTIME_SERVING ? "draining"
                                                           : runtime_phase_name(ops->self->phase);
}

static void fill(struct ops *ops, const struct runtime_stats *s, Troupe__Rpc__NodeStatus *status)
{
    status->name = pack_text(ops->self->config.name);
    status->version = pack_text(ops->self->config.version);
    status->revision = pack_text(ops->self->config.revision);
    status->cluster = pack_text(ops->self->config.cluster);
    status->cluster_uid = pack_text(ops->self->cluster_uid);
    status->generation = s->generation;
    status->state = pack_text(phase_name(ops));
    status->uptime_ms = (ops->fx->now.mono_ns - ops->fx->opened_ns) / NS_PER_MS;
    status->address = pack_text(ops->self->config.address);
    status->store = pack_text(ops->self->config.store_url);
    status->store_ok = s->store_ok;
    status->store_error = pack_text(health_error(ops->view));
    status->lease_age_ms = s->lease_age_ms;
    status->partitions = s->partitions;
    status->partitions_owned = s->partitions_owned;
    status->entities_resident = s->entities_resident;
    status->entities_dirty = s->entities_dirty;
    status->entities_loading = s->entities_loading;
    status->entities_quarantined = s->entities_quarantined;
    status->memory_bytes = s->memory_bytes;
    status->calls = s->calls;
    status->calls_failed = s->calls_failed;
    status->calls_per_s = s->calls_per_s;
    status->replies_gated = s->calls_gated;
    status->crashes = s->crashes;
    status->slow_callbacks = s->slow_callbacks;
    status->forwarded = forward_count(ops->router);
    status->rows_saved = s->rows_saved;
    status->rows_loaded = s->rows_loaded;
    status->entities_warmed = s->entities_warmed;
    status->reminders = s->reminders;
    status->messages = s->messages;
    status->overdue = s->wakes_due;
    status->partitions_to_warm = s->partitions_to_warm;
    status->saves_in_flight = s->saves_in_flight;
    status->persist_lag_ms = s->persist_lag_ms;
    status->commit_us = s->commit_us;
    status->durable_wait_ms = s->durable_wait_ms;
    status->slow_calls = s->slow_calls;
    status->mailbox_highest = s->mailbox_max;
    status->crowded = pack_text(entities_crowded(ops->entities));
}

static const char *state_name(const struct ops *ops, uint32_t node, const struct node_info *n)
{
    static const char *const names[GOSSIP_STATES] = {
        [GOSSIP_JOINING] = "joining", [GOSSIP_ACTIVE] = "active", [GOSSIP_DRAINING] = "draining",
        [GOSSIP_DEAD] = "dead",       [GOSSIP_LEFT] = "left",
    };
    if (node == ops->members->me && !members_is_on(ops->members))
        return "active"; /* a cluster by itself */
    if (n->state == GOSSIP_DRAINING && n->without_lease)
        return "suspended";
    return names[n->state] == NULL ? "unknown" : names[n->state];
}

static void fill_member(const struct ops *ops, uint32_t node, Troupe__Rpc__Member *out)
{
    const struct members *m = ops->members;
    const struct node_info *n = members_node(ops->members, node);
    struct swim_info info;
    troupe__rpc__member__init(out);
    out->name = pack_text(n->name);
    out->state = pack_text(state_name(ops, node, n));
    out->suspect = n->suspect;
    out->self = node == m->me;
    out->address = pack_text(n->address);
    out->gossip_address = pack_text(n->gossip);
    out->peer_address = pack_text(n->peer);
    out->zone = pack_text(n->zone);
    out->version = pack_text(n->version);
    out->revision = pack_text(n->revision);
    out->weight = n->weight;
    out->generation = node == m->me ? ops->self->generation : n->generation;
    if (members_info(m, node, &info)) {
        out->incarnation = info.incarnation;
        out->state_age_ms = (ops->fx->now.mono_ns - info.changed_ns) / NS_PER_MS;
        out->load = info.load;
    }
    if (out->self)
        out->load = (uint32_t)entities_resident(ops->entities);
}

/* Returns who has a partition, as far as this node knows; NODE_NONE: nobody. */
uint32_t ops__owner_of(const struct ops *ops, uint32_t partition_id)
{
    const struct ownership *o = ops->ownership;
    return ownership_is_held(o, partition_id) ? ops->members->me : o->entries[partition_id].node;
}

static uint32_t proposed_of(const struct ops *ops, uint32_t partition_id)
{
    return members_is_on(ops->members) ? members_owner(ops->members, partition_id)
                                       : ops->members->me;
}

uint32_t ops__count_unowned(const struct ops *ops)
{
    uint32_t n = 0;
    for (uint32_t partition_id = 0; partition_id < ops->self->config.partitions; partition_id++)
        n += members_node(ops->members, ops__owner_of(ops, partition_id)) == NULL;
    return n;
}

static void count_partitions(const struct ops *ops, Troupe__Rpc__Member *const *by_node)
{
    uint32_t nodes_n = ops->members->nodes.n;
    for (uint32_t partition_id = 0; partition_id < ops->self->config.partitions; partition_id++) {
        uint32_t owner = ops__owner_of(ops, partition_id),
                 proposed = proposed_of(ops, partition_id);
        if (owner < nodes_n && by_node[owner] != NULL)
            by_node[owner]->owned++;
        if (proposed < nodes_n && by_node[proposed] != NULL)
            by_node[proposed]->proposed++;
    }
}

struct troupe_bytes ops__members(struct ops *ops, struct arena *arena)
{
    const struct members *m = ops->members;
    Troupe__Rpc__Members all = TROUPE__RPC__MEMBERS__INIT;
    Troupe__Rpc__Member *members = arena_calloc(arena, m->nodes.n, sizeof *members);
    Troupe__Rpc__Member **by_node = arena_calloc(arena, m->nodes.n, sizeof(Troupe__Rpc__Member *));
    all.members = arena_calloc(arena, m->nodes.n, sizeof(Troupe__Rpc__Member *));
    if (members == NULL || by_node == NULL || all.members == NULL)
        return troupe_bytes(NULL, 0);
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i != m->me && n->state == 0 && !n->row_active)
            continue; /* a name that is remembered, and no more */
        if (ops__is_forgotten(n) && !node_is_live(n))
            continue;
        by_node[i] = all.members[all.n_members++] = &members[i];
        fill_member(ops, i, &members[i]);
    }
    count_partitions(ops, by_node);
    all.partitions = ops->self->config.partitions;
    all.members_hash = members_hash(ops->members);
    all.ring_hash = members_ring_hash(ops->members);
    all.owners_hash = owner_gossip_hash(ops->ownership_part);
    all.unowned = ops__count_unowned(ops);
    return pack_message(arena, &all.base);
}

static uint32_t one_based(const struct ops *ops, uint32_t node)
{
    return members_node(ops->members, node) == NULL ? 0 : node + 1;
}

struct troupe_bytes ops__ring(struct ops *ops, struct arena *arena)
{
    const struct members *m = ops->members;
    size_t n = ops->self->config.partitions;
    Troupe__Rpc__Ring ring = TROUPE__RPC__RING__INIT;
    ring.nodes = arena_calloc(arena, m->nodes.n, sizeof *ring.nodes);
    ring.owner = arena_calloc(arena, n, sizeof *ring.owner);
    ring.epoch = arena_calloc(arena, n, sizeof *ring.epoch);
    ring.proposed = arena_calloc(arena, n, sizeof *ring.proposed);
    if (ring.nodes == NULL || ring.owner == NULL || ring.epoch == NULL || ring.proposed == NULL)
        return troupe_bytes(NULL, 0);
    for (uint32_t i = 0; i < m->nodes.n; i++)
        ring.nodes[ring.n_nodes++] = pack_text(m->nodes.all[i]->name);
    for (uint32_t partition_id = 0; partition_id < n; partition_id++) {
        ring.owner[partition_id] = one_based(ops, ops__owner_of(ops, partition_id));
        ring.epoch[partition_id] = ops->ownership->entries[partition_id].epoch;
        ring.proposed[partition_id] = one_based(ops, proposed_of(ops, partition_id));
    }
    ring.n_owner = ring.n_epoch = ring.n_proposed = n;
    ring.ring_hash = members_ring_hash(ops->members);
    ring.owners_hash = owner_gossip_hash(ops->ownership_part);
    return pack_message(arena, &ring.base);
}

/* Declared histories count too, because their first record can come at any moment. */
static bool has_history(const struct kinds *kinds)
{
    for (size_t i = 0; i < kinds->n; i++) {
        if (kinds->all[i].worker != NULL && kinds->all[i].worker->history != NULL)
            return true;
    }
    return kinds_has_mark(kinds, MARK_HISTORY);
}

static void fill_cluster(const struct ops *ops, Troupe__Rpc__NodeStatus *status)
{
    const struct members *m = ops->members;
    status->partitions_proposed = members_share(ops->members);
    status->members_live = members_is_on(m) ? swim_live(m->swim) : 1;
    for (uint32_t i = 0; i < m->nodes.n; i++)
        status->members_suspect += m->nodes.all[i]->suspect;
    status->members_hash = members_hash(ops->members);
    status->ring_hash = members_ring_hash(ops->members);
    status->owners_hash = owner_gossip_hash(ops->ownership_part);
    status->partitions_unowned = ops__count_unowned(ops);
    status->zone = pack_text(ops->self->config.zone);
    status->gossip_address = pack_text(ops->self->config.gossip_address);
    status->peer_address = pack_text(ops->self->config.peer_address);
    status->weight = ops->self->config.weight;
    status->drain_asked = ops->self->drain_asked;
    status->security = pack_text(ops->self->security);
    status->lacks = pack_text(kinds_why(ops->kinds));
    const struct outside *outside = ops->self->config.outside;
    if (outside != NULL && outside->machine != NULL) {
        status->machine = pack_text(outside->machine);
        status->machine_nodes = outside->machine_nodes;
    }
    status->has_history = has_history(ops->kinds);
}

/* Last who holds the node's own name, if somebody does. */
static bool list_waits(const struct ops *ops, struct arena *arena, Troupe__Rpc__NodeStatus *status)
{
    const struct nodes *nodes = &ops->members->nodes;
    Troupe__Rpc__Waiting *all = arena_calloc(arena, nodes->n + 1, sizeof *all), *at = all;
    status->waits = arena_calloc(arena, nodes->n + 1, sizeof(Troupe__Rpc__Waiting *));
    if (all == NULL || status->waits == NULL)
        return false;
    for (uint32_t i = 0; i < nodes->n; i++) {
        uint32_t partitions =
            waits_is_silent(ops->ownership_part, i) ? waits_partitions(ops->ownership_part, i) : 0;
        if (partitions == 0)
            continue;
        troupe__rpc__waiting__init(at);
        at->node = pack_text(nodes->all[i]->name);
        at->address = pack_text(nodes->all[i]->address);
        at->partitions = partitions;
        at->left_ms = waits_left_ms(ops->ownership_part, i);
        status->waits[status->n_waits++] = at++;
    }
    if (!waits_has_holder(ops->ownership_part))
        return true;
    troupe__rpc__waiting__init(at);
    at->node = pack_text(ops->self->config.name);
    at->address = pack_text(ownership_part_holder(ops->ownership_part)->address);
    at->left_ms = waits_holder_left_ms(ops->ownership_part);
    status->waits[status->n_waits++] = at;
    return true;
}

enum { LOCKED_MS = 2000 /* others may have a row for a moment */ };

/* The store works, but not for these. */
static bool list_locked(const struct ops *ops, struct arena *arena, struct store_condition *out)
{
    out->doing = "saving some of its entities";
    out->for_ms = entities_locked_ms(ops->entities);
    out->why =
        arena_printf(arena, "another database session has locked their rows (%s); end that session",
                     entities_locked_by(ops->entities));
    return out->why != NULL;
}

static bool list_store_conditions(const struct ops *ops, struct arena *arena,
                                  Troupe__Rpc__NodeStatus *status)
{
    struct store_condition conditions[STORE_OPS + 1];
    size_t n = health_store_conditions(ops->view, conditions);
    if (entities_locked_ms(ops->entities) >= LOCKED_MS &&
        !list_locked(ops, arena, &conditions[n++]))
        return false;
    Troupe__Rpc__StoreTrouble *all = arena_calloc(arena, n + 1, sizeof *all);
    status->store_troubles = arena_calloc(arena, n + 1, sizeof(Troupe__Rpc__StoreTrouble *));
    if (all == NULL || status->store_troubles == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        troupe__rpc__store_trouble__init(&all[i]);
        all[i].doing = pack_text(conditions[i].doing);
        all[i].why = pack_text(conditions[i].why);
        all[i].for_ms = conditions[i].for_ms;
        status->store_troubles[status->n_store_troubles++] = &all[i];
    }
    if (n > 0 && status->store_error[0] == '\0') /* an unusable store always has an error */
        status->store_error = all[0].why;
    return true;
}

static bool add_held(struct arena *arena, Troupe__Rpc__NodeStatus *status, struct troupe_bytes name,
                     const char *why)
{
    const char *text = arena_printf(arena, "%.*s: %s", (int)name.len, (const char *)name.data, why);
    if (text != NULL)
        status->kinds_held[status->n_kinds_held++] = pack_text(text);
    return text != NULL;
}

/* Lists the kinds that this node holds back, and those that no node runs. */
static bool list_held(struct ops *ops, struct arena *arena, Troupe__Rpc__NodeStatus *status)
{
    const char *list = kinds_opened(ops->kinds)->open;
    struct troupe_bytes name;
    uint32_t version;
    char why[KINDS_WHY_BYTES];
    size_t max = ops->kinds->n + KINDS_MAX;
    status->kinds_held = arena_calloc(arena, max, sizeof *status->kinds_held);
    bool good = status->kinds_held != NULL;
    for (size_t i = 0; good && i < ops->kinds->n; i++) {
        const struct kind *k = &ops->kinds->all[i];
        if (breaker_why(k)[0] != '\0')
            good = add_held(arena, status, k->name, breaker_why(k));
    }
    while (good && status->n_kinds_held < max && kinds_next(&list, &name, &version)) {
        if (kinds_refuses(ops->kinds, name, why))
            good = add_held(arena, status, name, why);
    }
    return good;
}

static bool list_kinds(const struct ops *ops, struct arena *arena, Troupe__Rpc__NodeStatus *status)
{
    status->kinds = arena_calloc(arena, ops->kinds->n + 1, sizeof *status->kinds);
    status->kinds_closed = arena_calloc(arena, ops->kinds->n + 1, sizeof *status->kinds_closed);
    if (status->kinds == NULL || status->kinds_closed == NULL)
        return false;
    for (size_t i = 0; i < ops->kinds->n; i++) {
        char *name = pack_text(ops->kinds->all[i].def->name);
        if (!ops->kinds->all[i].removed)
            status->kinds[status->n_kinds++] = name;
        if (ops->kinds->all[i].closed_told)
            status->kinds_closed[status->n_kinds_closed++] = name;
    }
    return true;
}

static void fill_transactions(const struct ops *ops, const struct transaction_figures *figures,
                              Troupe__Rpc__NodeTransactions *out)
{
    troupe__rpc__node_transactions__init(out);
    out->committed = figures->committed;
    out->refused = figures->refused;
    out->aborted = figures->aborted;
    out->conflicts = figures->conflicts;
    out->waits = figures->waits;
    out->wait_us = figures->wait_us;
    out->locked = figures->locked;
    out->lock_ms = figures->lock_ms;
    out->waiting = figures->waiting;
    out->in_doubt = figures->in_doubt;
    out->contended = pack_text(transactions_contended(ops->transactions));
}

/* Fills in the figures, and adds to the list what follows from them. */
static void examine(struct ops *ops, const struct runtime_stats *stats,
                    Troupe__Rpc__NodeStatus *status, struct health_conditions *list)
{
    struct arena *arena = list->arena;
    struct pressure_sums sums = pressure_sum(&ops->pressure, ops->self->config.slow_call_ms);
    fill(ops, stats, status);
    fill_cluster(ops, status);
    status->loop_lag_us = sums.loop_lag_us;
    status->commit_mean_us = sums.commit_mean_us;
    status->recent_commits = sums.commits;
    status->recent_rows_saved = sums.rows_saved;
    status->copies = ops__copies(ops, stats, arena);
    status->transactions = arena_alloc(arena, sizeof *status->transactions);
    if (status->transactions != NULL)
        fill_transactions(ops, &stats->transactions, status->transactions);
    if (status->copies != NULL && status->transactions != NULL && list_waits(ops, arena, status) &&
        list_store_conditions(ops, arena, status) && list_kinds(ops, arena, status) &&
        list_held(ops, arena, status) && ops__list_code(ops, arena, status))
        ops__diagnose(ops, status, list);
    else
        list->failed = true;
}

void ops__health_conditions(struct ops *ops, const struct runtime_stats *stats,
                            struct health_conditions *list)
{
    Troupe__Rpc__NodeStatus status = TROUPE__RPC__NODE_STATUS__INIT;
    examine(ops, stats, &status, list);
}

static bool list_conditions(const struct health_conditions *list, Troupe__Rpc__NodeStatus *status)
{
    Troupe__Rpc__Trouble *all = arena_calloc(list->arena, list->n + 1, sizeof *all);
    status->troubles = arena_calloc(list->arena, list->n + 1, sizeof(Troupe__Rpc__Trouble *));
    if (list->failed || all == NULL || status->troubles == NULL)
        return false;
    for (size_t i = 0; i < list->n; i++) {
        const struct health_condition *t = &list->all[i];
        const struct cause_info *cause = &causes[t->cause];
        troupe__rpc__trouble__init(&all[i]);
        all[i].cause = pack_text(cause->name);
        all[i].subject = pack_text(t->subject);
        all[i].level = pack_text(cause->level);
        all[i].text = pack_text(t->text);
        all[i].title = pack_text(cause->title);
        all[i].advice = pack_text(cause->advice);
        all[i].avoid = pack_text(cause->avoid);
        all[i].of_cluster = cause->of_cluster;
        status->troubles[status->n_troubles++] = &all[i];
    }
    status->diagnoses = true;
    return true;
}

static void fill_topics(const struct ops *ops, Troupe__Rpc__NodeTopics *out)
{
    struct topics_stats s;
    topics_stats(ops->topics, &s);
    troupe__rpc__node_topics__init(out);
    out->known = s.topics;
    out->owned = s.owned;
    out->polls = s.polls;
    out->watched = s.watched;
    out->followers = s.listeners;
    out->published = s.published;
    out->published_per_s = s.per_s;
    out->lag_ms = s.lag_ms;
    out->memory_bytes = s.ring_bytes + s.view_bytes;
}

struct troupe_bytes ops__identity(const struct ops *ops, struct arena *arena)
{
    Troupe__Rpc__NodeStatus status = TROUPE__RPC__NODE_STATUS__INIT;
    status.name = pack_text(ops->self->config.name);
    status.cluster_uid = pack_text(ops->self->cluster_uid);
    status.state = pack_text(phase_name(ops));
    return pack_message(arena, &status.base);
}

struct troupe_bytes ops__status(struct ops *ops, struct arena *arena)
{
    struct runtime_stats stats;
    ops_stats(ops, ops->fx->now, &stats);
    Troupe__Rpc__NodeStatus status = TROUPE__RPC__NODE_STATUS__INIT;
    Troupe__Rpc__NodeTopics topics;
    struct health_conditions list = {.arena = arena};
    fill_topics(ops, &topics);
    status.topics = &topics;
    examine(ops, &stats, &status, &list);
    return list_conditions(&list, &status) ? pack_message(arena, &status.base)
                                           : troupe_bytes(NULL, 0);
}
