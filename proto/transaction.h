/* A client's transaction on the wire: one call of `$transaction` to the entity of its first call,
 * with all calls in its payload. docs/reference/wire-protocol.md has the format. Pure. */
#ifndef TROUPE_PROTO_TRANSACTION_H
#define TROUPE_PROTO_TRANSACTION_H

#include "proto/rpc.h"

/* The calls inside a transaction. Only kind, id, method, payload and format count. */
struct rpc_transaction {
    struct rpc_call calls[RPC_TRANSACTION_CALLS_MAX];
    size_t calls_n;
    size_t addressed; /* the call to whose entity the transaction was sent; a node may send it on */
};

/* Returns whether the call's method carries other calls (BUILT_IN_HAS_CALLS). */
bool rpc_call_is_transaction(const struct rpc_call *call);

/* Reads the calls inside `call`, without allocating: they point into its payload. Returns NULL, or
 * a static text for an INVALID_ARGUMENT, which starts with "not executed: ". Checks the count, that
 * `call` addresses one of the entities, and that no call is nested or addresses the node's own
 * kinds. The runtime checks the rest. */
const char *rpc_transaction_open(const struct rpc_call *call, struct rpc_transaction *transaction);

/* Sets the kind, id, method, format and payload of `call` so that it carries these calls. calls_n
 * is at least 1. The payload lives in the arena; kind and id are those of calls[0]. Returns 0 or
 * TROUPE_ENOMEM. */
int rpc_transaction_pack(struct arena *arena, const struct rpc_call *calls, size_t calls_n,
                         struct rpc_call *call);

/* Converts the reply to a transaction of JSON calls into {"results":[…]}, in the arena. An empty
 * result becomes {}, and one that is not JSON a base64 string. Returns 0, TROUPE_EMALFORMED, or
 * TROUPE_ENOMEM if the text does not fit. */
int rpc_transaction_reply_to_json(struct arena *arena, struct troupe_bytes payload,
                                  struct troupe_bytes *json);

#endif
