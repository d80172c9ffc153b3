/* The entities' side of ack level `replica`: which entities have a record to send to a backup, and
 * which versions the backup has confirmed. node/replicas chooses the backup and sends the records.
 *
 * At this level, a change is safe once the backup has confirmed it or the store has committed it.
 * So the fallback for every problem is to save the entity at once. Each entity has at most one
 * record in flight; later changes go into the next record.
 *
 * The backup may write any sent record to the store, confirmed or not. Therefore:
 * - The changes in a sent record are never reported as aborted.
 * - A crashed entity saves its sent record before it restarts.
 * - A handoff or purge waits until the store has the record. The exception is a locked row on a
 *   stopping node (node/entities/partition.c). */
#ifndef TROUPE_NODE_ENTITIES_COPIES_COPIES_H
#define TROUPE_NODE_ENTITIES_COPIES_COPIES_H

#include "node/entities/entities.h"

enum { COPY_STATE_BYTES_MAX = 64 << 10 }; /* larger states are saved, not replicated */

/* The entities that have a record to send to one backup. Owned by the caller. */
struct copy_queue {
    struct list waiting;
    /* Why the backup accepts no records now, so entities are saved. FALLBACKS: it accepts them. */
    enum fallback closed;
    /* Called when the store has every record of an entity that copies_take has returned. */
    void (*saved)(struct copy_queue *queue, const struct store_key *key, uint64_t epoch,
                  uint64_t version);
};

/* Returns whether any call has used level `replica` yet. The functions below require this, unless
 * they say otherwise. */
static inline bool copies_are_asked(const struct entities *es)
{
    return es->copies != NULL;
}

/* ---- partitions ---- */

/* Pairs a partition with the backup that `queue` feeds. copies_are_saved must be true. */
void copies_pair(struct entities *es, uint32_t pid, struct copy_queue *queue);
/* Ends the partition's pairing, if any: discards the backup's confirmations, and saves the entities
 * that relied on the backup. `why` is counted in the metrics. */
void copies_unpair(struct entities *es, uint32_t pid, enum fallback why);
/* Returns whether the store has every sent record of the partition. May be called at any time. */
bool copies_are_saved(const struct entities *es, uint32_t pid);
/* Returns whether the partition has a backup that accepts records, so that `replica` calls need no
 * store. May be called at any time. */
bool copies_are_taken(const struct entities *es, uint32_t pid);

/* ---- records; a `flight` is the caller's list of the entities in one message to a backup ---- */

/* Returns the next record, valid until the next call, and moves its entity to the flight. Returns
 * len 0 if the queue is empty. */
struct troupe_bytes copies_take(struct entities *es, struct copy_queue *queue, struct list *flight);
/* Marks the flight's records as confirmed, releases the gated outputs, and empties the flight. */
void copies_confirm(struct entities *es, struct list *flight);
/* Requeues the entities of a flight that the backup did not confirm. */
void copies_return(struct entities *es, struct list *flight);
/* Saves the entities of a flight or of queue.waiting at once. They stay in the list until saved. */
void copies_hurry(struct entities *es, const struct list *list, enum fallback why);

/* Fills in stats->copies: replies and fallbacks. */
void copies_stats(const struct entities *es, struct runtime_stats *stats);

#endif
