/* Finds the index of a query in this node's current code, and applies the kind's policy. */
#ifndef TROUPE_NODE_INDEXES_TARGET_H
#define TROUPE_NODE_INDEXES_TARGET_H

#include "node/indexes/indexes.h"
#include "proto/query.h"

/* Why a query has no page. A live query waits if the status is TROUPE_UNAVAILABLE, and fails
 * otherwise. */
struct query_problem {
    enum troupe_status status;
    bool is_passing; /* a call waits for the problem to end */
    char text[ERROR_TEXT_BYTES];
};

/* Valid until the end of the step, because a reload can replace the code. */
struct query_target {
    const struct query *query;
    const struct kind *kind;          /* NULL: this node lacks it */
    const struct troupe_index *index; /* NULL: this node lacks it */
    uint64_t number;
    bool is_unsure; /* the index is missing, and the other nodes' rows are being read again */
};

struct query_target target_find(const struct indexes *ix, const struct query *query,
                                const struct runtime_request *request);
/* Checks a client against the policy. `who` has the caller, since_ns and the waiter. `marks` has
 * bits of enum access_mark. A query that cannot return rows may pass, to get its own error. */
enum access_verdict target_authorize(struct indexes *ix, const struct query_target *t,
                                     struct access_query who, unsigned marks);
/* Returns the error for a caller that target_authorize has denied. */
struct rpc_error target_denial(struct indexes *ix, const struct query *query,
                               struct troupe_bytes caller, char room[ERROR_TEXT_BYTES]);

#endif
