/* Who else there is: the table of all nodes that this one has heard of, membership among those that
 * live (cluster/swim.h, driven with this node's time), and the ring that follows from the members:
 * which node should own which partition.
 *
 * This part neither asks the store nor claims anything. What membership says can err, so nothing is
 * taken from a node because of it; the store alone decides who owns what (node/ownership).
 *
 * A node without a gossip address is a cluster by itself. It has a table of nodes, which the
 * store's rows fill, but no members and no ring; all partitions should be its own. */
#ifndef TROUPE_NODE_MEMBERSHIP_H
#define TROUPE_NODE_MEMBERSHIP_H

#include "cluster/lease.h"
#include "cluster/ownership.h"
#include "cluster/ring.h"
#include "cluster/swim.h"
#include "node/effects/effects.h"
#include "node/kinds/kinds.h"
#include "node/peers/peers.h"
#include "node/store/store.h"

enum {
    MEMBERS_MAX_DEFAULT = 1024,
    NODE_ZONE_BYTES_MAX = 63,
    NODE_VERSION_BYTES_MAX = 31,
    NODE_REVISION_BYTES_MAX = 20,
    NODE_NONE = UINT32_MAX, /* no node, where an index into the table is expected */
};

/* The link to another run (links.h). A time of 0 means that the condition does not hold. */
struct node_link {
    uint32_t via;   /* the relay for requests; NODE_NONE: they are sent directly */
    bool reachable; /* probes are answered, directly or through the relay */
    bool cut;       /* the node is running, but the direct link fails */

    /* Private to links.c. */
    bool answered;                           /* since the node last probed this one */
    uint32_t slow_ms;                        /* the last direct round trip, if it was long */
    uint32_t probed_tick;                    /* links_ticks at the last probe */
    uint64_t request_ns;                     /* first request since the last direct reply */
    uint32_t candidate;                      /* the last node that was tried as a relay */
    uint64_t direct_silent_ns;               /* first probe since the last direct answer */
    uint64_t silent_ns;                      /* first probe since the last answer on any route */
    uint64_t split_ns;                       /* first probe since both directions last worked */
    uint64_t alive_ns;                       /* first evidence of a lease renewal after split_ns */
    uint64_t relayed_ns;                     /* since when a relay is used */
    uint64_t stable_ns;                      /* since when both directions work */
    uint64_t renew_seq, read_ns, renewed_ns; /* the lease row: last value, read and change */
    uint64_t clock_ms, asked_ns; /* the node's clock in an answer, and when that probe was sent */
};

/* All that is known of a node, by its name; of several runs of a name, the latest that was heard
 * of. Its index in the table stays the same while a partition or a member refers to it. All parts
 * read it; each group of fields has one folder that writes it. Times are those of effects.now. */
struct node_info {
    char name[STORE_NAME_BYTES_MAX + 1];

    /* Of node/membership. Addresses, zone and weight are those of the node's row in the store. */
    char address[RUNTIME_ADDRESS_BYTES];                             /* where clients reach it */
    char gossip[RUNTIME_ADDRESS_BYTES], peer[RUNTIME_ADDRESS_BYTES]; /* where other nodes do */
    char zone[NODE_ZONE_BYTES_MAX + 1], version[NODE_VERSION_BYTES_MAX + 1];
    char revision[NODE_REVISION_BYTES_MAX + 1]; /* of its program; "": unknown */
    uint32_t weight;
    uint64_t timeline;                /* the latest timeline of the store that the node has met */
    uint64_t generation, incarnation; /* the run that membership knows */
    uint8_t state;       /* enum gossip_state; 0: no member, known from the store only */
    bool suspect;        /* it has not answered lately */
    swim_id member;      /* SWIM_NOBODY: no member */
    uint64_t contact_ns; /* when gossip was last sent to its address to make it a member */
    bool row_isolated;   /* the run has registered as isolated, and owns nothing */
    bool without_lease;  /* the node says that it has none; it is GOSSIP_DRAINING then */
    bool row_draining;   /* the row says that the node drains */
    bool drains;         /* so does the node, and has not taken it back for a while */
    uint64_t drains_ns;  /* when it was first said to, if that is not believed yet; 0: it is not */
    uint64_t age_ms, age_ns; /* how old the run was at that time, by its renewals */
    uint64_t left_generation, left_incarnation; /* a run that is said to have left */
    struct node_link link;

    /* Of node/routing: batches of letters in flight, and their relay. */
    uint32_t letters_out, letters_via;

    /* Of node/ops: the run that an operator wants to see no more, and 1; 0: none. */
    uint64_t forgotten_generation;
    /* Of node/ops: renewals read the row until then, because an operator wants to evict it. */
    uint64_t watched_until_ns;

    /* Of node/handoff. */
    uint64_t handoff_retry_ns; /* no batch is begun for this node before */
    uint64_t taken_generation; /* the latest of its runs that has sent a batch */
    uint64_t taken_number;     /* that run's latest batch */
    uint64_t taken_ns;         /* when that batch came */

    /* Of node/ownership: promises not to evict (promise.c). */
    uint64_t promised_until_ns;  /* this node has promised not to evict it before */
    uint64_t promise_sent_ns;    /* when its last promise to this node was asked for */
    uint64_t promise_lease_ns;   /* the renewal of this node that the promise prolongs */
    uint64_t promise_generation; /* the run that has promised */

    /* Of node/ownership: the node's row in the store (failover.c). */
    uint64_t row_generation, row_seq; /* run, and number of its last renewal */
    uint64_t row_since_ns;            /* the row has been seen unchanged since */
    uint64_t row_quiet_ns; /* the same, where a short gap between two looks does not count */
    uint64_t row_expires_ns;
    uint64_t row_seen; /* which names the run has been told of: see store_renew.seen */
    uint32_t row_ttl_ms, row_outage_ms;
    bool row_active, row_expired;
    bool row_listed;          /* the row is in the roster */
    bool row_overdue;         /* the last read showed no renewal in time */
    uint8_t row_renews;       /* renewals seen while this run watched it, up to a small limit */
    bool row_counted;         /* row_renews counts since this run has registered */
    bool row_later;           /* the run has registered after this one */
    uint64_t wait_told_ns;    /* when the log last told that it is waited for; 0: not yet */
    enum store_fate row_fate; /* what the store or the driver knows of its process */
    uint64_t row_buried_ns;   /* since when that is STORE_FATE_BURIED; 0: it is not */
    bool row_misjudged;       /* its proof was wrong: the run has renewed since */
    uint64_t gone_generation; /* its last run whose lease is over, as the store says; 0: none */
};

struct nodes {
    struct node_info **all;
    uint32_t *hashes; /* of the names, for a quick search */
    uint32_t n, max;
};

/* Notes that the request is for that node. */
static inline void node_is_asked(const struct node_info *n, struct runtime_peer_request *peer)
{
    memcpy(peer->address, n->peer, sizeof peer->address);
    memcpy(peer->node, n->name, sizeof peer->node);
}

/* Why something that came from other nodes, or from who claims to be one, was not believed. */
enum members_refusal {
    REFUSED_RUN,         /* gossip about a run that is not in the store */
    REFUSED_LEFT,        /* … that has left, and is active in the store */
    REFUSED_ADDRESS,     /* … with another address than in the store */
    REFUSED_INCARNATION, /* … with an incarnation that it cannot have reached */
    REFUSED_DRAINING,    /* … that drains, and says at once that it does not */
    REFUSED_OWNER,       /* gossip about an owner that the store cannot have named */
    REFUSED_TAKE,        /* partitions in the name of a node that does not give them */
    REFUSED_GIVEN,       /* what became of a batch, and not by its giver's word */
    REFUSED_SPEAKER,     /* a node that spoke in the name of another one */
    REFUSALS,
};

enum { MEMBERS_DOUBTS_MAX = 32 };

/* Gossip that the store's rows will confirm or refute, once they have been read again. */
struct members_doubt {
    char name[STORE_NAME_BYTES_MAX + 1];
    uint64_t generation;
    uint64_t since_ns; /* a renewal that was sent then, or later, settles it */
    bool left;         /* the run is said to have left; else: to exist */
};

struct members {
    /* For all to read. */
    struct nodes nodes;
    uint32_t me;     /* this node's index in the table */
    uint32_t others; /* how many other active nodes the store has told of */
    bool joined;     /* has found the others, or that there are none, or has given up waiting */
    uint64_t rings;  /* how many rings have been built */
    bool isolated;   /* this node is cut off and refuses calls; set by node/runtime/isolation.c */
    /* Whether this run has read the owners, or failed to; set by node/ownership/map.c. */
    bool map_known, map_failed;

    /* Of this folder. */
    struct calls *calls;
    struct peer_requests *peers;
    const struct self *self;
    struct effects *fx;
    struct store_view *view;
    struct kinds *kinds;
    struct lease *lease;
    const struct ownership *ownership;

    struct swim *swim; /* NULL: a cluster by itself, or not registered yet */
    struct swim_effects *sends;
    uint32_t *node_of; /* index in the table, by swim_id */
    uint8_t uid[GOSSIP_UID_BYTES];
    uint64_t opened_ns, wake_ns;
    bool others_told;       /* the store has told of the other nodes since the machine was opened */
    bool doubts_death;      /* a member is called dead, and its row is active */
    bool out;               /* the members have been told that this node takes no partitions */
    uint64_t lease_good_ns; /* when the lease stood last */
    uint64_t left_ns;       /* when the members were told that the node leaves; 0: not yet */
    uint64_t timeline_told;
    struct gossip_record *records; /* scratch for reading a frame about owners */
    struct arena arena;            /* scratch for what members say of themselves */

    /* What is not believed, or not yet (trust.c). */
    struct members_doubt doubts[MEMBERS_DOUBTS_MAX];
    uint32_t doubts_n, doubts_more; /* those that found no room are only counted */
    uint64_t look_ns, look_wait_ms; /* the rows are not read out of turn before; see trust.c */
    uint64_t holds_ns;              /* when to look at nodes that are said to drain */
    uint64_t refused_n[REFUSALS], refused_told_ns[REFUSALS];

    /* Probes, and the requests that this node is relaying (links.h). */
    uint64_t links_tick_ns;
    uint32_t links_ticks, relayed_n;
    uint32_t links_turn; /* the idle link that was probed last */
    size_t relayed_bytes;

    /* Bad input, for the log. */
    uint64_t report_ns;
    struct swim_stats told;
    uint64_t owners_malformed_n;

    /* The ring. */
    struct ring ring;
    struct ring_member *ring_members; /* scratch for building */
    uint32_t *ring_node;              /* index in the table, by index in the ring */
    uint32_t self_in_ring;            /* RING_NONE: this node is not in it */
    bool ring_stale, ring_building;
};

/* Takes the memory for membership. TROUPE_ENOMEM; after an error, too, members_close frees what
 * there is. */
int members_init(struct members *m);
void members_close(struct members *m);

/* ---- the table of nodes ---- */

/* Returns the index of a name; NODE_NONE: it has none. */
uint32_t nodes_find(const struct nodes *nodes, struct troupe_bytes name);
/* Returns the index of a name; a new one gets an index. NODE_NONE: no name that a node can have,
 * out of memory, or too many nodes. */
uint32_t nodes_take(struct members *m, struct troupe_bytes name);
/* Returns the next other node with an active row after `node`, in the circular order of name
 * hashes. That is `node` again if there is no further one, and NODE_NONE if there is none. */
uint32_t nodes_next_active(const struct members *m, uint32_t node);
/* Returns the node's entry; NULL for NODE_NONE. It is this part's, and stays until the name has
 * been forgotten. */
struct node_info *members_node(const struct members *m, uint32_t index);

/* Returns whether the node is a member, and neither dead nor gone. */
static inline bool node_is_live(const struct node_info *n)
{
    return n->state >= GOSSIP_JOINING && n->state <= GOSSIP_DRAINING;
}

/* Returns whether the node may own partitions. A run whose lease is over by the store's word owns
 * nothing, whatever membership still thinks of it. */
static inline bool node_may_own(const struct node_info *n)
{
    bool over = n->gone_generation != 0 && n->generation <= n->gone_generation;
    bool isolated = n->row_isolated && n->state != GOSSIP_ACTIVE; /* gossip may still arrive */
    return node_is_live(n) && !over && !isolated;
}

/* Returns whether the ring counts the node. */
bool node_is_in_ring(const struct node_info *n);

/* ---- what the store says of the nodes ---- */

/* Returns what this run writes into its row, beside the proof that it is given: where other nodes
 * reach it, its weight and its zone. In the arena; NULL: out of memory. */
const char *members_about(const struct members *m, struct arena *arena);
/* Notes the row of an active node that a renewal has returned; row_generation is that of the row
 * already. other: it is another run than the last one. */
void members_note_row(struct members *m, uint32_t node, const struct store_node *row, bool other);
/* Notes that the row of the node's run is not active any more. */
void members_note_gone(struct members *m, uint32_t node);
/* Notes how often this node's own row has been renewed. */
void members_note_renewed(struct members *m, uint64_t renew_seq);
/* Settles what was in doubt before a renewal was sent at that time: all rows that it returned have
 * been noted. */
void members_settle_doubts(struct members *m, uint64_t sent_ns);

/* Returns whether who has proved to be `speaker` may say something as the node `name`: a node
 * speaks for itself only. If not, that is counted and told. speaker NULL: he has proved no name,
 * and may. */
bool members_may_speak(struct members *m, struct troupe_bytes name, const char *speaker);
/* Returns whether who has proved to be `speaker` may send a frame of gossip, by its sender. What it
 * tells of others is for members_frame. */
bool members_may_send(struct members *m, struct troupe_bytes frame, const char *speaker);
/* Returns whether that run of the node is active in the store, as far as this node has read. If
 * not, the rows are read again soon. */
bool members_is_listed(struct members *m, uint32_t node, uint64_t generation);
/* Counts n times that something was not believed, and tells people at most once a minute. name:
 * whom it was about. */
void members_refuse(struct members *m, enum members_refusal why, struct troupe_bytes name,
                    uint64_t n);
/* Returns how often something was refused for that reason, since this node has started. */
uint64_t members_refused(const struct members *m, enum members_refusal why);

/* ---- joining and leaving ---- */

/* Returns whether this node takes part in membership. False for a cluster by itself, and before
 * members_begin. */
static inline bool members_is_on(const struct members *m)
{
    return m->swim != NULL;
}

/* Begins membership, or begins it anew: the node has registered, with the generation in self.
 * TROUPE_ENOMEM. */
int members_begin(struct members *m);
/* Notes how many other active nodes there are, by the store's word. */
void members_told_others(struct members *m, size_t others_n);
/* Sends gossip to the nodes that the store lists and that are no members, each every two seconds.
 */
void members_contact_listed(struct members *m);
/* Sends gossip to an address at which some node may be (--join). */
void members_contact(struct members *m, const char *address);
/* Tells the members that this node takes no partitions any more. */
void members_drain(struct members *m);
/* Tells the members that this node leaves. */
void members_leave(struct members *m);
/* Returns whether, after members_leave, the members know it, or have had the time to hear it. */
bool members_is_quiet(struct members *m);

/* ---- what comes in, and time ---- */

/* Reads a frame of gossip. Frames that are none of this cluster are counted and dropped. */
void members_frame(struct members *m, struct troupe_bytes frame);
/* Probes the node with that gossip address at once: the connection to it was refused or reset. */
void members_evidence(struct members *m, const char *address);
/* Does what is due. load: told to the members, for people who look at them. Only while membership
 * is on. */
void members_tick(struct members *m, uint64_t load);
/* Returns when members_tick or members_build_ring has something to do; UINT64_MAX: never. */
uint64_t members_next_ns(const struct members *m);

/* ---- what other parts may ask ---- */

/* Returns how many nodes live, this one included. */
uint32_t members_live(const struct members *m);
/* Returns a hash of what is known of the members: two nodes that agree have the same one. 0: no
 * members. */
uint64_t members_hash(const struct members *m);
/* Fills in what the machine knows of a node. False: it is no member. */
bool members_info(const struct members *m, uint32_t node, struct swim_info *info);
/* Returns whether another node is active and could take this one's partitions. */
bool members_has_heir(const struct members *m);
/* Returns whether a member that lives has met a later server of the store than this node has. */
bool members_know_later_timeline(const struct members *m);

/* ---- frames about owners ----
 *
 * node/ownership tells the members what it knows about owners of partitions. Membership carries
 * these frames and does not read what is in them. */

/* Returns the content of a frame about owners, which points into the frame, and who sent it.
 * SWIM_NOBODY: it is another frame, or not one of a member. */
swim_id members_read_owners(struct members *m, struct troupe_bytes frame,
                            struct troupe_bytes *owners);
/* Counts, for the log, a frame about owners whose content could not be read. */
void members_note_malformed(struct members *m);
/* Sends content to a member; with SWIM_NOBODY to a few members. reply: the receiver is to answer.
 */
void members_send_owners(struct members *m, swim_id to, struct troupe_bytes owners, bool reply);
/* Sets the hash of this node's map of owners, which goes with every frame. */
void members_set_owners_hash(struct members *m, uint64_t hash);
/* Returns a member whose map has another hash, once; SWIM_NOBODY: there is none. */
swim_id members_take_owners_differ(struct members *m);

/* ---- the ring ---- */

enum { RING_SLICE = 50000 /* steps of building at once, some 10 ns each */ };

/* Begins a new ring if the members have changed, or goes on with the one that is being built. The
 * old ring stands until the new one is complete. True: it is complete now. */
bool members_build_ring(struct members *m);
/* Has the ring built anew, because a node may own partitions now, or may not any more. */
void members_outdate_ring(struct members *m);
/* Returns whether the ring that stands is that of the present members. True for a cluster by
 * itself. */
bool members_ring_is_settled(const struct members *m);
/* Returns which node should own the partition; NODE_NONE: none. */
uint32_t members_owner(const struct members *m, uint32_t partition_id);
/* Returns whether this node should own the partition. */
bool members_is_mine(const struct members *m, uint32_t partition_id);
/* Returns how many partitions this node should own. */
uint32_t members_share(const struct members *m);
/* Returns a hash of the ring: two nodes with the same ring have the same one. */
uint64_t members_ring_hash(const struct members *m);

#endif
