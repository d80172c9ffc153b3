/* The node as a whole: its parts, side by side, and its life. The parts know each other by the
 * pointers that wire.c gives them; what more than one part needs to know is in a struct of its own
 * (what the node is, its lease, its partitions). Here stands what no part can decide alone: when
 * the node serves, when it is suspended, and how it stops. */
#ifndef TROUPE_NODE_RUNTIME_IMPL_H
#define TROUPE_NODE_RUNTIME_IMPL_H

#include "node/access/access.h"
#include "node/entities/entities_state.h"
#include "node/handoff/handoff.h"
#include "node/ops/ops.h"
#include "node/plans/reminders.h"
#include "node/releases/releases.h"
#include "node/routing/routing.h"
#include "node/runtime/runtime.h"

/* See isolation.c. */
enum isolation_phase {
    ISOLATION_NONE,
    ISOLATION_SAVING,
    ISOLATION_LEAVING,
    ISOLATION_WAITING,
    ISOLATION_REJOINING,
};

struct isolation {
    enum isolation_phase phase;
    struct store_slot leave;
    uint64_t begun_ns, check_ns, retry_ns;
};

struct runtime {
    struct arena arena; /* lives as long as the node */

    /* Ownerships. */
    struct self self;
    struct lease lease;
    struct ownership ownership;

    /* Parts, from the ground up: see ARCHITECTURE.md. */
    struct effects fx;
    struct store_view view;
    struct calls calls;
    struct workers workers;
    struct kinds kinds;
    struct release_guard releases;
    struct access access;
    struct peer_requests peers;
    struct members members;
    struct entities entities;
    struct ownership_part ownership_part;
    struct indexes indexes;
    struct topics topics;
    struct router router;
    struct transactions transactions;
    struct handoffs handoffs;
    struct reminders reminders;
    struct ops ops;

    /* Its life. */
    struct upcalls upcalls;
    struct isolation isolation;
    uint64_t drain_until_ns;    /* a stop drains until then at the latest */
    uint64_t tasks_until_ns;    /* a stop waits for tasks until then at the latest */
    uint64_t incoming_until_ns; /* a stop waits until then for givers to tell the outcome; then the
                                   store is asked */
    bool awaits_check;          /* the node is suspended only until its entities are checked */
    bool answers_void;  /* the node stops, and it will not be known whether its partitions are its
                           own: nobody is told what handlers did */
    bool served;        /* see runtime_effects.serves, which also wants workers */
    bool lacks_workers; /* some kind has had none for too long */
    bool stepped;       /* since the last collect */

    uint64_t stranded_poll_ns; /* when life.c next looks for calls that cannot be served */
    uint64_t behind_ns; /* since when it is stranded while another node is active; 0: it is not */
};

/* ---- wire.c, upcalls.c, config.c: opening ---- */

/* Gives each part the parts below it. */
void wire(struct runtime *rt);
/* Fills in who hears of what: see node/effects/upcalls.h. */
void upcalls__init(struct runtime *rt);
/* Copies the configuration, fills in defaults and checks limits. TROUPE_EINVAL, and errmsg says
 * why; TROUPE_ENOMEM. */
int config__init(struct runtime *rt, const struct runtime_config *config, char *errmsg);

/* ---- peer_methods.c ---- */

/* $peer, by which other nodes ask this one for things; its owner is the runtime. */
extern const struct system_kind peer_kind;
/* $topic, by which callers watch and publish; its owner is the part for topics. */
extern const struct system_kind topic_kind;

/* ---- life.c ---- */

/* Changes the node's phase; there is no other way. */
void life__move(struct runtime *rt, enum runtime_phase to);
/* Does what is due, in whatever phase; life__next_ns says when that is. */
void life__tick(struct runtime *rt);
uint64_t life__next_ns(const struct runtime *rt);
/* Suspends the node if its lease has run out. */
void life__check_lease(struct runtime *rt);
/* Goes to FAILED: the node cannot go on. */
void life__fail(struct runtime *rt, int code, const char *text);
/* Registers the node anew: the store says that the lease is over. */
void life__evicted(struct runtime *rt);
/* Suspends the node until its partitions are confirmed: the store has failed over. */
void life__failed_over(struct runtime *rt);
/* Lets the node serve again, if nothing else is missing: the store's map has confirmed what it
 * holds. */
void life__rechecked(struct runtime *rt);

/* ---- isolation.c ---- */

void isolation__init(struct runtime *rt);
/* Begins, continues or ends the node's isolation, according to the state of its links. */
void isolation__check(struct runtime *rt);
/* Runs life__tick, or only maintains the lease while the node is isolated. */
void isolation__tick_life(struct runtime *rt);
uint64_t isolation__next_life_ns(const struct runtime *rt);

/* ---- stop.c ---- */

/* Begins to stop, as the driver wants: the node drains first, if another one could take its
 * partitions. */
void stop__ask(struct runtime *rt);
/* Begins to stop for a fault of the node's own: nothing moves to the others first. */
void stop__give_up(struct runtime *rt, int code, const char *why);
/* Returns whether the drain is over: everything has moved, or the time is up. */
bool stop__is_due(const struct runtime *rt);
/* Returns when the time is up; UINT64_MAX: the node does not drain. */
uint64_t stop__due_ns(const struct runtime *rt);
/* Goes to STOPPING: no more calls are taken, and what is left is persisted. */
void stop__begin(struct runtime *rt);
/* Does what is due in STOPPING, up to STOPPED. */
void stop__tick(struct runtime *rt);
uint64_t stop__next_ns(const struct runtime *rt);

#endif
