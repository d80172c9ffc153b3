/* Nodes that have lost their lease are evicted, so that their partitions are free
 * (docs/internals/ownership.md). Membership does not decide that: it is quick but can err. A node
 * is evicted when the store's clock says that its lease is over, and its row was seen unchanged for
 * a whole TTL on our own clock, while the store was within reach. The observation is under way
 * before it is needed: each node has neighbors that read its row with every renewal (renew.c). A
 * row that a renewal omits has not been seen, so its observation begins anew.
 *
 * A node that cannot reach the store may go on serving while every node that it knew of by its last
 * renewal has promised not to evict it. We are one of those if it registered after us, or has
 * renewed since (twice), which shows in its row; of one that has not, we know nothing, and wait for
 * as long as it may serve without the store. That, too, stands in its row: nodes need not have the
 * same settings.
 *
 * Better than to count its renewals is its own word: with each it says back up to which node it has
 * been told of the others (store_renew.seen). If it knew our name when it renewed for the last
 * time, it needs our promise; we give none while we reach the store, an earlier run of our name is
 * known not to live any more (else we would not have kept its number), and what that one promised
 * is over after a TTL. So when a whole cluster has died and any of its names is back, the others
 * are evicted after a TTL of silence (docs/internals/ownership.md).
 *
 * None of that is needed for a run that is known to have ended (struct store_node.fate). A proof
 * can be wrong where machines are copies of each other: it counts only of a run that is silent for
 * longer than a node goes without renewing, and no more once it has renewed. */
#include <stdio.h>

#include "node/membership/links.h"
#include "node/ownership/ownership_impl.h"

/* Renewals of a node after which it is taken to know us. More than one, for the answer to the last
 * one before an outage may be lost. */
enum { RENEWS = 2 };

/* A proof that a run has ended is believed after so long without a renewal. Longer than a node goes
 * between two of them. */
enum { QUIET_MS = 1500 };

/* A run that has certainly ended is evicted at the second look: its guardian or its next run is
 * first to write down how it has died, and in whose callback (docs/operations/troubleshooting.md),
 * which takes a tenth of a second. Who evicted it before that would start the entity that ended it.
 */
enum { BURIED_MS = 500 };

uint64_t failover_quiet_ms(const struct ownership_part *st)
{
    uint64_t renew_ms = st->self->config.lease_renew_ms + st->self->config.lease_renew_ms / 2;
    return renew_ms > QUIET_MS ? renew_ms : QUIET_MS;
}

/* A row is overdue when a renewal is this late. Proofs are judged from the same age on. */
enum { OVERDUE_MS = 200 };

uint32_t failover__overdue_ms(const struct ownership_part *st)
{
    return st->self->config.lease_renew_ms + OVERDUE_MS;
}

/* ---- watching ---- */

/* The node's row is not active any more: the node can own nothing. */
static void mark_gone(struct ownership_part *st, uint32_t node)
{
    struct node_info *n = members_node(st->members, node);
    if (node_is_in_ring(n))
        members_outdate_ring(st->members);
    review__doubt_owners(st);
    n->row_active = false;
    n->gone_generation = n->row_generation;
    members_note_gone(st->members, node);
}

/* If a run renews although its proof says that it has ended, the proof is never believed again. */
static void judge_proof(const struct ownership_part *st, struct node_info *n,
                        const struct store_node *row, bool other, bool moved)
{
    n->row_misjudged = !other && (n->row_misjudged || (moved && n->row_fate == STORE_FATE_GONE));
    n->row_fate = n->row_misjudged && row->fate == STORE_FATE_GONE ? STORE_FATE_UNKNOWN : row->fate;
    if (n->row_fate != STORE_FATE_BURIED || other)
        n->row_buried_ns = 0;
    if (n->row_fate != STORE_FATE_BURIED || n->row_buried_ns != 0)
        return;
    n->row_buried_ns = st->fx->now.mono_ns;
    /* Only a few nodes read this row. Their second look comes early, and gossip alerts the rest. */
    lease_company(st->lease, st->fx->now.mono_ns);
    members_evidence(st->members, row->gossip);
}

static void note_omitted(struct ownership_part *st, struct node_info *n)
{
    n->row_listed = true;
    n->row_since_ns = n->row_quiet_ns = st->fx->now.mono_ns;
    n->row_expires_ns = st->fx->now.mono_ns + n->row_ttl_ms * NS_PER_MS;
    n->row_expired = n->row_overdue = false;
    links_note_omitted(st->members, n);
}

/* Renews more often around the end of another node's lease. The eviction then comes without delay,
 * and this node learns of it soon. */
static void expect_eviction(struct ownership_part *st, const struct node_info *n)
{
    uint64_t now_ns = st->fx->now.mono_ns, renew_ns = st->lease->config.renew_ns;
    if (n->row_overdue && n->row_expires_ns <= now_ns + renew_ns &&
        now_ns <= n->row_since_ns + n->row_ttl_ms * NS_PER_MS)
        lease_company(st->lease, now_ns);
}

/* The row of another node, as a renewal has brought it. gap: the store was away since the last
 * look. missed: the last look was so long ago that the node may have renewed, or tried to, in
 * between. */
static void watch_row(struct ownership_part *st, uint32_t at, const struct store_node *row,
                      bool gap, bool missed)
{
    struct node_info *n = members_node(st->members, at);
    bool other = !n->row_active || n->row_generation != row->generation;
    bool moved = other || n->row_seq != row->renew_seq;
    uint64_t renews = row->renew_seq > n->row_seq ? row->renew_seq - n->row_seq : 0;
    if (other) {
        UPCALL(st->fx->upcalls, run_gone, at, row->generation);
        lease_company(st->lease, st->fx->now.mono_ns);
        /* The run is new. It has no promises before its first renewal, which tells it of this node.
         */
        n->row_later = !st->rows_first && row->generation > n->row_generation;
    }
    renews = other || !n->row_counted ? 0 : renews + n->row_renews;
    n->row_renews = (uint8_t)(renews < RENEWS ? renews : RENEWS);
    n->row_counted = true;
    if (moved || gap)
        n->row_since_ns = st->fx->now.mono_ns;
    if (moved || missed)
        n->row_quiet_ns = st->fx->now.mono_ns;
    /* The run that has sent batches does not exist: the store has gone back, or somebody lies. */
    if (row->generation < n->taken_generation && st->renew.sent_ns > n->taken_ns)
        n->taken_generation = n->taken_number = 0;
    judge_proof(st, n, row, other, moved);
    n->row_active = n->row_listed = true;
    n->row_expired = row->expired;
    n->row_overdue =
        row->expired || row->age_ms > failover__overdue_ms(st) || (n->row_overdue && !moved);
    n->row_expires_ns = st->fx->now.mono_ns;
    if (!row->expired && row->age_ms < row->ttl_ms)
        n->row_expires_ns += (row->ttl_ms - row->age_ms) * NS_PER_MS;
    n->row_generation = row->generation;
    if (n->gone_generation >= row->generation) { /* the store has gone back to an older copy */
        n->gone_generation = 0;
        members_outdate_ring(st->members);
    }
    n->row_seq = row->renew_seq;
    n->row_seen = row->seen;
    n->row_ttl_ms = row->ttl_ms;
    n->row_outage_ms = row->outage_ms;
    members_note_row(st->members, at, row, other);
    expect_eviction(st, n);
}

void failover__rows(struct ownership_part *st, const struct store_node *others, size_t others_n,
                    uint64_t joins)
{
    struct members *m = st->members;
    /* The store was away in between: the others could not renew either. */
    bool gap = st->fx->now.mono_ns - st->rows_ns > st->self->config.lease_ttl_ms * NS_PER_MS / 2;
    bool missed = st->fx->now.mono_ns - st->rows_ns > failover_quiet_ms(st) * NS_PER_MS;
    st->rows_ns = st->fx->now.mono_ns;
    st->rows_first |= gap;
    for (uint32_t i = 0; i < m->nodes.n; i++)
        m->nodes.all[i]->row_listed = false;
    uint64_t joins_seen = 0;
    for (size_t i = 0; i < others_n; i++) {
        const struct store_node *row = &others[i];
        uint32_t at = nodes_take(m, troupe_bytes_of(row->name));
        struct node_info *n = members_node(m, at);
        if (n == NULL) /* no room in the table: another node has to evict it */
            continue;
        joins_seen += !n->row_active;
        if (n->row_active && n->row_generation != row->generation)
            review__doubt_owners(st);
        if (!row->omitted || !n->row_active)
            watch_row(st, at, row, gap, missed);
        if (row->omitted)
            note_omitted(st, n);
    }
    if (joins_seen < joins) /* a run has come and gone between two renewals */
        review__doubt_owners(st);
    st->rows_first = false;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        struct node_info *n = m->nodes.all[i];
        if (!n->row_active || n->row_listed)
            continue;
        mark_gone(st, i);
        UPCALL(st->fx->upcalls, member_gone, i);
    }
    waits__rows_seen(st);
}

void failover__registered(struct ownership_part *st)
{
    struct members *m = st->members;
    st->rows_first = true;
    for (uint32_t i = 0; members_is_on(m) && i < m->nodes.n; i++) {
        m->nodes.all[i]->row_counted = false;
        m->nodes.all[i]->row_renews = 0;
        m->nodes.all[i]->row_later = false;
        m->nodes.all[i]->row_since_ns = m->nodes.all[i]->row_quiet_ns = st->fx->now.mono_ns;
    }
}

/* ---- evicting ---- */

uint64_t failover_seen_for_ns(const struct ownership_part *st, uint64_t since_ns)
{
    return st->rows_ns > since_ns ? st->rows_ns - since_ns : 0;
}

bool failover_is_gone(const struct ownership_part *st, const struct node_info *n)
{
    uint64_t quiet_ns = failover_quiet_ms(st) * NS_PER_MS;
    return n->row_active && (n->row_fate == STORE_FATE_BURIED ||
                             (n->row_fate == STORE_FATE_GONE &&
                              failover_seen_for_ns(st, n->row_quiet_ns) >= quiet_ns));
}

/* How long the node must be seen silent before it is evicted. */
static uint64_t wait_ms(const struct ownership_part *st, const struct node_info *n)
{
    uint64_t outage_ms = n->row_outage_ms;
    bool told = st->joined != 0 && n->row_seen >= st->joined;
    bool knows_us = n->row_later || n->row_renews >= RENEWS || told;
    return !knows_us && outage_ms > n->row_ttl_ms ? outage_ms : n->row_ttl_ms;
}

static bool is_silent(const struct ownership_part *st, const struct node_info *n)
{
    uint64_t silent_ns = failover_seen_for_ns(st, n->row_since_ns);
    return n->row_active && n->row_expired && silent_ns >= wait_ms(st, n) * NS_PER_MS &&
           st->fx->now.mono_ns >= n->promised_until_ns;
}

uint64_t failover__until_ns(const struct ownership_part *st, const struct node_info *n)
{
    uint64_t until_ns = n->row_since_ns + wait_ms(st, n) * NS_PER_MS;
    until_ns = n->promised_until_ns > until_ns ? n->promised_until_ns : until_ns;
    return n->row_expires_ns > until_ns ? n->row_expires_ns : until_ns;
}

/* Nobody has told how it died, and nobody will. */
static bool is_left_behind(const struct ownership_part *st, const struct node_info *n)
{
    return failover_is_gone(st, n) &&
           (n->row_fate != STORE_FATE_BURIED ||
            failover_seen_for_ns(st, n->row_buried_ns) >= BURIED_MS * NS_PER_MS);
}

static uint32_t candidate(const struct ownership_part *st)
{
    const struct members *m = st->members;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i != m->me && (is_left_behind(st, n) || is_silent(st, n)))
            return i;
    }
    return NODE_NONE;
}

static void send_evict(struct ownership_part *st, uint32_t node)
{
    const struct node_info *n = members_node(st->members, node);
    st->evict_node = node;
    st->evict.request.u.evict = (struct store_evict){
        .name = st->self->config.name,
        .generation = st->self->generation,
        .target = n->name,
        .target_generation = n->row_generation,
        .target_renew_seq = n->row_seq,
        .why = failover_is_gone(st, n) ? STORE_EVICT_GONE : STORE_EVICT_SILENT,
    };
    arena_reset(&st->evict.arena);
    slot_submit(st->fx, &st->evict, STORE_EVICT);
}

void failover_tick(struct ownership_part *st)
{
    bool may_evict = st->self->phase == RUNTIME_SERVING || st->members->isolated;
    if (!may_evict || !st->rows_fresh || !slot_is_free(st->fx, &st->evict))
        return;
    st->rows_fresh = false; /* once for each look at the rows */
    uint32_t node = candidate(st);
    if (node != NODE_NONE)
        send_evict(st, node);
}

void failover__done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    const struct store_request *request = &slot->request;
    struct node_info *n = members_node(st->members, st->evict_node);
    if (request->error != 0) {
        slot_failed(st->fx, slot);
        bool ours =
            request->u.evict.generation == st->self->generation; /* not that of a run before */
        if (request->error == TROUPE_EFENCED && st->lease->held && ours)
            UPCALL(st->fx->upcalls, evicted);
        return;
    }
    slot_worked(slot);
    st->rows_fresh = true; /* another node may be due */
    /* The node has renewed its lease after all, or is another run by now: the next look tells. */
    if (!request->u.evict.evicted || n->row_generation != request->u.evict.target_generation) {
        n->row_since_ns = n->row_quiet_ns = st->fx->now.mono_ns;
        n->row_fate = STORE_FATE_UNKNOWN;
        n->row_expired = false;
        return;
    }
    char ttl[LOG_NUMBER_BYTES];
    log_add(st->fx, RUNTIME_WARN,
            request->u.evict.why == STORE_EVICT_GONE ? "evicted a node: its process has exited"
                                                     : "evicted a node: its lease expired",
            "node", n->name, "address", n->address, "ttl_ms", log_number(ttl, n->row_ttl_ms), NULL);
    failover_given_up(st, st->evict_node, n->row_generation);
}

void failover_given_up(struct ownership_part *st, uint32_t node, uint64_t generation)
{
    struct node_info *n = members_node(st->members, node);
    if (n == NULL || !n->row_active || n->row_generation != generation)
        return;
    mark_gone(st, node);
    UPCALL(st->fx->upcalls, member_gone, node);
}
