/* See peer_method.h. */
#include "proto/peer_method.h"

#include "common/base/invariant.h"
#include "proto/wire.h"

const struct peer_method_info peer_methods[PEER_METHOD_UNKNOWN + 1] = {
    [PEER_METHOD_UNKNOWN] = {"", PEER_DIRECT, PEER_URGENT},
#define X(id, name, route, priority) [PEER_METHOD_##id] = {name, route, priority},
    PEER_METHOD_MAP(X)
#undef X
};

bool rpc_call_is_for_peer(const struct rpc_call *call)
{
    return troupe_bytes_equal(call->kind, troupe_bytes_of("$peer"));
}

enum peer_method peer_method_of(const struct rpc_call *call)
{
    int method = 0;
    while (method < PEER_METHOD_UNKNOWN &&
           !troupe_bytes_equal(call->method, troupe_bytes_of(peer_methods[method].name)))
        method++;
    return (enum peer_method)method;
}

struct rpc_call peer_method_call(enum peer_method method, struct troupe_bytes payload)
{
    INVARIANT(method < PEER_METHOD_UNKNOWN);
    return (struct rpc_call){.kind = troupe_bytes_of("$peer"),
                             .id = troupe_bytes_of("self"),
                             .method = troupe_bytes_of(peer_methods[method].name),
                             .payload = payload};
}

/* The last occurrence of a field counts, as it does when the payload is unpacked. */
struct troupe_bytes peer_method_sender(struct troupe_bytes payload)
{
    struct troupe_bytes sender = {0};
    struct wire_field field = {0};
    for (struct wire_reader r = wire_reader(payload); !wire_at_end(&r);) {
        if (!wire_read_field(&r, &field))
            return troupe_bytes(NULL, 0);
        if (field.tag == WIRE_TAG(1, WIRE_BYTES))
            sender = field.bytes;
    }
    return sender;
}
