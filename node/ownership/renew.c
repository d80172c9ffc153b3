/* The lease, once it is granted: renewed each second, and given back at the end
 * (docs/internals/ownership.md). A renewal brings the rows of the other nodes, too. */
#include "node/ownership/ownership_impl.h"

enum { LEAVE_ATTEMPTS_MAX = 3 };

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
    };
    slot_submit(st->fx, &st->renew, STORE_RENEW);
}

void renew__done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    const struct store_request *request = &slot->request;
    if (!st->lease->held) /* another answer has told meanwhile that the lease is lost */
        return;
    if (request->error == TROUPE_EFENCED) {
        UPCALL(st->fx->upcalls, evicted);
    } else if (request->u.renew.replaced && st->self->phase != RUNTIME_STOPPING) {
        UPCALL(st->fx->upcalls, failed, TROUPE_EVERSION, request->errmsg);
    } else if (request->error != 0) {
        lease_failed(st->lease, st->fx->now.mono_ns);
    } else if (lease_renewed(st->lease, st->fx->now.mono_ns, st->fx->now.wall_ms,
                             (uint32_t)request->u.renew.others_n)) {
        kinds_renewed(st->kinds, &request->u.renew);
        members_told_others(st->members, request->u.renew.others_n);
        members_note_renewed(st->members, request->u.renew.renew_seq);
        failover__rows(st, request->u.renew.others, request->u.renew.others_n);
        members_settle_doubts(st->members, st->renew.sent_ns);
        members_contact_listed(st->members);
        st->joins_seen = request->u.renew.joins;
        st->rows_fresh = true;
        bool serves = st->self->phase == RUNTIME_SERVING || st->self->phase == RUNTIME_STOPPING;
        if (!serves && stale_primary_allows(st->view, members_know_later_timeline(st->members)) &&
            st->self->phase == RUNTIME_SUSPENDED && !st->recheck) {
            st->recheck = true;
            st->confirmed_ns = st->fx->now.mono_ns;
        }
    }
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
