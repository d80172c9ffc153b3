/* A node on the losing side of a network split gives up its partitions through the store
 * (docs/internals/network-cuts.md). So does a node that lacks a kind and cannot hand them off:
 *
 * 1. SAVING: refuses calls, freezes its partitions and saves all changes.
 * 2. LEAVING: ends its lease, which lets other nodes claim the partitions.
 * 3. WAITING: registers as isolated, and claims nothing. Renewals show which nodes are alive.
 * 4. REJOINING: ends that lease too, and then starts like an evicted node. */
#include "node/membership/links.h"
#include "node/runtime/runtime_impl.h"

enum {
    CHECK_MS = 100,
    SAVE_CHECK_MS = 10,
    OUTCALLS_MS = 200,  /* frozen entities wait this long for replies */
    IDLE_MS_MAX = 500,  /* wait for running handlers and incoming handoffs */
    SAVE_MS_MAX = 5000, /* a node that cannot save in this time keeps its partitions */
    SAVE_RETRY_MS = 10000,
    CLAIMED_MS = 1000, /* lets others claim the partitions of a stranded node before it is back */
};

static void leave_done(void *owner, struct store_slot *slot)
{
    struct runtime *rt = owner;
    if (slot->request.error != 0) {
        slot_failed(&rt->fx, slot);
        return;
    }
    slot_worked(slot);
    rt->members.isolated = rt->isolation.phase == ISOLATION_LEAVING;
    rt->isolation.phase = rt->members.isolated ? ISOLATION_WAITING : ISOLATION_NONE;
}

void isolation__init(struct runtime *rt)
{
    slot_init(&rt->isolation.leave, leave_done, rt);
}

static void send_leave(struct runtime *rt)
{
    struct store_slot *slot = &rt->isolation.leave;
    if (!slot_is_free(&rt->fx, slot))
        return;
    slot->request.u.leave =
        (struct store_leave){.name = rt->self.config.name, .generation = rt->self.generation};
    slot_submit(&rt->fx, slot, STORE_LEAVE);
}

/* The node stops owning before it tells the store, whose answer may be lost. */
static void end_lease(struct runtime *rt, enum isolation_phase next)
{
    incoming_forget_all(&rt->handoffs);
    ownership_part_end(&rt->ownership_part);
    life__move(rt, RUNTIME_STARTING);
    rt->isolation.phase = next;
}

static void begin_saving(struct runtime *rt)
{
    log_add(&rt->fx, RUNTIME_ERROR, "cut off from the other nodes: giving up all partitions",
            "name", rt->self.config.name, NULL);
    rt->isolation.phase = ISOLATION_SAVING;
    rt->isolation.begun_ns = rt->fx.now.mono_ns;
    rt->members.isolated = true;
    rt->served = false;
    handoff_abort_all(&rt->handoffs);
    incoming_forget_partial(&rt->handoffs);
    topics_isolate(&rt->topics);
    calls_retry_now(&rt->calls);
}

static void cancel_saving(struct runtime *rt)
{
    rt->isolation.phase = ISOLATION_NONE;
    rt->isolation.retry_ns = rt->fx.now.mono_ns + SAVE_RETRY_MS * NS_PER_MS;
    rt->members.isolated = false;
    /* The recheck thaws the partitions. A suspended node makes one before it resumes. */
    if (rt->self.phase == RUNTIME_SERVING)
        ownership_part_recheck(&rt->ownership_part);
}

/* Freezes and saves all partitions. Returns whether ending the lease would lose nothing. */
static bool save_all(struct runtime *rt)
{
    uint64_t now_ns = rt->fx.now.mono_ns;
    bool overdue = now_ns - rt->isolation.begun_ns >= OUTCALLS_MS * NS_PER_MS;
    bool idle = true;
    for (uint32_t partition_id = 0; partition_id < rt->self.config.partitions; partition_id++) {
        if (ownership_is_owned(&rt->ownership, partition_id))
            ownership_freeze(&rt->ownership, partition_id);
        if (ownership_is_held(&rt->ownership, partition_id))
            idle &= partition_rest(&rt->entities, partition_id, overdue ? now_ns : 0);
    }
    entities_persist_all(&rt->entities);
    if (now_ns - rt->isolation.begun_ns >= IDLE_MS_MAX * NS_PER_MS) {
        incoming_ask_store(&rt->handoffs);
        idle = true;
    }
    return idle && entities_are_persisted(&rt->entities) && !request_has_replies(&rt->calls) &&
           !incoming_has_whole(&rt->handoffs) && !claims_are_out(&rt->ownership_part);
}

static void continue_saving(struct runtime *rt)
{
    if (save_all(rt)) {
        end_lease(rt, ISOLATION_LEAVING);
    } else if (rt->fx.now.mono_ns - rt->isolation.begun_ns >= SAVE_MS_MAX * NS_PER_MS) {
        log_add(&rt->fx, RUNTIME_WARN, "cut off, but keeping the partitions: changes are unsaved",
                "store_error", health_error(&rt->view), NULL);
        cancel_saving(rt);
    }
}

/* An isolated node has an active lease row, so its former partitions do not look free. */
static void claim_from_isolated(struct runtime *rt)
{
    for (uint32_t i = 0; i < rt->members.nodes.n; i++) {
        const struct node_info *n = rt->members.nodes.all[i];
        if (n->row_active && n->row_isolated && ownership_mentions(&rt->ownership, i))
            claims_owner_gone(&rt->ownership_part, i);
    }
}

/* Returns whether the node holds partitions that it cannot serve and cannot hand off. */
static bool is_stranded(const struct runtime *rt)
{
    return kinds_lacks(&rt->kinds) && ownership_held(&rt->ownership) > 0 &&
           links_block_all_handoffs(&rt->members);
}

static bool may_rejoin(const struct runtime *rt)
{
    bool early = rt->fx.now.mono_ns - rt->isolation.begun_ns < CLAIMED_MS * NS_PER_MS;
    return rt->lease.held && !(early && kinds_lacks(&rt->kinds)) && links_may_rejoin(&rt->members);
}

static void check(struct runtime *rt)
{
    struct isolation *is = &rt->isolation;
    if (is->phase == ISOLATION_NONE && rt->self.phase == RUNTIME_SERVING) {
        claim_from_isolated(rt);
        if (!links_should_isolate(&rt->members) && !is_stranded(rt))
            is->retry_ns = 0; /* the delay applies only to the split in which saving failed */
        else if (rt->fx.now.mono_ns >= is->retry_ns && health_takes_writes(&rt->view))
            begin_saving(rt);
    } else if (is->phase == ISOLATION_SAVING) {
        continue_saving(rt);
    } else if (is->phase == ISOLATION_WAITING && may_rejoin(rt)) {
        log_add(&rt->fx, RUNTIME_INFO, "no longer isolated: rejoining the cluster", NULL);
        end_lease(rt, ISOLATION_REJOINING);
    }
    is->check_ns =
        rt->fx.now.mono_ns + (is->phase == ISOLATION_SAVING ? SAVE_CHECK_MS : CHECK_MS) * NS_PER_MS;
}

void isolation__check(struct runtime *rt)
{
    if (rt->isolation.phase == ISOLATION_SAVING && rt->self.phase != RUNTIME_SERVING)
        cancel_saving(rt);
    if (rt->self.phase < RUNTIME_STOPPING && rt->fx.now.mono_ns >= rt->isolation.check_ns)
        check(rt);
}

/* Returns whether this file drives the lease, instead of life.c. A stop waits for one attempt to
 * end the lease, because the other nodes would have to wait until it expires. */
static bool is_withdrawn(const struct runtime *rt)
{
    const struct isolation *is = &rt->isolation;
    bool must_leave = is->phase == ISOLATION_LEAVING && is->leave.failures == 0;
    return is->leave.out || (is->phase > ISOLATION_SAVING && rt->self.phase == RUNTIME_STARTING &&
                             (must_leave || !stop__is_due(rt)));
}

void isolation__tick_life(struct runtime *rt)
{
    if (!is_withdrawn(rt)) {
        life__tick(rt);
        return;
    }
    request_expire_held(&rt->calls);
    if (rt->isolation.phase == ISOLATION_WAITING) {
        renew_tick(&rt->ownership_part);
        register_tick(&rt->ownership_part);
        if (rt->lease.held)
            failover_tick(&rt->ownership_part);
    } else {
        send_leave(rt);
    }
}

uint64_t isolation__next_life_ns(const struct runtime *rt)
{
    if (is_withdrawn(rt))
        return rt->fx.now.mono_ns + CHECK_MS * NS_PER_MS;
    uint64_t next = life__next_ns(rt), check_ns = rt->isolation.check_ns;
    return rt->isolation.phase == ISOLATION_SAVING && check_ns < next ? check_ns : next;
}
