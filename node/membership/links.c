/* Probes the peer port of every node that has a lease: see links.h.
 *
 * A link in doubt is probed twice a second. The other links take turns, one per tick, so an idle
 * node costs the same in a cluster of any size. Each failing link adds turns: a node on the small
 * side of a split thus probes all its links within a second, before it decides on isolation.
 *
 * Silence alone does not distinguish a cut link from a dead or paused node. A link counts as cut
 * only if the node answers through a relay, or keeps renewing its lease. */
#include "node/membership/links.h"

#include "proto/unpack.h"

enum {
    TICK_MS = 250,
    PROBES_PER_TICK = 32,  /* if more links are in doubt, each is probed less often */
    TURNS_PER_FAILURE = 8, /* further idle links that are probed in a tick, per failing link */
    SLOW_MS = 500,         /* a link with longer round trips stays in doubt */
    PROBE_TIMEOUT_MS = 2000,
    RELAY_CANDIDATES = 2, /* tried in each round */
    SILENT_MS = 750,      /* without an answer for this long, a route is not used */
    CONFIRM_MS = 1000,    /* lets a node answer after a pause, before it counts as cut off */
    URGENT_MS = 2000,     /* lease rows are read more often for this long after a failure */
    STALLED_MS = 1000,    /* a tick this late means that this node was paused */
    STABLE_MS = 3000,     /* links must work for this long before an isolated node rejoins */
};

/* store_node.seen of a dead run whose lease a crash recovery renews. */
#define SEEN_BY_RECOVERY ((uint64_t)INT64_MAX)

struct probe {
    struct peer_call call;
    uint32_t node, via;
    uint64_t generation, sent_ns;
};

static bool has_lasted(const struct members *m, uint64_t since_ns, uint64_t ms)
{
    return since_ns != 0 && m->fx->now.mono_ns >= since_ns + ms * NS_PER_MS;
}

static void start_timer(const struct members *m, uint64_t *since_ns)
{
    if (*since_ns == 0)
        *since_ns = m->fx->now.mono_ns;
}

static bool is_probed(const struct members *m, uint32_t node)
{
    const struct node_info *n = members_node(m, node);
    return node != m->me && n->row_active && n->peer[0] != '\0';
}

/* ---- probes ---- */

struct troupe_bytes links_answer_probe(struct members *m, const Troupe__Peer__Probe *probe,
                                       struct arena *arena)
{
    struct node_info *n =
        members_node(m, nodes_find(&m->nodes, troupe_bytes(probe->from.data, probe->from.len)));
    Troupe__Peer__ProbeReply reply = TROUPE__PEER__PROBE_REPLY__INIT;
    reply.clock_ms = m->fx->now.mono_ns / NS_PER_MS + 1;
    if (n != NULL) { /* on a slow link, a probe is always outstanding, but answers keep coming */
        uint64_t silent_ms = n->link.answered ? SILENT_MS : TICK_MS;
        reply.unreachable = has_lasted(m, n->link.silent_ns, silent_ms + n->link.slow_ms);
        n->link.answered = false;
    }
    return pack_message(arena, &reply.base);
}

/* Returns NULL if the probe was refused, or its answer cannot be read. */
static const Troupe__Peer__ProbeReply *read_answer(struct runtime_peer_request *peer)
{
    ProtobufCMessage *reply;
    if (!peer_is_ok(peer) || unpack_message(peer->arena, &troupe__peer__probe_reply__descriptor,
                                            peer->reply.results[0].payload, &reply) != 0)
        return NULL;
    return (const Troupe__Peer__ProbeReply *)(const void *)reply;
}

uint64_t links_clock_ms(const struct members *m, const struct node_info *n)
{
    if (n->link.clock_ms == 0)
        return 0;
    return n->link.clock_ms + (m->fx->now.mono_ns - n->link.asked_ns) / NS_PER_MS + 1;
}

static void note_answer(const struct members *m, struct node_link *link, struct probe *p)
{
    link->silent_ns = 0;
    link->reachable = link->answered = true;
    const Troupe__Peer__ProbeReply *answer = read_answer(&p->call.peer);
    if (answer == NULL || !answer->unreachable)
        link->split_ns = link->alive_ns = 0;
    if (answer != NULL && p->sent_ns >= link->asked_ns) {
        link->clock_ms = answer->clock_ms;
        link->asked_ns = p->sent_ns;
    }
    if (p->via == NODE_NONE) {
        uint64_t round_trip_ms = (m->fx->now.mono_ns - p->sent_ns) / NS_PER_MS;
        link->slow_ms =
            round_trip_ms < SLOW_MS
                ? 0
                : (uint32_t)(round_trip_ms < PROBE_TIMEOUT_MS ? round_trip_ms : PROBE_TIMEOUT_MS);
        link->direct_silent_ns = link->relayed_ns = 0;
        link->via = NODE_NONE;
    } else if (link->via == NODE_NONE && has_lasted(m, link->direct_silent_ns, SILENT_MS)) {
        link->via = p->via;
        start_timer(m, &link->relayed_ns);
    }
}

static void probe_done(void *owner, struct runtime_peer_request *peer)
{
    struct members *m = owner;
    struct probe *p = LIST_ENTRY(peer, struct probe, call.peer);
    struct node_info *n = members_node(m, p->node);
    if (peer->error == 0 && n->row_generation == p->generation)
        note_answer(m, &n->link, p);
    peer_call_free(peer);
}

static void send_probe(struct members *m, uint32_t node, uint32_t via)
{
    const struct node_info *n = members_node(m, node);
    Troupe__Peer__Probe probe = TROUPE__PEER__PROBE__INIT;
    probe.from = pack_binary(troupe_bytes_of(m->self->config.name));
    struct probe *p = peer_call_new(sizeof *p, PEER_METHOD_PROBE, &probe.base);
    if (p == NULL)
        return;
    p->node = node;
    p->via = via;
    p->generation = n->row_generation;
    p->sent_ns = m->fx->now.mono_ns;
    node_is_asked(n, &p->call.peer);
    peer_call_prepare(&p->call, m->fx->now.mono_ns, PROBE_TIMEOUT_MS, m, probe_done);
    relay_ask(m, via, &p->call.peer);
}

static void find_relay(struct members *m, uint32_t node)
{
    struct node_link *link = &members_node(m, node)->link;
    for (uint32_t i = 0, sent = 0; i < m->nodes.n && sent < RELAY_CANDIDATES; i++) {
        uint32_t via = link->candidate = (link->candidate + 1) % m->nodes.n;
        const struct node_link *first = &members_node(m, via)->link;
        if (via == node || !is_probed(m, via) || has_lasted(m, first->direct_silent_ns, SILENT_MS))
            continue;
        send_probe(m, node, via);
        sent++;
    }
}

static void probe_node(struct members *m, uint32_t node)
{
    struct node_link *link = &members_node(m, node)->link;
    link->probed_tick = m->links_ticks;
    send_probe(m, node, NODE_NONE);
    if (link->via != NODE_NONE)
        send_probe(m, node, link->via);
    else if (has_lasted(m, link->direct_silent_ns, SILENT_MS))
        find_relay(m, node);
    start_timer(m, &link->direct_silent_ns);
    start_timer(m, &link->silent_ns);
    start_timer(m, &link->split_ns);
}

/* ---- the state of a link ---- */

static struct node_info *target_of(const struct members *m, const struct runtime_peer_request *peer)
{
    return members_node(m, nodes_find(&m->nodes, troupe_bytes_of(peer->node)));
}

void links_note_requests(struct members *m, const struct runtime_peer_request *first)
{
    for (const struct runtime_peer_request *peer = first; peer != NULL; peer = peer->next) {
        struct node_info *n = target_of(m, peer);
        if (n != NULL)
            start_timer(m, &n->link.request_ns);
    }
}

void links_note_reply(struct members *m, const struct runtime_peer_request *peer)
{
    struct node_info *n = target_of(m, peer);
    if (n != NULL && peer->error == 0)
        n->link.request_ns = 0;
    else if (n != NULL)
        start_timer(m, &n->link.request_ns);
}

void links_note_omitted(struct members *m, struct node_info *n)
{
    n->link.renewed_ns = m->fx->now.mono_ns;
}

bool links_need_row(const struct members *m, const struct node_info *n)
{
    return has_lasted(m, n->link.split_ns, TICK_MS);
}

void links_note_row(struct members *m, struct node_info *n, const struct store_node *row,
                    bool new_run)
{
    struct node_link *link = &n->link;
    if (new_run) {
        *link = (struct node_link){
            .via = NODE_NONE, .cut = link->cut, .candidate = m->nodes.hashes[m->me] % m->nodes.n};
    } else if (row->renew_seq != link->renew_seq && row->seen != SEEN_BY_RECOVERY) {
        link->renewed_ns = m->fx->now.mono_ns;
        /* The renewal happened after the previous read, so the node had time to answer. */
        if (link->split_ns != 0 && link->read_ns >= link->split_ns + TICK_MS * NS_PER_MS)
            start_timer(m, &link->alive_ns);
    }
    link->renew_seq = row->renew_seq;
    link->read_ns = m->lease->sent_ns;
    start_timer(m, &link->renewed_ns);
}

/* Judges by the last read of the row, so that a store outage changes nothing. */
static bool is_renewing(const struct node_info *n)
{
    return n->link.read_ns < n->link.renewed_ns + n->row_ttl_ms * NS_PER_MS / 2;
}

/* Returns whether the node is alive, but requests fail in at least one direction on every route. */
static bool is_split(const struct members *m, const struct node_info *n)
{
    uint64_t ms = CONFIRM_MS + (n->link.reachable ? 2 * n->link.slow_ms : 0);
    return has_lasted(m, n->link.alive_ns, ms) && is_renewing(n);
}

static void update_link(struct members *m, struct node_info *n)
{
    struct node_link *link = &n->link;
    if (has_lasted(m, link->silent_ns, SILENT_MS + link->slow_ms)) {
        link->via = NODE_NONE;
        link->relayed_ns = 0;
        link->reachable = false;
    }
    if (has_lasted(m, link->split_ns, SILENT_MS) && !has_lasted(m, link->split_ns, URGENT_MS))
        lease_company(m->lease, m->fx->now.mono_ns);
    if (!link->reachable || has_lasted(m, link->split_ns, SILENT_MS))
        link->stable_ns = 0;
    else
        start_timer(m, &link->stable_ns);

    if (!link->cut && (has_lasted(m, link->relayed_ns, CONFIRM_MS) || is_split(m, n))) {
        link->cut = true;
        log_add(m->fx, RUNTIME_WARN, "the link to a running node is cut", "node", n->name,
                "address", n->peer, "relay",
                link->via == NODE_NONE ? "none" : members_node(m, link->via)->name, NULL);
    } else if (link->cut && link->stable_ns != 0 && link->via == NODE_NONE) {
        link->cut = false;
        log_add(m->fx, RUNTIME_INFO, "the link to a node works again", "node", n->name, NULL);
    } else if (!link->reachable && !is_renewing(n)) {
        link->cut = false; /* the node has died */
    }
}

uint64_t links_next_ns(const struct members *m)
{
    bool active = members_is_on(m) && m->others > 0 && m->self->phase < RUNTIME_STOPPING;
    return active ? m->links_tick_ns : UINT64_MAX;
}

static bool is_in_doubt(const struct members *m, const struct node_info *n)
{
    const struct node_link *link = &n->link;
    return !link->reachable || link->cut || link->slow_ms != 0 || link->direct_silent_ns != 0 ||
           link->split_ns != 0 || has_lasted(m, link->request_ns, TICK_MS) || n->suspect ||
           !node_is_live(n) || n->row_isolated || m->isolated;
}

/* Returns whether the link is due for a probe, if `links` are being probed. */
static bool has_rested(const struct members *m, const struct node_info *n, uint32_t links)
{
    return n->link.probed_tick == 0 ||
           m->links_ticks - n->link.probed_tick >= 2 + links / PROBES_PER_TICK;
}

/* The order of hashes mixes the nodes of different machines and zones. */
static void probe_in_turn(struct members *m, uint32_t turns)
{
    for (uint32_t i = 0; turns > 0 && i < m->others; i++) {
        uint32_t node = nodes_next_active(m, m->links_turn);
        if (node == NODE_NONE)
            return;
        const struct node_info *n = members_node(m, node);
        if (is_probed(m, node) && !is_in_doubt(m, n)) {
            if (!has_rested(m, n, m->others))
                return;
            probe_node(m, node);
            turns--;
        }
        m->links_turn = node;
    }
}

void links_tick(struct members *m)
{
    if (m->fx->now.mono_ns < links_next_ns(m))
        return;
    bool stalled = has_lasted(m, m->links_tick_ns, STALLED_MS);
    uint32_t doubted = 0, failing = 0;
    m->links_tick_ns = m->fx->now.mono_ns + TICK_MS * NS_PER_MS;
    m->links_ticks++;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        struct node_info *n = m->nodes.all[i];
        if (!is_probed(m, i))
            continue;
        if (stalled)
            n->link.direct_silent_ns = n->link.silent_ns = n->link.split_ns = n->link.alive_ns = 0;
        update_link(m, n);
        doubted += is_in_doubt(m, n);
        failing += links_need_row(m, n) && is_renewing(n) && !n->row_isolated;
    }
    for (uint32_t i = 0; doubted > 0 && i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (is_probed(m, i) && is_in_doubt(m, n) && has_rested(m, n, doubted))
            probe_node(m, i);
    }
    if (doubted < m->others)
        probe_in_turn(m, 1 + failing * TURNS_PER_FAILURE);
}

/* A cut of only the gossip port makes a reachable node look dead. */
bool links_can_serve(const struct node_info *n)
{
    bool answers = n->row_active && n->link.reachable && !n->row_isolated;
    return n->peer[0] != '\0' && (node_may_own(n) || answers);
}

bool links_take_handoffs(const struct node_info *n)
{
    return n->state == GOSSIP_ACTIVE && !n->suspect && !n->link.cut && n->peer[0] != '\0';
}

/* ---- network splits ---- */

static bool is_running(const struct members *m, uint32_t node)
{
    return is_probed(m, node) && is_renewing(members_node(m, node));
}

/* Returns the list of kinds in the node's row, or NULL if the row has none yet. */
static const char *kinds_of(const struct members *m, uint32_t node)
{
    const struct kinds_open *o = kinds_opened(m->kinds);
    if (node == m->me) {
        const char *separator = strchr(o->mine, ';');
        return separator == NULL ? NULL : separator + 1;
    }
    for (size_t i = 0; i < o->rows_n; i++) {
        if (strcmp(o->rows[i].name, members_node(m, node)->name) == 0)
            return o->rows[i].kinds;
    }
    return NULL;
}

/* Returns whether list `a` lacks the first open kind that only one of the two lists has. */
static bool is_outdone(const struct members *m, const char *a, const char *b)
{
    const char *open = kinds_opened(m->kinds)->open;
    struct troupe_bytes name;
    uint32_t needed, version;
    while (a != NULL && b != NULL && kinds_next(&open, &name, &needed)) {
        bool in_a = kinds_find(a, name, &version) && version >= needed;
        bool in_b = kinds_find(b, name, &version) && version >= needed;
        if (in_a != in_b)
            return in_b;
    }
    return false;
}

/* Returns the best list of kinds among the running nodes. A node with a worse one takes no
 * partitions (node/kinds/lacks.c). Its gossip says so too, but only rows cross a split. */
static const char *best_kinds(const struct members *m)
{
    const char *best = m->self->drain_asked ? NULL : kinds_of(m, m->me);
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        if (!is_running(m, i) || members_node(m, i)->row_draining)
            continue;
        const char *list = kinds_of(m, i);
        if (best == NULL || is_outdone(m, best, list))
            best = list;
    }
    return best;
}

/* Returns whether the node could take over partitions, unless it is isolated. */
static bool is_eligible(const struct members *m, uint32_t node, const char *best)
{
    const struct node_info *n = members_node(m, node);
    bool draining = n->row_draining || n->state == GOSSIP_DRAINING;
    return is_running(m, node) && (n->row_isolated || !draining) &&
           !is_outdone(m, kinds_of(m, node), best);
}

static bool has_cut_link(const struct members *m)
{
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        if (is_probed(m, i) && (m->nodes.all[i]->link.cut || is_split(m, m->nodes.all[i])))
            return true;
    }
    return false;
}

/* A side on which no node takes partitions loses. Otherwise the larger side keeps serving, and of
 * two equal sides, the one with the lowest name. */
bool links_should_isolate(const struct members *m)
{
    if (!has_cut_link(m))
        return false;
    uint32_t near = 1, far = 0;
    const char *lowest = m->self->config.name, *best = best_kinds(m);
    bool lowest_is_far = false, near_takes = !m->out, far_takes = false;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (!is_running(m, i) || n->row_isolated)
            continue;
        bool split = is_split(m, n), takes = is_eligible(m, i, best);
        far += split;
        near += !split;
        far_takes |= split && takes;
        near_takes |= !split && takes;
        if (strcmp(n->name, lowest) < 0) {
            lowest = n->name;
            lowest_is_far = split;
        }
    }
    return far_takes && (!near_takes || far > near || (far == near && lowest_is_far));
}

bool links_block_all_handoffs(const struct members *m)
{
    if (!has_cut_link(m))
        return false;
    const char *best = best_kinds(m);
    bool blocked = false;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (n->row_isolated || !is_eligible(m, i, best))
            continue;
        if (!n->link.cut)
            return false;
        blocked = true;
    }
    return blocked;
}

/* If all eligible nodes are isolated, the one with the lowest name goes first. It evicts dead nodes
 * before that, because a newly registered run would have to wait for their whole outage-grace. */
bool links_may_rejoin(const struct members *m)
{
    const char *best = best_kinds(m);
    bool takes = !is_outdone(m, kinds_of(m, m->me), best);
    bool others_serve = false, lowest = takes, evicting = false;
    uint64_t stable_ms = takes ? STABLE_MS : CONFIRM_MS; /* flapping is cheap without partitions */
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        evicting |= is_probed(m, i) && !is_renewing(n) && n->row_seen != SEEN_BY_RECOVERY;
        if (!is_eligible(m, i, best))
            continue;
        if (!n->row_isolated && !has_lasted(m, n->link.stable_ns, stable_ms))
            return false;
        others_serve |= !n->row_isolated;
        lowest &= strcmp(m->self->config.name, n->name) < 0;
    }
    return m->others_told && (others_serve || (lowest && !evicting));
}
