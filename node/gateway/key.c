/* The header Idempotency-Key; see proto/key.h. */
#include "proto/key.h"

#include "node/gateway/gateway_impl.h"

/* RFC 8941 has strings in quotes, and most programs send the key as it is. */
static struct troupe_bytes unquote(struct troupe_bytes key)
{
    if (key.len >= 2 && key.data[0] == '"' && key.data[key.len - 1] == '"')
        return troupe_bytes(key.data + 1, key.len - 2);
    return key;
}

bool gateway__take_key(struct work *w)
{
    struct troupe_bytes key = unquote(w->request->idempotency_key);
    struct rpc_call *call = &w->route->rpc.calls[0];
    if (w->request->idempotency_key.data == NULL)
        return true; /* an empty one is a client's mistake, who takes the call for protected */
    if (key.len == 0 || key.len > IDEMPOTENCY_KEY_BYTES_MAX)
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                               "Idempotency-Key: expected 1 to %d characters, such as a UUID",
                               IDEMPOTENCY_KEY_BYTES_MAX);
    struct key_id id = key_request_id(call, key, w->request->now_ms);
    w->route->rpc.client = id.client;
    w->route->rpc.acked = id.acked;
    call->sequence = id.sequence;
    return true;
}

void gateway_bind(struct rpc_request *rpc)
{
    if (rpc->client != 0 && rpc->caller.len > 0)
        rpc->client = key_bind(rpc->client, rpc->caller);
}
