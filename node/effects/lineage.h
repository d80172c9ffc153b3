/* Facts that the runs of one guardian pass on, in memory that outlives each of them. Only
 * one of these runs lives at a time. */
#ifndef TROUPE_NODE_EFFECTS_LINEAGE_H
#define TROUPE_NODE_EFFECTS_LINEAGE_H

#include <stdatomic.h>

#include "cluster/protocol.h"
#include "node/effects/effects.h"
#include "proto/rpc.h"

struct lineage {
    char cluster_uid[STORE_UID_BYTES + 1];  /* of the last registration; "": there was none */
    char peer_bound[RUNTIME_ADDRESS_BYTES]; /* where the last run listened for other nodes */
    _Atomic uint64_t unrecovered_n; /* entities that crash recovery has lost; not reported yet */
};

/* Returns whether the request only asks for a promise, in the cluster of the last registration. */
static inline bool lineage_is_promise_request(const struct lineage *lineage,
                                              const struct rpc_request *rpc)
{
    return rpc->calls_n == 1 && rpc->protocol == CLUSTER_PROTOCOL &&
           troupe_bytes_equal(rpc->cluster_uid, troupe_bytes_of(lineage->cluster_uid)) &&
           troupe_bytes_equal(rpc->calls[0].kind, troupe_bytes_of("$peer")) &&
           troupe_bytes_equal(rpc->calls[0].method, troupe_bytes_of("promise"));
}

#endif
