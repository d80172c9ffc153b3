/* $node evict: an operator says that a node is gone for good. Nobody waits for it then: neither for
 * its lease, nor for what it might serve without the store, nor for it to come back.
 *
 * What an operator cannot know is whether it lives. So the node that is asked looks first: whoever
 * has renewed its lease, or answered the others, within the last TTL may live, and is only watched;
 * the caller asks again. What then counts is one statement of the store, which compares the run and
 * its last renewal with what was seen here.
 *
 * The name may be our own: that of a run on another machine, which keeps this one from registering.
 */
#include <inttypes.h>
#include <stdio.h>

#include "node/ops/ops_impl.h"
#include "proto/unpack.h"

enum { ASK_AGAIN_MS = 500, WATCH_MS = 5000, WHY_BYTES = 512 };

/* ---- what is known of it ---- */

static void answer(struct ops *ops, struct message *m, const char *state, const char *why,
                   uint32_t wait_ms, const struct node_info *n)
{
    Troupe__Rpc__Evict out = TROUPE__RPC__EVICT__INIT;
    out.state = pack_text(state);
    out.why = pack_text(why);
    out.wait_ms = wait_ms;
    out.generation = n == NULL ? 0 : n->row_generation;
    out.renew_seq = n == NULL ? 0 : n->row_seq;
    request_finish_packed(ops->calls, m, pack_message(m->request->arena, &out.base));
}

/* Returns for how long a run must have been silent: a node that is alone asks for a long lease, and
 * renews it as often as any other. */
static uint64_t silence_ms(const struct ops *ops, uint32_t ttl_ms)
{
    uint64_t silence =
        ttl_ms < ops->self->config.lease_ttl_ms ? ttl_ms : ops->self->config.lease_ttl_ms;
    uint64_t quiet = failover_quiet_ms(ops->ownership_part);
    return silence > quiet ? silence : quiet;
}

/* Why it may live, and for how long to watch it; 0: it does not. */
static uint32_t may_live(const struct ops *ops, const struct node_info *n, char why[WHY_BYTES])
{
    uint64_t silent_ms = failover_seen_for_ns(ops->ownership_part, n->row_since_ns) / NS_PER_MS;
    uint64_t need_ms = silence_ms(ops, n->row_ttl_ms);
    if (failover_is_gone(ops->ownership_part, n))
        return 0;
    if (silent_ms < need_ms) {
        snprintf(why, WHY_BYTES,
                 "%s may be alive: it has been silent for only %" PRIu64
                 " ms of the required %" PRIu64 " ms",
                 n->name, silent_ms, need_ms);
        return (uint32_t)(need_ms - silent_ms);
    }
    if (node_is_live(n) && n->generation >= n->row_generation) {
        snprintf(why, WHY_BYTES,
                 "%s is alive: it is not renewing its lease, but it responds to other nodes at %s. "
                 "Stop it first",
                 n->name, n->gossip);
        return ASK_AGAIN_MS;
    }
    return 0;
}

/* ---- our own name ---- */

static void evict_holder(struct ops *ops, struct message *m)
{
    const struct holder *other = ownership_part_holder(ops->ownership_part);
    uint64_t silent_ms = (ops->fx->now.mono_ns - other->seen_ns) / NS_PER_MS;
    uint64_t need_ms = silence_ms(ops, ops->self->config.lease_ttl_ms);
    struct node_info holder = {.row_generation = other->generation, .row_seq = other->seq};
    char why[WHY_BYTES];
    if (ops->self->phase != RUNTIME_STARTING || ops->lease->held || other->generation == 0) {
        request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                     "%s is alive and is handling this request: stop it (SIGTERM moves its "
                     "partitions first), or run `troupe drain %s`",
                     ops->self->config.name, ops->self->config.name);
    } else if (silent_ms < need_ms) {
        snprintf(why, sizeof why,
                 "the run that holds the name %s may be alive: it has been silent for only %" PRIu64
                 " ms of the required %" PRIu64 " ms",
                 ops->self->config.name, silent_ms, need_ms);
        answer(ops, m, "watched", why, (uint32_t)(need_ms - silent_ms), &holder);
    } else {
        log_add(ops->fx, RUNTIME_WARN,
                "an operator evicted the earlier run that holds this node's name", "name",
                ops->self->config.name, NULL);
        ownership_part_give_up_holder(ops->ownership_part);
        answer(ops, m, "evicted", "", 0, &holder);
    }
}

/* ---- evict ---- */

static const char *read_name(struct ops *ops, struct message *m)
{
    ProtobufCMessage *message;
    if (unpack_message(m->request->arena, &troupe__rpc__evict_request__descriptor,
                       message_payload(m), &message) == 0) {
        const char *name = ((const Troupe__Rpc__EvictRequest *)(const void *)message)->node;
        if (name[0] != '\0' && strlen(name) <= STORE_NAME_BYTES_MAX)
            return name;
    }
    request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                 "the payload is not a valid EvictRequest: {\"node\": \"n2\"}");
    return NULL;
}

/* Returns whether the node has no lease, and gossip calls it alive. A node that has just died is
 * taken for alive for some seconds more; whoever is alive for longer than that is. */
static void lives_without_lease(struct ops *ops, struct message *m, const struct node_info *n)
{
    char why[WHY_BYTES];
    uint64_t silent_ms = failover_seen_for_ns(ops->ownership_part, n->row_since_ns) / NS_PER_MS;
    if (silent_ms < silence_ms(ops, ops->self->config.lease_ttl_ms)) {
        snprintf(why, WHY_BYTES,
                 "%s has just lost its lease; the other nodes do not know yet whether it is alive",
                 n->name);
        answer(ops, m, "watched", why, ASK_AGAIN_MS, n);
        return;
    }
    request_fail(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                 "%s was evicted or has left, but is still alive: it responds to other nodes at %s "
                 "and will register again. Stop it first",
                 n->name, n->gossip);
}

static bool begin_evict(struct ops *ops, struct message *m, struct store_request *request)
{
    const char *name = read_name(ops, m);
    char why[WHY_BYTES];
    if (name == NULL)
        return false;
    if (strcmp(name, ops->self->config.name) == 0) {
        evict_holder(ops, m);
        return false;
    }
    if (!ops->lease->held) {
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "this node, %s, has no lease and cannot evict nodes: use another node, or "
                     "check `troupe status`",
                     ops->self->config.name);
        return false;
    }
    struct node_info *n =
        members_node(ops->members, nodes_find(&ops->members->nodes, troupe_bytes_of(name)));
    bool active = n != NULL && n->row_active;
    if (n != NULL && !active && node_is_live(n) && n->generation >= n->row_generation) {
        lives_without_lease(ops, m, n);
        return false;
    }
    uint32_t wait_ms = active ? may_live(ops, n, why) : 0;
    if (wait_ms > 0) {
        n->watched_until_ns = ops->fx->now.mono_ns + ((uint64_t)wait_ms + WATCH_MS) * NS_PER_MS;
        answer(ops, m, "watched", why, wait_ms, n);
        return false;
    }
    /* The caller may be gone when the store answers. */
    struct arena *arena = &LIST_ENTRY(request, struct store_slot, request)->arena;
    const char *target = arena_printf(arena, "%s", name);
    if (target == NULL) {
        request_fail(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED, "out of memory: retry");
        return false;
    }
    request->u.evict = (struct store_evict){.name = ops->self->config.name,
                                            .generation = ops->self->generation,
                                            .target = target,
                                            .target_generation = active ? n->row_generation : 0,
                                            .target_renew_seq = active ? n->row_seq : 0,
                                            .why = STORE_EVICT_ORDERED};
    return true;
}

static void given_up(struct ops *ops, const struct store_evict *evict)
{
    uint32_t node = nodes_find(&ops->members->nodes, troupe_bytes_of(evict->target));
    log_add(ops->fx, RUNTIME_WARN, "an operator evicted a node", "node", evict->target, NULL);
    if (evict->target_generation != 0)
        failover_given_up(ops->ownership_part, node, evict->target_generation);
    ops__changed(ops);
}

static void evict_done(struct ops *ops, struct message *m, const struct store_request *request)
{
    const struct store_evict *e = &request->u.evict;
    bool done = request->error == 0 && e->evicted;
    if (done)
        given_up(ops, e);
    if (m == NULL)
        return;
    if (done)
        answer(ops, m, "evicted",
               e->target_generation == 0
                   ? "it had already lost its lease, and is no longer reported as missing. It will "
                     "rejoin if it runs again"
                   : "",
               0, NULL);
    else if (request->error != 0)
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "the store did not record the change: %s. Try again", request->errmsg);
    else if (e->target_generation != 0)
        request_fail(ops->calls, m, TROUPE_ABORTED,
                     "%s is alive: it has just renewed its lease or restarted", e->target);
    else
        request_fail(ops->calls, m, TROUPE_NOT_FOUND,
                     "the store has no node %s to evict: see `troupe members` and `troupe status`",
                     e->target);
}

const struct node_answer ops__evict = {.op = STORE_EVICT, .begin = begin_evict, .done = evict_done};
