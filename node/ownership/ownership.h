/* The node's right to serve, as the store grants it (docs/internals/ownership.md): its registration
 * and its lease, the partitions that it claims, what it knows of the owners of the others, and the
 * nodes that it evicts or waits for.
 *
 * This part keeps the ownerships of partitions (cluster/ownership.h) and of the lease
 * (cluster/lease.h). The other parts read them, and three write a little: node/handoff notes which
 * partitions move, node/entities which of their entities were dropped, and node/membership and
 * node/kinds have the lease renewed sooner. This part does not decide whether the node serves: it
 * tells by an upcall what the store has said, and node/runtime/life.c moves the phase.
 *
 * Three things know of owners, and they have three names. The *ownership* is what this node holds
 * and believes. The *map* is the store's answer, read when the ownership may be wrong. *Owner
 * gossip* is what nodes tell each other; it says where a call is likely to be answered, and never
 * takes anything from a node.
 *
 * Functions named x_tick do what is due, and x_next_ns says when that is; UINT64_MAX: never. */
#ifndef TROUPE_NODE_OWNERSHIP_H
#define TROUPE_NODE_OWNERSHIP_H

#include "cluster/lease.h"
#include "cluster/owner_map.h"
#include "cluster/ownership.h"
#include "node/effects/stats.h"
#include "node/entities/entities.h"
#include "node/membership/membership.h"
#include "node/ownership/roster.h"
#include "node/peers/peers.h"
#include "peer.pb-c.h"

enum { CLAIM_PARTITION_IDS_MAX = 1024 }; /* of one claim */

_Static_assert((int)CLAIM_PARTITION_IDS_MAX <= (int)STORE_PARTITION_IDS_MAX,
               "a claim fits the store's limit");

/* Another run that holds this node's name, while this run waits for the name; see register.c. For
 * all to read. */
struct holder {
    uint64_t generation, seq; /* its run, and its last renewal; 0: there is no holder */
    uint64_t seen_ns;         /* its row has been seen unchanged since */
    uint64_t heard_ns;        /* when the row was read last */
    uint32_t moves;           /* renewals that were seen */
    uint64_t until_ns;        /* it is waited for until then at the latest; 0: not known */
    uint64_t told_ns;         /* when the log last told of it */
    uint64_t given_up; /* a generation that is gone for good: an operator says so, or it was ours */
    char address[STORE_ADDR_BYTES_MAX + 1];
};

/* All fields are of this folder. */
struct ownership_part {
    struct self *self;
    struct effects *fx;
    struct store_view *view;
    struct calls *calls;
    struct kinds *kinds;
    struct peer_requests *peers;
    struct members *members;
    struct entities *entities;
    struct ownership *ownership;
    struct lease *lease;

    struct store_slot reg, renew, claim, map, leave, evict;

    /* Registering. */
    struct holder holder;
    uint64_t joined, joins_seen; /* see storage/store_runs.h, REGISTER and RENEW */
    bool supersede;              /* the next registration may take over from the holder */
    bool former_gone;            /* the holder does not live any more */
    bool refused_run;           /* the last registration gave a generation from before a failover */
    bool other_incarnation;     /* registrations name a second incarnation: see register.c */
    bool promised_unregistered; /* this run has given a promise in place of its predecessor */

    /* Claims. */
    store_partition_id claim_partition_ids[CLAIM_PARTITION_IDS_MAX];
    size_t claim_limit;       /* partitions per claim after a failure; 0: CLAIM_PARTITION_IDS_MAX */
    bool claims_begun;        /* the partitions to claim are known */
    uint32_t trusting_sweeps; /* consecutive sweeps that have left a confirmed partition out */
    uint64_t sweep_ns;        /* when to ask again for all that should be ours */
    /* The partitions whose owners the store has confirmed since doubted_ns; see review.c. */
    uint8_t confirmed[PARTITIONS_MAX / 8];
    uint64_t doubted_ns;
    uint64_t claim_doubt_ns; /* when to read the map to learn whether a claim whose answer was lost
                                took effect; UINT64_MAX: there is none */

    /* Partitions that wait for a hold (awaited.c). */
    struct awaited *awaited; /* by partition; NULL: none has waited yet */
    uint32_t awaited_n;
    bool awaited_told;         /* the log has told of them */
    uint64_t awaited_again_ns; /* when they are claimed again; UINT64_MAX: never */
    struct hold_losses losses;

    /* The map. */
    bool want_map;         /* the map is to be read */
    bool recheck;          /* the map must be read before the node serves again */
    uint64_t recheck_ns;   /* a map that was asked for before does not end the recheck */
    uint64_t confirmed_ns; /* while suspended: the first renewal that succeeded. Nobody can have
                              evicted us since, so a map counts if it was asked for after that */
    uint64_t epoch_top;    /* the highest that the store has told */
    uint64_t maps_ns, vain_claims_ns; /* how many were asked for lately: see pace.c */
    bool failed_over; /* the store has, and what it has lost of ours is not known yet */

    /* Owner gossip. */
    struct owner_map owner_map;
    uint64_t gossip_hash_told;                  /* the hash that goes with every frame */
    uint64_t gossip_news_ns, gossip_compare_ns; /* when news, and a comparison, may go out next */
    uint64_t gossip_doubts_n;                   /* doubts that have been looked into */
    uint64_t gossip_doubt_ns;                   /* when the next one may be */

    /* The rows of the other nodes. */
    struct roster roster;
    uint64_t rows_ns;    /* when they were last read */
    bool rows_fresh;     /* failover_tick has not looked at them yet */
    bool rows_first;     /* the next ones are the first since registering, or since a failover */
    uint32_t evict_node; /* whom the eviction under way is about */
    uint64_t promise_ask_ns;
};

void ownership_part_init(struct ownership_part *st);
void ownership_part_close(struct ownership_part *st);

/* ---- what comes in ---- */

/* Judges an answer of the store before its asker reads it. That of a server that has been succeeded
 * becomes a failure or an unknown outcome; that of a new server tells of a failover. */
void ownership_part_judge_answer(struct ownership_part *st, struct store_request *request);
/* Returns whether the node has no valid lease and cannot reach the store, while other nodes may be
 * serving. */
bool ownership_part_is_stranded(const struct ownership_part *st);
/* Returns whether something is asked of the store. */
bool ownership_part_is_out(const struct ownership_part *st);
/* Ends the lease, and with it the ownership of all partitions. What is in memory is kept, unless
 * the node stops: it is right for every partition that nobody else claims first. */
void ownership_part_end(struct ownership_part *st);

/* ---- registering, and the lease ---- */

/* Takes the row of this node's name in the store, while the node has no lease. */
void register_tick(struct ownership_part *st);
uint64_t register_next_ns(const struct ownership_part *st);

/* Renews the lease. */
void renew_tick(struct ownership_part *st);
uint64_t renew_next_ns(const struct ownership_part *st);

/* Asks the other nodes to promise that they do not evict this one, which prolongs the lease, while
 * it cannot be renewed. */
void promise_tick(struct ownership_part *st);
uint64_t promise_next_ns(const struct ownership_part *st);
/* Answers another node that asks for such a promise. */
struct peer_answer promise_asked(struct ownership_part *st, const Troupe__Peer__Promise *p);
/* Returns whether this run has yet to register, and the request only asks for a promise in the
 * cluster of the run that its guardian has seen end. */
bool promise_is_for_predecessor(const struct ownership_part *st, const struct rpc_request *rpc);

/* Gives the lease back: the node stops. */
void leave_tick(struct ownership_part *st);
uint64_t leave_next_ns(const struct ownership_part *st);
/* Returns whether giving the lease back has failed often enough: it will run out by itself. */
bool leave_has_failed(const struct ownership_part *st);

/* Returns the run that holds this node's name; generation 0: there is none. */
const struct holder *ownership_part_holder(const struct ownership_part *st);
/* Allows to take the name over: an operator says that the holder is gone for good. */
void ownership_part_give_up_holder(struct ownership_part *st);

/* ---- claims ---- */

/* Claims partitions that should be ours and may be free, and reads the map if it is wanted. */
void claims_tick(struct ownership_part *st);
uint64_t claims_next_ns(const struct ownership_part *st);
/* Returns whether a claim is at the store. */
bool claims_are_out(const struct ownership_part *st);
/* Returns whether the answer to a claim was lost, and the claim may have been executed, or may be
 * yet. */
bool claims_are_in_doubt(const struct ownership_part *st);
/* Returns whether everything that should be ours and is free has been asked for, no claim is
 * in flight, and the owners of the partitions that it missed have been looked up. */
bool claims_are_settled(const struct ownership_part *st);

/* Looks anew at what should be ours: the ring is another one. */
void claims_ring_changed(struct ownership_part *st);
/* Looks anew at what should be ours: the node begins or ceases to lack a kind that is open. */
void claims_kinds_changed(struct ownership_part *st);
/* Claims the partitions that should be ours of a node that owns nothing any more. */
void claims_owner_gone(struct ownership_part *st, uint32_t node);
/* Drops the entities of a partition of which the store has refused a write, because another node
 * owns it, or another epoch stands. If a failover of the store may have lost that it is ours, it is
 * claimed anew instead. uncertain: a write before may have been applied. */
void claims_fenced(struct ownership_part *st, uint32_t partition_id, bool uncertain);
/* Notes that a partition has become ours by a handover. */
void claims_won_one(struct ownership_part *st);

/* Returns how many partitions that node's crash recovery holds, and the first of them. */
uint32_t claims_awaiting(const struct ownership_part *st, uint32_t node,
                         uint32_t *first_partition_id);
/* Claims the partitions that wait for the named node, without its records. Returns how many. */
uint32_t claims_abandon(struct ownership_part *st, const char *name);
/* Fills in stats->holds. */
void claims_stats(const struct ownership_part *st, struct runtime_stats *stats);

/* Claims nothing more but partitions that may have been handed to this node, which stops. */
void claims_stop(struct ownership_part *st);
void claims_tick_orphans(struct ownership_part *st);
uint64_t claims_next_orphans_ns(const struct ownership_part *st);

/* ---- the map ---- */

/* Has the map read, to learn who owns what. */
void claims_want_map(struct ownership_part *st);
/* Reads the map if it is wanted and the store is free for it. */
void claims_tick_map(struct ownership_part *st, bool wanted);
uint64_t claims_next_map_ns(const struct ownership_part *st, bool wanted);

/* Begins a recheck, which compares what this node holds with a map that is read from now on. It
 * must end before the node serves or gives anything away. */
void ownership_part_recheck(struct ownership_part *st);
bool ownership_part_is_rechecking(const struct ownership_part *st);
void ownership_part_end_recheck(struct ownership_part *st);

/* Notes that another node owns the partition since that epoch. hearsay: another node says so, not
 * the store. True: it was news. */
bool claims_learn(struct ownership_part *st, uint32_t partition_id, uint64_t epoch, uint32_t node,
                  bool hearsay);

/* ---- owner gossip ---- */

/* TROUPE_ENOMEM. */
int owner_gossip_init(struct ownership_part *st);
void owner_gossip_close(struct ownership_part *st);
/* Reads a frame of gossip about owners. Any other is left alone. */
void owner_gossip_frame(struct ownership_part *st, struct troupe_bytes frame);
void owner_gossip_tick(struct ownership_part *st);
uint64_t owner_gossip_next_ns(const struct ownership_part *st);
/* Gossips what the ownership has new about the partition. */
void owner_gossip_tell(struct ownership_part *st, uint32_t partition_id);
/* Has the map read before long: what this node knows and what it hears contradict each other. */
void owner_gossip_doubt(struct ownership_part *st);
/* Returns who has taken a partition that this node holds as far as it knows, by what other nodes
 * tell. NODE_NONE: nobody says that anybody has. */
uint32_t owner_gossip_successor(const struct ownership_part *st, uint32_t partition_id);
/* Returns a hash of what was heard: two nodes that have heard the same have the same one. */
uint64_t owner_gossip_hash(const struct ownership_part *st);

/* ---- nodes that have lost their lease ---- */

/* Evicts a node whose lease is over, or whose process is known to have ended. */
void failover_tick(struct ownership_part *st);
/* Returns how long a run must have been silent before a proof that it has ended is believed. */
uint64_t failover_quiet_ms(const struct ownership_part *st);
/* Returns how long a row has been seen unchanged, if it was first seen so at since_ns. The time
 * since the last look at the rows does not count. */
uint64_t failover_seen_for_ns(const struct ownership_part *st, uint64_t since_ns);
/* Returns whether the node's process is known to have ended. */
bool failover_is_gone(const struct ownership_part *st, const struct node_info *n);
/* Notes that this run is over, as the store has written down. */
void failover_given_up(struct ownership_part *st, uint32_t node, uint64_t generation);

/* ---- another node with this node's address ---- */

enum shared_address { SHARED_ADDRESS_NO, SHARED_ADDRESS_MAYBE, SHARED_ADDRESS_YES };

/* Returns whether another running node announces this node's gossip address, and sets its name. */
enum shared_address shared_address_find(const struct ownership_part *st, const char **name);

/* ---- nodes that are waited for: what people are told ---- */

/* Returns whether the node may have partitions, and neither renews its lease nor answers other
 * nodes. */
bool waits_is_silent(const struct ownership_part *st, uint32_t node);
/* Returns how many partitions the node has, and how much longer it is waited for at most. */
uint32_t waits_partitions(const struct ownership_part *st, uint32_t node);
uint64_t waits_left_ms(const struct ownership_part *st, uint32_t node);
/* Partitions of all nodes that cannot be reached. */
uint32_t waits_unreachable(const struct ownership_part *st);
/* Returns whether another run holds this node's name, and how much longer that is waited for at
 * most. */
bool waits_has_holder(const struct ownership_part *st);
uint64_t waits_holder_left_ms(const struct ownership_part *st);
/* Writes why a call for the partition was not executed. False: nobody is waited for. */
bool waits_text(const struct ownership_part *st, uint32_t partition_id, char *text, size_t size);

#endif
