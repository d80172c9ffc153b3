/* The runtime: one node as a pure state machine. Events with a timestamp go in, effects come out;
 * it never reads a clock, touches a socket or waits. Two drivers exist: node/shell (reality) and
 * tests/sim (virtual time).
 *
 * How to drive it, by one thread at a time:
 *
 *     runtime_step(rt, now, &event);        any number of times
 *     runtime_collect(rt, clock(), &fx);    then perform the effects, in any order
 *
 * The time given to collect must be read *after* the steps: there the lease's deadline is checked
 * once more, after the handlers and before any reply leaves (docs/internals/ownership.md). Between
 * two collects, handlers' changes gather into one commit (group commit), so step whatever has
 * arrived before collecting.
 *
 * Ownership of memory: a runtime_request belongs to the runtime from RUNTIME_REQUEST until it comes
 * out in effects.replies. A store_request belongs to the driver from effects.store until it is
 * handed back by RUNTIME_STORE_DONE. Log texts are valid until the next step. */
#ifndef TROUPE_NODE_RUNTIME_H
#define TROUPE_NODE_RUNTIME_H

#include "node/calls/calls.h"
#include "node/effects/stats.h"
#include "node/peers/peers.h"
#include "node/workers/workers.h"
#include "troupe/entity.h"

struct runtime;

/* Makes a node. Errors: TROUPE_EINVAL (names, kinds: errmsg says what), TROUPE_ENOMEM. */
int runtime_open(struct runtime **rt, const struct runtime_config *config,
                 char errmsg[STORE_ERRMSG_BYTES]);
/* Frees everything, entities without persisting them. For a clean stop first step RUNTIME_STOP and
 * go on until effects.phase is RUNTIME_STOPPED. No store_request may be out. */
void runtime_close(struct runtime *rt);

/* ---- requests: see node/calls/calls.h ---- */

/* Finds the messages of a method, for JSON: true and the descriptors (each may be NULL: opaque) if
 * the kind has the method. Knows the system methods, too: $get of every kind (response = the
 * state), and $node's. Thread safe: it reads the current catalog. */
bool runtime_method(const struct runtime *rt, struct troupe_bytes kind, struct troupe_bytes method,
                    const ProtobufCMessageDescriptor **request,
                    const ProtobufCMessageDescriptor **response);

/* ---- events ---- */

enum runtime_event_type {
    RUNTIME_WAKE,       /* nothing but the time */
    RUNTIME_REQUEST,    /* a request came in */
    RUNTIME_STORE_DONE, /* a store request is finished */
    RUNTIME_STOP,       /* stop taking calls, persist, leave */
    RUNTIME_STOP_SOON,  /* RUNTIME_STOP will follow, or a kill: hold only short leases */
    RUNTIME_FRAME,      /* gossip came in */
    RUNTIME_CONTACT,    /* some node may take gossip at this address: --join */
    RUNTIME_EVIDENCE,   /* the connection to a gossip address was refused or reset */
    RUNTIME_PEER_DONE,  /* a request to another node is finished */
    RUNTIME_WORKER,     /* a worker has said something, or has gone */
    RUNTIME_SECURITY,   /* what status is to say of certificates and open doors; "" = nothing */
    RUNTIME_RELOADED,   /* a reload has read the files; why some were rejected, or "" */
};

struct runtime_event {
    enum runtime_event_type type;
    union {
        struct runtime_request *request;
        struct store_request *store;
        struct troupe_bytes frame; /* the driver's, until the step returns */
        const char *address;       /* an address or a text; the driver's, like `frame` */
        struct runtime_peer_request *peer;
        const struct worker_frame *worker; /* the driver's, until the step returns */
    } u;
    /* Of a frame: the node whose certificate the connection has shown; NULL: none. The driver's. */
    const char *speaker;
};

void runtime_step(struct runtime *rt, struct runtime_time now, const struct runtime_event *event);
/* Optional: prefetches the entities of the requests that will be stepped next, linked by `next`.
 * Changes nothing. Returns how many requests it has covered, at least one. */
size_t runtime_prefetch(const struct runtime *rt, const struct runtime_request *first);

/* ---- effects ---- */

struct runtime_effects {
    struct runtime_request *replies;    /* send these; linked by next */
    struct store_request *store;        /* submit these to the store, in order; linked by next */
    struct runtime_frame *frames;       /* send these as gossip; linked by next */
    struct runtime_peer_request *peers; /* send these to their nodes' peer ports; linked by next */
    struct worker_frame *workers;       /* give these to workers, in order; linked by next */
    bool redial;                        /* others know a later server of the store: store_redial,
                                           before these requests are submitted */
    bool reload;                        /* an operator wants what SIGHUP does */
    const struct catalog *catalog;      /* the current kinds */
    const struct runtime_log *logs;
    size_t logs_n;
    uint64_t wake_at_ns; /* step RUNTIME_WAKE then, at the latest; UINT64_MAX = no need */
    enum runtime_phase phase;
    /* It has been SERVING, and there was something that it could answer: not everything waited for
     * nodes that are silent. Stays so, but for while some kind has no worker. */
    bool serves;
    /* With RUNTIME_FAILED: TROUPE_EBUSY, TROUPE_EVERSION or another code, and a text for people,
     * valid until runtime_close. */
    int failure_code;
    const char *failure;
};

void runtime_collect(struct runtime *rt, struct runtime_time now, struct runtime_effects *effects);

/* ---- looking at it ---- */

/* Fills in the node's figures of that moment. */
void runtime_stats(const struct runtime *rt, struct runtime_time now, struct runtime_stats *stats);

#endif
