/* Keeps the idempotency keys of different callers apart, in kinds with a policy.
 *
 * A stored reply is replayed before the policy is checked, keys can be guessed, and an RPC client
 * can send any request id. So the owner stores a client's key under its *scoped id*: a SHA-256 hash
 * of the id, the caller's name and the entity. Other request ids are random, and stay as they are.
 *
 * Scoped ids are written only once the cluster has recorded the policy, because all nodes then look
 * for them. A key that was stored earlier still stops a retry, but its reply is withheld. Nodes
 * look for scoped ids in every kind, because its policy may have been forgotten since.
 *
 * The key of an `ask` derives from the asking call's key. Under a late policy
 * (node/kinds/protection.c), another caller can produce the same one. So a cluster with a late
 * policy also scopes the keys of all asks, by the caller on whose behalf they are made. It stores
 * the plain id as well, without a reply, so that a retry under another name does not run again. */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_SCOPE_H
#define TROUPE_NODE_ENTITIES_DEDUP_SCOPE_H

#include "node/entities/run/callback.h"

/* Returns a hash of the number, the caller's name and the entity. Another caller cannot choose a
 * number that gives the same hash. */
uint64_t scope__hash(const struct message *m, uint64_t number);

/* Returns whether the message's `random` number has to pass through scope__hash. */
bool scope__binds_call_key(const struct entities *es, const struct message *m);

/* Implement the functions below for keys. */
uint64_t scope__client_of_key(const struct entities *es, const struct message *m, uint64_t client);
int scope__add_plain_id(const struct message *m, struct dedup **window,
                        const struct dedup_time *time, bool is_durable);
enum dedup_verdict scope__look_for_key(const struct entities *es, const struct message *m,
                                       const struct dedup *window, const struct dedup_id *id,
                                       const struct dedup_time *time, struct dedup_found *found);

/* Returns the id under which the reply to a request's call is to be stored. */
static inline struct dedup_id scope__id(const struct entities *es, const struct message *m)
{
    struct dedup_id id = message_request_id(m);
    if (es->kinds->has_had_policy && rpc_client_is_key(id.client))
        id.client = scope__client_of_key(es, m, id.client);
    return id;
}

/* Like dedup_look, for an id as the message's caller has sent it. */
static inline enum dedup_verdict scope__look(const struct entities *es, const struct message *m,
                                             const struct dedup *window, const struct dedup_id *id,
                                             const struct dedup_time *time,
                                             struct dedup_found *found)
{
    return es->kinds->has_had_policy && rpc_client_is_key(id->client)
               ? scope__look_for_key(es, m, window, id, time, found)
               : dedup_look(window, id, time, found);
}

/* Like dedup_add, for the id that scope__id has returned. */
static inline int scope__add(const struct entities *es, const struct message *m,
                             struct dedup **window, const struct dedup_id *id,
                             const struct dedup_time *time, const struct dedup_reply *reply)
{
    int rc = es->kinds->has_late_policy ? scope__add_plain_id(m, window, time, reply->durable) : 0;
    return rc == 0 ? dedup_add(window, id, time, reply) : rc;
}

/* Returns whether a message may get the reply to another one with the same request id. */
bool scope__is_shared(const struct entities *es, const struct message *a, const struct message *b);

#endif
