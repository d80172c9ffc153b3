/* The lease, once it is granted: renewed each second, and given back at the end
 * (docs/internals/ownership.md). A renewal also updates the roster, and reads the rows whose
 * renewals this node must observe. */
#include "node/membership/links.h"
#include "node/ownership/ownership_impl.h"

enum { LEAVE_ATTEMPTS_MAX = 3 };

/* Returns whether the node may have failed, or is at this node's address (shared_address.c). */
static bool is_in_doubt(const struct ownership_part *st, const struct node_info *n)
{
    const struct members *m = st->members;
    if (n->row_overdue || n->row_fate != STORE_FATE_UNKNOWN ||
        st->fx->now.mono_ns < n->watched_until_ns)
        return true;
    return members_is_on(m) && (links_need_row(m, n) || n->suspect || !node_is_live(n) ||
                                strcmp(n->gossip, st->self->config.gossip_address) == 0);
}

/* Names the rows in doubt and the neighbors. Returns false if out of memory. */
static bool name_watched(struct ownership_part *st, struct store_renew *renew)
{
    const struct members *m = st->members;
    struct arena *arena = &st->renew.arena;
    const char **names = arena_calloc(arena, m->nodes.n, sizeof *names);
    if (names == NULL)
        return false;
    size_t n = 0;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        if (i != m->me && m->nodes.all[i]->row_active && is_in_doubt(st, m->nodes.all[i]))
            names[n++] = m->nodes.all[i]->name;
    }
    uint32_t first = nodes_next_active(m, m->me), at = first;
    for (uint32_t i = 0; i < st->self->config.neighbors && at != NODE_NONE; i++) {
        if (!is_in_doubt(st, m->nodes.all[at]))
            names[n++] = m->nodes.all[at]->name;
        at = nodes_next_active(m, at);
        at = at == first ? NODE_NONE : at;
    }
    for (size_t i = 0; i < n; i++) { /* the table may reuse an entry during the request */
        names[i] = (const char *)arena_copy(arena, troupe_bytes_of(names[i])).data;
        if (names[i] == NULL)
            return false;
    }
    renew->watched = names;
    renew->watched_n = n;
    return true;
}

void renew_tick(struct ownership_part *st)
{
    if (!lease_renewal_is_due(st->lease, st->fx->now.mono_ns) || st->renew.out || st->leave.out)
        return;
    uint64_t ttl_ns = lease_send(st->lease, st->fx->now.mono_ns, st->fx->now.wall_ms);
    arena_reset(&st->renew.arena);
    st->renew.request.u.renew = (struct store_renew){
        .name = st->self->config.name,
        .generation = st->self->generation,
        .ttl_ms = (uint32_t)(ttl_ns / NS_PER_MS),
        .kinds = kinds_to_tell(st->kinds),
        .seen = st->joins_seen,
        .ends_outage = st->lease->config.outage_fence,
        .overdue_ms = failover__overdue_ms(st),
    };
    if (name_watched(st, &st->renew.request.u.renew))
        st->renew.request.u.renew.known = st->roster.known;
    slot_submit(st->fx, &st->renew, STORE_RENEW);
}

static void renewed(struct ownership_part *st, const struct store_renew *answer)
{
    uint64_t now_ns = st->fx->now.mono_ns;
    int rc = roster_merge(&st->roster, answer);
    if (rc == TROUPE_ENOMEM) {
        lease_failed(st->lease, now_ns);
        return;
    }
    if (rc != 0) /* the store has gone back, so this node may not know all nodes */
        lease_void(st->lease, now_ns, false);
    struct store_renew whole = *answer;
    whole.others = st->roster.rows;
    whole.others_n = st->roster.rows_n;
    if (!lease_renewed(st->lease, now_ns, st->fx->now.wall_ms, (uint32_t)whole.others_n)) {
        roster_close(&st->roster); /* the changes were not read, so they must come again */
        return;
    }
    kinds_renewed(st->kinds, &whole);
    members_told_others(st->members, whole.others_n);
    members_note_renewed(st->members, whole.renew_seq);
    failover__rows(st, whole.others, whole.others_n, whole.joins - st->joins_seen);
    members_settle_doubts(st->members, st->renew.sent_ns);
    members_contact_listed(st->members);
    st->joins_seen = whole.joins;
    st->rows_fresh = true;
    bool serves = st->self->phase == RUNTIME_SERVING || st->self->phase == RUNTIME_STOPPING;
    if (!serves && stale_primary_allows(st->view, members_know_later_timeline(st->members)) &&
        st->self->phase == RUNTIME_SUSPENDED && !st->recheck) {
        st->recheck = true;
        st->confirmed_ns = now_ns;
    }
}

void renew__done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    const struct store_request *request = &slot->request;
    if (!st->lease->held) /* another answer has told meanwhile that the lease is lost */
        return;
    if (request->error == TROUPE_EFENCED)
        UPCALL(st->fx->upcalls, evicted);
    else if (request->u.renew.replaced && st->self->phase != RUNTIME_STOPPING)
        UPCALL(st->fx->upcalls, failed, TROUPE_EVERSION, request->errmsg);
    else if (request->error != 0)
        lease_failed(st->lease, st->fx->now.mono_ns);
    else
        renewed(st, &request->u.renew);
}

uint64_t renew_next_ns(const struct ownership_part *st)
{
    bool waits = st->lease->held && !st->renew.out && !st->leave.out;
    return waits ? st->lease->next_ns : UINT64_MAX;
}

/* ---- giving it back ---- */

void leave_tick(struct ownership_part *st)
{
    if (!slot_is_free(st->fx, &st->leave))
        return;
    st->leave.request.u.leave =
        (struct store_leave){.name = st->self->config.name, .generation = st->self->generation};
    slot_submit(st->fx, &st->leave, STORE_LEAVE);
}

uint64_t leave_next_ns(const struct ownership_part *st)
{
    return st->leave.failures > 0 ? slot_next_ns(st->fx, &st->leave, true) : UINT64_MAX;
}

bool leave_has_failed(const struct ownership_part *st)
{
    return st->leave.failures >= LEAVE_ATTEMPTS_MAX;
}

void leave__done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    if (slot->request.error == 0)
        lease_lose(st->lease);
    else
        slot_failed(st->fx, slot);
}
