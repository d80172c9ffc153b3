/* Registering: the node takes its name's row in the store, and with it a generation and a lease. If
 * another run has the name, that one is watched until it is known, or certain by any clock, not to
 * serve any more (docs/internals/ownership.md). */
#include <inttypes.h>
#include <stdio.h>

#include "node/effects/lineage.h"
#include "node/ownership/ownership_impl.h"

enum {
    HOLDER_POLL_MS = 500, /* how often a name that is taken is tried again */
    HOLDER_GAP_MS = 1500, /* so long without an answer: two tries in a row have failed */
    HOLDER_MOVES_MAX = 2, /* so many renewals prove that the holder lives */
};

static bool may_register(const struct ownership_part *st)
{
    return !st->lease->held && !st->renew.out && !st->claim.out && !st->kinds->awaits_verdict;
}

void register_tick(struct ownership_part *st)
{
    if (!may_register(st) || !slot_is_free(st->fx, &st->reg))
        return;
    arena_reset(&st->reg.arena);
    const char *about = members_about(st->members, &st->reg.arena);
    st->reg.request.u.reg = (struct store_register){
        .name = st->self->config.name,
        .incarnation = st->self->config.incarnation ^ (uint64_t)st->other_incarnation << 62,
        .addr = st->self->config.address,
        .gossip = st->self->config.gossip_address,
        .proof = about == NULL ? st->self->config.proof : about,
        .ttl_ms = st->self->config.lease_ttl_ms,
        .outage_ms = st->lease->config.outage_fence ? 0 : st->self->config.outage_grace_ms,
        .draining = st->self->drain_asked,
        .supersede = st->supersede,
        .former_gone = st->former_gone,
        .rejoins = st->self->cluster_uid[0] != '\0',
        .supersede_generation = st->holder.generation,
        .supersede_renew_seq = st->holder.seq,
    };
    lease_ask(st->lease, st->fx->now.mono_ns, st->fx->now.wall_ms);
    slot_submit(st->fx, &st->reg, STORE_REGISTER);
}

/* How long the holder must be seen not to renew. Its lease is over after its TTL, but it may go on
 * serving on promises of nodes that do not know this run (promise.c), for as long as its row says.
 * Nodes that reach the store may evict the holder sooner, and then the name is free. */
static uint64_t holder_wait_ms(const struct store_node *holder)
{
    return holder->ttl_ms > holder->outage_ms ? holder->ttl_ms : holder->outage_ms;
}

/* Whether the holder is known to have ended. Proofs can be wrong where machines are copies of each
 * other, and two runs that believe them would take the name from each other for ever. So a proof
 * counts only if the holder has not renewed for longer than a node goes between two renewals: while
 * this run watched, or by the store's clock. That clock may have been set, so a renewal that was
 * seen counts more. */
static bool is_known_gone(const struct ownership_part *st, const struct store_register *reg)
{
    const struct store_node *holder = &reg->holder;
    uint64_t seen_ms = (st->fx->now.mono_ns - st->holder.seen_ns) / NS_PER_MS;
    if (holder->generation == st->holder.given_up && seen_ms >= failover_quiet_ms(st))
        return true;
    switch (reg->holder.fate) {
    case STORE_FATE_BURIED:
        return true;
    case STORE_FATE_GONE:
        return (holder->age_ms >= st->self->config.lease_ttl_ms && st->holder.moves == 0) ||
               seen_ms >= failover_quiet_ms(st);
    case STORE_FATE_UNKNOWN:
        break;
    }
    return false;
}

/* Nobody knows whether the holder lives, but it may not serve any more. */
static bool is_silent(const struct ownership_part *st, const struct store_node *holder)
{
    uint64_t seen_ms = (st->fx->now.mono_ns - st->holder.seen_ns) / NS_PER_MS;
    return holder->expired && seen_ms >= holder_wait_ms(holder);
}

/* The name is taken. By a run that is provably gone: take over. By one that renews: give up.
 * Otherwise watch it until it cannot be serving by any clock (docs/internals/ownership.md). */
static void watch_holder(struct ownership_part *st, const struct store_register *reg)
{
    const struct store_node *holder = &reg->holder;
    uint64_t now = st->fx->now.mono_ns;
    bool same_run = holder->generation == st->holder.generation;
    bool moved = !same_run || holder->renew_seq != st->holder.seq;
    if (moved) {
        bool renewed = same_run && holder->renew_seq > st->holder.seq; /* a failover lowers it */
        st->holder.moves = renewed ? st->holder.moves + 1 : 0;
        st->holder.generation = holder->generation;
        st->holder.seq = holder->renew_seq;
        st->holder.seen_ns = now;
    }
    if (st->holder.moves >= HOLDER_MOVES_MAX) {
        char text[STORE_ERRMSG_BYTES + 128];
        snprintf(text, sizeof text,
                 "the name '%s' is taken: a node of that name is running at %s (generation %" PRIu64
                 "). Use another --name, or stop that node",
                 st->self->config.name, holder->addr, holder->generation);
        UPCALL(st->fx->upcalls, failed, TROUPE_EBUSY, text);
        return;
    }
    /* While this run could not reach the store, the holder may not have reached it either, and may
     * serve on promises (promise.c). So only silence that was watched without a gap counts
     * (docs/internals/ownership.md). */
    if (now - st->holder.heard_ns > HOLDER_GAP_MS * NS_PER_MS)
        st->holder.seen_ns = now;
    st->holder.heard_ns = now;
    st->former_gone = is_known_gone(st, reg);
    st->supersede = st->former_gone || is_silent(st, holder);
    if (moved)
        st->holder.until_ns = 0;
    if (holder->fate == STORE_FATE_UNKNOWN)
        waits__holder_seen(st, holder, st->holder.seen_ns + holder_wait_ms(holder) * NS_PER_MS);
    st->reg.retry_ns = st->supersede ? 0 : now + HOLDER_POLL_MS * NS_PER_MS;
}

/* Ends the node, as its memory belongs to the cluster that was there before: nothing of it is
 * served or saved here. */
static void fail_replaced(struct ownership_part *st, const char *uid)
{
    char text[STORE_ERRMSG_BYTES + 128];
    snprintf(
        text, sizeof text,
        "the store has been replaced: cluster '%s' was %s when this node joined it, and is %s now. "
        "Restore the original database and restart the nodes, or restart them to use the new one",
        st->self->config.cluster, st->self->cluster_uid, uid);
    UPCALL(st->fx->upcalls, failed, TROUPE_EVERSION, text);
}

/* A name that is mistyped, or another directory, looks like a cluster without any entities. */
static void tell_made(const struct ownership_part *st, const struct store_register *reg)
{
    log_add(st->fx, RUNTIME_WARN, "made a new cluster: there was none of this name in the store",
            "cluster", st->self->config.cluster, "store", st->self->config.store_url,
            "other_clusters", reg->others[0] == '\0' ? "none" : reg->others, "do",
            "if the cluster should already exist: stop this node, correct cluster or store, and "
            "run troupe-node drop-cluster; set create = never to prevent this",
            NULL);
}

/* A failover can bring back a row of this process that was evicted. Other nodes keep the later
 * generation that they have heard of, and their requests name it. So the node supersedes that row
 * as another incarnation; once, as a restored store may have no higher generation to give. Returns
 * whether it does. */
static bool refuse_earlier_run(struct ownership_part *st, const struct store_register *reg)
{
    st->refused_run = !st->refused_run && reg->generation < st->self->generation;
    if (!st->refused_run)
        return false;
    st->other_incarnation = !st->other_incarnation;
    st->holder.given_up = reg->generation;
    return true;
}

static void registered(struct ownership_part *st)
{
    const struct store_register *reg = &st->reg.request.u.reg;
    char generation[LOG_NUMBER_BYTES];
    if (st->self->cluster_uid[0] != '\0' && strcmp(st->self->cluster_uid, reg->cluster_uid) != 0) {
        fail_replaced(st, reg->cluster_uid);
        return;
    }
    if (refuse_earlier_run(st, reg))
        return;
    st->self->generation = reg->generation;
    st->joined = reg->joined;
    st->joins_seen = 0;
    roster_close(&st->roster);
    memcpy(st->self->cluster_uid, reg->cluster_uid, sizeof st->self->cluster_uid);
    if (st->self->config.lineage != NULL)
        memcpy(st->self->config.lineage->cluster_uid, reg->cluster_uid, sizeof reg->cluster_uid);
    st->supersede = false;
    st->holder.moves = 0;
    st->holder.until_ns = 0;
    st->gossip_hash_told = 0; /* membership begins anew without the hash */
    lease_grant(st->lease, st->fx->now.mono_ns, st->fx->now.wall_ms);
    if (members_begin(st->members) != 0) {
        UPCALL(st->fx->upcalls, failed, TROUPE_ENOMEM, "out of memory for the member table");
        return;
    }
    failover__registered(st);
    kinds_registered(st->kinds);
    if (members_is_on(st->members))
        lease_company(st->lease, st->fx->now.mono_ns);
    /* A renewal tells who the other nodes are, and which kinds they have. */
    lease_renew_at(st->lease, st->fx->now.mono_ns);
    claims__begin(st);
    log_add(st->fx, RUNTIME_INFO, "registered", "name", st->self->config.name, "generation",
            log_number(generation, st->self->generation), "cluster", st->self->config.cluster,
            "uid", st->self->cluster_uid, NULL);
    if (reg->made)
        tell_made(st, reg);
}

void register__done(void *owner, struct store_slot *slot)
{
    struct ownership_part *st = owner;
    const struct store_request *request = &slot->request;
    st->supersede = false;
    switch (request->error) {
    case 0:
        slot_worked(&st->reg);
        registered(st);
        return;
    case TROUPE_EBUSY:
        if (st->self->phase == RUNTIME_STARTING)
            watch_holder(st, &request->u.reg);
        return;
    case TROUPE_EVERSION:
    case TROUPE_EINVAL:
        if (st->self->phase == RUNTIME_STARTING)
            UPCALL(st->fx->upcalls, failed, request->error, request->errmsg);
        return;
    default:
        slot_failed(st->fx, &st->reg);
    }
}

uint64_t register_next_ns(const struct ownership_part *st)
{
    return slot_next_ns(st->fx, &st->reg, may_register(st));
}
