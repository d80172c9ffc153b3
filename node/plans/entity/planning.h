/* Executes an entity's plans (plans.h), and connects them to the core and the other features.
 *
 * Plans are loaded and saved with the row, and a callback that changes them becomes durable. A
 * reminder is advanced before its callback runs, so both changes share one version. If the callback
 * crashes, the entity reloads its last row, in which the reminder is still due. The failure is
 * remembered in struct planning, and saved after the restart.
 *
 * A durable send is a letter like any call between entities: MESSAGE_CALL with `sent`, at ack level
 * durable. The letter carries the sender's hash and a sequence number. The receiver stores both as
 * a receipt, in the version that its handler produces, and answers duplicates from that receipt. */
#ifndef TROUPE_NODE_PLANS_ENTITY_PLANNING_H
#define TROUPE_NODE_PLANS_ENTITY_PLANNING_H

#include "node/collections/entity/system.h"
#include "node/plans/entity/planner.h"
#include "node/plans/entity/plans.h"
#include "node/transactions/entity/locks.h"

enum { PLANNING_STAYS_MS = 60000 }; /* an entity with plans for so soon does not stop when idle */

/* Exists for an entity that has or had plans. */
struct planning {
    struct plans *plans;       /* NULL: not loaded, or nothing planned yet */
    struct store_wake told;    /* the wake time and counts that the store has; valid if `sure` */
    struct store_wake telling; /* the wake time and counts in the save in flight */
    bool sure;
    /* The key of the plan whose callback is running, has crashed, or is not saved yet; 0: none. An
     * unsaved callback counts because its state may prove too large to save. */
    uint64_t trying;
    uint64_t tried_version; /* entity version that the callback produced; 0: running or crashed */
    const struct plan_reminder *delivering; /* the task whose outcome the running callback got */
    /* Messages that wait for the end of a lock, ahead of the mailbox: letters that
     * planning__take_notice has taken, and calls of $task. */
    struct list notices, reports;
    bool has_left_tickets; /* see tasks/tickets.c */

    /* See backlog.h. */
    struct entity *e;
    struct list slowed;     /* in planner.backlog.slowed, or in no list */
    size_t memory, backlog; /* as counted in the node's totals */
    uint32_t flights_n;     /* as counted in planner.sends_out_n */
    int64_t credit;         /* writing calls that a slowed entity may run */
    uint64_t credited_ns;   /* time and completions up to these are in `credit` */
    uint64_t credited_n;
};

static inline struct plans *entity__plans(const struct entity *e)
{
    return e->extra == NULL || e->extra->planning == NULL ? NULL : e->extra->planning->plans;
}

/* Returns `p`, which may be NULL, with its times corrected for steps of the wall clock. */
static inline struct plans *planning__on_clock(const struct entities *es, struct plans *p)
{
    if (p != NULL)
        plans_follow_clock(p, es->fx->now.wall_ms, es->fx->now.mono_ns / NS_PER_MS);
    return p;
}

/* Has the cluster's parked plans counted again soon, after one was parked, retried or dropped. */
static inline void planning__note_parked(struct entities *es)
{
    es->planner->parked_changes_n++;
}

/* ---- planning.c: creating and loading plans ---- */

/* Returns the entity's plans, creating them on first use. Returns NULL if out of memory. */
struct plans *planning__plans(struct entity *e);
/* Parses the plans of a row or handoff image. Returns 0 or an error of plans_parse. */
int planning__read(struct entities *es, struct entity *e, struct troupe_bytes bytes);
/* Begins to use plans that are complete. Returns 0 or TROUPE_ENOMEM. */
int planning__loaded(struct entities *es, struct entity *e);

static inline void planning__try(struct entity *e, uint64_t plan)
{
    e->extra->planning->trying = plan;
    e->extra->planning->tried_version = 0;
}

/* Returns the struct stray of a partition that this node owns or is receiving. */
struct stray *planning__stray(struct entities *es, uint32_t partition_id);

/* ---- planning_row.c: saving plans, and keeping their entity in memory ---- */

/* Notes that a save of an entity with plans has this wake row. Returns whether the store may have
 * another one. */
bool planning__begin_save(struct entity *e, const struct store_wake *wake);
/* Clears e->woken once no plan is due, so that an entity loaded only for its plans can stop. */
void planning__rest(struct entities *es, struct entity *e);
/* Returns when the entity is next needed in memory, for a plan or a task. */
uint64_t planning__needed_ms(const struct plans *p);
/* Frees the plans when the entity loses its state. If plans remain on a partition that this node
 * serves, requests a wake-up by the must_wake upcall. */
void planning__forget(struct entities *es, struct entity *e);
void planning__free(struct entity *e);

/* ---- planning_entries.c ---- */

extern const struct system_owner planning__owner; /* see collections/entity/system.h */

/* ---- planning_wake.c: running due plans ---- */

/* Delays a reminder whose transaction was rolled back. */
void planning__retry(struct entities *es, struct entity *e, uint64_t plan, enum reminder_retry how,
                     uint8_t restarts_n);
/* Returns the count that planning__retry has left in the reminder, and clears it. */
uint8_t planning__take_restarts(struct entity *e, uint64_t plan);
/* Runs sending__settle and sending__flush after a save of the entity has committed. */
void planning__saved(struct entities *es, struct entity *e);

/* ---- failed_turns.c ---- */

/* Counts a failed attempt of a reminder or of a task's `done`. The caller saves the entity. */
void failed_turns__count(struct entities *es, struct entity *e, struct plan_reminder *r);
/* Moves a parked repeating reminder (data of 0.4 and earlier) to its next turn, and saves it. */
void failed_turns__resume(struct entities *es, struct entity *e, struct plan_reminder *r);

/* ---- sending.c ---- */

/* Returns whether this node has the receiver's kind, and the kind has the send's method. */
bool sending__has_method(const struct entities *es, const struct plan_send *s);
/* Returns whether a send to this method always gets a receipt if it succeeds. */
bool sending__leaves_receipt(const struct kind *k, size_t method);
/* Posts every send that plans_next_send allows. */
void sending__flush(struct entities *es, struct entity *e);
/* Tells receivers to drop the receipts of sends whose completion the sender has saved. */
void sending__settle(struct entities *es, struct entity *e);

/* ---- sending_answer.c ---- */

/* An abandoned send, as reported to the sender's `info` callback. */
struct given_up {
    struct troupe_info info;
    struct info_origin origin;
    char kind[NAME_KIND_BYTES_MAX + 1], method[NAME_KIND_BYTES_MAX + 1];
};

/* Returns whether sending__answered would return true, without changing the plans. Fills in *g. */
bool sending__gives_up(const struct entities *es, const struct entity *e,
                       const struct letter *reply, struct given_up *g);
/* Handles the reply to a durable send, from the receiver or from a node that refused the send.
 * Returns true if the send is abandoned and *g must be passed to the sender's `info`. */
bool sending__answered(struct entities *es, struct entity *e, const struct letter *reply,
                       struct given_up *g);

/* ---- parking.c ---- */

/* Counts and logs a send that was just parked. The caller saves the entity. */
void parking__keep(struct entities *es, struct entity *e, const struct plan_send *s);
/* Keeps a refused send parked, or sets plans.refused if the sender's callback is to decide. */
void parking__refused(struct entities *es, struct entity *e, struct plan_send *s);
/* Removes plans.refused if the callback has succeeded, and keeps the send parked otherwise. */
void parking__conclude(const struct troupe_ctx *ctx);

/* ---- call.c ---- */

/* Runs a $plans call, answers it, and closes the context. */
void plans_call__run(struct troupe_ctx *ctx);

/* ---- intercept.c ---- */

/* Takes the notices that have waited for the end of the entity's lock. */
void planning__unlocked(struct entities *es, struct entity *e);

/* ---- receiving.c ---- */

struct send_origin receiving__origin(const struct message *m);
/* Checks the incoming durable send against the receipts. Returns true if the send must not be
 * executed; ctx then holds the reply. */
bool receiving__knows(struct troupe_ctx *ctx);
/* Returns whether receiving__knows would answer the send `m`, given the receipts in `p`. */
bool receiving__has_answer(const struct entities *es, struct plans *p, const struct message *m);
/* Stores the receipt of a durable send whose outcome saves nothing, such as a refusal. The receipt
 * gets a durable version of its own, so the reply waits for its commit. */
void receiving__note_unchanged(struct troupe_ctx *ctx, int outcome);
/* Settles a receipt (plans_settle) when the sender reports that it will not retry the send. */
void receiving__settled(struct entities *es, struct entity *e, const struct letter *l);

#endif
