/* After each step of the membership machine: what it has found out goes into the table of nodes,
 * and to the parts that it concerns; what it wants sent goes out. */
#include <string.h>

#include "node/membership/membership_impl.h"

/* A node that joins is given nothing yet, but partitions without an owner wait for it: a node that
 * is back a moment after it crashed finds its part as it left it. */
bool node_is_in_ring(const struct node_info *n)
{
    return node_may_own(n) && !(n->state == GOSSIP_DRAINING && n->drains);
}

static struct node_info *node_of(const struct members *m, swim_id id)
{
    return id < swim_ids(m->swim) ? members_node(m, m->node_of[id]) : NULL;
}

static void log_change(struct members *m, const struct node_info *n, uint8_t was)
{
    static const char *const texts[GOSSIP_STATES] = {
        [GOSSIP_JOINING] = "a node is joining",
        [GOSSIP_ACTIVE] = "a node is active",
        [GOSSIP_DRAINING] = "a node is draining: handing off its partitions",
        [GOSSIP_LEFT] = "a node has left",
    };
    if (n->state == was)
        return;
    if (n->state == GOSSIP_DRAINING && n->without_lease) {
        log_add(m->fx, RUNTIME_INFO,
                "a node has no lease: excluded from the ring until it gets one", "node", n->name,
                "address", n->address, "zone", n->zone, NULL);
        return;
    }
    if (n->state == GOSSIP_DEAD)
        log_add(m->fx, RUNTIME_WARN, "a node is dead: no other node can reach it", "node", n->name,
                "address", n->address, "zone", n->zone, NULL);
    else if (texts[n->state] != NULL)
        log_add(m->fx, RUNTIME_INFO, texts[n->state], "node", n->name, "address", n->address,
                "zone", n->zone, NULL);
}

static void member_forgotten(struct members *m, swim_id id)
{
    struct node_info *n = node_of(m, id);
    m->node_of[id] = NODE_NONE;
    if (n == NULL || n->member != id)
        return;
    m->ring_stale |= node_is_in_ring(n);
    n->member = SWIM_NOBODY;
    n->state = 0;
    n->suspect = false;
}

/* The number may have been that of another member before. */
static struct node_info *place_of(struct members *m, swim_id id, const struct swim_info *info)
{
    struct node_info *n = node_of(m, id);
    if (n != NULL && troupe_bytes_equal(troupe_bytes_of(n->name), info->name))
        return n;
    if (n != NULL)
        member_forgotten(m, id);
    m->node_of[id] = nodes_take(m, info->name);
    n = members_node(m, m->node_of[id]);
    if (n != NULL)
        n->member = id;
    return n;
}

static void member_changed(struct members *m, swim_id id, const struct swim_info *info)
{
    struct node_info *n = place_of(m, id, info);
    if (n == NULL) /* a name that cannot be, or no room */
        return;
    uint8_t was = n->state;
    bool counted = node_is_in_ring(n), suspect = n->suspect, restarted;
    restarted = n->generation != 0 && info->generation > n->generation;
    bool said = info->incarnation != n->incarnation || info->state != (enum gossip_state)was;
    n->generation = info->generation;
    n->incarnation = info->incarnation;
    n->state = (uint8_t)info->state;
    n->suspect = info->suspect;
    if (info->meta.len > 0 && !info->self)
        node__read_meta(m, n, info->meta);
    if (said || restarted)
        trust__state_changed(m, n, was);
    stale_primary_hear(m->view, n->timeline);
    if (!info->self)
        log_change(m, n, was);
    if (!info->self && (was != n->state || restarted) && node_is_in_ring(n))
        lease_company(m->lease, m->fx->now.mono_ns);
    if (!info->self && info->suspect && !suspect && n->row_active) /* an eviction may follow */
        lease_company(m->lease, m->fx->now.mono_ns);
    if (info->suspect && !suspect) /* its silence may be that of a dead connection */
        frames_push(m->fx, n->gossip, n->name, troupe_bytes(NULL, 0), 0, true);
    m->ring_stale |= counted != node_is_in_ring(n);
    if (was != n->state && n->state == GOSSIP_DEAD)
        joining__doubt_death(m, n);
    if (restarted || (was != n->state && !node_is_live(n)))
        UPCALL(m->fx->upcalls, member_gone, m->node_of[id]);
}

void members__learn(struct members *m)
{
    struct swim_info info;
    for (swim_id id; (id = swim_next_change(m->swim)) != SWIM_NOBODY;) {
        if (swim_info(m->swim, id, &info))
            member_changed(m, id, &info);
        else
            member_forgotten(m, id);
    }
}

void members__perform(struct members *m, const char *contact)
{
    members__learn(m);
    for (size_t i = 0; i < m->sends->sends_n; i++) {
        const struct swim_send *send = &m->sends->sends[i];
        const struct node_info *to = send->is_contact ? NULL : node_of(m, send->to);
        const char *address = send->is_contact ? contact : to == NULL ? "" : to->gossip;
        frames_push(m->fx, address, to == NULL ? "" : to->name,
                    troupe_bytes(m->sends->bytes + send->at, send->len), send->expires_ns, false);
    }
    m->wake_ns = swim_deadline(m->swim);
}
