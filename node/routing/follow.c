/* $later: a node asks for an answer that an entity owes (node/entities/deferred/deferred.h). The
 * call that waits for it was executed before; that must not happen again, wherever this message
 * comes to. */
#include "node/routing/routing_impl.h"
#include "peer.pb-c.h"
#include "proto/unpack.h"

static bool has_name(const struct rpc_call *call)
{
    return built_in_named(call->method) == METHOD_LATER;
}

bool follow__came(const struct message *m)
{
    return m->type == MESSAGE_REQUEST && method_has(m->method, BUILT_IN_CONTINUES) &&
           has_name(&m->request->rpc->calls[m->index]);
}

bool follow__read(struct message *m, const struct rpc_call *call)
{
    ProtobufCMessage *message;
    if (!m->request->from_peer || !has_name(call) ||
        unpack_message(m->request->arena, &troupe__peer__owed__descriptor, call->payload,
                       &message) != 0)
        return false;
    m->later = ((const Troupe__Peer__Owed *)(const void *)message)->number;
    return true;
}

bool follow__pack(struct arena *a, const struct message *m, struct rpc_call *call)
{
    Troupe__Peer__Owed owed = TROUPE__PEER__OWED__INIT;
    owed.number = m->later;
    call->method = troupe_bytes_of(method_built_in(METHOD_LATER)->name);
    call->payload = pack_message(a, &owed.base);
    return call->payload.data != NULL;
}

void follow__ask(struct router *router, struct message *m, uint64_t number)
{
    m->method = METHOD_LATER;
    m->later = number;
    m->unsure = true;
    calls_post(router->calls, m);
}
