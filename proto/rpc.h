/* The codec of rpc.proto: bytes <-> plain structs that live in an arena. The only place that knows
 * how requests and replies look on the wire. Sizes and counts are limited before anything is
 * allocated; whatever comes in, the answer is a value, never an assertion. Pure. */
#ifndef TROUPE_PROTO_RPC_H
#define TROUPE_PROTO_RPC_H

#include "common/base/arena.h"
#include "proto/cause.h"
#include "troupe/bytes.h"
#include "troupe/status.h"

enum {
    RPC_FRAME_BYTES_MAX = 32 << 20, /* of one SP message's body */
    RPC_CALLER_BYTES_MAX = 255,
    RPC_TOKEN_BYTES_MAX = 16384,
    RPC_CLAIMS_BYTES_MAX = 1024,
    RPC_ROLES_BYTES_MAX = 512,
    /* With a cluster_uid of 36 bytes, a trace, and all of the above at their longest. */
    RPC_REQUEST_HEAD_BYTES_MAX = 19456,
    RPC_TRACE_BYTES = 55,           /* of a traceparent */
    RPC_CALLS_MAX = 4096,           /* in one request */
    RPC_TRANSACTION_CALLS_MAX = 16, /* in the payload of $transaction */
    RPC_TIMEOUT_MS_DEFAULT = 5000,
    RPC_TIMEOUT_MS_MAX = 3600000,
    RPC_SEQUENCE_COUNTER_BITS = 20, /* sequence = ms since 1970 << 20 | counter */
};

/* ---- request ids that are made of a key ----
 *
 * Who cannot draw sequences that grow, but has a key for each thing that he wants done once, makes
 * an id of the key: `client` is a hash of it, and `sequence` has the time of the attempt and a
 * counter that no client reaches. So a retry has another sequence, and entities go by the client
 * alone. The bits of both together tell such an id from others. */

#define RPC_KEY_CLIENT ((uint64_t)0x4B45 << 48) /* the upper 16 bits */

enum { RPC_KEY_COUNTER = (1 << RPC_SEQUENCE_COUNTER_BITS) - 1 };

static inline uint64_t rpc_key_client(uint64_t hash)
{
    return RPC_KEY_CLIENT | (hash & (((uint64_t)1 << 48) - 1));
}

static inline uint64_t rpc_key_sequence(uint64_t now_ms)
{
    return now_ms << RPC_SEQUENCE_COUNTER_BITS | RPC_KEY_COUNTER;
}

/* Returns whether the client is derived from a key. This includes UUIDv7 keys, whose sequences are
 * ordinary ones. */
static inline bool rpc_client_is_key(uint64_t client)
{
    return client >> 48 == RPC_KEY_CLIENT >> 48;
}

static inline bool rpc_id_is_key(uint64_t client, uint64_t sequence)
{
    return (sequence & RPC_KEY_COUNTER) == RPC_KEY_COUNTER && rpc_client_is_key(client);
}

/* Returns whether both are attempts at the same call. */
static inline bool rpc_id_is_same(uint64_t client, uint64_t sequence, uint64_t other_client,
                                  uint64_t other_sequence)
{
    return client == other_client &&
           (sequence == other_sequence ||
            (rpc_id_is_key(client, sequence) && rpc_id_is_key(client, other_sequence)));
}

enum rpc_format { RPC_PROTOBUF = 0, RPC_JSON = 1 };

/* How a call has reached its entity. */
enum rpc_via { RPC_VIA_CALL, RPC_VIA_ASK, RPC_VIA_CAST, RPC_VIA_SEND, RPC_VIA_ALSO, RPC_VIA_TASK };

struct rpc_call {
    struct troupe_bytes kind, id, method, payload;
    uint64_t sequence;
    uint8_t ack;      /* enum troupe_ack */
    uint8_t format;   /* enum rpc_format */
    bool again;       /* the call may have been sent before */
    bool retried;     /* between nodes: see rpc.proto */
    bool first;       /* the caller has just made the idempotency key */
    uint8_t via;      /* between nodes: enum rpc_via; whatever was sent */
    uint32_t backlog; /* with sender: see rpc.proto */
    /* Between nodes: a hash of the name of a durable send's sender. 0: not a durable send. */
    uint64_t sender;
    struct troupe_bytes behalf;      /* between nodes; whatever was sent. See behalf.h */
    uint64_t random;                 /* between nodes: see rpc.proto */
    uint64_t after, timeline;        /* with sender: see rpc.proto */
    struct troupe_bytes trace;       /* overrides the request's traceparent; whatever was sent */
    struct troupe_bytes sender_name; /* between nodes: "kind/id"; whatever was sent */
};

enum { RPC_BATCH_SEVERAL = 1 }; /* a bit of rpc_request.batch */

struct rpc_request {
    uint32_t timeout_ms; /* after decoding: 1 to RPC_TIMEOUT_MS_MAX */
    uint32_t age_ms;     /* between nodes: see rpc.proto */
    uint64_t sent_ms;    /* between nodes: see rpc.proto */
    uint64_t batch;      /* between nodes: see rpc.proto */
    uint64_t client;
    uint8_t hops;                    /* how often it has been forwarded from node to node */
    struct troupe_bytes cluster_uid; /* between nodes; whatever was sent */
    uint32_t protocol;               /* between nodes: see rpc.proto */
    uint64_t acked;                  /* 0: unknown */
    bool letters;                    /* between nodes: calls of entities; see rpc.proto */
    bool from_entity;                /* between nodes: see rpc.proto */
    struct troupe_bytes caller;      /* between nodes: who has made the calls; whatever was sent */
    struct troupe_bytes token;       /* of a client; whatever was sent */
    struct troupe_bytes traceparent; /* whatever was sent: see rpc_trace_is_valid */
    uint64_t chain;                  /* between nodes: see rpc.proto */
    struct troupe_bytes user;        /* of a client: in whose name he calls; whatever was sent */
    /* Between nodes, with caller; whatever was sent. See struct troupe_caller. */
    struct troupe_bytes claims, through;
    struct troupe_bytes roles; /* of his signed token, for the owner's ACL */
    uint8_t proof;             /* enum troupe_proof */
    struct rpc_call *calls;
    size_t calls_n;
};

struct rpc_owner {
    struct troupe_bytes node, address;
    uint64_t epoch;
    uint32_t partitions; /* of the cluster; whatever was sent */
    struct troupe_bytes cluster_uid;
    uint64_t later; /* between nodes: the number of an answer to come; 0: this is it */
};

struct rpc_result {
    struct troupe_bytes payload;
    struct troupe_bytes message;
    struct troupe_bytes cause;     /* of an error; see cause.h */
    const struct rpc_owner *owner; /* NULL when it is this node */
    uint64_t version;
    uint64_t sequence_from; /* 0: the request id is not what is wrong */
    uint8_t status;         /* enum troupe_status */
    uint8_t ack;            /* enum troupe_ack */
};

static inline struct rpc_error rpc_result_error(const struct rpc_result *result)
{
    return (struct rpc_error){(enum troupe_status)result->status, result->message, result->cause};
}

/* The error's bytes must live as long as the result. */
static inline void rpc_result_set_error(struct rpc_result *result, struct rpc_error error)
{
    result->status = (uint8_t)error.status;
    result->payload = troupe_bytes(NULL, 0);
    result->message = error.text;
    result->cause = error.cause;
}

/* Returns whether the result is a node's word that this attempt came to nothing, given without a
 * look at what the entity remembers (it has no version then): it says nothing of an earlier
 * attempt. The statuses can come from the entity's handler as well. If that has no version, there
 * is nothing to be persisted, and its answer is durable. */
static inline bool rpc_result_is_refusal(const struct rpc_result *result)
{
    bool by_handler = result->ack == TROUPE_ACK_DURABLE;
    return result->version == 0 && !by_handler &&
           (result->status == TROUPE_UNAVAILABLE || result->status == TROUPE_ABORTED ||
            result->status == TROUPE_DEADLINE_EXCEEDED ||
            result->status == TROUPE_RESOURCE_EXHAUSTED ||
            result->status == TROUPE_FAILED_PRECONDITION || result->status == TROUPE_DATA_LOSS);
}

struct rpc_reply {
    struct rpc_result *results;
    size_t results_n;
    uint8_t status; /* of the request as a whole */
    struct troupe_bytes message;
};

/* Returns the error of a reply's first call, or of a request that was refused as a whole. */
static inline struct rpc_error rpc_reply_error(const struct rpc_reply *reply)
{
    if (reply->results_n > 0)
        return rpc_result_error(&reply->results[0]);
    return (struct rpc_error){(enum troupe_status)reply->status, reply->message, NOT_STARTED(NODE)};
}

/* Checks and decodes. Returned structs and bytes live in the arena (frame is not referenced), which
 * must have room for the frame and 4,096 calls or results: the memory that is taken is bounded by
 * the frame's size and their number, whatever the frame says. What is inside a call is not checked
 * (names, ack, format: the runtime does that), because it is an error of that one call; an ack or
 * format that does not fit a byte becomes 255. Unknown fields are skipped. Errors, with *why a text
 * for the peer (static): TROUPE_ELIMIT (frame, calls), TROUPE_ENOMEM (arena), TROUPE_EMALFORMED. */
int rpc_request_decode(struct arena *arena, struct troupe_bytes frame, struct rpc_request *request,
                       const char **why);
int rpc_reply_decode(struct arena *arena, struct troupe_bytes frame, struct rpc_reply *reply,
                     const char **why);

/* Returns the bytes that encode writes. */
size_t rpc_request_size(const struct rpc_request *request);
/* Returns whether the bytes are a traceparent of version 00: https://www.w3.org/TR/trace-context/.
 */
bool rpc_trace_is_valid(struct troupe_bytes traceparent);

/* Replaces the call's bytes by copies in the arena. Returns false if out of memory. */
bool rpc_call_copy(struct arena *arena, struct rpc_call *call);
/* Returns how many of the bytes are this call's. What is not any call's is
 * RPC_REQUEST_HEAD_BYTES_MAX at most. */
size_t rpc_call_size(const struct rpc_call *call);
size_t rpc_reply_size(const struct rpc_reply *reply);
/* Writes exactly the size above into out; returns it. No allocation. */
size_t rpc_request_encode(const struct rpc_request *request, uint8_t *out);
size_t rpc_reply_encode(const struct rpc_reply *reply, uint8_t *out);

#endif
