/* What happens with the plans of an entity (plans.h), and where the rest of this part calls it.
 *
 * Plans are read and written with the row, and a callback that changes them ends durable. A
 * reminder takes its turn in the plans before its callback runs, so both are one version. If the
 * callback crashes, the entity goes back to its last row, in which the reminder is still due; that
 * it has failed is noted beside the row, and written then.
 *
 * A durable send is a letter like any call between entities (MESSAGE_CALL with `sent`), which asks
 * for the ack level durable. It bears its sender's hash and its number. The receiver notes these in
 * the version that its handler makes, and answers a repetition from there. */
#ifndef TROUPE_NODE_ENTITIES_PLANS_PLANNING_H
#define TROUPE_NODE_ENTITIES_PLANS_PLANNING_H

#include "node/entities/entities_impl.h"
#include "node/entities/plans/plans.h"

/* Of an entity that has plans, or had some. */
struct planning {
    struct plans *plans;       /* NULL: there is nothing in memory, or nothing planned yet */
    struct store_wake told;    /* what the store knows of them, if that is sure … */
    struct store_wake telling; /* … and what the row on its way tells */
    bool sure;
    /* The plan whose callback is under way, has crashed, or is not saved yet; 0: none. What it has
     * made of the entity may be more than can be saved. */
    uint64_t trying;
    uint64_t tried_version; /* of the entity; 0: it is under way, or has crashed */
};

static inline struct plans *entity__plans(const struct entity *e)
{
    return e->extra == NULL || e->extra->planning == NULL ? NULL : e->extra->planning->plans;
}

/* Per partition: the last time, by the monotonic clock, at which a durable send may have left that
 * no entity in memory remembers. It may arrive twice. */
struct stray {
    uint64_t epoch; /* at which the partition is ours; others may have sent before */
    uint64_t at_ms;
};

/* ---- planning.c: beginning ---- */

/* Returns the entity's plans, which are made on first use. NULL: out of memory. */
struct plans *planning__plans(struct entity *e);
/* Reads the plans of the row, or of an image. Errors of plans_parse. */
int planning__read(struct entities *es, struct entity *e, struct troupe_bytes bytes);
/* Ends a callback that has planned something, or deletes the entity. Returns the outcome (enum
 * troupe_outcome without TROUPE_STOP) that this needs. */
int planning__conclude(struct troupe_ctx *ctx, int outcome);

static inline void planning__try(struct entity *e, uint64_t plan)
{
    e->extra->planning->trying = plan;
    e->extra->planning->tried_version = 0;
}

/* Makes one stray for each partition, in the node's arena. NULL: out of memory. */
struct stray *planning__new_strays(const struct entities *es);
/* Returns the stray of a partition that is ours, or comes to us. */
struct stray *planning__stray(struct entities *es, uint32_t pid);

/* ---- planning_row.c: a part of the entity ---- */

/* Fills in the row's plans, and what the store is told. TROUPE_ENOMEM. */
int planning__write(struct entity *e, struct arena *arena, struct store_row *row);
/* Waits again for what was saved, and may be lost. */
void planning__unsave(struct entity *e);
/* Lets an entity go that was woken for its plans, when none is due: nobody waits for it any more.
 */
void planning__rest(struct entities *es, struct entity *e);
/* Sends are under way, or something is due so soon that the entity had better stay in memory. */
bool planning__is_busy(const struct entities *es, const struct entity *e);
/* Returns when there is something to do, by the monotonic clock; UINT64_MAX: never. */
uint64_t planning__next_ns(const struct entities *es, const struct entity *e);
/* Ends the plans in memory, as the entity loses it. Somebody else has to see to them in time. */
void planning__forget(struct entities *es, struct entity *e);
void planning__free(struct entity *e);

/* ---- planning_wake.c: doing what is due ---- */

/* Goes on with the plans of an entity that is active now. Counts the attempt that has ended in a
 * crash. */
void planning__started(struct entities *es, struct entity *e);
/* Lets what waited for the row go on: it is saved. */
void planning__saved(struct entities *es, struct entity *e);
/* Does what is due. True: a callback has run, and the entity may be gone. */
bool planning__wake(struct entities *es, struct entity *e);

/* ---- sending.c ---- */

/* Returns whether the receiver's kind is known here, and has that method. */
bool sending__has_method(const struct entities *es, const struct plan_send *s);
/* Sends what may leave. */
void sending__flush(struct entities *es, struct entity *e);
/* Receivers may drop their receipts of what is executed and saved. */
void sending__settle(struct entities *es, struct entity *e);

/* ---- sending_answer.c ---- */

/* A send that was given up, for the sender's `info`. */
struct given_up {
    struct troupe_info info;
    struct troupe_bytes behalf; /* the send's */
    struct plan_send *send;     /* to be freed afterwards; NULL: it is still in the plans */
    char kind[NAME_KIND_BYTES_MAX + 1], method[NAME_KIND_BYTES_MAX + 1];
};

/* Returns whether sending__answered would have the sender told; of *g only info and behalf are
 * filled in. */
bool sending__gives_up(const struct entities *es, const struct entity *e,
                       const struct letter *reply, struct given_up *g);
/* Takes the answer of the receiver, or of somebody in its place. True: the sender is to be told of
 * *g. */
bool sending__answered(struct entities *es, struct entity *e, const struct letter *reply,
                       struct given_up *g);
/* Returns whether such an answer ends a send: it is not sent again. */
bool sending__is_final(enum troupe_status status);

/* ---- call.c ---- */

/* Runs a call of $plans: changes what was asked for, and leaves the answer in the context. Returns
 * the outcome. */
int plans_call__run(struct troupe_ctx *ctx);

/* ---- receiving.c ---- */

/* Looks a durable send up that has come. True: it is not to be executed, and ctx has the answer. */
bool receiving__knows(struct troupe_ctx *ctx);
/* Returns whether receiving__knows would answer the durable send by the receipts in p. */
bool receiving__has_answer(const struct entities *es, struct plans *p, const struct message *m);
/* Notes a durable send that has changed the entity. */
void receiving__note(struct troupe_ctx *ctx);
/* Forgets a durable send: the sender asks about it no more. */
void receiving__settled(const struct entities *es, struct entity *e, const struct letter *l);

#endif
