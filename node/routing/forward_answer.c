/* Answers to forwarded messages. An answer goes to the caller, unless the other node says that the
 * entity is with somebody else; then the message looks for its way again. What became of a message
 * without an answer depends on whether the other node can have read it. */
#include <stdlib.h>

#include "node/routing/routing_impl.h"

enum { RETRY_MS = 50 /* what could not be sent is tried again after that */ };

void forward__retry_later(struct router *router, struct message *m)
{
    uint64_t at = router->fx->now.mono_ns + RETRY_MS * NS_PER_MS;
    route__park(router, m);
    calls_retry_at(router->calls, at);
}

/* The other node has said who owns the partition; the epoch tells whether that is news. Whether
 * this node owns it is for the store to say. */
static void learn_owner(struct router *router, uint32_t partition_id, const struct rpc_owner *owner)
{
    if (owner->epoch > OWNER_MAP_EPOCH_MAX)
        return;
    stale_primary_hear_epoch(router->view, owner->epoch);
    uint32_t node = nodes_find(&router->members->nodes, owner->node);
    if (node == router->members->me) {
        if (!ownership_is_held(router->ownership, partition_id))
            owner_gossip_doubt(router->ownership_part);
        return;
    }
    if (node != NODE_NONE &&
        claims_learn(router->ownership_part, partition_id, owner->epoch, node, true))
        owner_gossip_tell(router->ownership_part, partition_id);
}

struct rpc_owner *forward__owner(struct router *router, struct message *m, uint32_t node)
{
    const struct node_info *n = members_node(router->members, node);
    struct arena *arena = m->request->arena;
    /* The caller would take it for the owner of the entity that it has addressed. */
    if ((m->kind == KIND_TOPIC && !m->request->from_peer) || m->readdressed)
        return NULL;
    struct rpc_owner *owner = arena_calloc(arena, 1, sizeof *owner);
    if (owner == NULL || n == NULL)
        return NULL;
    owner->node = arena_copy(arena, troupe_bytes_of(n->name));
    owner->address = arena_copy(arena, troupe_bytes_of(n->address));
    owner->cluster_uid = arena_copy(arena, troupe_bytes_of(router->self->cluster_uid));
    owner->epoch = router->ownership->entries[m->partition_id].epoch;
    owner->partitions = router->self->config.partitions;
    return owner;
}

/* Returns whom the caller should ask next time: the node that has answered, or, if the partition
 * has moved meanwhile, its new owner. */
static struct rpc_owner *owner_to_tell(struct router *router, struct message *m, uint32_t answered)
{
    const struct ownership_entry *e = &router->ownership->entries[m->partition_id];
    if (router->self->phase == RUNTIME_SUSPENDED &&
        ownership_is_held(router->ownership, m->partition_id))
        return forward__owner(router, m, answered); /* it has taken over from this node */
    if (e->state != OWNERSHIP_FOREIGN)
        return NULL;
    return forward__owner(router, m, forward__can_take(router, e->node) ? e->node : answered);
}

static void answer_request(struct router *router, const struct forward *f, struct message *m,
                           const struct rpc_result *from)
{
    struct rpc_result *to = &m->request->reply.results[m->index];
    if (method_has(m->method, BUILT_IN_FROM_COPY) && m->kind < router->kinds->n)
        topics_view_was_read(router->topics, m);
    m->elsewhere = true;
    to->version = from->version;
    to->ack = from->ack;
    bool is_only_attempt = !m->unsure && (m->starts_n == 0 || m->sent);
    to->sequence_from = is_only_attempt ? from->sequence_from : 0;
    /* UNAVAILABLE with an owner would mean "not executed, ask the owner". This call may have been
     * executed. */
    to->owner = from->status == TROUPE_UNAVAILABLE ? NULL : owner_to_tell(router, m, f->node);
    if (from->status != TROUPE_OK) {
        request_fail_with(router->calls, m, rpc_result_error(from));
        return;
    }
    struct troupe_bytes payload = arena_copy(m->request->arena, from->payload);
    struct troupe_bytes text = arena_copy(m->request->arena, from->message);
    if (payload.data == NULL || text.data == NULL)
        request_fail(router->calls, m, TROUPE_RESOURCE_EXHAUSTED,
                     "executed, but no memory for the reply");
    else
        request_finish(router->calls, m, TROUPE_OK, payload, text);
}

static void answer(struct router *router, const struct forward *f, struct message *m,
                   const struct rpc_result *result)
{
    const struct rpc_error error = rpc_result_error(result);
    const struct troupe_cause cause =
        result->status == TROUPE_OK ? (struct troupe_cause){0} : cause_of(error);
    bool elsewhere = result->status == TROUPE_UNAVAILABLE && result->owner != NULL;
    if (elsewhere) { /* not executed there: the owner is somebody else */
        learn_owner(router, m->partition_id, result->owner);
        forward__retry_later(router, m);
    } else if (m->type == MESSAGE_CALL && result->owner != NULL && result->owner->later != 0) {
        follow__ask(router, m, result->owner->later);
    } else if (result->status == TROUPE_UNAVAILABLE &&
               cause_is_own(&cause, TROUPE_REASON_AWAITS_DEPLOY) && result->version == 0 &&
               m->kind != KIND_TOPIC) {
        mixed_hold(router->kinds, m, HOLD_FOR_CODE);
    } else if ((m->unsure || m->starts_n > 0) && rpc_result_is_refusal(result)) {
        /* The refusal says nothing about the earlier attempt. */
        message_refuse_with(router->calls, m, error);
    } else if (m->type == MESSAGE_REQUEST) {
        answer_request(router, f, m, result);
    } else if (m->type == MESSAGE_CALL) {
        struct letter *l = letter_of(m);
        bool forgotten = m->sent && result->status == TROUPE_OUT_OF_RANGE;
        l->forgotten = forgotten ? result->sequence_from : 0;
        l->crowded = m->sent && result->status == TROUPE_OK && result->sequence_from != 0;
        struct letter *reply = result->status == TROUPE_OK
                                   ? letter_reply(router->calls, l, result->payload)
                                   : letter_fail(router->calls, l, error);
        if (reply != NULL)
            calls_post(router->calls, &reply->m);
        letter_free(l);
    } else {
        letter_free(letter_of(m));
    }
}

/* The other node may have executed the message, or not. */
static void answer_unknown(struct router *router, struct message *m, const char *node)
{
    bool safe = method_has(m->method, BUILT_IN_IDEMPOTENT) ||
                (m->type == MESSAGE_REQUEST && m->request->rpc->client != 0 &&
                 m->request->rpc->calls[m->index].sequence != 0);
    m->unsure = true;
    if (safe)
        forward__retry_later(router, m);
    else
        message_refuse(router->calls, m, TROUPE_UNKNOWN,
                       "node %s, which owns the entity, did not answer: the call may have been "
                       "executed. Read the state before trying again",
                       node);
}

/* The other node has executed nothing of the batch. Trying again helps if that node could not be
 * reached or does not serve; not if the request is more than it takes. */
static void answer_not_executed(struct router *router, struct message *m, const char *node,
                                const struct rpc_reply *reply)
{
    if (m->type == MESSAGE_REQUEST &&
        (reply->status == TROUPE_RESOURCE_EXHAUSTED || reply->status == TROUPE_INVALID_ARGUMENT))
        message_refuse(router->calls, m, (enum troupe_status)reply->status,
                       "node %s, which owns the entity, rejected the call: %.*s", node,
                       (int)reply->message.len, (const char *)reply->message.data);
    else
        forward__retry_later(router, m);
}

void forward__done(void *owner, struct runtime_peer_request *peer)
{
    struct router *router = owner;
    struct forward *f = LIST_ENTRY(peer, struct forward, peer);
    const struct rpc_reply *reply = &peer->reply;
    struct node_info *n = members_node(router->members, f->node);
    const char *name = n == NULL ? "" : n->name;
    bool whole = peer->error == 0 && reply->status == TROUPE_OK && reply->results_n == f->n;
    INVARIANT(router->forwards_n > 0);
    router->forwards_n--;
    if (n != NULL && n->letters_out > 0)
        n->letters_out -= peer->rpc.letters;
    router->lones_n -= f->until_ns != 0;
    for (uint32_t i = 0; i < f->n; i++) {
        struct message *m = f->messages[i];
        if (m == NULL)
            continue;
        forward__forget(m);
        if (whole)
            answer(router, f, m, &reply->results[i]);
        else if (peer->error == TROUPE_EOUTCOME)
            answer_unknown(router, m, name);
        else /* not sent, or refused as a whole */
            answer_not_executed(router, m, name, reply);
    }
    forward__free(f);
}
