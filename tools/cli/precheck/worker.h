/* A worker process with the new code, for which this command plays the node. It is never connected
 * to the cluster, so nothing that it answers can take effect. */
#ifndef TROUPE_TOOLS_CLI_PRECHECK_WORKER_H
#define TROUPE_TOOLS_CLI_PRECHECK_WORKER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum {
    PRECHECK_WORKERS_MAX = 64,
    PRECHECK_TASK_WORKERS_MAX = 2 * PRECHECK_WORKERS_MAX, /* of `worker` and of `task-worker` */
    PRECHECK_WHY_BYTES = 1024
};

/* The caller sets the first five fields and zeroes the others. */
struct precheck_worker {
    const char *command;
    const char *directory;    /* NULL: the current one */
    char *const *environment; /* NULL: that of this process */
    bool runs_tasks;          /* the role is `tasks`, not `kinds` */
    uint32_t timeout_ms;      /* for the start, and for each answer */
    pid_t pid;
    int socket;
    json_t *hello;
    json_int_t asked_n;
    char why[PRECHECK_WHY_BYTES]; /* of the last failure */
};

/* Starts the command, whose output goes to stderr, and waits for its hello. Returns false on
 * failure. Call precheck_worker_stop in both cases. */
bool precheck_worker_start(struct precheck_worker *worker);
/* Returns the worker's declaration of a kind, or NULL. */
const json_t *precheck_worker_kind(const struct precheck_worker *worker, const char *name);
/* Makes a `check` call and frees the request. Returns the call's result, which the caller frees, or
 * NULL if the worker has failed. */
json_t *precheck_worker_ask(struct precheck_worker *worker, const char *kind, const char *id,
                            json_t *request);
/* Returns whether the worker declares a task. */
bool precheck_worker_has_task(const struct precheck_worker *worker, const char *name);
/* Sends `check` to a task worker and frees the request. Returns the list of problems, which the
 * caller frees, or NULL if the worker has failed. */
json_t *precheck_worker_ask_task(struct precheck_worker *worker, json_t *request);
/* Kills the command and all processes that it has started. */
void precheck_worker_stop(struct precheck_worker *worker);

#endif
