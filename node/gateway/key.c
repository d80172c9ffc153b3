/* Idempotency-Key (draft-ietf-httpapi-idempotency-key-header): a key that its caller has chosen for
 * one thing that is to be done once. Any node makes the same request id of it (proto/rpc.h), so a
 * retry may go to another one, and the entity tells that it has done it already.
 *
 * A key belongs to its caller, the entity and the method. Nobody gets the reply to another one's
 * call, even if he has guessed the key. A transaction's key belongs to all of its entities and
 * methods, so that two different transactions may share a key as two different calls may.
 *
 * The body is no part of the id, or a retry whose JSON is written otherwise would be executed
 * again. The draft recommends refusing a known key with another body; an entity keeps no
 * fingerprint of requests to tell that by, so such a call gets the first reply.
 *
 * An entity forgets ids in time, and most keys do not tell when they were made: a retry that comes
 * after that is executed. A UUID of version 7 (RFC 9562) does tell. It becomes an ordinary request
 * id, of which an entity knows that it may have forgotten it: then the retry is refused. */
#include <ctype.h>

#include "common/base/name.h"
#include "node/gateway/gateway_impl.h"
#include "proto/transaction.h"

/* RFC 8941 has strings in quotes, and most programs send the key as it is. */
static struct troupe_bytes unquote(struct troupe_bytes key)
{
    if (key.len >= 2 && key.data[0] == '"' && key.data[key.len - 1] == '"')
        return troupe_bytes(key.data + 1, key.len - 2);
    return key;
}

enum { UUID_BYTES = 36, UUID_VERSION_AT = 14 };

/* 018f3c2a-1b2c-7…: the first 12 digits are ms since 1970. */
static bool read_uuid_time(struct troupe_bytes key, uint64_t *ms)
{
    uint64_t number = 0;
    for (size_t i = 0; i < UUID_BYTES; i++) {
        bool dash = i == 8 || i == 13 || i == 18 || i == 23;
        int c = key.len == UUID_BYTES ? tolower(key.data[i]) : 0;
        if (dash ? c != '-' : !isxdigit(c))
            return false;
        if (!dash && i < UUID_VERSION_AT)
            number = number << 4 | (uint64_t)(c <= '9' ? c - '0' : c - 'a' + 10);
    }
    *ms = number;
    return key.data[UUID_VERSION_AT] == '7' && number > 0 && number >> 43 == 0;
}

static uint64_t mix(uint64_t hash, struct troupe_bytes text)
{
    return (hash << 23 | hash >> 41) * UINT64_C(0x9E3779B97F4A7C15) ^ name_text_hash(text);
}

static uint64_t hash_key(const struct rpc_call *call, struct troupe_bytes key)
{
    struct rpc_transaction t;
    uint64_t hash = name_hash(call->method, key);
    if (!rpc_call_is_transaction(call) || rpc_transaction_open(call, &t) != NULL)
        return hash;
    for (size_t i = 0; i < t.calls_n; i++)
        hash = mix(mix(mix(hash, t.calls[i].kind), t.calls[i].id), t.calls[i].method);
    return hash;
}

bool gateway__take_key(struct work *w)
{
    struct troupe_bytes key = unquote(w->request->idempotency_key);
    struct rpc_call *call = &w->route->rpc.calls[0];
    if (w->request->idempotency_key.data == NULL)
        return true; /* an empty one is a client's mistake, who takes the call for protected */
    if (key.len == 0 || key.len > GATEWAY_KEY_BYTES_MAX)
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                               "Idempotency-Key: expected 1 to %d characters, such as a UUID",
                               GATEWAY_KEY_BYTES_MAX);
    uint64_t hash = hash_key(call, key), made_ms;
    w->route->rpc.client = rpc_key_client(hash);
    call->sequence = rpc_key_sequence(w->request->now_ms);
    if (read_uuid_time(key, &made_ms)) { /* any counter but that of a key */
        call->sequence = made_ms << RPC_SEQUENCE_COUNTER_BITS | (hash >> 48);
        w->route->rpc.acked = call->sequence; /* this client makes no other call */
    }
    return true;
}

void gateway_bind(struct rpc_request *rpc)
{
    if (rpc->client == 0 || rpc->caller.len == 0)
        return;
    uint8_t client[8];
    for (size_t i = 0; i < sizeof client; i++)
        client[i] = (uint8_t)(rpc->client >> (8 * i));
    rpc->client = rpc_key_client(name_hash(troupe_bytes(client, sizeof client), rpc->caller));
}
