/* The kind $peer: what other nodes ask of this one on its peer port, beside forwarded calls. */
#include "node/membership/links.h"
#include "node/runtime/runtime_impl.h"
#include "proto/unpack.h"

/* A call to $peer, beside its payload. */
struct asked {
    const struct rpc_request *rpc;
    struct arena *arena;       /* of the request */
    struct troupe_bytes reply; /* the payload of the answer; most have none */
};

/* An event for a topic that may be this node's. */
static struct letter *read_event(struct runtime *rt, const Troupe__Peer__Cast *cast)
{
    struct troupe_bytes topic = troupe_bytes(cast->id.data, cast->id.len);
    const char *why;
    if (name_check_topic(topic, &why) != 0 || cast->payload.len > TROUPE_EVENT_BYTES_MAX)
        return NULL;
    return letter_new(&rt->calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_PUBLISH, name_topic_hash(topic),
                      topic, troupe_bytes(cast->payload.data, cast->payload.len),
                      troupe_bytes(NULL, 0));
}

static struct letter *read_cast(struct runtime *rt, const Troupe__Peer__Cast *cast)
{
    struct troupe_bytes kind = troupe_bytes(cast->kind.data, cast->kind.len);
    struct troupe_bytes id = troupe_bytes(cast->id.data, cast->id.len);
    const struct kind *k = kinds_named(&rt->kinds, kind);
    const char *why = NULL;
    int method = k == NULL ? -1 : kind_method(k, troupe_bytes(cast->method.data, cast->method.len));
    if (method < 0 || method_is_built_in(method) || name_check_id(id, &why) != 0)
        return NULL;
    return letter_new_for(
        &rt->calls, MESSAGE_CAST, (uint8_t)(k - rt->kinds.all), (uint8_t)method,
        name_hash(kind, id), id, troupe_bytes(cast->payload.data, cast->payload.len),
        troupe_bytes(NULL, 0), behalf_checked(troupe_bytes(cast->behalf.data, cast->behalf.len)),
        troupe_bytes(cast->sender_name.data, cast->sender_name.len));
}

static struct peer_answer take_cast(struct runtime *rt, struct asked *asked,
                                    const ProtobufCMessage *message)
{
    const Troupe__Peer__Cast *cast = (const Troupe__Peer__Cast *)(const void *)message;
    bool event = troupe_bytes_equal(troupe_bytes(cast->kind.data, cast->kind.len),
                                    troupe_bytes_of("$topic"));
    struct letter *l = event ? read_event(rt, cast) : read_cast(rt, cast);
    if (l == NULL)
        return (struct peer_answer){TROUPE_NOT_FOUND, "no such kind, method or id here"};
    letter_set_trace(l, troupe_bytes(cast->trace.data, cast->trace.len));
    l->hops = asked->rpc->hops;
    l->m.sent = cast->sender != 0;
    l->caller_hash = cast->sender;
    l->call_id = cast->sequence;
    l->again = cast->again != 0;
    l->m.random = cast->random;
    l->m.drawn = cast->random != 0;
    calls_post(&rt->calls, &l->m);
    return (struct peer_answer){TROUPE_OK, ""};
}

static struct peer_answer take_part(struct runtime *rt, struct asked *asked,
                                    const ProtobufCMessage *message)
{
    const Troupe__Peer__Take *take = (const Troupe__Peer__Take *)(const void *)message;
    stale_primary_hear(&rt->view, take->timeline);
    return incoming_take(&rt->handoffs, take);
}

static struct peer_answer take_given(struct runtime *rt, struct asked *asked,
                                     const ProtobufCMessage *message)
{
    const Troupe__Peer__Given *given = (const Troupe__Peer__Given *)(const void *)message;
    for (size_t i = 0; i < given->n_partitions; i++)
        stale_primary_hear_epoch(&rt->view, given->partitions[i]->epoch);
    return incoming_given(&rt->handoffs, given);
}

static struct peer_answer take_keep(struct runtime *rt, struct asked *asked,
                                    const ProtobufCMessage *message)
{
    return incoming_keep(&rt->handoffs, (const Troupe__Peer__Keep *)(const void *)message);
}

static struct peer_answer take_vouch(struct runtime *rt, struct asked *asked,
                                     const ProtobufCMessage *message)
{
    return handoff_vouch(&rt->handoffs, (const Troupe__Peer__Vouch *)(const void *)message);
}

static struct peer_answer take_promise(struct runtime *rt, struct asked *asked,
                                       const ProtobufCMessage *message)
{
    return promise_asked(&rt->ownership_part, (const Troupe__Peer__Promise *)(const void *)message);
}

static struct peer_answer take_validate(struct runtime *rt, struct asked *asked,
                                        const ProtobufCMessage *message)
{
    return transactions_validate(&rt->transactions,
                                 (const Troupe__Peer__Validate *)(const void *)message);
}

static struct peer_answer take_finish(struct runtime *rt, struct asked *asked,
                                      const ProtobufCMessage *message)
{
    return transactions_finish(&rt->transactions,
                               (const Troupe__Peer__Finish *)(const void *)message);
}

static struct peer_answer take_probe(struct runtime *rt, struct asked *asked,
                                     const ProtobufCMessage *message)
{
    rt->calls.requests_n--;
    rt->calls.calls_n--; /* an idle cluster reports no calls */
    asked->reply = links_answer_probe(
        &rt->members, (const Troupe__Peer__Probe *)(const void *)message, asked->arena);
    return (struct peer_answer){TROUPE_OK, ""};
}

/* ---- in whose name ---- */

static struct troupe_bytes name_in(ProtobufCBinaryData name)
{
    return troupe_bytes(name.data, name.len);
}

static struct troupe_bytes giver(const Troupe__Peer__Transfer *transfer)
{
    return transfer == NULL ? troupe_bytes(NULL, 0) : name_in(transfer->from);
}

static struct troupe_bytes from_take(const ProtobufCMessage *message)
{
    return giver(((const Troupe__Peer__Take *)(const void *)message)->transfer);
}

static struct troupe_bytes from_given(const ProtobufCMessage *message)
{
    return giver(((const Troupe__Peer__Given *)(const void *)message)->transfer);
}

static struct troupe_bytes from_keep(const ProtobufCMessage *message)
{
    return giver(((const Troupe__Peer__Keep *)(const void *)message)->transfer);
}

static struct troupe_bytes from_vouch(const ProtobufCMessage *message)
{
    return name_in(((const Troupe__Peer__Vouch *)(const void *)message)->to);
}

static struct troupe_bytes from_promise(const ProtobufCMessage *message)
{
    return name_in(((const Troupe__Peer__Promise *)(const void *)message)->from);
}

/* ---- dispatch ---- */

static void serve_relay(struct runtime *rt, struct message *m)
{
    relay_serve(&rt->members, m);
}

static void serve_prepare(struct runtime *rt, struct message *m)
{
    transactions_prepare(&rt->transactions, m);
}

static void serve_listen(struct runtime *rt, struct message *m)
{
    topics_listen(&rt->topics, m);
}

static const struct peer_answer not_itself = {TROUPE_PERMISSION_DENIED,
                                              "the sender's name does not match its certificate"};

struct handler {
    /* For a method that is answered at once. */
    const ProtobufCMessageDescriptor *descriptor;
    struct peer_answer (*take)(struct runtime *rt, struct asked *asked,
                               const ProtobufCMessage *message);
    /* Returns the sender of a PEER_DIRECT method. */
    struct troupe_bytes (*from)(const ProtobufCMessage *message);
    /* For a method that reads its payload itself, and may answer later. */
    void (*serve)(struct runtime *rt, struct message *m);
};

static struct handler handler_of(enum peer_method method)
{
    switch (method) {
    case PEER_METHOD_CAST:
    case PEER_METHOD_SETTLED:
        return (struct handler){&troupe__peer__cast__descriptor, take_cast, NULL, NULL};
    case PEER_METHOD_PREPARE:
        return (struct handler){.serve = serve_prepare};
    case PEER_METHOD_VALIDATE:
        return (struct handler){&troupe__peer__validate__descriptor, take_validate, NULL, NULL};
    case PEER_METHOD_FINISH:
        return (struct handler){&troupe__peer__finish__descriptor, take_finish, NULL, NULL};
    case PEER_METHOD_LISTEN:
        return (struct handler){.serve = serve_listen};
    case PEER_METHOD_PROBE:
        return (struct handler){&troupe__peer__probe__descriptor, take_probe, NULL, NULL};
    case PEER_METHOD_RELAY:
        return (struct handler){.serve = serve_relay};
    case PEER_METHOD_TAKE:
        return (struct handler){&troupe__peer__take__descriptor, take_part, from_take, NULL};
    case PEER_METHOD_GIVEN:
        return (struct handler){&troupe__peer__given__descriptor, take_given, from_given, NULL};
    case PEER_METHOD_KEEP:
        return (struct handler){&troupe__peer__keep__descriptor, take_keep, from_keep, NULL};
    case PEER_METHOD_VOUCH:
        return (struct handler){&troupe__peer__vouch__descriptor, take_vouch, from_vouch, NULL};
    case PEER_METHOD_PROMISE:
        return (struct handler){&troupe__peer__promise__descriptor, take_promise, from_promise,
                                NULL};
    case PEER_METHOD_UNKNOWN:
        break;
    }
    return (struct handler){0};
}

static struct peer_answer take(struct runtime *rt, const struct message *m,
                               const struct handler *handler, struct asked *asked)
{
    if (handler->take == NULL)
        return (struct peer_answer){TROUPE_UNIMPLEMENTED, "$peer has no such method"};
    struct troupe_bytes payload = m->request->rpc->calls[m->index].payload;
    struct arena arena; /* not the request's: it goes when the payload has been read */
    ProtobufCMessage *message;
    struct peer_answer answer;
    arena_init(&arena, payload.len < 1024 ? 0 : 128 << 10, 4 * (size_t)RPC_FRAME_BYTES_MAX);
    if (unpack_message(&arena, handler->descriptor, payload, &message) != 0)
        answer = (struct peer_answer){TROUPE_INVALID_ARGUMENT, "the payload cannot be read"};
    else if (handler->from != NULL &&
             !members_may_speak(&rt->members, handler->from(message), m->request->speaker))
        answer = not_itself;
    else
        answer = handler->take(rt, asked, message);
    arena_close(&arena);
    return answer;
}

static void call(void *owner, struct message *m)
{
    struct runtime *rt = owner;
    if (!m->request->from_peer) {
        request_fail(&rt->calls, m, TROUPE_PERMISSION_DENIED,
                     "$peer is available only to cluster nodes, on the peer port");
        return;
    }
    const struct rpc_call *c = &m->request->rpc->calls[m->index];
    enum peer_method method = peer_method_of(c);
    const struct handler handler = handler_of(method);
    INVARIANT(handler.from == NULL || peer_methods[method].route == PEER_DIRECT);
    /* A relayed listen has a session of its own, and cannot disturb the node that it names. */
    bool itself =
        peer_methods[method].route != PEER_RELAYED_NAMED || m->request->rpc->hops > 0 ||
        members_may_speak(&rt->members, peer_method_sender(c->payload), m->request->speaker);
    if (itself && handler.serve != NULL) {
        handler.serve(rt, m);
        return;
    }
    struct asked asked = {.rpc = m->request->rpc, .arena = m->request->arena};
    struct peer_answer answer = itself ? take(rt, m, &handler, &asked) : not_itself;
    request_finish(&rt->calls, m, answer.status, asked.reply, troupe_bytes_of(answer.text));
}

static void call_topic(void *owner, struct message *m)
{
    topics_call(owner, m);
}

const struct system_kind topic_kind = {
    .name = "$topic", .call = call_topic, .method = topics_method};

const struct system_kind peer_kind = {.name = "$peer", .call = call};
