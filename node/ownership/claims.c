/* Claims: asking the store for partitions, and its answers (docs/internals/ownership.md). Which
 * ones to ask for is review.c's, and what the store knows of the others map.c's. */
#include "node/ownership/ownership_impl.h"

enum {
    SWEEP_MS = 5000,        /* how often the proposed partitions that seem owned are claimed */
    SWEEP_ALONE_MS = 2000,  /* how often a node without gossip does that */
    CLAIM_DOUBT_MS = 15000, /* a claim of unknown outcome has been executed by then, or never is */
};

static void send_claim(struct ownership_part *st)
{
    size_t limit = st->claim_limit != 0 ? st->claim_limit : CLAIM_PARTITION_IDS_MAX;
    size_t partition_ids_n = ownership_ask(st->ownership, st->claim_partition_ids, limit);
    bool impatient = awaited__pick_overdue(st, st->claim_partition_ids, &partition_ids_n);
    arena_reset(&st->claim.arena);
    st->claim.request.u.claim = (struct store_claim){
        .name = st->self->config.name,
        .generation = st->self->generation,
        .partition_ids = st->claim_partition_ids,
        .partition_ids_n = partition_ids_n,
        .impatient = impatient,
    };
    slot_submit(st->fx, &st->claim, STORE_CLAIM);
}

/* A map that was asked for before does not show the partition as ours. */
void claims_won_one(struct ownership_part *st)
{
    st->recheck_ns = st->fx->now.mono_ns;
}

/* A repeated claim finds the partition already won, and does not show the epoch before. But each
 * change of owner raises the epoch, so none lies between two consecutive epochs. */
bool claims__had_other_owner(const struct ownership_part *st, const struct store_claimed *c)
{
    uint64_t kept = st->ownership->entries[c->partition_id].kept;
    return c->epoch_prev > kept && c->epoch != kept + 1;
}

static void won(struct ownership_part *st, const struct store_claimed *claimed)
{
    uint32_t partition_id = claimed->partition_id;
    /* The partition was ours already: a node has moved it to us, and could not tell us so. What
     * that node has sent is right. */
    bool found = claimed->epoch == claimed->epoch_prev &&
                 st->ownership->entries[partition_id].orphan == ORPHAN_SURE;
    if (!found && claims__had_other_owner(st, claimed)) {
        partition_drop(st->entities, partition_id, false); /* somebody else may have written */
        entities_warm(st->entities, partition_id);
    }
    st->epoch_top = claimed->epoch > st->epoch_top ? claimed->epoch : st->epoch_top;
    claims_won_one(st);
    review__confirm(st, partition_id, st->claim.sent_ns);
    ownership_win(st->ownership, partition_id, claimed->epoch);
    owner_gossip_tell(st, partition_id);
    partition_resume(st->entities, partition_id);
}

/* Learns the partition's owner from the claim's answer, or from the map if `owner` is NULL. */
static void missed(struct ownership_part *st, uint32_t partition_id,
                   const struct store_missed *owner)
{
    partition_drop(st->entities, partition_id, false);
    ownership_miss(st->ownership, partition_id);
    ownership_forget(st->ownership, partition_id);
    if (owner != NULL && map__learn_missed(st, owner, st->claim.sent_ns))
        return;
    st->want_map |= members_is_on(st->members) ||
                    members_node(st->members, st->ownership->entries[partition_id].node) == NULL;
}

/* Nobody has had the partition since this node's earlier run, if that was its owner: what is in
 * memory of it may stay right. What a giver has sent is void, as that transfer has not happened. */
static void put_off(struct ownership_part *st, const struct store_awaited *awaited)
{
    const struct ownership_entry *e = &st->ownership->entries[awaited->partition_id];
    if (!awaited__note(st, awaited) || e->orphan != ORPHAN_NONE)
        missed(st, awaited->partition_id, NULL);
    else
        ownership_miss(st->ownership, awaited->partition_id);
}

static void claim_applied(struct ownership_part *st)
{
    const struct store_claim *claim = &st->claim.request.u.claim;
    size_t at = 0, waits = 0, misses = 0;
    awaited__tell_losses(st, claim);
    for (size_t i = 0; i < claim->partition_ids_n; i++) {
        uint32_t partition_id = claim->partition_ids[i];
        if (waits < claim->awaited_n && claim->awaited[waits].partition_id == partition_id) {
            put_off(st, &claim->awaited[waits++]);
            continue;
        }
        awaited__end(st, partition_id);
        if (at < claim->claimed_n && claim->claimed[at].partition_id == partition_id)
            won(st, &claim->claimed[at++]);
        else if (misses < claim->missed_n && claim->missed[misses].partition_id == partition_id)
            missed(st, partition_id, &claim->missed[misses++]);
        else
            missed(st, partition_id, NULL);
    }
    INVARIANT(at == claim->claimed_n && waits == claim->awaited_n);
    if (at == 0 && waits == 0)
        pace__count(st, &st->vain_claims_ns);
}

/* If the answer was true, the next claim finds us as the owner, by an epoch that nobody else has
 * had: what we have in memory is right then. If it has become untrue, the next claim gets a higher
 * epoch, as anybody else's would. */
void claims__hear(struct ownership_part *st)
{
    const struct store_claim *claim = &st->claim.request.u.claim;
    for (size_t i = 0; i < claim->claimed_n; i++) {
        const struct store_claimed *c = &claim->claimed[i];
        struct ownership_entry *e = &st->ownership->entries[c->partition_id];
        if (e->kept != 0 && !claims__had_other_owner(st, c))
            e->kept = c->epoch;
    }
}

/* A locked row fails a whole claim. So the next claim has the first half of its partitions, until
 * the blocked one fails alone and is passed. */
static void narrow(struct ownership_part *st, const struct store_claim *failed)
{
    st->claim_limit = (failed->partition_ids_n + 1) / 2;
    ownership_ask_from(st->ownership,
                       failed->partition_ids[0] + (failed->partition_ids_n == 1 ? 1u : 0u));
}

/* Doubles the limit after a success, so that claims are soon large again after an outage. The first
 * success does not count: the other half of the failed claim comes next. */
static void widen(struct ownership_part *st)
{
    if (st->claim.failures == 0)
        st->claim_limit *= 2;
    if (st->claim_limit >= CLAIM_PARTITION_IDS_MAX || st->ownership->in[OWNERSHIP_WANTED] == 0)
        st->claim_limit = 0;
}

void claims__done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    const struct store_request *request = &slot->request;
    /* What was won before a failover of the store may be lost. */
    bool stale = st->self->timeline_ns != 0 && slot->sent_ns <= st->self->timeline_ns;
    if (request->error == 0 && st->lease->held && !stale) {
        widen(st);
        slot_worked(slot);
        claim_applied(st);
        calls_retry_now(st->calls);
        return;
    }
    if (request->error == 0 && stale)
        claims__hear(st);
    if (request->error == 0 || request->error == TROUPE_EOUTCOME)
        UPCALL(st->fx->upcalls, claim_unsure);
    for (size_t i = 0; i < request->u.claim.partition_ids_n; i++)
        ownership_retry(st->ownership, request->u.claim.partition_ids[i]);
    if (request->error != 0 && request->error != TROUPE_EFENCED)
        narrow(st, &request->u.claim);
    if (kinds_lacks(st->kinds)) /* the node may have learned that during the claim */
        claims_kinds_changed(st);
    awaited__begin_anew(st);
    st->want_map |=
        members_is_on(st->members); /* the claim may have been executed, or may be yet */
    if (request->error == TROUPE_EOUTCOME && members_is_on(st->members))
        st->claim_doubt_ns = st->fx->now.mono_ns + CLAIM_DOUBT_MS * NS_PER_MS;
    slot_failed(st->fx, slot);
    if (request->error == TROUPE_EFENCED && st->lease->held)
        UPCALL(st->fx->upcalls, evicted);
}

bool claims_are_out(const struct ownership_part *st)
{
    return st->claim.out;
}

bool claims_are_in_doubt(const struct ownership_part *st)
{
    return st->claim_doubt_ns != UINT64_MAX;
}

bool claims_are_settled(const struct ownership_part *st)
{
    const struct members *m = st->members;
    if (members_is_on(m) && (!m->joined || !members_ring_is_settled(m)))
        return false;
    /* Without gossip, only the map tells who owns the partitions that a claim has missed. */
    bool known = members_is_on(m) ? m->others == 0 || m->map_known : !st->want_map;
    return st->claims_begun && known && !st->claim.out && st->ownership->in[OWNERSHIP_WANTED] == 0;
}

/* The sweep finds the proposed partitions that are free without this node knowing it. Other claims
 * neither block nor postpone it: one of them may be retried for hours. */
static bool sweeps(const struct ownership_part *st)
{
    return st->claims_begun && st->self->phase != RUNTIME_STARTING &&
           ownership_held(st->ownership) < st->self->config.partitions;
}

void claims__schedule_sweep(struct ownership_part *st)
{
    st->sweep_ns =
        st->fx->now.mono_ns + (members_is_on(st->members) ? SWEEP_MS : SWEEP_ALONE_MS) * NS_PER_MS;
}

/* With company, only when it is known who has what: else we would ask for everything. After a
 * failover of the store, only when it is known what it has lost. And only when it is known which
 * kinds are open: a node that lacks one takes nothing. */
static bool may_claim(const struct ownership_part *st)
{
    const struct members *m = st->members;
    bool known = !members_is_on(m) || m->others == 0 || m->map_known;
    return st->claims_begun && known && kinds_are_known(st->kinds) && !st->failed_over &&
           st->ownership->in[OWNERSHIP_WANTED] > 0;
}

void claims_tick(struct ownership_part *st)
{
    const struct members *m = st->members;
    if (sweeps(st) && st->fx->now.mono_ns >= st->sweep_ns) {
        review__sweep(st);
        claims__schedule_sweep(st);
    }
    awaited__tick(st);
    if (members_is_on(m) && m->others > 0 && !m->map_known)
        st->want_map = true;
    if (st->fx->now.mono_ns >= st->claim_doubt_ns) {
        st->claim_doubt_ns = UINT64_MAX;
        st->want_map = true;
    }
    if (may_claim(st) && slot_is_free(st->fx, &st->claim) &&
        st->fx->now.mono_ns >= pace__next_ns(st->vain_claims_ns))
        send_claim(st);
    claims_tick_map(st, map__is_wanted(st));
}

void claims_stop(struct ownership_part *st)
{
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        if (st->ownership->entries[partition_id].orphan == ORPHAN_NONE)
            ownership_unwant(st->ownership, partition_id);
    }
}

/* A node that stops asks only for what may have been given to it. */
static bool may_ask_for_orphans(const struct ownership_part *st)
{
    return st->ownership->orphans && st->lease->held && st->ownership->in[OWNERSHIP_WANTED] > 0;
}

/* A failed claim, the map or a giver may have made other partitions wanted since the stop began. */
void claims_tick_orphans(struct ownership_part *st)
{
    if (!may_ask_for_orphans(st) || !slot_is_free(st->fx, &st->claim))
        return;
    claims_stop(st);
    if (may_ask_for_orphans(st))
        send_claim(st);
}

uint64_t claims_next_orphans_ns(const struct ownership_part *st)
{
    return slot_next_ns(st->fx, &st->claim, may_ask_for_orphans(st));
}

static uint64_t next_claim_ns(const struct ownership_part *st)
{
    uint64_t next = slot_next_ns(st->fx, &st->claim, may_claim(st));
    uint64_t pause = pace__next_ns(st->vain_claims_ns);
    return next > pause ? next : pause;
}

uint64_t claims_next_ns(const struct ownership_part *st)
{
    uint64_t times[] = {
        next_claim_ns(st),
        claims_next_map_ns(st, map__is_wanted(st)),
        sweeps(st) ? st->sweep_ns : UINT64_MAX,
        st->claim_doubt_ns,
        st->awaited_again_ns,
    };
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        next = times[i] < next ? times[i] : next;
    return next;
}
