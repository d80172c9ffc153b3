/* Declarations shared by the files of node/workers. */
#ifndef TROUPE_NODE_WORKERS_IMPL_H
#define TROUPE_NODE_WORKERS_IMPL_H

#include <stdio.h>

#include "node/workers/task_workers.h"

enum {
    /* Penalty points that an invocation gets when its worker dies. */
    CHARGE_ALONE = 4, /* the invocation ran alone, started last in a trial, or blocked the worker */
    CHARGE_OTHERS = 1, /* any other invocation of a worker that was testing suspects */
    CHARGES_MAX = 8,   /* then INVOCATION_DEADLY; the last attempt had a single call */
};

struct worker {
    struct list link; /* in program->workers, or in workers.strangers */
    uint64_t id;
    struct worker_program *program;   /* NULL before `hello`, and once the worker counts as dead */
    const struct worker_hello *hello; /* the worker's declaration */
    struct task_worker *tasks;        /* set instead of `program` if the worker runs tasks */
    struct worker_frame *undecided;   /* a copy of the `hello`, while it waits for the judge */
    char code[WORKER_CODE_BYTES];
    uint32_t slots, out_n;
    uint32_t asks_n;     /* invocations that wait for replies from other entities */
    uint32_t suspects_n; /* suspects in `out`; while nonzero, invocations are sent one at a time */
    uint64_t out_bytes;  /* total size of the invocations that are not waiting for replies */
    struct list out;     /* invocations at the worker, oldest first */
    bool leaves;         /* the worker is leaving and gets no more invocations */
    bool superseded;     /* another declaration is in effect, so the worker gets no invocations */
    bool wants_causes;   /* a failed `answer` has a fourth element */
    bool wants_room;     /* see invocation.has_room */
    bool stale;          /* the code on disk differs from the worker's */
    bool debugged;       /* a debugger may hold the worker, so it has no time limits */
    bool ended;          /* the worker was refused or ended; its messages are ignored */
    uint64_t first_ns;   /* when the head of `out` last changed, or `out` became empty */
    uint64_t heard_ns, pinged_ns;
    /* State of the periodic health check (watch.c). silent_n, quiet_n and held_n count consecutive
     * checks that found the worker silent beyond worker-timeout, silent with running invocations,
     * and blocked by a handler. */
    uint32_t silent_n, quiet_n, held_n; /* held_n 0: not blocked */
    uint64_t holder;   /* the blocking invocation, as reported by `busy`; 0: no report */
    uint32_t said_n;   /* checks until the `busy` report expires */
    bool was_heard;    /* a frame has arrived since the last check */
    bool owes_pong;    /* no frame has arrived since the last ping */
    bool has_declined; /* invocations, since it became blocked */
    /* Flow control (invocations.c). frames: the first invocation number of each of the last two
     * frames, newest first. sent_ns: when the newest was sent. answered: the highest answered
     * number. */
    uint64_t frames[2], sent_ns;
    uint64_t answered;
};

/* Returns whether the worker may get new invocations. */
static inline bool workers__serves(const struct worker *w)
{
    return !w->leaves && !w->superseded;
}

/* ---- declare.c ---- */

/* Appends a program with this declaration. */
void workers__add_program(struct workers *ws, const struct worker_hello *hello);
/* Handles a `hello`: welcomes the worker into a program, or refuses it. */
void workers__hello(struct workers *ws, struct worker *w, const struct worker_frame *frame,
                    struct troupe_bytes text);
/* Updates the program's code version after `w` has begun or ceased to serve. */
void workers__review_code(struct workers *ws, struct worker_program *p, const struct worker *w);
/* Returns to a superseded worker's declaration if the one in effect has lost all its workers. */
void workers__fall_back(struct workers *ws, struct worker_program *p);
void workers__free_declarations(struct workers *ws);

/* ---- task_workers.c ---- */

/* Makes `w` a task worker. Returns false, with the reason in `why`, if its hello is invalid. */
bool task_workers__admit(struct workers *ws, struct worker *w, const struct worker_frame *frame,
                         struct troupe_bytes text, char why[WORKER_WHY_BYTES]);
/* Dismisses a spare that takes no more attempts, if all of its attempts have been sent. */
void task_workers__look(struct workers *ws, struct task_worker *tw);
/* Frees w->tasks, if it is set. */
void task_workers__free(struct worker *w);

/* ---- workers.c ---- */

/* Queues a frame for the driver. Drops the frame if out of memory; its invocations then time out.
 */
void workers__send(struct workers *ws, const struct worker *w, enum worker_frame_what what,
                   struct troupe_bytes bytes);
/* Sends `leave` once. The worker gets no more work. */
void workers__leave(struct workers *ws, struct worker *w);
/* Ends a misbehaving worker and requeues its invocations as suspects. `how` is WORKER_END or
 * WORKER_CLOSE. */
void workers__end(struct workers *ws, struct worker *w, enum worker_frame_what how,
                  const char *why);

/* Updates p->away: whether the program has had no worker for WORKERS_AWAY_MS. */
void workers__review(struct workers *ws, struct worker_program *p);

/* ---- watch.c ---- */

/* Returns the interval between regular pings to a worker. */
uint64_t workers__ping_ms(const struct workers *ws);
void workers__ping(struct workers *ws, struct worker *w);
/* Checks all workers for timeouts and blocking handlers, if a check is due. */
void workers__look(struct workers *ws);
uint64_t workers__next_look_ns(const struct workers *ws);
/* Handles a `busy` message, which names the invocation that blocks the worker, or none. Returns
 * false if the message is malformed. */
bool workers__note_busy(struct worker *w, struct troupe_bytes text);
/* Counts the worker as blocked until it answers a ping, or its `busy` report ends. */
void workers__note_blocked(struct workers *ws, struct worker *w);
/* Returns the invocation that blocks the worker: the reported one, or else the oldest running one.
 * Returns NULL if the worker is not blocked or no longer has that invocation. */
struct invocation *workers__holder(const struct worker *w);

/* ---- invocations.c ---- */

/* Like invocation_ask, but puts the invocation before those that wait. */
void invocations__ask_first(struct workers *ws, struct invocation *r);
/* Returns the worker's invocation with this number, or NULL. */
struct invocation *invocations__find(const struct worker *w, uint64_t number);
/* Counts a call from the invocation's handler to another entity. The invocation now counts as
 * waiting. */
void invocations__note_question(struct invocation *r);
/* Counts the reply to a handler's call. After the last reply, the invocation counts as running. */
void invocations__note_answer(struct invocation *r);
/* Detaches the invocation from its worker and updates the counters, without telling the worker. */
void invocations__drop(struct workers *ws, struct invocation *r);
/* Sends `cancel` for the invocation to its worker, then calls invocations__drop. */
void invocations__cancel(struct workers *ws, struct invocation *r);
/* Returns the invocation to blame if a worker that is testing suspects dies now: the only running
 * invocation, or else the newest one during its trial period. Returns NULL if there is none. */
const struct invocation *invocations__on_trial(const struct workers *ws, const struct worker *w);
/* Clears the invocation's suspect status, penalty points and retry state. */
void invocations__forgive(struct invocation *r);

/* ---- answers.c ---- */

/* Handles a `done` frame, with `s` at its value: passes each invocation's results to the owner, or
 * keeps them. Returns false if the frame or a result is malformed. */
bool answers__done(struct workers *ws, struct worker *w, struct json_scan *s);
/* Handles a `decline` message: requeues the invocations that the worker will not start. Returns
 * false if the message is malformed. */
bool answers__decline(struct workers *ws, struct worker *w, struct troupe_bytes text);
/* Returns whether answers__release has work. */
bool answers__are_due(const struct workers *ws);
/* Passes the kept answers to the owner, unless the node is suspended. */
void answers__release(struct workers *ws);
/* Discards the invocation's kept answer. */
void answers__forget(struct invocation *r);

#endif
