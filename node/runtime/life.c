/* The life of a node: it registers and claims, serves, is suspended when its lease runs out, takes
 * up again when the store confirms it, stops and leaves (docs/internals/ownership.md). */
/* clang-format off */
/*
 *                 everything claimed once         the lease ran out, the clock jumped, a failover
 *   STARTING ──────────────────────────▶ SERVING ──────────────────────────────────▶ SUSPENDED
 *     │  ▲                                │  │  ◀──────────────────────────────────     │  │
 *     │  └────────────── evicted ─────────┘  │    renewed, the map of owners re-checked  │  │
 *     │  ▲                                   │                                          │  │
 *     │  └───────────────────────────────────┼────────────── evicted ───────────────────┘  │
 *     ▼                                      ▼                                             ▼
 *   FAILED                                 STOPPING ◀──────────────── stop ────────────────┘
 *   (the name is taken, …)                   └── all persisted, the lease given back ──▶ STOPPED
 */
/* clang-format on */
/* While suspended nothing that relies on owning is answered: calls wait, or go to who has taken
 * over while the store is away (node/routing/forward.c); finished replies are held. State stays in
 * memory. If the epochs turn out unchanged, nobody else can have written in between, and all goes
 * on; what was lost is dropped. If the store is unreachable and there are other nodes, callers
 * are told to retry instead of waiting. Watchers get no events, so they are sent away once other
 * nodes are known to serve. */
#include <stdio.h>

#include "node/runtime/runtime_impl.h"

enum {
    HELD_POLL_MS = 50,
    STRANDED_POLL_MS = 100,
    TAKEOVER_MS = 3000, /* after a lease has ended, gossip normally names the new owners by then */
    NO_LEASE_TOLD_MS = 2000, /* after a node's lease has ended, gossip says so by then */
};

void life__move(struct runtime *rt, enum runtime_phase to)
{
    rt->self.phase = (enum runtime_phase)sm_move(runtime_phases, rt->self.phase, to);
}

void life__fail(struct runtime *rt, int code, const char *text)
{
    life__move(rt, RUNTIME_FAILED);
    rt->self.failure_code = code;
    snprintf(rt->self.failure, sizeof rt->self.failure, "%s", text);
    request_revoke_all(&rt->calls); /* held since the lease was lost: it will not be confirmed */
    route_retry(&rt->router);       /* refuses what waits */
}

static void serve(struct runtime *rt)
{
    char owned[LOG_NUMBER_BYTES], generation[LOG_NUMBER_BYTES];
    life__move(rt, RUNTIME_SERVING);
    rt->topics.left_behind = false;
    log_add(&rt->fx, RUNTIME_INFO, "serving", "name", rt->self.config.name, "generation",
            log_number(generation, rt->self.generation), "partitions",
            log_number(owned, ownership_held(&rt->ownership)), NULL);
    route_retry(&rt->router);
}

/* The callback that has held everything up lately, if there was one: a lease that is lost is most
 * often not the store's fault then. */
static const char *slow_callback(const struct runtime *rt)
{
    const struct black_box_slow *slow = &rt->entities.box->slow;
    uint64_t lately_ns = rt->self.config.lease_ttl_ms * NS_PER_MS;
    return slow->n > 0 && rt->fx.now.mono_ns - slow->at_ns < lately_ns ? slow->what : "";
}

static void suspend(struct runtime *rt, const char *why)
{
    handoff_abort_all(&rt->handoffs);
    life__move(rt, RUNTIME_SUSPENDED);
    ownership_part_end_recheck(&rt->ownership_part); /* the map is read after the next renewal */
    rt->awaits_check = false;
    log_add(&rt->fx, RUNTIME_WARN, "suspended: calls wait until the store confirms the lease",
            "why", why, "store_error", health_error(&rt->view), "slow_callback", slow_callback(rt),
            NULL);
}

void life__check_lease(struct runtime *rt)
{
    if (rt->self.phase == RUNTIME_SERVING &&
        !lease_is_valid(&rt->lease, rt->fx.now.mono_ns, rt->fx.now.wall_ms))
        suspend(rt, "the lease expired before it could be renewed, or the clock jumped");
}

void life__evicted(struct runtime *rt)
{
    handoff_abort_all(&rt->handoffs);
    incoming_forget_all(&rt->handoffs);
    log_add(&rt->fx, RUNTIME_ERROR, "evicted: another node or an operator ended this lease", "name",
            rt->self.config.name, "slow_callback", slow_callback(rt), NULL);
    ownership_part_end(&rt->ownership_part);
    if (rt->self.phase != RUNTIME_STOPPING)
        life__move(rt, RUNTIME_STARTING);
}

void life__failed_over(struct runtime *rt)
{
    if (rt->self.phase == RUNTIME_SERVING)
        suspend(rt, "the store has failed over to another copy of the data, or was restored");
    if (rt->self.phase == RUNTIME_SUSPENDED) {
        ownership_part_end_recheck(
            &rt->ownership_part); /* the map is read after the next renewal */
        rt->awaits_check = false;
    }
    /* A node that stops never resumes, so it does not check again what it owns. */
    rt->answers_void |= rt->self.phase == RUNTIME_STOPPING;
}

void life__rechecked(struct runtime *rt)
{
    ownership_part_end_recheck(&rt->ownership_part);
    rt->awaits_check = rt->self.phase == RUNTIME_SUSPENDED && entities_are_checking(&rt->entities);
    if (rt->self.phase != RUNTIME_SUSPENDED || rt->awaits_check)
        return;
    if (lease_is_valid(&rt->lease, rt->fx.now.mono_ns, rt->fx.now.wall_ms))
        serve(rt);
}

/* ---- driving ---- */

static bool may_serve(const struct runtime *rt)
{
    return rt->self.phase == RUNTIME_STARTING && rt->lease.held &&
           !ownership_part_is_rechecking(&rt->ownership_part) && !stale_primary_holds(&rt->view) &&
           !entities_are_checking(&rt->entities) && claims_are_settled(&rt->ownership_part) &&
           kinds_are_settled(&rt->kinds) && rt->fx.now.mono_ns < lease_end_ns(&rt->lease);
}

/* Ends the wait of calls on a node that has neither a lease nor the store. Calls that have not
 * reached an entity wait for the takeover at first, so that they can be forwarded. */
static void expire_stranded(struct runtime *rt)
{
    uint64_t now_ns = rt->fx.now.mono_ns;
    if (!ownership_part_is_stranded(&rt->ownership_part) || now_ns < rt->stranded_poll_ns)
        return;
    rt->stranded_poll_ns = now_ns + STRANDED_POLL_MS * NS_PER_MS;
    request_expire_stranded(&rt->calls,
                            now_ns >= lease_end_ns(&rt->lease) + TAKEOVER_MS * NS_PER_MS);
}

/* Returns the shortest lease time among the other nodes that gossip calls active, or UINT32_MAX if
 * there are none. A node without a lease calls itself draining. */
static uint32_t active_ttl_ms(const struct members *m)
{
    uint32_t ttl_ms = UINT32_MAX;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i != m->me && n->state == GOSSIP_ACTIVE && !n->suspect && n->row_ttl_ms < ttl_ms)
            ttl_ms = n->row_ttl_ms;
    }
    return ttl_ms;
}

/* Makes a stranded node unready and ends its watches, until it serves again, if another node stays
 * active for longer than one lease lasts. That node has renewed its lease since this one's ended.
 * If the store is down for all nodes, clients have no better place to go, and stay. */
static void check_left_behind(struct runtime *rt)
{
    uint64_t now_ns = rt->fx.now.mono_ns;
    bool stranded = ownership_part_is_stranded(&rt->ownership_part);
    uint32_t ttl_ms =
        stranded && !rt->topics.left_behind ? active_ttl_ms(&rt->members) : UINT32_MAX;
    if (ttl_ms == UINT32_MAX) {
        rt->behind_ns = 0;
    } else if (rt->behind_ns == 0) {
        rt->behind_ns = now_ns;
    } else if (now_ns - rt->behind_ns >= ((uint64_t)ttl_ms + NO_LEASE_TOLD_MS) * NS_PER_MS) {
        log_add(&rt->fx, RUNTIME_WARN,
                "cut off from the store while other nodes serve: not ready, and ending watches",
                "store_error", health_error(&rt->view), NULL);
        rt->topics.left_behind = true;
        topics_isolate(&rt->topics);
    }
}

void life__tick(struct runtime *rt)
{
    if (rt->self.phase == RUNTIME_FAILED || rt->self.phase == RUNTIME_STOPPED)
        return;
    life__check_lease(rt);
    renew_tick(&rt->ownership_part);
    promise_tick(&rt->ownership_part);
    if (stop__is_due(rt))
        stop__begin(rt);
    if (rt->self.phase == RUNTIME_STOPPING) {
        stop__tick(rt);
        return;
    }
    expire_stranded(rt);
    check_left_behind(rt);
    if (rt->self.phase != RUNTIME_SERVING)
        request_expire_held(&rt->calls);
    /* A recheck that a refused transfer has asked for meanwhile must not be ended unread. */
    if (rt->self.phase == RUNTIME_SUSPENDED && rt->awaits_check &&
        !entities_are_checking(&rt->entities) && !ownership_part_is_rechecking(&rt->ownership_part))
        life__rechecked(rt);
    if (!rt->lease.held) {
        register_tick(&rt->ownership_part);
        return;
    }
    claims_tick(&rt->ownership_part);
    failover_tick(&rt->ownership_part);
    if (may_serve(rt) && lease_is_valid(&rt->lease, rt->fx.now.mono_ns, rt->fx.now.wall_ms))
        serve(rt);
}

uint64_t life__next_ns(const struct runtime *rt)
{
    if (rt->self.phase == RUNTIME_FAILED || rt->self.phase == RUNTIME_STOPPED)
        return UINT64_MAX;
    bool stopping = rt->self.phase == RUNTIME_STOPPING;
    uint64_t times[] = {
        stopping ? stop__next_ns(rt) : register_next_ns(&rt->ownership_part),
        rt->lease.held && !stopping ? claims_next_ns(&rt->ownership_part) : UINT64_MAX,
        stop__due_ns(rt),
        renew_next_ns(&rt->ownership_part),
        rt->self.phase == RUNTIME_SERVING ? lease_end_ns(&rt->lease) : UINT64_MAX,
        promise_next_ns(&rt->ownership_part),
        ownership_part_is_stranded(&rt->ownership_part) ? rt->stranded_poll_ns : UINT64_MAX,
        may_serve(rt) ? rt->fx.now.mono_ns : UINT64_MAX,
        rt->self.phase == RUNTIME_SUSPENDED && request_has_replies(&rt->calls)
            ? rt->fx.now.mono_ns + HELD_POLL_MS * NS_PER_MS
            : UINT64_MAX,
    };
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        next = times[i] < next ? times[i] : next;
    return next;
}
