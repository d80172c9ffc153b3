/* What a run has in memory. The judge knows most of it from what a run asks the store for; that an
 * entity has been stopped is not among it. */
#ifndef TROUPE_TOOLS_SIM_PEEK_H
#define TROUPE_TOOLS_SIM_PEEK_H

#include "node/runtime/runtime.h"

struct members;
struct roster;
struct store_slot;

/* Returns the entity, or NULL if it is not in memory. rt may be NULL. */
struct entity *peek_entity(const struct runtime *rt, const struct store_key *key);
/* The version that it has of an entity; 0: none. rt may be NULL. */
uint64_t peek_version(const struct runtime *rt, const struct store_key *key);
/* Returns whether a transaction has locked the entity. */
bool peek_is_locked(const struct runtime *rt, const struct store_key *key);
/* It has changed in what may be lost (TROUPE_TRANSIENT). */
bool peek_is_transient(const struct runtime *rt, const struct store_key *key);
/* Its handler ran here: the answer is not another node's. */
bool peek_executed(const struct runtime_request *request, size_t call);
/* Returns whether the call is a $transaction that only reads the entity to which it is addressed.
 */
bool peek_is_read_by_transaction(const struct runtime *rt, const struct rpc_call *call);
/* Returns whether the node is stopping, or its store requests are failing. */
bool peek_is_unsettled(const struct runtime *rt);
/* Returns whether the node has left the ring because it cannot run a kind. */
bool peek_lacks_kind(const struct runtime *rt);
const struct members *peek_members(const struct runtime *rt);
/* Returns the client address of the node that has this roster. */
const char *peek_address_of(struct roster *roster);
/* Returns whether the node uses this slot to evict silent or ended runs. */
bool peek_is_eviction_slot(const struct runtime *rt, const struct store_slot *slot);
/* Returns the size of the node's ring, or 0 while the ring is out of date. */
uint32_t peek_ring_size(const struct runtime *rt);
/* Returns whether the node's ring assigns the partition to the node itself. */
bool peek_should_own(const struct runtime *rt, uint32_t partition_id);
/* It serves the partition. */
bool peek_owns(const struct runtime *rt, uint32_t partition_id);
/* Breaks it: whatever the clocks have done, they are taken to have done it before the renewal that
 * is on its way was sent. */
void peek_forget_jump(struct runtime *rt, struct runtime_time now);
/* A frame of gossip from a node, by which all partitions with an epoch are that owner's; 0: the run
 * takes none. */
size_t peek_wrong_owners(const struct runtime *rt, const char *from, const char *owner,
                         const uint64_t *epochs, uint8_t *out, size_t size);
/* The highest epoch of a partition that the run has heard of. */
uint64_t peek_epoch(const struct runtime *rt, uint32_t partition_id);

/* Returns whether the node has an attempt, a slot in use or a queued task. */
bool peek_has_tasks(const struct runtime *rt);
/* Messages between entities are still to be handed out. */
bool peek_has_messages(const struct runtime *rt);

/* Returns whether the partition was being handed to the node when its giver fell silent. rt may be
 * NULL. */
bool peek_is_orphan(const struct runtime *rt, uint32_t partition_id);
/* Returns whether the node is stopping and knows that its lease has ended. */
bool peek_stops_without_lease(const struct runtime *rt);
/* Returns whether the node has agreed to take the partition, and does not know the outcome yet. */
bool peek_is_coming(const struct runtime *rt, uint32_t partition_id);
/* Returns whether `giver` is committing a handover of the partition that `taker` has agreed to. */
bool peek_is_giving(const struct runtime *giver, uint32_t partition_id,
                    const struct runtime *taker);

/* Returns the epoch under which the run has the partition's entities; 0: it has none. */
uint64_t peek_own_epoch(const struct runtime *rt, uint32_t partition_id);

/* Advances the clock by which the run forgets applied changes of collections. */
void peek_age_changes(struct runtime *rt, uint32_t seconds);

#endif
