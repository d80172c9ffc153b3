/* The runner's side of tasks. An *attempt* is one run of a task. It stays on the node that granted
 * it, the *runner*, wherever its entity moves. */
#ifndef TROUPE_NODE_TASKS_ATTEMPT_H
#define TROUPE_NODE_TASKS_ATTEMPT_H

#include "node/tasks/tasks_impl.h"
#include "node/workers/task_workers.h"

#define END(how) TROUPE__PLANS__TASK_REPORT__END__##how

enum {
    ATTEMPT_LEASE_MS = 8000,  /* the runner aborts after this long without an accepted report */
    ATTEMPT_HOLD_MS = 600000, /* the runner gives up reporting an end after this long */
    ATTEMPTS_UNREPORTED_MAX = 1024, /* ended attempts of one name, beyond which none is granted */
    REPORT_OUTPUT_MS = 50,
    REPORT_RENEW_MS = 1000,
    REPORT_RETRY_MS = 100,
    REPORT_TIMEOUT_MS = 2000,
};

_Static_assert((int)ATTEMPT_LEASE_MS < (int)TASK_LEASE_MS, "the runner gives up before the owner");

enum attempt_phase {
    ATTEMPT_RESERVED,  /* holds a slot while its grant is being committed */
    ATTEMPT_COMMITTED, /* goes to its worker at the next collect */
    ATTEMPT_RUNNING,
    ATTEMPT_ENDED,  /* has no slot; the entity has not confirmed the end */
    ATTEMPT_CLOSED, /* is freed when its last report returns */
};

struct attempt {
    struct list link;        /* in tasks.attempts */
    struct list due_link;    /* in tasks.due, if the next collect has to look at the attempt */
    struct list worker_link; /* in worker->attempts */
    struct timer timer;
    struct task_queue *queue;
    struct task_worker *worker; /* has the attempt's slot; or NULL */
    struct plan_task *task;     /* the inverse of plan_task.granted; or NULL */
    enum attempt_phase phase;
    uint64_t number;    /* the attempt's id in the worker protocol */
    bool is_first;      /* no earlier attempt of the task has run */
    uint32_t group_max; /* the task's; after the attempt's end, its new one */
    uint64_t token;
    uint64_t started_ns, timeout_ns;
    uint32_t questions_n;       /* unanswered calls to entities */
    struct trace_context trace; /* the task's; after `finish`, the worker's span if it has one */
    struct troupe_bytes kind;
    struct troupe_bytes id, behalf; /* on the heap, like `run`, `checkpoint` and `result` */
    struct troupe_bytes run;        /* the attempt's element of a `run` message, until it is sent */

    /* The worker's output and result. Counts of items include those of earlier attempts. */
    uint32_t base_items;       /* items before the checkpoint from which the attempt resumed */
    struct task_output output; /* all later items: a restarted entity needs them again */
    struct troupe_bytes checkpoint;
    uint32_t checkpoint_number;
    size_t checkpoint_len; /* output.len at the checkpoint */
    Troupe__Plans__TaskReport__End end;
    enum troupe_status status;
    struct troupe_bytes result, cause;

    /* Progress that the entity has confirmed: see report.c. */
    uint32_t acked_items, acked_checkpoint;
    size_t acked_len;
    struct report *report; /* in flight, or NULL */
    uint64_t accepted_ns;  /* when the last accepted report was sent */
    uint64_t output_ns;    /* the earliest time for a report of output alone */
    uint64_t retry_ns;     /* the earliest time for any report */
    bool renew_only;       /* the next report must not wait for a commit */
};

/* ---- attempt.c ---- */

/* Creates t->granted in a free slot of the worker. Returns false if out of memory. */
bool attempt__reserve(struct plan_task *t, struct task_worker *tw);
/* Starts a reserved attempt whose grant is committed. */
void attempt__start(struct attempt *a);
/* Separates the attempt from its task's record. A reserved attempt can then never start. */
void attempt__detach(struct attempt *a);
/* Gives the attempt a slot of another worker; none if that is NULL. */
void attempt__set_worker(struct attempt *a, struct task_worker *tw);
/* Frees the slot, and reports the end to the entity. */
void attempt__end(struct attempt *a, Troupe__Plans__TaskReport__End end, struct rpc_error outcome);
/* Like attempt__end, with the worker's note on the error. */
void attempt__end_with(struct attempt *a, Troupe__Plans__TaskReport__End end,
                       struct rpc_error outcome, const struct invocation_result *note);
/* Cancels a running attempt at its worker, then ends it with an error. */
void attempt__abort(struct attempt *a, Troupe__Plans__TaskReport__End end,
                    enum troupe_status status, const char *why);
/* Cancels and frees an attempt that the entity no longer needs. */
void attempt__close(struct attempt *a);
/* Makes the next collect call attempt__advance. */
void attempt__touch(struct attempt *a);
/* Applies the time limits of a running or ended attempt, sends a due report, and sets the timer. */
void attempt__advance(struct attempt *a);

/* ---- aborted.c ---- */

/* Cancels a running attempt at its worker. The slot stays in use until the function has ended. */
void aborted__add(const struct attempt *a);
/* Frees the slot of an aborted attempt, if the worker has one with this number. */
void aborted__finish(struct task_worker *tw, uint64_t number);
/* Frees the slots of all aborted attempts of the worker. */
void aborted__clear(struct task_worker *tw);
/* Replaces the processes whose aborted functions do not end. */
void aborted__review(struct entities *es);

/* ---- suspects.c ---- */

/* Ends the attempts of a worker that has died. */
void suspects__worker_died(struct entities *es, struct task_worker *tw);
/* Sets the group_max of an attempt that is about to time out. */
void suspects__timed_out(struct attempt *a);
/* Returns the worker for the first suspect of the queue; NULL if the suspect has to wait. */
struct task_worker *suspects__choose(struct task_queue *q);

/* ---- report.c ---- */

/* Returns when the next report is due; UINT64_MAX while one is in flight. */
uint64_t report__due_ns(const struct attempt *a);
void report__send(struct attempt *a);
/* Frees the report in flight. */
void report__free(struct attempt *a);

/* ---- protocol.c ---- */

extern const struct task_workers_owner protocol__owner;
/* Sets a->run. Returns false if out of memory. */
bool protocol__describe(struct attempt *a, const struct plan_task *t);
/* Sends the committed attempts in tasks.due to their workers. */
void protocol__dispatch(struct entities *es);
/* Sends a message that names only the attempt, such as "cancel". */
void protocol__notify(const struct attempt *a, const char *message);

#endif
