/* Answers that entities owe: a handler has said troupe_reply_later, and a later callback gives the
 * answer by a number (docs/kinds.md, "Answering later"). Until then the calls wait here: the first
 * one, its retries, and, after a handoff, the same calls come from the node that had the entity.
 *
 * What a callback says of these answers counts when the callback has ended well: in between they
 * are in ctx->laters. Afterwards each answer goes through the entity's gate like any other.
 *
 * If the handler has changed the state, its request id is remembered at once, as DEDUP_OWED: what
 * was executed is not executed again, whatever becomes of the answer. */
#ifndef TROUPE_NODE_ENTITIES_DEFERRED_DEFERRED_H
#define TROUPE_NODE_ENTITIES_DEFERRED_DEFERRED_H

#include "node/entities/entities_impl.h"

enum {
    DEFERRED_MAX = 1000, /* of one entity */
    /* After a handoff the calls that wait follow their entity; an answer is kept so long for them.
     */
    DEFERRED_COMING_MS = 60000,
    DEFERRED_TIDY_MS = 30000, /* so often an entity that owes answers looks who has given up */
};

enum deferred_phase {
    DEFERRED_NEW,   /* of the call under way; it is owed if the callback ends without another answer
                     */
    DEFERRED_OWED,  /* calls may wait for it */
    DEFERRED_GIVEN, /* by the callback under way */
    DEFERRED_KEPT,  /* given, and kept for calls that are still to come */
};

struct deferred {
    struct list link;      /* of its entity's, oldest first */
    struct deferred *next; /* in ctx->laters */
    uint64_t number;
    uint64_t client, sequence; /* the call's request id; 0: it has none */
    struct list waiting;       /* the calls */
    uint32_t coming_n;         /* calls that are on their way here … */
    uint64_t coming_until_ns;  /* … until then at the latest */
    uint8_t phase;
    bool remembers;  /* the answer to a change is to be remembered under the request id */
    bool durable;    /* what the call has changed is committed, or will be before it is answered */
    uint8_t status;  /* of the answer */
    uint8_t *answer; /* its payload, or its text; on the heap */
    size_t answer_len;
};

/* ---- deferred.c: what is owed, and to whom ---- */

/* Returns the entity's answer by that number; NULL: there is none. */
struct deferred *deferred__find(const struct entity *e, uint64_t number);
/* Frees an answer that nobody waits for. */
void deferred__free(struct entity *e, struct deferred *l);
/* Takes out the first call that waits for the answer; NULL: there is none. */
struct message *deferred__next(struct entities *es, struct deferred *l);
/* Frees the calls of entities that wait no longer, for nobody else ends them, and the answers that
 * nobody has come for. The entity owes answers. */
void deferred__tidy(struct entities *es, struct entity *e);
/* Returns whether somebody waits for the entity to answer. */
bool deferred__is_awaited(const struct entities *es, const struct entity *e);
/* Tells whoever waits that the outcome is unknown: the entity ends. */
void deferred__forget(struct entities *es, struct entity *e);
/* Frees all answers without telling anybody: the node closes. */
void deferred__close(struct entity *e);

/* ---- answer.c: beginning to wait, and being answered ---- */

/* NULL: out of memory. */
struct deferred *deferred__new(struct entities *es, struct entity *e, uint64_t number,
                               uint64_t client, uint64_t sequence);
/* Returns whether the call is a retry of a call that the entity owes an answer, or comes for one by
 * number. Then it has got the answer, or waits for it. */
bool deferred__joins(struct entities *es, struct entity *e, struct message *m);
/* Ends a callback that has ended well, and has said something about such answers. what: its
 * outcome, of enum troupe_outcome. Gives the answers, and keeps ctx->m if it is to be answered
 * later: ctx->m is NULL then. */
void deferred__conclude(struct troupe_ctx *ctx, int what);
/* Takes back what the callback has done. */
void deferred__undo(struct troupe_ctx *ctx);

/* ---- move.c: to another node ---- */

/* Puts what the entity owes into its image. False: out of memory. */
bool deferred__capture(struct arena *a, const struct entity *e, Troupe__Peer__Entity *out);
/* Reads what later__write has written. False: out of memory, or there are too many. */
bool deferred__build(struct entities *es, struct entity *e, const Troupe__Peer__Entity *from);
/* Sends the calls after their entity, which is with another node now. */
void deferred__send_on(struct entities *es, struct entity *e);

#endif
