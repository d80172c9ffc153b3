/* Ack level `replica`, as far as entities are concerned: which of them have a record to send to a
 * backup, and what the backup has confirmed. Who the backup is, and the way to it, is
 * node/replicas'.
 *
 * A change that somebody waits for at that level is safe when the backup has confirmed it or the
 * store has it, whichever is first. So every doubt has one answer: the entity is saved at once. Of
 * an entity one record is under way at a time; what changes meanwhile goes with the next one.
 *
 * A record that has left may reach the store by the backup, confirmed or not. So its changes are
 * never called aborted, an entity that crashes saves that record before it starts again, and
 * neither a move nor a purge begins before the store has it, but for a locked row of a node that
 * stops (partition.c). */
#ifndef TROUPE_NODE_ENTITIES_COPIES_COPIES_H
#define TROUPE_NODE_ENTITIES_COPIES_COPIES_H

#include "node/entities/entities.h"

enum { COPY_STATE_BYTES_MAX = 64 << 10 }; /* larger states are saved instead */

/* Entities with a record for one backup. The caller's. */
struct copy_queue {
    struct list waiting;
    /* Why no record is taken at present, so that entities are saved; FALLBACKS: they are taken. */
    enum fallback closed;
    /* Tells that the store has all records of an entity that were taken. */
    void (*saved)(struct copy_queue *queue, const struct store_key *key, uint64_t epoch,
                  uint64_t version);
};

/* Returns whether somebody has called at that level. The functions below are for after that. */
static inline bool copies_are_asked(const struct entities *es)
{
    return es->copies != NULL;
}

/* ---- partitions ---- */

/* Lets a backup's word count for a partition, of which copies_are_saved holds. */
void copies_pair(struct entities *es, uint32_t pid, struct copy_queue *queue);
/* Ends that, if it is so, and saves what the backup may have. why: for the figures. */
void copies_unpair(struct entities *es, uint32_t pid, enum fallback why);
/* Returns whether the store has every record of the partition that has left. At any time. */
bool copies_are_saved(const struct entities *es, uint32_t pid);
/* Returns whether a call at that level needs no store in the partition. At any time. */
bool copies_are_taken(const struct entities *es, uint32_t pid);

/* ---- records; a `flight` is the caller's list of the entities in one message ---- */

/* Returns the next record, valid until the next call, and puts its entity into the flight. len 0:
 * the queue is empty. */
struct troupe_bytes copies_take(struct entities *es, struct copy_queue *queue, struct list *flight);
/* Lets out what has waited for the records of the flight, which is empty afterwards. */
void copies_confirm(struct entities *es, struct list *flight);
/* Queues the entities of a flight that was not confirmed again. */
void copies_return(struct entities *es, struct list *flight);
/* Saves the entities of a flight or of queue.waiting; they stay in that list until then. */
void copies_hurry(struct entities *es, const struct list *list, enum fallback why);

/* Fills in stats->copies: replies and fallbacks. */
void copies_stats(const struct entities *es, struct runtime_stats *stats);

#endif
