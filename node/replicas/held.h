/* The backup's side of a pair (docs/internals/ownership.md): records that this node holds for other
 * owners.
 *
 * The backup keeps the newest record of each entity until the owner says that the store has it. It
 * reads no state, so it need not have the kind. When an owner is suspected, the backup writes the
 * records in that run's name (node/rescue), which harms no owner that lives. When the store's map
 * says that the run is over, the backup seals the partitions, writes the rest, and releases them:
 * only then does the store let anybody claim them. */
#ifndef TROUPE_NODE_HELD_H
#define TROUPE_NODE_HELD_H

#include "node/effects/stats.h"
#include "node/ownership/ownership.h"
#include "node/replicas/held_saved.h"

struct held_state;

struct held {
    /* Set by node/runtime/wire.c. */
    const struct self *self;
    struct effects *fx;
    struct members *members;
    struct ownership_part *ownership_part;
    const struct ownership *ownership;
    struct lease *lease;

    struct held_state *state; /* NULL: nobody has asked this node to be a backup */
};

/* Frees everything. Zeros need no init. */
void held_close(struct held *h);

/* Takes a Copy of another node. With TROUPE_OK, *reply is a Copied, packed in the arena; it is left
 * as it was if every record is confirmed. */
struct peer_answer held_copy(struct held *h, const Troupe__Peer__Copy *copy, struct arena *arena,
                             struct troupe_bytes *reply);

/* Does what is due, in every phase; held_next_ns says when that is, UINT64_MAX: never. */
void held_tick(struct held *h);
uint64_t held_next_ns(const struct held *h);
/* Returns whether a node that stops must wait: records are to be written, or rows released. */
bool held_is_busy(const struct held *h);
/* Returns whether this node has unwritten records of an owner that may be dead. */
bool held_has_last_copies(const struct held *h);

/* Fills in stats->copies: held, held_bytes, held_bytes_max, no_room and rescued. Adds to
 * stats->entries.gaps. */
void held_stats(const struct held *h, struct runtime_stats *stats);
/* Returns why records of an exited owner cannot be written, and that owner; NULL: none wait. */
const char *held_obstacle(const struct held *h, const char **owner);
/* Tells how much is held for a node, by its index in the table of nodes. */
void held_of(const struct held *h, uint32_t node, uint64_t *records, uint64_t *bytes);

#endif
