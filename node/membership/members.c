/* The membership machine (cluster/swim.h), driven with the node's time and frames. Its life begins
 * in opening.c; joining.c tells how a node becomes a member, learn.c what becomes of what the
 * machine finds out.
 *
 * Failure modes. Gossip is cut while all nodes reach the store: every side builds a ring of its
 * own, and the store alone judges claims and evictions. A later run of this node's name exists: the
 * store says so with the next renewal. */
#include "node/membership/membership_impl.h"

enum { LEAVE_MS = 500 /* how long a leaving node waits for its last gossip to spread */ };

/* ---- leaving ---- */

void members_drain(struct members *m)
{
    if (!members_is_on(m))
        return;
    m->joined = true;
    joining__tell(m);
}

void members_leave(struct members *m)
{
    if (!members_is_on(m) || m->left_ns != 0)
        return;
    m->left_ns = m->fx->now.mono_ns;
    swim_set_state(m->swim, m->fx->now.mono_ns, GOSSIP_LEFT, m->sends);
    members__perform(m, "");
}

bool members_is_quiet(struct members *m)
{
    return !members_is_on(m) || swim_live(m->swim) <= 1 || swim_is_quiet(m->swim) ||
           m->fx->now.mono_ns - m->left_ns >= LEAVE_MS * NS_PER_MS;
}

/* ---- what comes in, and time ---- */

void members_frame(struct members *m, struct troupe_bytes bytes)
{
    if (!members_is_on(m))
        return;
    swim_receive(m->swim, m->fx->now.mono_ns, bytes, m->sends);
    members__perform(m, "");
    if (m->doubts_death && m->self->phase < RUNTIME_STOPPING)
        joining__contact_listed(m);
    m->doubts_death = false;
}

void members_evidence(struct members *m, const char *address)
{
    for (uint32_t i = 0; members_is_on(m) && i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i == m->me || !node_is_live(n) || n->member == SWIM_NOBODY ||
            strcmp(n->gossip, address) != 0)
            continue;
        swim_evidence(m->swim, m->fx->now.mono_ns, n->member, m->sends);
        members__perform(m, "");
    }
}

/* The others learn from the timeline whether they have missed a failover of the store
 * (node/store/stale_primary.c). */
static void tell_timeline(struct members *m)
{
    if (m->timeline_told == m->self->timeline)
        return;
    m->timeline_told = m->self->timeline;
    node__set_meta(m);
    members__perform(m, "");
}

void members_tick(struct members *m, uint64_t load)
{
    if (m->fx->now.mono_ns >= m->wake_ns) {
        swim_set_load(m->swim, (uint32_t)(load < UINT32_MAX ? load : UINT32_MAX));
        swim_tick(m->swim, m->fx->now.mono_ns, m->sends);
        members__perform(m, "");
        if (m->self->phase < RUNTIME_STOPPING)
            joining__contact_listed(m);
    }
    if (m->self->phase == RUNTIME_STARTING)
        joining__try(m);
    joining__tell(m);
    trust__tick(m);
    tell_timeline(m);
    members__report(m);
}

uint64_t members_next_ns(const struct members *m)
{
    if (!members_is_on(m))
        return UINT64_MAX;
    if (m->ring_stale || m->ring_building)
        return m->fx->now.mono_ns;
    uint64_t trust = trust__next_ns(m), next = trust < m->wake_ns ? trust : m->wake_ns;
    uint64_t late = m->opened_ns + JOIN_WAIT_MS * NS_PER_MS;
    return !m->joined && late < next && late > m->fx->now.mono_ns ? late : next;
}

/* ---- what other parts may ask ---- */

uint32_t members_live(const struct members *m)
{
    return members_is_on(m) ? swim_live(m->swim) : 1;
}

uint64_t members_hash(const struct members *m)
{
    return members_is_on(m) ? swim_hash(m->swim) : 0;
}

bool members_info(const struct members *m, uint32_t node, struct swim_info *info)
{
    const struct node_info *n = members_node(m, node);
    return members_is_on(m) && n != NULL && n->member != SWIM_NOBODY &&
           swim_info(m->swim, n->member, info);
}

bool members_has_heir(const struct members *m)
{
    for (uint32_t i = 0; members_is_on(m) && i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i != m->me && n->state == GOSSIP_ACTIVE && n->peer[0] != '\0')
            return true;
    }
    return false;
}

bool members_know_later_timeline(const struct members *m)
{
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        if (i != m->me && node_is_live(m->nodes.all[i]) &&
            m->nodes.all[i]->timeline > m->self->timeline)
            return true;
    }
    return false;
}

/* ---- frames about owners ---- */

swim_id members_read_owners(struct members *m, struct troupe_bytes bytes,
                            struct troupe_bytes *owners)
{
    struct gossip_frame frame;
    const char *why;
    if (!members_is_on(m) || gossip_decode(bytes, &frame, m->records, &why) != 0 ||
        frame.type != GOSSIP_OWNERS || memcmp(frame.uid, m->uid, sizeof m->uid) != 0)
        return SWIM_NOBODY;
    *owners = frame.owners;
    swim_id from = swim_find(m->swim, frame.from);
    return from == swim_self(m->swim) ? SWIM_NOBODY : from;
}

void members_note_malformed(struct members *m)
{
    m->owners_malformed_n++;
}

void members_send_owners(struct members *m, swim_id to, struct troupe_bytes owners, bool reply)
{
    swim_send_owners(m->swim, m->fx->now.mono_ns, to, owners, reply, m->sends);
    members__perform(m, "");
}

void members_set_owners_hash(struct members *m, uint64_t hash)
{
    swim_set_owners_hash(m->swim, hash);
}

swim_id members_take_owners_differ(struct members *m)
{
    return swim_take_owners_differ(m->swim);
}
