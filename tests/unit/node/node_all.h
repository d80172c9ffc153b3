/* Entities, ownership and topics on top of node_parts.h: for their tests, and of what stands on
 * them. The node is n1 and has the kind note (tests/sim/fixtures/note.h). With them come calls to
 * notes. */
#ifndef TROUPE_TESTS_NODE_HOUSE_H
#define TROUPE_TESTS_NODE_HOUSE_H

#include "node/entities/entities_state.h"
#include "node/indexes/indexes.h"
#include "node/ownership/ownership.h"
#include "node/topics/topics.h"
#include "tests/unit/node/node_parts.h"

enum { NODE_ALL_CALLS_MAX = 32 };

enum { NOTE_SET, NOTE_ANNOTATE, NOTE_READ }; /* the methods of tests/sim/fixtures/note.c */

/* A request with one call, and later its answer. */
struct node_all_call {
    struct runtime_request request;
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
};

struct node_all {
    struct node_parts parts;
    struct workers workers;
    struct entities entities;
    struct ownership_part ownership_part;
    struct topics topics;
    struct indexes indexes;
    struct node_all_call calls[NODE_ALL_CALLS_MAX];
    size_t calls_n;
};

/* A node that has been opened and nothing more; see node_parts_open. */
void node_all_open(struct node_all *h, bool gossip);
/* One that serves, as generation 1, with its lease and kinds, and owns nothing yet. */
void node_all_open_serving(struct node_all *h, bool gossip);
void node_all_close(struct node_all *h);

/* The partition becomes the node's own, at epoch 1. */
void node_all_own(struct node_all *h, uint32_t partition_id);
/* The partition of the note with that id. */
uint32_t node_all_partition(const struct node_all *h, const char *id);

/* A request that has not been sent anywhere. timeout_ms is 2,000. */
struct node_all_call *node_all_call(struct node_all *h, const char *kind, const char *id,
                                    const char *method, struct troupe_bytes payload);
/* The result of its call; NULL: the reply has not left. */
const struct rpc_result *node_all_result(struct node_all *h, const struct node_all_call *call);
/* The call, of a note whose partition is the node's own, goes straight to its entity. method:
 * NOTE_SET or its like. */
void node_all_deliver(struct node_all *h, struct node_all_call *call, uint8_t method);
/* The store answers the load that is due: it has none of these entities. */
void node_all_load_new(struct node_all *h);
/* The store answers the save that is due: all rows are written. */
void node_all_save_all(struct node_all *h);

#endif
