/* What this node owns, and what it knows about the owners of the other partitions. Pure
 * bookkeeping: which partitions to ask the store for, what the store answered, and which epoch
 * stands. docs/internals/ownership.md explains the rules.
 *
 *   FOREIGN ⇄ WANTED ──ask──▶ CLAIMING ──won──▶ OWNED ⇄ FROZEN ──given away──▶ FOREIGN
 *      ▲                          │                │         │
 *      ├──────── not won ─────────┘                │         │
 *      └──────── lost (fenced, evicted) ◀──────────┴─────────┘
 *
 * FROZEN: the store still names this node as the owner, but nothing runs in the partition, because
 * it is being given away. */
#ifndef TROUPE_CLUSTER_OWNERSHIP_H
#define TROUPE_CLUSTER_OWNERSHIP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum ownership_state {
    OWNERSHIP_FOREIGN,  /* somebody else's, or nobody's, as far as we know */
    OWNERSHIP_WANTED,   /* to be asked for */
    OWNERSHIP_CLAIMING, /* in a claim that is on its way */
    OWNERSHIP_OWNED,
    OWNERSHIP_FROZEN,
    OWNERSHIP_STATES,
};

enum { OWNERSHIP_NOBODY = UINT32_MAX };
enum {
    OWNERSHIP_EPOCH_BITS = 40, /* of an epoch; above them is the store's timeline when it was new */
};

/* A partition that has come whole from a node that is gone, and may have been moved to us: the
 * store is asked. */
enum ownership_orphan {
    ORPHAN_NONE,
    ORPHAN_UNSURE, /* a claim of ours may have got it: that it is ours tells nothing of what came */
    ORPHAN_SURE,   /* if it turns out to be ours, what came of it is right */
};

struct ownership_entry {
    uint64_t epoch; /* of its owner, as last heard */
    uint64_t sure;  /* the latest epoch that came from the store itself, not from other nodes */
    /* The entities in memory are right if this is still the partition's epoch in the store; 0:
     * there are none. */
    uint64_t kept;
    /* When entities of this partition were last dropped, by losses_n; 0: never. */
    uint64_t lost;
    /* Its owner, an index into the driver's nodes. OWNERSHIP_NOBODY: none, unknown, or this node.
     */
    uint32_t node;
    uint8_t state;  /* enum ownership_state */
    bool coming;    /* of the driver: FOREIGN, and another node is handing it over to this one */
    uint8_t orphan; /* of the driver: enum ownership_orphan */
    bool going;     /* of the driver: FROZEN, and its entities are on their way; reset with state */
};

struct ownership {
    struct ownership_entry *entries; /* one per partition */
    uint32_t partitions;
    uint32_t in[OWNERSHIP_STATES]; /* how many are in each state */
    uint32_t ask_from;             /* where ownership_ask continues */
    /* Partitions that we have lost, or of which we lost what we had: a count, and the clock by
     * which it is told what happened before a loss, and what after it. */
    uint64_t losses_n;
    uint64_t changes_n; /* of states, epochs and owners, so far */
    bool orphans;       /* some may be; the driver's */
};

/* Makes a table in which all partitions are FOREIGN, with no owner known. TROUPE_ENOMEM. */
int ownership_init(struct ownership *o, uint32_t partitions);
void ownership_close(struct ownership *o);

/* Returns whether this node may serve the partition. */
static inline bool ownership_is_owned(const struct ownership *o, uint32_t partition_id)
{
    return o->entries[partition_id].state == OWNERSHIP_OWNED;
}

/* Returns whether the store names this node as the owner. */
static inline bool ownership_is_held(const struct ownership *o, uint32_t partition_id)
{
    return o->entries[partition_id].state >= OWNERSHIP_OWNED;
}

static inline uint32_t ownership_held(const struct ownership *o)
{
    return o->in[OWNERSHIP_OWNED] + o->in[OWNERSHIP_FROZEN];
}

/* Moves the partition from FOREIGN to WANTED, or back. Does nothing in other states. */
void ownership_want(struct ownership *o, uint32_t partition_id);
void ownership_unwant(struct ownership *o, uint32_t partition_id);
/* Moves up to max partitions from WANTED to CLAIMING and writes their numbers, ascending. Returns
 * how many. If some are left, the next call continues with them, so that partitions that are wanted
 * again and again cannot starve the others. */
size_t ownership_ask(struct ownership *o, uint32_t *partition_ids, size_t max);
/* Makes the next ownership_ask begin at this partition. */
void ownership_ask_from(struct ownership *o, uint32_t partition_id);
/* Takes the partition, which a claim of this node has won, with this epoch. */
void ownership_win(struct ownership *o, uint32_t partition_id, uint64_t epoch);
/* Gives the claim up: another node owns the partition. */
void ownership_miss(struct ownership *o, uint32_t partition_id);
/* Moves the partition back to WANTED: the claim has failed, or its outcome is unknown. */
void ownership_retry(struct ownership *o, uint32_t partition_id);
/* Notes that the store has said, in whatever answer, that the partition has this epoch. */
void ownership_sure(struct ownership *o, uint32_t partition_id, uint64_t epoch);
/* Notes who owns the partition since which epoch, by the word of another node. Returns true if that
 * is new, and the partition is not this node's own. */
bool ownership_learn(struct ownership *o, uint32_t partition_id, uint64_t epoch, uint32_t node);
/* Makes `node` the owner, at a lower epoch: the store has failed over to an older copy of the data,
 * which says so. The partition is not this node's own. */
void ownership_go_back(struct ownership *o, uint32_t partition_id, uint64_t epoch, uint32_t node);
/* Gives up a partition that this node has lost, by the store's word. The entities in memory are
 * kept, see `kept`. */
void ownership_lose(struct ownership *o, uint32_t partition_id);
/* Notes that the partition's entities in memory have been dropped. */
void ownership_forget(struct ownership *o, uint32_t partition_id);
/* Moves the partition from OWNED to FROZEN, or back. */
void ownership_freeze(struct ownership *o, uint32_t partition_id);
void ownership_thaw(struct ownership *o, uint32_t partition_id);
/* Moves a FROZEN partition to the node that this node's own transfer has made the owner. */
void ownership_give(struct ownership *o, uint32_t partition_id, uint64_t epoch, uint32_t node);
/* Takes a partition, FOREIGN or WANTED, that another node has given to this one. */
void ownership_take(struct ownership *o, uint32_t partition_id, uint64_t epoch);
/* Counts a loss of what this node had of the partition in memory. Replies that have not left yet
 * may tell of changes that are gone. */
void ownership_note_loss(struct ownership *o, uint32_t partition_id);
/* Returns whether any partition is known to belong to `node`. O(partitions). */
bool ownership_mentions(const struct ownership *o, uint32_t node);

#endif
