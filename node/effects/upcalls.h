/* The one way up. Parts stand on floors and call downwards; what concerns a part above goes through
 * here, and is heard before the call returns. Who hears of what, and in which order, is written in
 * node/runtime/upcalls.c.
 *
 * There are few entries, and they should stay few: what can be a state in the ownership table, or
 * the return value of a tick, is no upcall. */
#ifndef TROUPE_NODE_UPCALLS_H
#define TROUPE_NODE_UPCALLS_H

#include <stdbool.h>
#include <stdint.h>

struct runtime_request;
struct store_key;

struct upcalls {
    void *node; /* the first argument of each */

    /* The store has another owner or another epoch of this partition than we have. uncertain: a
     * commit with an unknown outcome was on its way. */
    void (*fenced)(void *node, uint32_t partition_id, bool uncertain);
    /* The store says that this node's lease has ended. */
    void (*evicted)(void *node);
    /* The node cannot go on, for this error; text: for people. */
    void (*failed)(void *node, int code, const char *text);
    /* The node has to save everything and end; text: for people. Not while an entity is in hand. */
    void (*escalated)(void *node, const char *text);
    /* The store has failed over to another copy of the data. */
    void (*failed_over)(void *node);
    /* The store's map of owners has been read after a doubt: what this node still has is its own.
     */
    void (*rechecked)(void *node);

    /* Node `who` (index into the table of nodes) has died, left or restarted: it owns nothing any
     * more, in none of its runs. */
    void (*member_gone)(void *node, uint32_t who);
    /* All runs of that node before this generation have ended. */
    void (*run_gone)(void *node, uint32_t who, uint64_t generation);
    /* A partition that a node is handing over to this one turns out to be owned by `who`. */
    void (*owner_heard)(void *node, uint32_t partition_id, uint32_t who);
    /* The store's map says that a partition is still this node's. */
    void (*confirmed)(void *node, uint32_t partition_id);
    /* Nobody knows whether the store has executed a claim of this node. */
    void (*claim_unsure)(void *node);

    /* This node has begun, or ceased, to lack a kind that the cluster has opened. */
    void (*kinds_changed)(void *node);

    /* An entity calls another one as a client does. Not while an entity is in hand. */
    void (*asks)(void *node, struct runtime_request *request);
    /* An entity has left memory, and must wake at due_ms, since 1970, because of its plans. */
    void (*must_wake)(void *node, const struct store_key *key, uint64_t due_ms);
};

/* Calls one of these: UPCALL(fx->upcalls, fenced, partition_id, false). */
#define UPCALL(upcalls, what, ...) (upcalls)->what((upcalls)->node, ##__VA_ARGS__)

#endif
