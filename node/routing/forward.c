/* Messages for entities of other nodes: they go to the node that owns the partition, a batch per
 * node and request, and their answers come back with the owner's name
 * (docs/internals/ownership.md); those are read in forward_answer.c. A guess that was wrong costs
 * one more hop; nothing is executed where it is not owned.
 *
 * A turn's batches for one node leave in one write. Each is a request of its own, so it keeps its
 * client, caller and deadline, and its reply waits for no other batch.
 *
 * What cannot go on now waits, up to its deadline: while nobody owns the partition, while the node
 * that owns it cannot be reached, and while the partition moves. A call that may have been executed
 * (the connection broke, no answer came) is sent again only when it bears a request id, which makes
 * that safe; otherwise its caller is told that the outcome is unknown. Casts are at most once. */
#include <stdlib.h>

#include "node/membership/links.h"
#include "node/routing/routing_impl.h"
#include "peer.pb-c.h"

enum {
    FORWARDS_MAX = 4096,     /* requests to other nodes under way … */
    LONES_MAX = 2048,        /* … and those of them that may take as long as an entity likes */
    FORWARD_CALLS_MAX = 512, /* of one request */
    /* The arena chunk of a batch with few calls. One chunk holds a typical call and its reply. */
    SMALL_CHUNK_BYTES = 768,
    SMALL_CALLS_MAX = 4,
    CAST_BYTES = 64, /* what wrapping a cast adds, at most */
    LETTERS_TIMEOUT_MS = 5000,
    ANSWER_MARGIN_MS = 20,    /* the peer's deadline is so much before ours */
    SUSPENDED_RETRY_MS = 100, /* between two looks whether the store is away */
    HOPS_MAX = 2,             /* a request that has come so far is not sent on */
    HOPS_FOLLOWING_MAX = 8,   /* … nor one that was executed, and follows its entity */
};

/* ---- where to ---- */

bool forward__can_take(const struct router *router, uint32_t node)
{
    const struct node_info *n = members_node(router->members, node);
    return n != NULL && node != router->members->me && links_can_serve(n);
}

uint32_t forward__target(const struct router *router, uint32_t partition_id)
{
    const struct ownership_entry *e = &router->ownership->entries[partition_id];
    const struct node_info *owner = members_node(router->members, e->node);
    /* Over a cut link, the owner cannot report that it has aborted a handoff. */
    bool coming = e->coming && (owner == NULL || !owner->link.cut);
    if (!members_is_on(router->members) || e->state != OWNERSHIP_FOREIGN || coming)
        return NODE_NONE;
    if (forward__can_take(router, e->node))
        return e->node;
    /* The partition has no owner, or one that is gone: a good guess is who should own it. */
    uint32_t proposed = members_owner(router->members, partition_id);
    bool guess = owner == NULL || !node_may_own(owner);
    return guess && forward__can_take(router, proposed) ? proposed : NODE_NONE;
}

uint32_t route_owner(const struct router *router, uint32_t partition_id)
{
    return forward__target(router, partition_id);
}

/* By what other nodes tell. */
static uint32_t successor(const struct router *router, uint32_t partition_id)
{
    if (!ownership_is_held(router->ownership, partition_id))
        return forward__target(router, partition_id);
    uint32_t node = owner_gossip_successor(router->ownership_part, partition_id);
    return members_is_on(router->members) && forward__can_take(router, node) ? node : NODE_NONE;
}

/* Letters wait: what an entity here has sent counts only if the store confirms that it was ours. So
 * does a question for an answer that an entity may owe here. While the store answers, it is the one
 * to ask: what is told may be from before its failover. */
uint32_t forward__target_suspended(struct router *router, const struct message *m)
{
    if (router->self->phase != RUNTIME_SUSPENDED || m->type != MESSAGE_REQUEST ||
        method_has(m->method, BUILT_IN_CONTINUES))
        return NODE_NONE;
    uint32_t node = successor(router, m->partition_id);
    if (node == NODE_NONE || health_is_away(router->view))
        return node;
    calls_retry_at(router->calls, router->fx->now.mono_ns + SUSPENDED_RETRY_MS * NS_PER_MS);
    return NODE_NONE;
}

bool forward__has_hopped(const struct message *m)
{
    bool follows = m->unsure || m->drawn || m->readdressed;
    return m->type == MESSAGE_REQUEST &&
           m->request->rpc->hops >= (follows ? HOPS_FOLLOWING_MAX : HOPS_MAX);
}

/* ---- filling ---- */

/* Letters that are still in it have nobody else when the node closes. */
void forward__free(struct forward *f)
{
    for (uint32_t i = 0; f->of == NULL && i < f->n; i++) {
        if (f->messages[i] != NULL)
            letter_free(letter_of(f->messages[i]));
    }
    arena_close(&f->arena);
    free(f);
}

static void drop(struct runtime_peer_request *peer)
{
    forward__free(LIST_ENTRY(peer, struct forward, peer));
}

/* Makes a batch for so many calls. The owner is told who has made a request's, and looks whether he
 * may, too. */
static struct forward *forward_new(struct router *router, uint32_t node, struct runtime_request *of,
                                   size_t calls)
{
    if (router->forwards_n >= FORWARDS_MAX)
        return NULL;
    struct forward *f = calloc(1, sizeof *f);
    if (f == NULL)
        return NULL;
    arena_init(&f->arena, calls <= SMALL_CALLS_MAX ? SMALL_CHUNK_BYTES : 0, 0);
    f->messages = arena_alloc(&f->arena, calls * sizeof(struct message *));
    f->peer.rpc.calls = arena_alloc(&f->arena, calls * sizeof *f->peer.rpc.calls);
    if (f->messages == NULL || f->peer.rpc.calls == NULL ||
        (of != NULL && !behalf_pass_on(&f->arena, of->rpc, &f->peer.rpc))) {
        forward__free(f);
        return NULL;
    }
    if (of != NULL && rpc_trace_is_valid(of->rpc->traceparent))
        memcpy(f->trace, of->rpc->traceparent.data, RPC_TRACE_BYTES);
    f->node = node;
    f->of = of;
    f->capacity = (uint32_t)calls;
    f->bytes = RPC_REQUEST_HEAD_BYTES_MAX;
    f->peer.arena = &f->arena;
    list_init(&f->link);
    list_push(&router->forwarding, &f->link);
    router->forwards_n++;
    return f;
}

/* The latest batch, if it has room for so many bytes, or else a new one. Earlier batches are not
 * filled up: what is in them was sent first, and goes first. */
static struct forward *find_filling(struct router *router, uint32_t node,
                                    struct runtime_request *of, size_t bytes)
{
    size_t calls = of == NULL ? FORWARD_CALLS_MAX : of->rpc->calls_n;
    if (calls == 1) /* no earlier call of the request can have begun a batch */
        return forward_new(router, node, of, 1);
    for (struct list *l = router->forwarding.prev; l != &router->forwarding; l = l->prev) {
        struct forward *f = LIST_ENTRY(l, struct forward, link);
        if (f->node != node || f->of != of || f->until_ns != 0)
            continue;
        if (f->n < f->capacity && f->bytes + bytes <= RPC_FRAME_BYTES_MAX)
            return f;
        break;
    }
    return forward_new(router, node, of, calls < FORWARD_CALLS_MAX ? calls : FORWARD_CALLS_MAX);
}

/* A letter that asks for an answer to come waits alone, for as long as its sender does. */
static struct forward *lone(struct router *router, uint32_t node, struct message *m)
{
    struct forward *f = router->lones_n < LONES_MAX ? forward_new(router, node, NULL, 1) : NULL;
    if (f == NULL)
        return NULL;
    f->until_ns = letter_of(m)->until_ns + 1;
    router->lones_n++;
    return f;
}

static bool pack_cast(struct arena *a, struct rpc_call *call)
{
    Troupe__Peer__Cast cast = TROUPE__PEER__CAST__INIT;
    cast.kind = pack_binary(call->kind);
    cast.id = pack_binary(call->id);
    cast.method = pack_binary(call->method);
    cast.payload = pack_binary(call->payload);
    cast.sender = call->sender;
    cast.sequence = call->sequence;
    cast.again = call->again;
    cast.random = call->random;
    cast.behalf = pack_binary(call->behalf);
    cast.trace = pack_binary(call->trace);
    cast.sender_name = pack_binary(call->sender_name);
    enum peer_method method = call->sender == 0 ? PEER_METHOD_CAST : PEER_METHOD_SETTLED;
    *call = peer_method_call(method, pack_message(a, &cast.base));
    return call->payload.data != NULL;
}

/* The payload has been read from JSON where the call came in; a letter's is the event itself. */
static struct rpc_call call_of_topic(const struct message *m)
{
    return (struct rpc_call){.kind = troupe_bytes_of("$topic"),
                             .id = message_id(m),
                             .method = troupe_bytes_of("publish"),
                             .payload = message_payload(m)};
}

/* Tells the next node if a handler may have run. For a durable send, `again` also decides how the
 * receiver treats a missing receipt, so only the sender sets it. */
static void mark_repeat(const struct message *m, struct rpc_call *call)
{
    call->random = message_random(m);
    if (!message_may_have_run(m))
        return;
    if (m->sent)
        call->retried = true;
    else
        call->again = true;
}

/* Nothing is copied yet. */
static struct rpc_call call_of(const struct router *router, const struct message *m)
{
    /* A call to a kind or method that this node lacks goes on as it came, JSON included. */
    if (m->kind == router->kinds->max) {
        struct rpc_call call = m->request->rpc->calls[m->index];
        call.sender = m->sent ? call.sender : 0; /* which a client may not say */
        call.behalf = message_relayed_behalf(m);
        mark_repeat(m, &call);
        return call;
    }
    if (m->kind == KIND_TOPIC)
        return call_of_topic(m);
    const struct kind *k = &router->kinds->all[m->kind];
    struct rpc_call call = {
        .kind = k->name,
        .id = message_id(m),
        .method = troupe_bytes_of(kind_method_name(k, m->method)),
        .payload =
            method_has(m->method, BUILT_IN_CONTINUES) ? troupe_bytes(NULL, 0) : message_payload(m),
        .ack = m->ack,
        .behalf = message_relayed_behalf(m),
    };
    if (m->type == MESSAGE_REQUEST) {
        const struct rpc_call *from = &m->request->rpc->calls[m->index];
        call.sequence = from->sequence;
        call.sender = m->sent ? from->sender : 0;
        call.again = from->again;
        call.first = from->first;
        call.retried = from->retried;
        call.after = m->sent ? from->after : 0;
        call.timeline = m->sent ? from->timeline : 0;
        call.backlog = m->sent ? from->backlog : 0;
    } else {
        const struct letter *l = (const struct letter *)(const void *)m;
        call.sequence = m->sent ? l->call_id : 0;
        call.sender = m->sent ? l->caller_hash : 0;
        call.again = l->again;
        call.retried = m->retried;
        call.after = l->after;
        call.timeline = l->timeline;
        call.backlog = l->backlog;
    }
    mark_repeat(m, &call);
    return call;
}

/* Replaces whatever a client has claimed. A request's own trace goes with the batch. */
static void set_provenance(const struct message *m, struct rpc_call *call)
{
    call->trace =
        m->type == MESSAGE_REQUEST ? m->request->rpc->calls[m->index].trace : message_trace(m);
    call->via = (uint8_t)message_via(m);
    call->sender_name = message_sender(m);
}

/* Copies the call into the batch: the caller may go before the answer comes. */
static bool fill_in(struct forward *f, const struct message *m, struct rpc_call *call)
{
    if (m->type == MESSAGE_CAST)
        return pack_cast(&f->arena, call);
    return (!method_has(m->method, BUILT_IN_CONTINUES) || follow__pack(&f->arena, m, call)) &&
           rpc_call_copy(&f->arena, call);
}

/* A call that fits a frame may not fit with what forwarding adds. */
static void refuse_large(struct router *router, struct message *m, uint32_t node)
{
    const struct node_info *n = members_node(router->members, node);
    message_decline(router->calls, m, TROUPE_RESOURCE_EXHAUSTED,
                    "the call is too large to be forwarded to node %s, which owns the "
                    "entity (32 MiB including overhead): send less data, or call that node at %s",
                    n->name, n->address);
}

void forward__forget(struct message *m)
{
    struct forward *f = m->kept_in;
    INVARIANT(f->messages[m->kept_at] == m);
    f->messages[m->kept_at] = NULL;
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = forward__forget, .what = KEPT_FOR_PEER};

/* Two nodes that have been told wrongly who owns a partition would send a letter to each other
 * without a pause. It rests for a moment, in which one of them may learn better, and then goes on.
 */
static bool rests(struct router *router, struct message *m)
{
    if (m->type == MESSAGE_REQUEST || letter_of(m)->hops < HOPS_MAX)
        return false;
    letter_of(m)->hops = 1; /* 0 would mean that an entity of this node has sent it */
    forward__retry_later(router, m);
    return true;
}

/* Holds a message that the node would not understand. Returns whether it has done so. */
static bool awaits_code(struct router *router, struct message *m, uint32_t node)
{
    if (!router->kinds->mixed.interfaces_differ)
        return false;
    enum message_hold hold =
        mixed_judge(router->kinds, m, members_node(router->members, node)->name);
    if (hold != HOLD_NONE)
        mixed_hold(router->kinds, m, hold);
    return hold != HOLD_NONE;
}

/* Refuses a call that needs a policy, if the owner might run it without one. Returns whether it
 * did. */
static bool refuse_unchecked(struct router *router, struct message *m)
{
    return m->type == MESSAGE_REQUEST && (m->access & ACCESS_NEEDS_POLICY) != 0 &&
           !method_has(m->method, BUILT_IN_CONTINUES) &&
           route__refuse_unprotected(router, m, &m->request->rpc->calls[m->index]);
}

void forward__message(struct router *router, struct message *m, uint32_t node)
{
    INVARIANT(!m->waiting && m->waiter == NULL);
    if (rests(router, m) || awaits_code(router, m, node) || refuse_unchecked(router, m))
        return;
    struct runtime_request *of = m->type == MESSAGE_REQUEST ? m->request : NULL;
    INVARIANT((m->type == MESSAGE_REQUEST) == (of != NULL));
    struct rpc_call call = call_of(router, m);
    set_provenance(m, &call);
    bool wrapped = m->type == MESSAGE_CAST || method_has(m->method, BUILT_IN_CONTINUES);
    size_t bytes = rpc_call_size(&call) + (wrapped ? CAST_BYTES : 0);
    if (RPC_REQUEST_HEAD_BYTES_MAX + bytes > RPC_FRAME_BYTES_MAX) {
        refuse_large(router, m, node);
        return;
    }
    struct forward *f = of == NULL && method_has(m->method, BUILT_IN_CONTINUES)
                            ? lone(router, node, m)
                            : find_filling(router, node, of, bytes);
    if (f == NULL && router->forwards_n >= FORWARDS_MAX && m->type != MESSAGE_CAST) {
        forward__retry_later(router, m);
        return;
    }
    if (f == NULL || !fill_in(f, m, &call)) {
        message_shed(router->calls, m,
                     "too many calls are being forwarded to other nodes: retry later");
        return;
    }
    m->waiter = &waiter;
    m->kept_in = f;
    m->kept_at = f->n;
    f->bytes += bytes;
    f->peer.rpc.calls[f->n] = call;
    f->messages[f->n++] = m;
    if (of == NULL && letter_of(m)->hops > f->hops)
        f->hops = letter_of(m)->hops;
}

/* ---- sending ---- */

static uint32_t timeout_ms(const struct router *router, const struct forward *f)
{
    if (f->of == NULL && f->until_ns == 0)
        return LETTERS_TIMEOUT_MS;
    uint64_t until_ns = f->of == NULL ? f->until_ns : f->of->deadline_ns;
    uint64_t left_ns = until_ns > router->fx->now.mono_ns ? until_ns - router->fx->now.mono_ns : 0;
    uint64_t left_ms = left_ns / NS_PER_MS;
    uint64_t ms = left_ms > 2 * ANSWER_MARGIN_MS ? left_ms - ANSWER_MARGIN_MS : left_ms / 2;
    return ms < 1 ? 1 : (uint32_t)ms;
}

/* Counts a batch of letters as in flight. Returns false if it must wait, because it could overtake
 * letters that took another route. */
static bool admit_letters(struct node_info *n)
{
    if (n->letters_out > 0 && n->letters_via != n->link.via)
        return false;
    n->letters_via = n->link.via;
    n->letters_out++;
    return true;
}

static uint64_t batch_of(struct router *router, struct runtime_request *of)
{
    if (of->from_peer)
        return of->rpc->batch;
    if (of->batch == 0) {
        uint64_t number = (effects_random(router->fx) | 1) << 1; /* never 0 */
        of->batch = number | (of->rpc->calls_n > 1 ? RPC_BATCH_SEVERAL : 0);
    }
    return of->batch;
}

void forward_flush(struct router *router)
{
    struct list waiting, *link;
    list_init(&waiting);
    while ((link = list_pop(&router->forwarding)) != NULL) {
        struct forward *f = LIST_ENTRY(link, struct forward, link);
        struct node_info *n = members_node(router->members, f->node);
        f->peer.rpc.letters = f->of == NULL && f->until_ns == 0;
        if (f->peer.rpc.letters && !admit_letters(n)) {
            list_push(&waiting, link);
            continue;
        }
        node_is_asked(n, &f->peer);
        f->peer.rpc.calls_n = f->n;
        f->peer.rpc.timeout_ms = timeout_ms(router, f);
        f->peer.rpc.client = f->of == NULL ? 0 : f->of->rpc->client;
        f->peer.rpc.acked = f->of == NULL ? 0 : f->of->rpc->acked;
        if (f->of != NULL && rpc_client_is_key(f->of->rpc->client)) {
            f->peer.rpc.age_ms = request_age_ms(f->of, router->fx);
            f->peer.rpc.sent_ms = links_clock_ms(router->members, n);
        }
        f->peer.rpc.batch = f->of == NULL ? 0 : batch_of(router, f->of);
        f->peer.rpc.chain = f->of == NULL ? 0 : f->of->rpc->chain;
        f->peer.rpc.from_entity = f->of == NULL || f->of->from_entity;
        f->peer.rpc.traceparent = troupe_bytes_of(f->trace);
        f->peer.rpc.hops = (uint8_t)(f->of == NULL ? f->hops + 1 : f->of->rpc->hops + 1);
        f->peer.deadline_ns =
            router->fx->now.mono_ns + (f->peer.rpc.timeout_ms + ANSWER_MARGIN_MS / 2) * NS_PER_MS;
        router->forwarded_n += f->n;
        f->peer.done = forward__done;
        f->peer.drop = drop;
        f->peer.owner = router;
        relay_ask(router->members, n->link.via, &f->peer);
    }
    list_splice(&router->forwarding, &waiting);
}

bool forward_is_flushed(const struct router *router)
{
    return list_is_empty(&router->forwarding);
}

void route_close(struct router *router)
{
    struct list *link;
    while ((link = list_pop(&router->forwarding)) != NULL)
        forward__free(LIST_ENTRY(link, struct forward, link));
}

uint64_t forward_count(const struct router *router)
{
    return router->forwarded_n;
}
