/* Membership: which nodes there are and which of them are alive, as far as one node can know. Pure.
 *
 *   SWIM: Das, Gupta, Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group
 *   Membership Protocol", DSN 2002.
 *   Lifeguard: Dadgar, Phillips, Currey, "Lifeguard: Local Health Awareness for More Accurate
 *   Failure Detection", DSN-W 2018.
 *
 * Each member probes one other member per interval, in the order of a shuffled list (SWIM §4.3). If
 * the target does not answer, k other members are asked to probe it, and then it is suspected. A
 * suspicion that nobody refutes ends in death (§4.2). News travels as rumours: on the back of
 * probes, and in frames of their own while there are any (§4.1).
 *
 * From Lifeguard: a node that finds itself slow gives others more time (local health, §IV.A). A
 * suspicion starts long, and shrinks as others confirm it independently (§IV.B). A suspect is told
 * first that it is suspected (buddy, §IV.C). A helper that cannot reach the target says so in time
 * (nack).
 *
 * Troupe's own rules:
 *
 * - Silence is no evidence. If a probe fails, or a suspicion ends, while this node has heard from
 *   nobody at all, the fault is probably its own. The judgement is put off (config.quiet_rule).
 * - The last word. Before a suspicion ends, the suspect is asked once more (config.last_words).
 * - Neighbours. Every second probe of a member goes to its neighbour in a circle
 *   (config.neighbour), and rumours go to one member after the other instead of to random ones
 *   (config.gossip_in_order). So neither is left to chance: Doerr, Friedrich, Sauerwald,
 *   "Quasirandom Rumor Spreading", SODA 2008.
 * - Lag is no evidence. A timer that fires late means that this node was stopped, and that answers
 *   may still be in its inbox. Probes on their way are forgotten, and suspicions prolonged.
 * - Confirmation. A rumour of a suspicion makes a few others probe the suspect out of turn. So a
 *   real death is confirmed in the time of a probe, and a false alarm refuted
 *   (config.confirm_probes).
 * - Healing. The dead are tried again, so a healed partition merges by itself (config.heal_ns).
 * - Cheap anti-entropy. Each probe carries a hash of all that the sender knows. Only when hashes
 *   differ, and no rumours are under way, do members compare digests bucket by bucket, and exchange
 *   what differs.
 *
 * Identity is (name, generation, incarnation), compared in that order; the stored one only grows.
 * The store hands out a generation for each run; the incarnation is the member's own counter of
 * things to say about itself.
 *
 * To drive it, call the functions with now_ns for what happens. Then send what is in effects, read
 * the changes (swim_next_change), and call swim_tick at swim_deadline at the latest. The machine
 * notices by itself when that is late. Nothing is allocated after init.
 *
 * Times are ns of a clock that never goes back; now_ns must not be less than at the last call. */
#ifndef TROUPE_CLUSTER_SWIM_H
#define TROUPE_CLUSTER_SWIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/intern.h"
#include "proto/gossip.h"

enum {
    SWIM_MEMBERS_MAX = 16384,
    SWIM_NAME_BYTES_MAX = GOSSIP_NAME_BYTES_MAX,
    SWIM_META_BYTES_MAX = GOSSIP_META_BYTES_MAX,
    SWIM_CONFIRMATIONS_MAX = 8,
    SWIM_PROBES_MAX = 8,      /* under way at once: the one in turn, and those out of turn */
    SWIM_PICKED_MAX = 8,      /* members drawn at once, to help with a probe or hear rumours */
    SWIM_RELAYS_MAX = 64,     /* pings for others under way at once */
    SWIM_SYNC_FRAMES_MAX = 8, /* of records, in answer to one digest */
    SWIM_SENDS_MAX = 48,      /* of one step */
    SWIM_EFFECT_BYTES_MAX = 256 << 10,
    SWIM_NOBODY = INTERN_NONE,
};

/* A member's number: that of its name in the pool. Stays the same as long as the member is known.
 */
typedef uint32_t swim_id;

/* Whether something that was heard may be believed; record is valid during the call. */
typedef bool (*swim_believes_cb)(void *data, const struct gossip_record *record);

struct swim_config {
    /* Who we are; copied. */
    struct troupe_bytes name, meta;
    uint64_t generation;
    uint8_t uid[GOSSIP_UID_BYTES];
    uint64_t seed;

    uint32_t members_max;    /* known at once, dead ones included; at most SWIM_MEMBERS_MAX */
    uint32_t suspicions_max; /* at once, up to members_max; 0 = that. One more waits for a probe */

    uint64_t probe_interval_ns;
    uint64_t probe_timeout_ns;   /* for the direct answer; then others are asked */
    uint64_t probe_window_ns;    /* from the ping on, all told; then it has failed */
    uint32_t indirect_probes;    /* k, at most SWIM_PICKED_MAX */
    uint64_t gossip_interval_ns; /* between frames of rumours, while there are any */
    uint32_t gossip_nodes;       /* … each time to so many members, at most SWIM_PICKED_MAX */
    uint32_t retransmit_mult;    /* a rumour is told mult * ceil(log10(n + 1)) times by each */
    uint64_t suspicion_min_ns;   /* floor of a fully confirmed suspicion */
    uint64_t suspicion_log_ns;   /* … which is max(floor, this * log10(n)) */
    uint32_t suspicion_max_mult; /* an unconfirmed one takes so many times longer */
    uint32_t confirmations;      /* by so many others a suspicion is fully confirmed */
    uint32_t health_max;         /* of local health: intervals and timeouts grow up to 1 + this */
    uint64_t sync_interval_ns;   /* digests are compared at most that often … */
    bool sync_always;            /* … even when nothing seems to differ: memberlist's push/pull */
    uint64_t heal_ns;            /* one of the dead is tried that often; 0 = never */
    uint64_t dead_keep_ns;       /* the dead are remembered that long */
    uint64_t lag_ns;             /* a tick as late as that means that we were stopped; 0 = never */
    uint32_t confirm_probes;     /* so many, on average, probe a suspect out of turn; 0 = none */
    uint32_t last_words;         /* so often, a probe_timeout apart, before a suspicion ends */
    bool neighbour;       /* every second probe goes to the next one in the circle of hashes */
    bool gossip_in_order; /* rumours go to one after the other in the order of probes */

    /* Asked about every record that would add a member, or change what is known of one. NULL: all
     * is believed, whoever says it. */
    swim_believes_cb believes;
    void *believes_data;

    /* The parts of Lifeguard, and of ours, that can be left out for comparison. */
    bool local_health, shrinking_suspicion, buddy, nacks, quiet_rule;
};

/* Sets Troupe's own parameters. The caller fills in who this node is, and members_max. */
void swim_config_default(struct swim_config *config);
/* Sets memberlist's LAN parameters and rules (v0.5), with all of Lifeguard and nothing of Troupe's
 * own. */
void swim_config_memberlist(struct swim_config *config);
/* Sets plain SWIM, with which Lifeguard's paper compares: memberlist's parameters, without
 * Lifeguard. */
void swim_config_plain(struct swim_config *config);

/* ---- effects ---- */

struct swim_send {
    bool is_contact; /* to is what was given to swim_contact; else a member's number */
    uint32_t to;
    uint32_t at, len;    /* the frame, in effects.bytes */
    uint64_t expires_ns; /* worthless when it has not left by then */
};

/* What a step wants done; the caller's, may be shared by many. Valid until the next step with it.
 */
struct swim_effects {
    struct swim_send sends[SWIM_SENDS_MAX];
    size_t sends_n;
    uint8_t bytes[SWIM_EFFECT_BYTES_MAX];
    size_t bytes_n;
};

/* ---- what can be seen of a member ---- */

struct swim_info {
    struct troupe_bytes name, meta; /* valid until the next step */
    uint64_t generation, incarnation;
    enum gossip_state state; /* JOINING, ACTIVE, DRAINING, DEAD or LEFT */
    bool suspect;
    bool self;
    uint32_t load;       /* as last heard from it */
    uint64_t changed_ns; /* when its state last changed here */
};

struct swim_stats {
    uint64_t frames_in, frames_out, bytes_in, bytes_out;
    uint64_t foreign;   /* frames of another cluster */
    uint64_t malformed; /* frames that could not be read */
    uint64_t stale;     /* frames of a run that is over, acks that came too late */
    uint64_t echoes;    /* frames that this run has sent to itself */
    uint64_t conflicts; /* somebody else says to be us, or one run says two things */
    uint64_t unknown;   /* frames of members that we have not heard of */
    uint64_t refused;   /* members that found no room in the table */
    uint64_t probes, probe_failures, suspicions, confirmations, deaths, lags;
};

/* ---- the machine ---- */

struct swim;

/* Takes the memory for everything. names has members_max slots and metas at least as many, for
 * names and metadata; several members simulated in one process may share them. NULL: its own. The
 * errors: TROUPE_EINVAL, TROUPE_ENOMEM. */
int swim_open(struct swim **swim, const struct swim_config *config, struct intern *names,
              struct intern *metas, uint64_t now_ns);
void swim_close(struct swim *s);

/* Reads a frame that came in. It is not kept. */
void swim_receive(struct swim *s, uint64_t now_ns, struct troupe_bytes frame,
                  struct swim_effects *fx);
/* Does what is due by now. */
void swim_tick(struct swim *s, uint64_t now_ns, struct swim_effects *fx);
uint64_t swim_deadline(const struct swim *s);
/* Contacts an address, which the driver knows by this number, where there may be a member that is
 * unknown here or believed to be dead. Introduces this node there, and asks for news. */
void swim_contact(struct swim *s, uint64_t now_ns, uint32_t contact, struct swim_effects *fx);
/* Probes a member at once, as the connection to it was refused or reset: that is evidence, not
 * proof. */
void swim_evidence(struct swim *s, uint64_t now_ns, swim_id member, struct swim_effects *fx);
/* Sets what this node says of itself: JOINING, ACTIVE or DRAINING; and LEFT, once, as the last
 * word. */
void swim_set_state(struct swim *s, uint64_t now_ns, enum gossip_state state,
                    struct swim_effects *fx);
/* Sets this node's metadata. TROUPE_ELIMIT: it is too long. */
int swim_set_meta(struct swim *s, uint64_t now_ns, struct troupe_bytes meta);
void swim_set_load(struct swim *s, uint32_t load);
/* swim_set_owners_hash sets the hash of the owner map, for frames to carry. swim_take_owners_differ
 * returns a member whose hash was seen to differ since the last call, or SWIM_NOBODY. */
void swim_set_owners_hash(struct swim *s, uint64_t hash);
swim_id swim_take_owners_differ(struct swim *s);
/* Sends a frame of GOSSIP_OWNERS with this payload: to a member, or to config.gossip_nodes members
 * at random. The receiver's driver reads it itself, by gossip_decode. */
void swim_send_owners(struct swim *s, uint64_t now_ns, swim_id to, struct troupe_bytes owners,
                      bool reply, struct swim_effects *fx);
/* Takes a record that the driver knows to be true, and spreads it. */
void swim_hear(struct swim *s, uint64_t now_ns, const struct gossip_record *record);
/* Takes a record without spreading it: for tests and simulations that begin in the middle. */
void swim_learn(struct swim *s, uint64_t now_ns, const struct gossip_record *record);

/* ---- looking at it ---- */

/* Returns the next member whose state, incarnation or metadata has changed since it was last
 * returned (several changes of one member are one); SWIM_NOBODY: there is none. A member that has
 * been forgotten is returned, too, and swim_info says false. */
swim_id swim_next_change(struct swim *s);
/* Fills in *info. False: there is no such member. */
bool swim_info(const struct swim *s, swim_id id, struct swim_info *info);
swim_id swim_find(const struct swim *s, struct troupe_bytes name);
swim_id swim_self(const struct swim *s);
/* Returns the end of the members' numbers, for a walk over all, dead ones included: for (id = 0; id
 * < swim_ids(s); id++) if (swim_info(…)). */
uint32_t swim_ids(const struct swim *s);
/* Returns how many members are neither dead nor left, this node included. */
uint32_t swim_live(const struct swim *s);
/* Returns a hash of all live members' identities, states and metadata, suspicions aside: two nodes
 * with the same hash have the same view. */
uint64_t swim_hash(const struct swim *s);
/* Returns whether there is nothing left to tell: after LEFT, the process may go. */
bool swim_is_quiet(const struct swim *s);
/* Returns whether this run is over, as a newer run of this node's name exists. */
bool swim_is_superseded(const struct swim *s);
uint32_t swim_health(const struct swim *s); /* local health multiplier, 0 = well */
void swim_stats(const struct swim *s, struct swim_stats *stats);

#endif
