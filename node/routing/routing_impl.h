/* What the files of this folder share. */
#ifndef TROUPE_NODE_ROUTING_IMPL_H
#define TROUPE_NODE_ROUTING_IMPL_H

#include "node/routing/routing.h"
#include "proto/pack.h"

enum { RUN_MAX = 10000 }; /* messages between entities run in one step */

/* ---- accept.c ---- */

/* Lets a request be finished of which the last call has been handed out. */
void request__handed_out(struct router *router, struct runtime_request *request);

/* ---- intake.c ---- */

/* Hands out the calls of a new request, as many as there is time for. True: all of them. */
bool intake__take(struct router *router, struct runtime_request *r);
/* Returns whether some calls of the request have not been handed out. */
bool intake__has(const struct runtime_request *r);
/* Drops the calls of the request that have not been handed out. */
void intake__forget(struct runtime_request *r);

/* ---- route.c ---- */

/* Routes calls of a request, in order. Returns how many of the n the turn had time for. */
size_t route__requests(struct router *router, struct message *messages, size_t n,
                       enum turn_work work);
/* Parks the message until its partition is ready, or until its deadline. */
void route__park(struct router *router, struct message *m);
/* Sends a message to the node that owns its partition, which this one does not, or not just now;
 * else it waits, or is refused with the owner's name. ready: this node knows what is its own. */
void route__elsewhere(struct router *router, struct message *m, bool ready);

/* ---- closed.c ---- */

/* Routes a message of a kind that is not open on this node: on to another node, or it waits, or it
 * is refused. Returns false for a reply, unless it has to wait. */
bool route__closed(struct router *router, struct message *m);
/* Refuses a call to a method that the kind does not have. */
void route__refuse_method(struct router *router, struct message *m, const struct kind *k);

/* ---- unprotected.c: each returns whether it has refused the message ---- */

/* Denies a call of an unknown kind or method if only `@policy` allows it. The usual error would
 * list the known names. */
bool route__deny_unknown(struct router *router, struct message *m);
/* Refuses the message unless all nodes protect the kind of `call`. */
bool route__refuse_unprotected(struct router *router, struct message *m,
                               const struct rpc_call *call);
/* Does the same for each call of a $transaction that only `@policy` allows. */
bool route__refuse_unprotected_parts(struct router *router, struct message *m);

/* ---- follow.c ---- */

/* Reads a call of $later that comes from a node: m->later is set then. False: it is none. */
bool follow__read(struct message *m, const struct rpc_call *call);
/* Returns whether the message has come as one of $later. */
bool follow__came(const struct message *m);
/* Makes the call that asks for m->later. False: out of memory. */
bool follow__pack(struct arena *a, const struct message *m, struct rpc_call *call);
/* Asks for the answer by that number to a message that was executed, and will be answered later. */
void follow__ask(struct router *router, struct message *m, uint64_t number);

/* ---- forward.c ---- */

/* Calls of one request, or letters, for one node. Freed when the answer has been read. */
struct forward {
    struct runtime_peer_request peer;
    struct list link; /* in router->forwarding while the batch is filled */
    struct arena arena;
    uint32_t node;
    struct runtime_request *of; /* whose calls these are; NULL: letters */
    struct message **messages;  /* NULL in it: a message that has been answered otherwise */
    uint32_t n, capacity;
    size_t bytes;            /* of the frame, at most */
    uint8_t hops;            /* of letters: the most that one of them has */
    char trace[TRACE_BYTES]; /* the traceparent of `of`; "": none */
    /* Of one letter that waits for an answer to come: no other joins it. 0: it is not that. */
    uint64_t until_ns;
};

/* Returns the node that a message for this partition should go to. NODE_NONE: the partition is this
 * node's, or nobody is known who could take the message. */
uint32_t forward__target(const struct router *router, uint32_t partition_id);
/* Returns the node for a message while this one may answer nothing itself, and the store, which
 * could change that, is away: who owns the partition by what other nodes tell. A node that does not
 * own it executes nothing, so it does no harm if that is wrong. NODE_NONE: the message waits, too.
 */
uint32_t forward__target_suspended(struct router *router, const struct message *m);
/* Returns whether the node is another one that can be reached, and may own partitions. */
bool forward__can_take(const struct router *router, uint32_t node);
/* Has the message look for its way again, a moment later. */
void forward__retry_later(struct router *router, struct message *m);
/* Returns whether the request has come through so many nodes that it is not sent on. */
bool forward__has_hopped(const struct message *m);
/* Puts the message into a batch for that node. */
void forward__message(struct router *router, struct message *m, uint32_t node);
/* Notes that the message's batch does not wait for its answer any more. */
void forward__forget(struct message *m);
void forward__free(struct forward *f);

/* ---- forward_answer.c ---- */

/* Takes the answer to a batch. */
void forward__done(void *owner, struct runtime_peer_request *peer);
/* Returns what a request's caller is told of the node that owns the entity, in the request's arena.
 * NULL: out of memory. */
struct rpc_owner *forward__owner(struct router *router, struct message *m, uint32_t node);

#endif
