/* Live handoff: partitions move from one running node to another, with the entities that are
 * resident, so that nothing is loaded again and nothing is lost (docs/internals/ownership.md). A
 * batch of partitions at a time:
 *
 *   freeze    nothing runs in the batch's partitions any more; calls for them wait. What their
 *             entities have on its way to the store comes back, what waits for it is answered.
 *   stream    the resident entities go to the other node in parts; it builds them up, but does not
 *             own them yet.
 *   commit    one statement of the store moves owner and epoch. Once the statement has been sent,
 *             nothing is undone before its outcome is known; it is sent again until it is.
 *   tell      the other node is told the epochs and serves; the calls that waited are forwarded.
 *
 * If anything fails before the commit, the batch stays where it is. If either node dies, the
 * store's row says whose the partitions are.
 *
 * Both sides are here: struct handoff is a batch on its way out, struct incoming one on its way in.
 * Which node should own a partition is decided by the ring (node/membership), and which node does
 * by the store (node/ownership); this part only brings the second in line with the first. */
#ifndef TROUPE_NODE_HANDOFF_H
#define TROUPE_NODE_HANDOFF_H

#include "node/ownership/ownership.h"
#include "node/topics/topics.h"
#include "peer.pb-c.h"

enum {
    HANDOFFS_MAX = 8, /* batches on their way out at once; see config.handoff_concurrency */
    INCOMING_MAX = 64,
    /* A batch has at most so many partitions, and is closed when it has so many entities, or so
     * many bytes of them by estimate. */
    HANDOFF_PARTITION_IDS_MAX = 256,
    HANDOFF_ENTITIES = 2000,
    HANDOFF_BYTES = 1 << 20,
    HANDOFF_PART_BYTES = 64 << 10,
    HANDOFF_RETRY_NODE_MS = 1000, /* a node that did not take something is left alone */
    HANDOFF_TELL_AGAIN_MS = 100,
};

enum handoff_phase {
    HANDOFF_IDLE, /* this place is free */
    HANDOFF_FREEZING,
    HANDOFF_STREAMING,
    HANDOFF_COMMITTING,
    HANDOFF_TELLING,
    HANDOFF_KEEPING, /* given up; the other node is being told to forget what it got */
};

/* A batch on its way out. For all to read. */
struct handoff {
    enum handoff_phase phase;
    uint32_t node;                      /* the receiver */
    uint64_t to_generation, generation; /* the run that receives, and the run that gives */
    uint64_t number;                    /* grows with each batch that is sent; 0: not sent */
    struct store_move moves[HANDOFF_PARTITION_IDS_MAX]; /* ascending */
    uint32_t moves_n;
    uint32_t parts_n, parts_out; /* parts that were sent, and those of them without an answer */
    bool failed;                 /* some part was not taken */
    bool uncertain;              /* the commit may have happened */
    uint32_t commit_failures;
    uint64_t begun_ns, check_ns, retry_ns;
    uint64_t entities, bytes; /* sent */
    uint64_t token;           /* what the receiver wants to hear with Given and Keep; see vouch.c */
};

enum incoming_phase {
    INCOMING_FREE,   /* this place is free */
    INCOMING_COMING, /* parts are missing */
    INCOMING_WHOLE,  /* all parts are here; the giver is to tell that the batch is ours */
    INCOMING_ORPHAN, /* the giver is gone, and may have moved the batch to us: the store is asked */
};

/* A batch on its way in. For all to read. */
struct incoming {
    uint8_t phase; /* enum incoming_phase */
    uint32_t node; /* the giver; NODE_NONE: this place is free */
    uint64_t from_generation, number;
    uint32_t parts_n, parts_got; /* parts_n 0: not known before the last part */
    bool moved;  /* the store names us as the owner, and no claim of ours did that */
    bool unsure; /* a claim of ours may have won it: to own it says nothing of what has come */
    store_partition_id *partition_ids;
    uint32_t partition_ids_n;
    uint64_t begun_ns, entities;
    uint64_t look_ns; /* when to read the map if the giver has stayed silent */

    /* See vouch.c. */
    uint64_t token;  /* what Given and Keep must bear */
    bool asking;     /* the giver is being asked whether the batch is its own */
    bool vouched;    /* it has said so */
    bool in_the_way; /* of another batch, which has been refused */
};

/* Since the node started. */
struct handoff_totals {
    uint64_t partitions_out, partitions_in, entities_out, entities_in, bytes_out;
    uint64_t batches_out, batches_in;
    uint64_t aborted;       /* batches out that stayed here */
    uint64_t dropped;       /* batches in whose giver died before all parts were here */
    uint64_t freeze_max_us; /* of a batch, from the freezing to the end of the commit */
};

struct handoffs {
    const struct self *self;
    struct effects *fx;
    struct store_view *view;
    struct calls *calls;
    struct kinds *kinds;
    struct peer_requests *peers;
    struct members *members;
    struct entities *entities;
    struct ownership_part *ownership_part;
    struct topics *topics;
    struct ownership *ownership;
    struct lease *lease;

    struct handoff out[HANDOFFS_MAX];
    struct store_slot commits[HANDOFFS_MAX]; /* of the batch at the same place in out */
    struct incoming in[INCOMING_MAX];
    uint64_t number;    /* of the last batch that was sent */
    bool wanted;        /* there may be something to give away */
    uint64_t review_ns; /* wanted is set again then: a node that could not take may be able to */
    uint64_t paced_ns;  /* no batch begins before; see config.handoff_bytes_per_s */
    struct handoff_totals totals;
};

void handoff_init(struct handoffs *hs);
/* Batches that are under way are forgotten: the store knows whose they are. */
void handoff_close(struct handoffs *hs);

/* ---- both ways ---- */

/* Does what is due. */
void handoff_tick(struct handoffs *hs);
/* Returns when handoff_tick has something to do; UINT64_MAX: never. */
uint64_t handoff_next_ns(const struct handoffs *hs);

/* Returns a batch, for who shows them. i: below HANDOFFS_MAX. */
const struct handoff *handoff_at(const struct handoffs *hs, uint32_t i);
/* Returns an incoming batch, for who shows them. i: below INCOMING_MAX. */
const struct incoming *incoming_at(const struct handoffs *hs, uint32_t i);
const char *handoff_phase_name(enum handoff_phase phase);
const struct handoff_totals *handoff_totals(const struct handoffs *hs);

/* ---- on the way out ---- */

/* Looks for partitions to give away, as the ring has changed. */
void handoff_review(struct handoffs *hs);
/* Returns whether some batch is under way, or its receiver is still to be told of the outcome. */
bool handoff_is_out(const struct handoffs *hs);
/* Keeps batches here whose commit has not been sent: the lease is in doubt. */
void handoff_abort_all(struct handoffs *hs);
/* Lets a partition run again that this node still owns by the store's map, if a commit has left it
 * frozen without moving it. */
void handoff_confirmed(struct handoffs *hs, uint32_t partition_id);

/* ---- on the way in ---- */

/* Take what the giver says, and return the answer to it. Take brings a part of a batch, Given says
 * that the batch is ours now, Keep that the giver keeps it. */
struct peer_answer incoming_take(struct handoffs *hs, const Troupe__Peer__Take *take);
struct peer_answer incoming_given(struct handoffs *hs, const Troupe__Peer__Given *given);
struct peer_answer incoming_keep(struct handoffs *hs, const Troupe__Peer__Keep *keep);
/* Answers another node that has got a batch in this one's name, and asks whether that is so. */
struct peer_answer handoff_vouch(struct handoffs *hs, const Troupe__Peer__Vouch *vouch);

/* Ends batches of the node's runs before this generation, which are gone. One that was sent whole
 * may be ours, and the store is asked; one with missing parts is forgotten. */
void incoming_lost_giver(struct handoffs *hs, uint32_t node, uint64_t generation);
/* Ends the batch that was to bring a partition which another node is said to own. */
void incoming_owner_heard(struct handoffs *hs, uint32_t partition_id, uint32_t node);
/* Notes that a claim of this node may have been executed, and nobody knows. If the store then names
 * us as the owner of an orphan, that does not prove a handover: its giver may have kept it, gone
 * on, and died. */
void incoming_claim_unsure(struct handoffs *hs);

/* Returns whether some batch has come whole: it may be ours already, or may become so at any
 * moment. */
bool incoming_has_whole(const struct handoffs *hs);
/* Asks the store for the outcome, which the givers have had time to tell. */
void incoming_ask_store(struct handoffs *hs);
/* Forgets the batches that have not come whole. */
void incoming_forget_partial(struct handoffs *hs);
/* Forgets all batches: this node has lost its lease, and nothing can be handed to it. */
void incoming_forget_all(struct handoffs *hs);

#endif
