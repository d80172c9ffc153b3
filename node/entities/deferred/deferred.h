/* Deferred replies. A handler calls troupe_reply_later and gets a number; a later callback gives
 * the reply for that number (docs/guides/deferred-replies.md). Until then the entity *owes* the
 * reply, and these calls wait here: the original call, its retries and, after a handoff, the calls
 * forwarded by the previous owner.
 *
 * Replies that a callback defers or gives are staged in ctx->deferred_replies, and take effect only
 * if the callback succeeds. Each reply then passes through the entity's gate like any other reply.
 *
 * If the deferring handler changed the state, its request id is stored at once as DEDUP_OWED. So
 * the request is not executed again, even if the reply is lost. */
#ifndef TROUPE_NODE_ENTITIES_DEFERRED_DEFERRED_H
#define TROUPE_NODE_ENTITIES_DEFERRED_DEFERRED_H

#include "node/entities/entities_impl.h"

enum {
    DEFERRED_MAX = 1000, /* deferred replies per entity */
    /* How long a given reply is kept for calls that are still on their way from another node. */
    DEFERRED_COMING_MS = 60000,
    DEFERRED_TIDY_MS = 30000, /* interval of deferred__tidy while an entity owes replies */
};

enum deferred_phase {
    DEFERRED_NEW,   /* deferred by the running callback; owed unless that callback replies */
    DEFERRED_OWED,  /* not given yet; calls may wait for the reply */
    DEFERRED_GIVEN, /* given by the running callback */
    DEFERRED_KEPT,  /* given, and kept for calls that have not arrived yet */
};

struct deferred {
    struct list link;      /* in the entity's list, oldest first */
    struct deferred *next; /* in ctx->deferred_replies */
    uint64_t number;
    uint64_t client, sequence; /* the call's request id; 0: the call has none */
    struct list waiting;       /* calls that wait for this reply */
    uint32_t coming_n;         /* calls still expected from other nodes */
    uint64_t coming_until_ns;  /* deadline for the expected calls */
    uint8_t phase;
    bool remembers;  /* if the call changed the state, store the reply in the dedup window */
    bool durable;    /* the call's change is committed, or will be before the reply is sent */
    uint8_t status;  /* enum troupe_status of the reply */
    uint8_t *answer; /* the reply's payload or error text; heap-allocated */
    size_t answer_len;
};

/* ---- deferred.c: the list of deferred replies and their waiting calls ---- */

/* Returns the entity's deferred reply with this number, or NULL. */
struct deferred *deferred__find(const struct entity *e, uint64_t number);
/* Frees a deferred reply. No call may be waiting for the reply. */
void deferred__free(struct entity *e, struct deferred *l);
/* Removes and returns the first call that waits for the reply, or NULL. */
struct message *deferred__next(struct entities *es, struct deferred *l);
/* Frees waiting calls from other entities that have timed out, since nothing else frees them. Also
 * frees kept replies past coming_until_ns. Requires e->owes. */
void deferred__tidy(struct entities *es, struct entity *e);
/* Returns whether any caller still waits for a deferred reply of the entity. */
bool deferred__is_awaited(const struct entities *es, const struct entity *e);
/* Fails all waiting calls with TROUPE_UNKNOWN, and frees the replies. Call when the entity loses
 * its state. */
void deferred__forget(struct entities *es, struct entity *e);
/* Frees all deferred replies without notifying the callers. Call when the node closes. */
void deferred__close(struct entity *e);

/* ---- answer.c: queueing calls and delivering replies ---- */

/* Adds a deferred reply to the entity, in phase DEFERRED_NEW. Returns NULL if out of memory. */
struct deferred *deferred__new(struct entities *es, struct entity *e, uint64_t number,
                               uint64_t client, uint64_t sequence);
/* Returns whether the call belongs to a deferred reply, as a retry or as a $later call with the
 * reply's number. If so, the call has been answered or queued. */
bool deferred__joins(struct entities *es, struct entity *e, struct message *m);
/* Applies ctx->deferred_replies after a successful callback whose outcome (enum troupe_outcome) is
 * `what`. Delivers the given replies. If the reply to ctx->m is deferred, takes ownership of the
 * message and sets ctx->m to NULL. */
void deferred__conclude(struct troupe_ctx *ctx, int what);
/* Reverts the replies that the running callback has given to DEFERRED_OWED. */
void deferred__undo(struct troupe_ctx *ctx);

/* ---- move.c: handoff to another node ---- */

/* Writes the owed replies into the entity's handoff image. Returns false if out of memory. */
bool deferred__capture(struct arena *a, const struct entity *e, Troupe__Peer__Entity *out);
/* Restores the replies that deferred__capture wrote. Returns false if out of memory or if there are
 * more than DEFERRED_MAX. */
bool deferred__build(struct entities *es, struct entity *e, const Troupe__Peer__Entity *from);
/* Forwards the waiting calls to the entity's new owner, as $later calls. */
void deferred__send_on(struct entities *es, struct entity *e);

#endif
