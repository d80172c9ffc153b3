/* Idempotency keys (draft-ietf-httpapi-idempotency-key-header): a caller chooses a key for one
 * operation. Nodes and clients all make the same request id of it (rpc.h), so a retry may take
 * another way, and the entity still recognizes it.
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
#ifndef TROUPE_PROTO_KEY_H
#define TROUPE_PROTO_KEY_H

#include "proto/rpc.h"

enum { IDEMPOTENCY_KEY_BYTES_MAX = 255 };

struct key_id {
    uint64_t client, sequence;
    uint64_t acked; /* nonzero for a UUID of version 7 */
};

/* Returns the request id of the call with that key, which must have 1 to IDEMPOTENCY_KEY_BYTES_MAX
 * bytes. */
struct key_id key_request_id(const struct rpc_call *call, struct troupe_bytes key, uint64_t now_ms);
/* Returns the client of a key that belongs to this caller alone. */
uint64_t key_bind(uint64_t client, struct troupe_bytes caller);

#endif
