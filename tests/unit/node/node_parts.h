/* What a part of node/ stands on in its test: the ownerships, and the parts up to membership, wired
 * as node/runtime/wire.c does, for a node of a cluster with 256 partitions. node_all.h has the
 * parts above.
 *
 * The test is the rest of the world. It moves the time, answers what is asked of the store and of
 * other nodes, and sees what parts above would be told. */
#ifndef TROUPE_TESTS_NODE_PARTS_H
#define TROUPE_TESTS_NODE_PARTS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/membership/membership.h"
#include "node/peers/peers.h"

enum { TEST_PARTITIONS = 256, NODE_PARTS_ASKED_MAX = 64 };

/* What the upcalls were told: how often, and of whom or what last. */
struct heard {
    uint32_t fenced, evicted, failed_over, rechecked, member_gone, run_gone, owner_heard, confirmed,
        claim_unsure, kinds_changed;
    uint32_t node, partition_id;
    bool uncertain; /* fenced: what the last save has written */
    int failure;    /* the error code; 0: the node can go on */
    char why[STORE_ERRMSG_BYTES + 256];
};

struct node_parts {
    struct arena arena;
    const struct troupe_kind *kind;
    struct self self;
    struct lease lease;
    struct ownership ownership;
    struct effects fx;
    struct store_view view;
    struct calls calls;
    struct kinds kinds;
    struct peer_requests peers;
    struct members members;
    struct upcalls upcalls;
    struct heard heard;
    struct store_request *asked[NODE_PARTS_ASKED_MAX]; /* of the store, and not answered yet */
    size_t asked_n;
    struct runtime_peer_request *peer; /* asked of other nodes, and not looked at yet */
};

/* The node has been opened and nothing more. gossip: whether it has addresses for other nodes,
 * "NAME:gossip" and "NAME:peer"; if not, it is a cluster by itself. kind: the only one it has; may
 * be NULL. */
void node_parts_open(struct node_parts *ps, const char *name, bool gossip,
                     const struct troupe_kind *kind);
/* For the test of a part further down: node-1 serves, as generation 1. Kinds and members are not
 * opened. */
void node_parts_open_lower(struct node_parts *ps);
void node_parts_close(struct node_parts *ps);

void node_parts_pass(struct node_parts *ps, uint64_t ms);
/* The lease is granted, or renewed, now. others: how many other nodes are active. */
void node_parts_renew(struct node_parts *ps, uint32_t others);

/* The oldest request of that kind that the store has not answered; NULL: there is none. */
struct store_request *node_parts_asked(struct node_parts *ps, enum store_op op);
/* The same, and it is the only one of any kind. */
struct store_request *node_parts_asked_once(struct node_parts *ps, enum store_op op);
/* The store answers the request: 0, or an error. The test has filled in what it returns. */
void node_parts_answer(struct node_parts *ps, struct store_request *request, int error);

/* The next request to another node; NULL: there is none. */
struct runtime_peer_request *node_parts_peer(struct node_parts *ps);
/* The other node answers each of its calls with that status and payload. */
void node_parts_peer_answer(struct node_parts *ps, struct runtime_peer_request *peer,
                            enum troupe_status status, struct troupe_bytes payload);
/* There is no answer: TROUPE_EUNAVAILABLE or TROUPE_EOUTCOME. */
void node_parts_peer_fail(struct node_parts *ps, struct runtime_peer_request *peer, int error);

/* Another node, known as a member is: active, at "NAME:peer". Returns its index in the table. */
uint32_t node_parts_neighbour(struct node_parts *ps, const char *name);
/* Builds the ring of the members that there are. */
void node_parts_build_ring(struct node_parts *ps);

/* A line with that text is in the log. */
bool node_parts_logged(const struct node_parts *ps, const char *text);
/* How many lines begin so; then all that is in the log goes. */
size_t node_parts_take_logged(struct node_parts *ps, const char *text);

#endif
