/* Where a message goes: to its entity on this node, to the node that owns its partition, to one of
 * the node's own kinds ($node), or nowhere yet; then it waits, up to its deadline.
 *
 * Requests come in by request_accept and leave when all their calls have a result (node/calls).
 * This part runs no handler and decides about no partition: it reads the ownership of partitions
 * and hands a message to node/entities, or to node/peers for another node.
 *
 * A step may take only so long. What this part has begun and not finished then goes on with the
 * next step, in the same order: route_go_on, intake_go_on and route_run. */
#ifndef TROUPE_NODE_ROUTING_H
#define TROUPE_NODE_ROUTING_H

#include "node/indexes/indexes.h"
#include "node/ownership/ownership.h"
#include "node/topics/topics.h"

enum { SYSTEM_KINDS = 3 };

/* A kind of the node's own: its calls go to no entity. */
struct system_kind {
    const char *name; /* begins with $ */
    /* Gives the call its result, now or later. A call that is given the kind KIND_TOPIC in place of
     * that goes on to the node that owns its partition. */
    void (*call)(void *owner, struct message *m);
    /* The messages of a method, for JSON; false: there is none. NULL: it speaks no JSON. */
    bool (*method)(struct troupe_bytes method, const ProtobufCMessageDescriptor **request,
                   const ProtobufCMessageDescriptor **response);
};

struct router {
    const struct self *self;
    struct effects *fx;
    struct store_view *view;
    struct calls *calls;
    struct kinds *kinds;
    struct peer_requests *peers;
    struct members *members;
    const struct workers *workers;
    struct entities *entities;
    struct ownership_part *ownership_part;
    struct topics *topics;
    struct indexes *indexes;
    const struct ownership *ownership;

    struct {
        const struct system_kind *kind;
        void *owner;
    } own[SYSTEM_KINDS];

    struct list intake;     /* requests whose calls have not all been handed out */
    struct list forwarding; /* batches for other nodes that are being filled */
    uint32_t forwards_n;    /* batches without an answer, those that are being filled included */
    uint32_t lones_n;       /* … of which so many wait for an answer that an entity gives later */
    uint64_t forwarded_n;   /* calls that were sent to other nodes, so far */
    uint64_t strangers_n;   /* requests of another cluster's nodes, so far */
    uint64_t stranger_told_ns;
};

void route_init(struct router *router);
/* Frees the batches that have not been sent. */
void route_close(struct router *router);
/* Gives the node a kind of its own. place: below SYSTEM_KINDS, each once, before any request comes.
 * owner: given to each of its calls. */
void route_own_kind(struct router *router, size_t place, const struct system_kind *kind,
                    void *owner);

/* ---- requests ---- */

/* Hands out the calls of a request that has come in, as many as there is time for. */
void request_accept(struct router *router, struct runtime_request *request);
/* Gives every call without a result one that says why: the request's deadline has come. */
void request_expire(struct router *router, struct runtime_request *request);
/* Hands out more calls of requests that have come in, as many as there is time for. */
void intake_go_on(struct router *router);
/* Returns whether every call that has come in has been handed out. */
bool intake_is_empty(const struct router *router);

/* ---- messages ---- */

/* Delivers messages that have been posted: letters between entities, and what they cause. */
void route_run(struct router *router);
/* Tries all parked messages again: something has changed that they may have waited for. */
void route_retry(struct router *router);
/* Goes on with the parked messages that route_retry had no time for. */
void route_go_on(struct router *router);

/* ---- other nodes ---- */

/* Returns the node to which a call for another node's partition would go; NODE_NONE: it would wait.
 */
uint32_t route_owner(const struct router *router, uint32_t partition_id);
/* Sends the batches that have been filled. Once per collect, so that calls for one node that came
 * together leave together. */
void forward_flush(struct router *router);
/* Returns whether all batches have been sent. */
bool forward_is_flushed(const struct router *router);
/* Returns how many calls were sent to other nodes, so far. */
uint64_t forward_count(const struct router *router);

/* ---- for who reads and writes JSON ---- */

/* Finds the messages of a method: see runtime_method. */
bool route_method(const struct router *router, struct troupe_bytes kind, struct troupe_bytes method,
                  const ProtobufCMessageDescriptor **request,
                  const ProtobufCMessageDescriptor **response);

#endif
