/* Fair shares: how many calls and connections one user may have on this node at once, on all ports
 * for clients together, so that his slow calls cannot fill what others need.
 *
 * A user has an entry only while he holds something. Ten million users who are not calling cost
 * nothing, and the table is bounded by what the ports let in. Any thread. */
#ifndef TROUPE_NODE_SHELL_AUTH_SHARES_H
#define TROUPE_NODE_SHELL_AUTH_SHARES_H

#include <stdatomic.h>

#include "node/calls/calls.h"

/* For users with signed tokens, and those whom a server speaks for, where nothing is set. */
/* Calls: half of a worker's slots (WORKER_SLOTS), which one user's slow calls must not fill. */
enum { SHARES_CALLS_DEFAULT = 64, SHARES_CONNECTIONS_DEFAULT = 64 };

/* A call that ends at its deadline may go on in a worker, as a rule for 10 s at most. So it counts
 * for one to two times this much longer, or short deadlines would get around the limit. */
enum { SHARES_LATE_MS = 10000 };

struct shares;
struct share; /* one user's */

struct shares_options {
    /* For every user. 0: the default, and none for users of certificates and of the ACL's tokens:
     * those are servers as often as people. */
    uint32_t calls_max, connections_max;
    const char *unlimited;    /* NAME or jwt:NAME, with commas between them */
    atomic_ullong *refused;   /* counts calls and connections */
    uint64_t (*now_ms)(void); /* a monotonic clock */
};

/* The calls that one request has of a share. Zeroed: none. */
struct share_calls {
    struct share *share;
    uint32_t n;
    uint32_t max; /* the caller's limit */
};

/* Returns NULL without memory. What options points to lives longer. */
struct shares *shares_open(const struct shares_options *options);
/* Frees the table, when nothing is held any more. NULL is fine. */
void shares_close(struct shares *shares);

/* Counts the authorized calls of a request, and refuses those beyond the caller's share. A
 * transaction counts as the calls inside it. It refuses the last calls, so that a retry keeps their
 * order. connection_share: the connection's share, or NULL; it saves a table lookup. */
void shares_take_calls(struct shares *shares, struct share *connection_share,
                       struct runtime_request *request, struct share_calls *calls);
/* Gives the calls back. Call it before the reply leaves, for the next call may come at once. */
void shares_give_calls(struct share_calls *calls, const struct runtime_request *request);

/* Counts a connection for the caller of the request, unless it is counted for somebody already.
 * *connection_share is NULL at first, and stays so for a caller without a limit. Returns NULL, or a
 * refusal in the arena. */
const char *shares_connect(struct shares *shares, struct arena *arena,
                           const struct rpc_request *rpc, struct share **connection_share);
/* Counts the connection no longer. *connection_share NULL is fine. */
void shares_disconnect(struct share **connection_share);

#endif
