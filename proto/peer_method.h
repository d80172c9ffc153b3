/* The methods of the kind $peer, which nodes call on each other. peer.proto has their payloads.
 *
 * A method exists only as a row of PEER_METHOD_MAP, and a row that leaves out a column does not
 * compile. Senders, relays and receivers all read this table. A new method also needs a case in
 * node/runtime/peer_methods.c, which the compiler points out. */
#ifndef TROUPE_PROTO_PEER_METHOD_H
#define TROUPE_PROTO_PEER_METHOD_H

#include "proto/rpc.h"

/* Whether a call may take a detour around a cut link (docs/internals/network-cuts.md). The target
 * of a relayed call sees the relay's certificate, not the sender's. */
enum peer_route {
    PEER_DIRECT,        /* never relayed; the target compares the sender with the certificate */
    PEER_RELAYED,       /* any node may carry it */
    PEER_RELAYED_NAMED, /* field 1 names the sender; the first node that receives it checks that */
};

/* Whether a call waits behind earlier requests on a busy node (node/routing/intake.c). */
enum peer_priority {
    PEER_IN_ORDER,
    PEER_URGENT,
};

#define PEER_METHOD_MAP(X)                                                                         \
    X(CAST, "cast", PEER_RELAYED, PEER_IN_ORDER)                                                   \
    X(SETTLED, "settled", PEER_RELAYED, PEER_IN_ORDER)                                             \
    X(PREPARE, "prepare", PEER_RELAYED, PEER_URGENT)                                               \
    X(VALIDATE, "validate", PEER_RELAYED, PEER_URGENT)                                             \
    X(FINISH, "finish", PEER_RELAYED, PEER_URGENT)                                                 \
    X(LISTEN, "listen", PEER_RELAYED_NAMED, PEER_URGENT)                                           \
    X(PROBE, "probe", PEER_RELAYED, PEER_URGENT)                                                   \
    X(RELAY, "relay", PEER_DIRECT, PEER_URGENT)                                                    \
    X(TAKE, "take", PEER_DIRECT, PEER_URGENT)                                                      \
    X(GIVEN, "given", PEER_DIRECT, PEER_URGENT)                                                    \
    X(KEEP, "keep", PEER_DIRECT, PEER_URGENT)                                                      \
    X(VOUCH, "vouch", PEER_DIRECT, PEER_URGENT)                                                    \
    X(PROMISE, "promise", PEER_DIRECT, PEER_URGENT)

enum peer_method {
#define X(id, name, route, priority) PEER_METHOD_##id,
    PEER_METHOD_MAP(X)
#undef X
        PEER_METHOD_UNKNOWN, /* any other name; also the number of methods */
};

struct peer_method_info {
    const char *name;
    enum peer_route route;
    enum peer_priority priority;
};

/* Has a row for PEER_METHOD_UNKNOWN too, which is not relayed. */
extern const struct peer_method_info peer_methods[PEER_METHOD_UNKNOWN + 1];

bool rpc_call_is_for_peer(const struct rpc_call *call);
/* Returns the method of a call of $peer. */
enum peer_method peer_method_of(const struct rpc_call *call);
/* Returns a call of the method, which points to the payload. */
struct rpc_call peer_method_call(enum peer_method method, struct troupe_bytes payload);
/* Returns the sender that the payload of a PEER_RELAYED_NAMED method names; empty if it has none.
 */
struct troupe_bytes peer_method_sender(struct troupe_bytes payload);

#endif
