/* A query as a client sends it: as a call of `$query`, or as a topic. See "Queries" in
 * docs/reference/wire-protocol.md. The ACL and the node use the same parser, so they agree on the
 * group. node/indexes checks the values. */
#ifndef TROUPE_PROTO_QUERY_H
#define TROUPE_PROTO_QUERY_H

#include "common/base/query_name.h"
#include "proto/rpc.h"

enum query_option {
    QUERY_EQ, /* plain text, as is the cursor; the others are JSON */
    QUERY_AFTER,
    QUERY_FROM,
    QUERY_TO,
    QUERY_REVERSE,
    QUERY_LIMIT,
    QUERY_PARTIAL,
    QUERY_OPTIONS_N,
};

extern const char *const query_option_names[QUERY_OPTIONS_N];

struct query {
    struct troupe_bytes kind, index;
    struct troupe_bytes options[QUERY_OPTIONS_N]; /* data NULL: not given */
};

/* The next three functions return NULL, or what is wrong. Their results point into the input or
 * the arena. */
const char *query_from_call(struct arena *arena, const struct rpc_call *call, struct query *out);
const char *query_from_topic(struct arena *arena, struct troupe_bytes topic, struct query *out);
const char *query_set(struct arena *arena, struct query *q, struct troupe_bytes name,
                      struct troupe_bytes value);

/* Return the id and the payload of the call, and the topic. The id and the topic are followed by a
 * NUL. `data` is NULL if the arena is full. */
struct troupe_bytes query_id(struct arena *arena, const struct query *q);
struct troupe_bytes query_payload(struct arena *arena, const struct query *q);
struct troupe_bytes query_topic(struct arena *arena, const struct query *q);

#endif
