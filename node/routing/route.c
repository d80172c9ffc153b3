/* Messages find their entity: kind, method and id are resolved, the partition is looked up, and the
 * message is run, put in a mailbox, parked until the partition is ours, or refused with the reason.
 */
#include <stdio.h>

#include "common/base/query_name.h"
#include "node/kinds/internal.h"
#include "node/routing/routing_impl.h"

/* ---- resolving ---- */

void route_own_kind(struct router *router, size_t place, const struct system_kind *kind,
                    void *owner)
{
    INVARIANT(place < SYSTEM_KINDS);
    router->own[place].kind = kind;
    router->own[place].owner = owner;
}

/* The place of a name among the node's own kinds; SYSTEM_KINDS: it is none of them. */
static size_t own_kind(const struct router *router, struct troupe_bytes name)
{
    size_t i = 0;
    if (name.len == 0 || name.data[0] != '$')
        return SYSTEM_KINDS;
    while (i < SYSTEM_KINDS &&
           !troupe_bytes_equal(name, troupe_bytes_of(router->own[i].kind->name)))
        i++;
    return i;
}

bool route_method(const struct router *router, struct troupe_bytes kind, struct troupe_bytes method,
                  const ProtobufCMessageDescriptor **request,
                  const ProtobufCMessageDescriptor **response)
{
    *request = *response = NULL;
    size_t own = own_kind(router, kind);
    if (own < SYSTEM_KINDS)
        return router->own[own].kind->method != NULL &&
               router->own[own].kind->method(method, request, response);
    return kinds_method_types(router->kinds, kind, method, request, response);
}

/* ---- waiting and refusing ---- */

/* Whether a letter has waited long enough. It has no deadline of its own, unless it asks for an
 * answer that comes later: then it has that of its sender. */
static bool has_waited(struct router *router, struct message *m)
{
    if (m->type == MESSAGE_REQUEST)
        return false;
    struct letter *l = letter_of(m);
    if (method_has(m->method, BUILT_IN_CONTINUES))
        return router->fx->now.mono_ns >= l->until_ns;
    return letter_has_waited(l, router->fx->now.mono_ns);
}

void route__park(struct router *router, struct message *m)
{
    if (has_waited(router, m)) {
        char waits[512];
        bool silent = waits_text(router->ownership_part, m->partition_id, waits, sizeof waits);
        message_refuse(router->calls, m, TROUPE_UNAVAILABLE, "%s",
                       silent ? waits : "the entity's owner is unreachable");
        return;
    }
    calls_park(router->calls, m);
}

static void refuse_foreign(struct router *router, struct message *m)
{
    const struct ownership_entry *entry = &router->ownership->entries[m->partition_id];
    const struct node_info *node = members_node(router->members, entry->node);
    if (node == NULL) {
        message_refuse(router->calls, m, TROUPE_UNAVAILABLE,
                       "another node owns partition %u: call that node, or retry later",
                       m->partition_id);
        return;
    }
    char waits[512];
    if (waits_text(router->ownership_part, m->partition_id, waits, sizeof waits)) {
        message_decline(router->calls, m, TROUPE_UNAVAILABLE, "%s", waits);
        return;
    }
    /* The owner's name means "not executed, ask that one": right for a node that asks by $later,
     * and wrong for a call that was executed here. */
    if (follow__came(m))
        m->unsure = false;
    if (m->type == MESSAGE_REQUEST && !message_may_have_run(m))
        m->request->reply.results[m->index].owner = forward__owner(router, m, entry->node);
    message_refuse(router->calls, m, TROUPE_UNAVAILABLE,
                   "partition %u is owned by node %s: call it at %s", m->partition_id, node->name,
                   node->address);
}

/* ---- delivering ---- */

static bool is_stopping(const struct router *router)
{
    return router->self->phase == RUNTIME_STOPPING || router->self->phase == RUNTIME_STOPPED ||
           router->self->phase == RUNTIME_FAILED;
}

/* Letters wait, because the node may rejoin before they expire. */
static bool refuse_when_isolated(struct router *router, struct message *m)
{
    if (!router->members->isolated || m->type != MESSAGE_REQUEST)
        return false;
    message_refuse_as(router->calls, m, TROUPE_UNAVAILABLE, NOT_STARTED(ISOLATED),
                      "node %s is cut off from the other nodes. Retry on another node",
                      router->self->config.name);
    return true;
}

/* Returns whether the message is another node's cast for an entity that has moved on. That node has
 * its acknowledgement, and will not repeat the cast. Casts of this node's entities do not qualify,
 * because they may have been sent without a lease. */
static bool is_cast_in_transit(const struct router *router, struct message *m)
{
    return m->type == MESSAGE_CAST && m->kind != KIND_TOPIC && letter_of(m)->hops > 0 &&
           forward__target(router, m->partition_id) != NODE_NONE;
}

/* Letters may still run on what is resident while the node stops; calls may not. But entities that
 * go on writing to each other do not keep the node. */
static bool refuse_when_stopping(struct router *router, struct message *m)
{
    if (!is_stopping(router))
        return false;
    uint64_t until_ns =
        m->type == MESSAGE_REPLY ? router->self->answers_until_ns : router->self->letters_until_ns;
    if (m->type != MESSAGE_REQUEST && router->self->phase == RUNTIME_STOPPING &&
        router->fx->now.mono_ns < until_ns &&
        (entities_have_active(router->entities, m) || is_cast_in_transit(router, m)))
        return false;
    message_refuse(router->calls, m, TROUPE_UNAVAILABLE,
                   "the node is stopping: retry, on another node if possible");
    return true;
}

/* A node without gossip cannot forward: it tells the caller who owns the partition by the store. */
void route__elsewhere(struct router *router, struct message *m, bool ready)
{
    if ((m->transaction & MESSAGE_PARTICIPATES) != 0) { /* the transaction begins again */
        letter_free(letter_of(m));
        return;
    }
    uint32_t state = router->ownership->entries[m->partition_id].state;
    /* An entity may wait for the reply before its partition can move. */
    if (state == OWNERSHIP_FROZEN && m->type == MESSAGE_REPLY &&
        entities_deliver_frozen(router->entities, m))
        return;
    uint32_t node =
        ready ? forward__target(router, m->partition_id) : forward__target_suspended(router, m);
    bool hopped = forward__has_hopped(m);
    if (node != NODE_NONE && !hopped && m->type != MESSAGE_REPLY)
        forward__message(router, m, node);
    else if (ready && state == OWNERSHIP_FOREIGN &&
             (!members_is_on(router->members) || hopped || m->type == MESSAGE_REPLY))
        refuse_foreign(router, m);
    else
        route__park(router, m);
}

/* Delivers a message for a topic: only events have to be where it lives. */
static void deliver_topic(struct router *router, struct message *m, bool ready)
{
    if (!topics_is_for_owner(m) || topics_may_publish(router->topics, m->partition_id))
        topics_take(router->topics, m);
    else if (!topics_lose(router->topics, m))
        route__elsewhere(router, m, ready);
}

/* Refuses an entity's letter for a method of operators: at the owner it would be a node's call. */
static bool refuse_from_entity(struct router *router, struct message *m)
{
    if (m->type == MESSAGE_REPLY || !method_has(m->method, BUILT_IN_OPERATES))
        return false;
    message_refuse(router->calls, m, TROUPE_PERMISSION_DENIED, "only operators can %s entities",
                   method_built_in(m->method)->operators_do);
    return true;
}

/* To its entity, to another node, or it waits. */
static void deliver(struct router *router, struct message *m)
{
    if (refuse_when_stopping(router, m) || refuse_when_isolated(router, m))
        return;
    bool ready = router->self->phase == RUNTIME_SERVING || router->self->phase == RUNTIME_STOPPING;
    if (m->kind == KIND_TOPIC) {
        deliver_topic(router, m, ready);
        return;
    }
    if (m->type == MESSAGE_EVENT) {
        entities_hear(router->entities, m);
        return;
    }
    if (m->type != MESSAGE_REQUEST && refuse_from_entity(router, m))
        return;
    if (m->type == MESSAGE_REQUEST && m->request->shed_first != 0 &&
        request_shed_follower(router->calls, m))
        return;
    if (!router->kinds->all[m->kind].open && route__closed(router, m))
        return;
    if (!ready || !ownership_is_owned(router->ownership, m->partition_id)) {
        route__elsewhere(router, m, ready);
        return;
    }
    entities_deliver(router->entities, m);
}

/* A durable method would only join a queue that the store cannot shorten now. */
static bool refuse_durable(struct router *router, struct message *m, const struct kind *k)
{
    if (health_takes_writes(router->view) ||
        calls_gated(router->calls) < router->self->config.calls_gated_max ||
        (method_is_built_in(m->method) && !method_has(m->method, BUILT_IN_DURABLE)))
        return false;
    if (!method_has(m->method, BUILT_IN_DURABLE) &&
        (k->def->methods[m->method].flags & TROUPE_METHOD_DURABLE) == 0 &&
        m->ack == TROUPE_ACK_MEMORY)
        return false;
    message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                    "the store is not accepting writes (%s), and %llu calls are already "
                    "waiting for it. Retry later",
                    health_error(router->view), (unsigned long long)calls_gated(router->calls));
    return true;
}

/* A method that a reload has removed keeps its last flags, which no longer count. */
static bool refuse_internal(struct router *router, struct message *m, const struct kind *k)
{
    if (method_is_built_in(m->method) || !internal_method_refuses(k, m) ||
        (k->worker != NULL && kind_worker_method(k, m->method) == NULL))
        return false;
    message_decline(router->calls, m, TROUPE_PERMISSION_DENIED, INTERNAL_METHOD_REFUSAL,
                    kind_method_name(k, m->method), k->def->name);
    return true;
}

/* Hands a query to node/indexes. A node without the kind routes it like any other call instead, and
 * returns true. */
static bool resolve_query(struct router *router, struct message *m, const struct kind *k)
{
    const struct rpc_call *call = &m->request->rpc->calls[m->index];
    const char *why;
    m->method = METHOD_QUERY;
    if (k == NULL && name_check_kind(call->kind, &why) == 0 && call->id.len > 0 &&
        call->id.len <= QUERY_ID_BYTES_MAX) {
        m->kind = (uint8_t)router->kinds->max;
        m->hash = name_hash(call->kind, name_for_routing(call->id));
        m->partition_id = name_partition(m->hash, router->self->partition_bits);
        return true;
    }
    m->kind = k == NULL ? KIND_NONE : (uint8_t)(k - router->kinds->all);
    if (!refuse_when_stopping(router, m) && !refuse_when_isolated(router, m))
        indexes_query(router->indexes, m);
    return false;
}

/* Finds kind, method, hash and partition. false: the call has its answer already. */
static bool resolve(struct router *router, struct message *m)
{
    const struct rpc_call *call = &m->request->rpc->calls[m->index];
    const char *why = NULL;
    size_t own = own_kind(router, call->kind);
    if (own < SYSTEM_KINDS) {
        router->own[own].kind->call(router->own[own].owner, m);
        return !m->finished && m->kind == KIND_TOPIC;
    }
    const struct kind *k = kinds_named(router->kinds, call->kind);
    int method = k == NULL ? 0 : call->method.len == 0 ? -1 : kind_method(k, call->method);
    if (method == METHOD_QUERY || (k == NULL && name_is_query_method(call->method)))
        return resolve_query(router, m, k);
    if (method < 0 && follow__read(m, call)) {
        method = METHOD_LATER;
        m->unsure = true; /* it was executed elsewhere */
    }
    if (method < 0 && k->worker == NULL) {
        route__refuse_method(router, m, k);
        return false;
    }
    if (method < 0) { /* other code may have the method: see closed.c */
        k = NULL;
        method = 0;
    }
    if ((k == NULL && name_check_kind(call->kind, &why) != 0) ||
        name_check_id(call->id, &why) != 0) {
        request_fail(router->calls, m, TROUPE_INVALID_ARGUMENT, "%s", why);
        return false;
    }
    if (call->ack > TROUPE_ACK_DURABLE || call->format > RPC_JSON) {
        request_fail(router->calls, m, TROUPE_INVALID_ARGUMENT,
                     "ack must be 0 to 2, and format must be 0 or 1");
        return false;
    }
    if (method_has(method, BUILT_IN_NODES_ONLY) && !m->request->from_peer &&
        !m->request->from_entity) {
        request_fail(router->calls, m, TROUPE_PERMISSION_DENIED, "only nodes can call %s",
                     method_built_in(method)->name);
        return false;
    }
    m->kind = (uint8_t)(k == NULL ? router->kinds->max : (size_t)(k - router->kinds->all));
    m->method = (uint16_t)method;
    m->hash = name_hash(call->kind, call->id);
    m->partition_id = name_partition(m->hash, router->self->partition_bits);
    if (call->sender != 0) {
        m->sent = m->request->from_peer;
    }
    if (m->inner_access != NULL && route__refuse_unprotected_parts(router, m))
        return false;
    if (k == NULL)
        return true;
    if (method_has(m->method, BUILT_IN_FROM_COPY) && topics_read_view(router->topics, m))
        return false;
    return !refuse_internal(router, m, k) && !refuse_durable(router, m, k);
}

size_t route__requests(struct router *router, struct message *messages, size_t n,
                       enum turn_work work)
{
    struct message *group[PREFETCH_GROUP];
    uint64_t hashes[PREFETCH_GROUP];
    for (size_t i = 0; i < n;) {
        size_t g = 0, most = turn_group(&router->fx->turn);
        if (!turn_has_time(&router->fx->turn, work, (uint32_t)(n - i < most ? n - i : most)))
            return i;
        for (size_t end = i + most; i < n && i < end; i++) {
            struct message *m = &messages[i];
            if (m->finished)
                request_note_shed(m);
            if (m->finished || !resolve(router, m))
                continue;
            hashes[g] = m->hash;
            group[g++] = m;
        }
        if (g > 1)
            entities_prefetch(router->entities, hashes, g);
        for (size_t k = 0; k < g; k++)
            deliver(router, group[k]);
    }
    return n;
}

/* Messages between entities, in the order in which they were sent. What they cause is run, too, up
 * to a limit: two entities that answer each other for ever must not stop the node. */
void route_run(struct router *router)
{
    for (int i = 0;
         i < RUN_MAX && calls_have_posted(router->calls) && !calls_have_retried(router->calls) &&
         turn_has_time(&router->fx->turn, TURN_POSTED, 1);
         i++)
        deliver(router, calls_take_posted(router->calls));
}

void route_retry(struct router *router)
{
    calls_begin_retry(router->calls);
    route_go_on(router);
}

void route_go_on(struct router *router)
{
    struct message *m;
    while (calls_have_retried(router->calls) && turn_has_time(&router->fx->turn, TURN_PARKED, 1) &&
           (m = calls_take_retried(router->calls)) != NULL) {
        m->hold = HOLD_NONE;
        /* Workers may have declared an unknown kind or method since. */
        if (m->kind != router->kinds->max || resolve(router, m))
            deliver(router, m);
    }
}

void route_init(struct router *router)
{
    list_init(&router->intake);
    list_init(&router->forwarding);
}
