/* Workers that run tasks instead of kinds (docs/reference/worker-protocol.md#tasks). This file
 * manages their connections. Their owner, node/entities/tasks, manages the attempts. */
#ifndef TROUPE_NODE_WORKERS_TASK_WORKERS_H
#define TROUPE_NODE_WORKERS_TASK_WORKERS_H

#include "node/workers/workers.h"

struct task_worker {
    struct list link; /* in workers.task_workers */
    struct worker *worker;
    struct arena arena; /* holds the declaration */
    struct worker_hello hello;

    /* Maintained by the owner. */
    struct list attempts;
    uint32_t attempts_n;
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
 * Returns NULL if none of them has a free slot. */
struct task_worker *task_workers_choose(const struct workers *ws, const char *task);
/* Returns the number of workers that accept attempts of this task. */
uint32_t task_workers_count(const struct workers *ws, const char *task);
bool task_worker_is_leaving(const struct task_worker *tw);
bool task_worker_is_debugged(const struct task_worker *tw);
void task_worker_send(struct workers *ws, const struct task_worker *tw, struct troupe_bytes frame);
/* Sends the reply to an attempt's call, as workers_answer does for a handler. */
void task_worker_answer(struct workers *ws, const struct task_worker *tw, uint64_t number,
                        struct rpc_error outcome);

#endif
