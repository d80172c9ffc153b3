/* See key.h. */
#include "proto/key.h"

#include <ctype.h>

#include "common/base/name.h"
#include "proto/transaction.h"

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

struct key_id key_request_id(const struct rpc_call *call, struct troupe_bytes key, uint64_t now_ms)
{
    uint64_t hash = hash_key(call, key), made_ms;
    struct key_id id = {.client = rpc_key_client(hash), .sequence = rpc_key_sequence(now_ms)};
    if (read_uuid_time(key, &made_ms)) { /* any counter but that of a key */
        id.sequence = made_ms << RPC_SEQUENCE_COUNTER_BITS | (hash >> 48);
        id.acked = id.sequence; /* this client makes no other call */
    }
    return id;
}

uint64_t key_bind(uint64_t client, struct troupe_bytes caller)
{
    uint8_t bytes[8];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(client >> (8 * i));
    return rpc_key_client(name_hash(troupe_bytes(bytes, sizeof bytes), caller));
}
