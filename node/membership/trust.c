/* What is believed of gossip. Whoever reaches the gossip port can say anything; a frame may be
 * damaged, and a node configured for the wrong cluster. So the store decides who is a member
 * (docs/internals/ownership.md): a record counts only if it is about a run that the store's rows
 * have, at the addresses of its row.
 *
 * Gossip may also be ahead of the rows as this node has read them, for a run that has just
 * registered or left. Then the rows are read again at once, with a renewal of the lease, and what
 * they say counts. If they do not confirm it, each further look waits twice as long, up to the
 * interval of renewals: any number of invented nodes costs a few statements. Members that are in
 * the rows then, and not known yet, are contacted (joining.c), so nothing has to be kept of what
 * was refused.
 *
 * While the store is away, the rows that were read last count. */
#include <stdio.h>

#include "node/membership/membership_impl.h"

enum {
    LOOK_MS_MIN = 10,
    LOOK_MS_MAX = 2000,
    LOOK_CALM_MS = 10000, /* after so long without a look, the next one is not held back */
    /* A node that is said to drain, and is not, takes that back sooner. */
    DRAINS_MS = 500,
    /* A member raises its incarnation when it has something to say of itself, and above whatever is
     * said of it. It never says so much in each ms of its life. Two nodes do not know its age
     * equally well: it believes a little more of itself than the others do. */
    INCARNATIONS_PER_MS_BITS = 14,
    AGE_SLACK_MS = 10000,
    AGE_SLACK_OWN_MS = 120000,
};

/* ---- reading the rows out of turn ---- */

/* Returns whether the rows can be read now: the renewal under way may bring what is older than the
 * doubt. */
static bool can_look(const struct members *m)
{
    return m->lease->held && !m->lease->in_flight && m->lease->failures == 0;
}

static void look(struct members *m)
{
    uint64_t now = m->fx->now.mono_ns;
    if (now < m->look_ns || !can_look(m))
        return;
    if (now - m->look_ns > LOOK_CALM_MS * NS_PER_MS || m->look_wait_ms < LOOK_MS_MIN)
        m->look_wait_ms = LOOK_MS_MIN;
    m->look_ns = now + m->look_wait_ms * NS_PER_MS;
    m->look_wait_ms = 2 * m->look_wait_ms < LOOK_MS_MAX ? 2 * m->look_wait_ms : LOOK_MS_MAX;
    if (m->lease->next_ns > now)
        lease_renew_at(m->lease, now);
}

static bool is_doubted(const struct members *m, struct troupe_bytes name, uint64_t generation,
                       bool left)
{
    for (uint32_t i = 0; i < m->doubts_n; i++) {
        const struct members_doubt *d = &m->doubts[i];
        if (d->generation == generation && d->left == left &&
            troupe_bytes_equal(troupe_bytes_of(d->name), name))
            return true;
    }
    return false;
}

/* A run that a later server of the store has registered is in no row of the earlier one, so nothing
 * else that it says is heard. But its generation shows the timeline. */
static void doubt(struct members *m, struct troupe_bytes name, uint64_t generation, bool left)
{
    uint64_t later = generation >> STORE_GENERATION_BITS;
    if (later > 0)
        stale_primary_hear(m->view, later + 1);
    if (name.len > STORE_NAME_BYTES_MAX || is_doubted(m, name, generation, left))
        return;
    if (m->doubts_n == MEMBERS_DOUBTS_MAX) {
        m->doubts_more++;
    } else {
        struct members_doubt *d = &m->doubts[m->doubts_n++];
        *d = (struct members_doubt){.generation = generation,
                                    .since_ns = m->fx->now.mono_ns + m->lease->in_flight,
                                    .left = left};
        memcpy(d->name, name.data, name.len);
    }
    look(m);
}

/* The rows say so, too, by now. */
static bool is_confirmed(const struct members *m, const struct members_doubt *d)
{
    const struct node_info *n = members_node(m, nodes_find(&m->nodes, troupe_bytes_of(d->name)));
    if (d->left)
        return n == NULL || !n->row_active || n->row_generation != d->generation;
    return n != NULL && n->row_generation >= d->generation;
}

void members_settle_doubts(struct members *m, uint64_t sent_ns)
{
    uint32_t kept = 0, confirmed = 0, settled = 0;
    for (uint32_t i = 0; i < m->doubts_n; i++) {
        const struct members_doubt *d = &m->doubts[i];
        if (d->since_ns > sent_ns) {
            m->doubts[kept++] = *d;
            continue;
        }
        settled++;
        if (is_confirmed(m, d))
            confirmed++;
        else
            members_refuse(m, d->left ? REFUSED_LEFT : REFUSED_RUN, troupe_bytes_of(d->name), 1);
    }
    m->doubts_n = kept;
    /* Those that found no room are as true as the others. */
    if (settled > 0 && confirmed == 0)
        m->refused_n[REFUSED_RUN] += m->doubts_more;
    if (settled > 0)
        m->doubts_more = 0;
    if (confirmed > 0) {
        m->look_wait_ms = LOOK_MS_MIN;
        m->look_ns = m->fx->now.mono_ns;
    }
}

uint64_t trust__next_ns(const struct members *m)
{
    uint64_t look_ns = m->doubts_n > 0 && can_look(m) ? m->look_ns : UINT64_MAX;
    return m->holds_ns != 0 && m->holds_ns < look_ns ? m->holds_ns : look_ns;
}

/* ---- judging ---- */

static uint32_t index_of(const struct members *m, struct troupe_bytes name)
{
    swim_id id = m->swim == NULL ? SWIM_NOBODY : swim_find(m->swim, name);
    uint32_t at = id < (m->swim == NULL ? 0 : swim_ids(m->swim)) ? m->node_of[id] : NODE_NONE;
    return at != NODE_NONE ? at : nodes_find(&m->nodes, name);
}

static bool is_alive(const struct gossip_record *r)
{
    return r->state <= GOSSIP_DRAINING;
}

static bool can_have_said(const struct members *m, const struct node_info *n, uint64_t slack_ms,
                          uint64_t incarnation)
{
    return incarnation >> INCARNATIONS_PER_MS_BITS <= node__age_ms(m, n) + slack_ms;
}

/* Decides what is believed of this node, which refutes it then. */
static bool believes_of_self(struct members *m, const struct gossip_record *r)
{
    if (r->generation != m->self->generation) { /* if a later run has the name, the lease is lost */
        doubt(m, r->name, r->generation, false);
        return false;
    }
    if (can_have_said(m, members_node(m, m->me), AGE_SLACK_OWN_MS, r->incarnation))
        return true;
    members_refuse(m, REFUSED_INCARNATION, r->name, 1);
    return false;
}

/* The run is that of the row. */
static bool believes_of_run(struct members *m, struct node_info *n, const struct gossip_record *r)
{
    if (!can_have_said(m, n, AGE_SLACK_MS, r->incarnation)) {
        members_refuse(m, REFUSED_INCARNATION, r->name, 1);
        return false;
    }
    if (r->state == GOSSIP_LEFT && n->row_active) {
        n->left_generation = r->generation;
        n->left_incarnation = r->incarnation;
        doubt(m, r->name, r->generation, true);
        return false;
    }
    if (!n->row_active && is_alive(r)) {
        /* A run without a lease does not become a member again. But a database failover may have
         * given it the lease back. */
        stale_primary_hear(m->view, node__timeline_of(m, r->meta));
        return node_is_live(n) && n->generation == r->generation;
    }
    if (r->meta.len > 0 && !node__has_addresses(m, n, r->meta)) {
        members_refuse(m, REFUSED_ADDRESS, r->name, 1);
        return false;
    }
    return true;
}

bool trust__believes(void *data, const struct gossip_record *r)
{
    struct members *m = data;
    uint32_t at = index_of(m, r->name);
    if (at == m->me)
        return believes_of_self(m, r);
    struct node_info *n = members_node(m, at);
    if (n == NULL || r->generation > n->row_generation) {
        doubt(m, r->name, r->generation, false);
        return false;
    }
    if (r->generation < n->row_generation) /* of an earlier run, only that it has ended */
        return !is_alive(r);
    return believes_of_run(m, n, r);
}

bool members_is_listed(struct members *m, uint32_t node, uint64_t generation)
{
    const struct node_info *n = members_node(m, node);
    if (n != NULL && n->row_active && n->row_generation == generation)
        return true;
    if (n != NULL && generation > n->row_generation)
        doubt(m, troupe_bytes_of(n->name), generation, false);
    return false;
}

/* ---- who drains ---- */

/* The row of a node that stops, or is without a lease or a kind, does not say that it drains. So
 * the ring counts such a node for a moment longer, in which it can take back what another one has
 * said in its name. Nothing moves to it meanwhile. */
void trust__state_changed(struct members *m, struct node_info *n, uint8_t was)
{
    if (n->drains_ns != 0 && n->state != GOSSIP_DRAINING && node_is_live(n))
        members_refuse(m, REFUSED_DRAINING, troupe_bytes_of(n->name), 1);
    n->drains_ns = 0;
    if (n->state != GOSSIP_DRAINING) {
        n->drains = false;
        return;
    }
    n->drains |= n->row_draining || was < GOSSIP_JOINING || was > GOSSIP_DRAINING ||
                 n == members_node(m, m->me);
    if (n->drains)
        return;
    n->drains_ns = m->fx->now.mono_ns;
    uint64_t until_ns = n->drains_ns + DRAINS_MS * NS_PER_MS;
    if (m->holds_ns == 0 || until_ns < m->holds_ns)
        m->holds_ns = until_ns;
    look(m);
}

void trust__tick(struct members *m)
{
    uint64_t now = m->fx->now.mono_ns, next_ns = 0;
    if (m->doubts_n > 0)
        look(m);
    if (m->holds_ns == 0 || now < m->holds_ns)
        return;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        struct node_info *n = m->nodes.all[i];
        if (n->drains_ns == 0)
            continue;
        uint64_t until_ns = n->drains_ns + DRAINS_MS * NS_PER_MS;
        if (now >= until_ns) {
            n->drains = m->ring_stale = true;
            n->drains_ns = 0;
        } else if (next_ns == 0 || until_ns < next_ns) {
            next_ns = until_ns;
        }
    }
    m->holds_ns = next_ns;
}
