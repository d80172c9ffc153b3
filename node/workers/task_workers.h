/* Workers that run tasks instead of kinds (docs/reference/worker-protocol.md#tasks). This file
 * manages their connections. Their owner, node/tasks, manages the attempts.
 *
 * A *spare* is an extra task process for attempts that may have killed a process. It starts on
 * request, takes one group of attempts, and exits when they have ended. The driver starts the
 * spares of its own workers, and an external worker starts its own. */
#ifndef TROUPE_NODE_WORKERS_TASK_WORKERS_H
#define TROUPE_NODE_WORKERS_TASK_WORKERS_H

#include "node/workers/workers.h"

enum { TASK_SPARES_MAX = 16 };

struct task_worker {
    struct list link; /* in workers.task_workers */
    struct worker *worker;
    struct arena arena; /* holds the declaration */
    struct worker_hello hello;
    bool is_own; /* the driver has started the worker, and can start others like it */
    bool is_spare;
    uint64_t open_until_ns; /* a spare takes no attempts after this time */
    uint64_t replace_ns;    /* the earliest time for another request to replace the worker */

    /* Maintained by the owner. */
    struct list attempts;
    uint32_t attempts_n;
    uint32_t unsent_n;   /* attempts that hold a slot and have not been sent yet */
    struct list aborted; /* attempts that hold a slot until their function ends */
    uint32_t aborted_n;
    bool is_drained; /* the worker gets no attempts, because a function in it is stuck */
    bool must_exit;  /* `exit` has been sent */
    uint32_t taken_n, group_max; /* of a spare: its attempts so far, and the limit; 0: none yet */
};

/* Callbacks of the owner; `data` is workers.task_owner_data. */
struct task_workers_owner {
    void (*joined)(void *data, const struct task_worker *tw);
    /* Removes all attempts from a worker that is about to be freed. */
    void (*lost)(void *data, struct task_worker *tw);
    /* Handles a message that is not a control message. Returns false if it is malformed. */
    bool (*receives)(void *data, struct task_worker *tw, struct troupe_bytes name,
                     struct troupe_bytes text);
};

/* Returns the worker with the most free slots among those that have the newest code of this task.
 * Returns NULL if none of them has a free slot. Ignores spares. */
struct task_worker *task_workers_choose(const struct workers *ws, const char *task);
/* Returns the declaration in the newest code of this task; NULL if no worker accepts the task. */
const struct worker_task *task_workers_declaration(const struct workers *ws, const char *task);
/* Returns a spare that can take the task into a group of at most `group_max` attempts, or NULL. */
struct task_worker *task_workers_choose_spare(const struct workers *ws, const char *task,
                                              uint32_t group_max);
/* Requests a spare for the task, unless one is starting or TASK_SPARES_MAX are running. Returns
 * false if the task's workers cannot have spares. */
bool task_workers_request_spare(struct workers *ws, const char *task);
uint32_t task_workers_count_spares(const struct workers *ws);
/* Has the driver start a successor, after which the worker finishes its attempts and exits. Does
 * nothing for an external worker, or while too many replaced workers are still running. */
void task_worker_replace(struct workers *ws, struct task_worker *tw);
/* Returns whether the worker is late with its response to a ping. */
bool task_worker_is_silent(const struct workers *ws, const struct task_worker *tw);
/* Returns the number of workers that accept attempts of this task, without spares. */
uint32_t task_workers_count(const struct workers *ws, const char *task);
/* Lists the programs of those workers, up to `max`. Returns how many were listed. */
size_t task_workers_programs(const struct workers *ws, const char *task, const char **programs,
                             size_t max);
bool task_worker_is_leaving(const struct task_worker *tw);
bool task_worker_is_debugged(const struct task_worker *tw);
void task_worker_send(struct workers *ws, const struct task_worker *tw, struct troupe_bytes frame);
/* Sends the reply to an attempt's call, as workers_answer does for a handler. */
void task_worker_answer(struct workers *ws, const struct task_worker *tw, uint64_t number,
                        struct rpc_error outcome);

#endif
