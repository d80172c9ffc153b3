/* The parts of `troupe reload --check`. cluster.c or export.c reads the stored items, items.c
 * presents each to the new code (worker.h), and report.h collects the findings. */
#ifndef TROUPE_TOOLS_CLI_PRECHECK_PRECHECK_H
#define TROUPE_TOOLS_CLI_PRECHECK_PRECHECK_H

#include "status.pb-c.h"
#include "tools/cli/common/connect.h"
#include "tools/cli/precheck/report.h"
#include "tools/cli/precheck/worker.h"

#define PRECHECK_COMMAND "reload --check"

struct precheck {
    struct common common;
    struct option_texts commands, task_commands;
    uint32_t sample; /* states per kind; 0: all */
    bool fresh;
    struct precheck_worker workers[PRECHECK_WORKERS_MAX];
    size_t workers_n;
    struct precheck_worker task_workers[PRECHECK_TASK_WORKERS_MAX];
    size_t task_workers_n;
    bool has_failed; /* a worker has failed, so the check cannot continue */
    struct precheck_report report;
};

enum precheck_type {
    PRECHECK_STATE,
    PRECHECK_REMINDER,
    PRECHECK_MESSAGE,
    PRECHECK_ENTRY,
    PRECHECK_OUTCOME
};

enum { PRECHECK_ENTRIES = 10 }; /* from each end of a collection, unless everything is checked */

struct precheck_item {
    enum precheck_type type;
    struct troupe_bytes kind, id; /* of the entity that stores the item */
    struct troupe_bytes to;       /* the kind that receives a message */
    struct troupe_bytes method;   /* for an entry: its collection */
    struct troupe_bytes json;     /* the state, the value or the arguments; empty: unknown */
    uint32_t version;             /* of a state or an entry */
    bool is_done;                 /* the reminder is the `done` method of a counted task */
    bool is_log;                  /* for an entry */
};

/* ---- items.c ---- */

/* Starts a worker for each command; see struct precheck_worker. Sets has_failed on failure. */
void precheck_start(struct precheck *check, const char *directory, char *const *environment);
/* Returns the worker that declares a kind, or NULL. */
struct precheck_worker *precheck_find(struct precheck *check, const char *kind);
/* Compares the new code's state version with the one that is deployed. */
void precheck_version(struct precheck *check, const char *kind, uint32_t deployed);
void precheck_item(struct precheck *check, const struct precheck_item *item);

/* Reports that a worker has failed, and sets has_failed. `entity` may be NULL. */
void precheck_fail(struct precheck *check, const struct precheck_worker *w, const char *entity);

/* ---- tasks.c ---- */

/* Starts a task process for each started worker that has tasks, and for each task command. */
void precheck_start_tasks(struct precheck *check, const char *directory, char *const *environment);
/* Checks the cluster's pending tasks. `replaced` is the set of the names of the deployed programs
 * that the new code replaces. Adds the entities whose `done` methods it has checked to the set
 * `owners`. Returns the exit code. */
int precheck_tasks(struct precheck *check, struct connection *connection, json_t *replaced,
                   json_t *owners);

/* ---- indexes.c ---- */

/* Compares the cluster's indexes with those that the new code declares. */
void precheck_indexes(struct precheck *check, struct troupe_client *client);
/* Checks the rows that the new code gives for a state. `f` names the kind and the entity. */
void precheck_index_rows(struct precheck *check, const char *rows, struct precheck_finding f);

/* ---- maps.c ---- */

/* Compares the installed maps with the new code. Returns the exit code. */
int precheck_maps(struct precheck *check, struct troupe_client *client,
                  const Troupe__Rpc__Kinds *kinds);

/* ---- cluster.c, export.c ---- */

/* Each starts the workers and fills the report. Returns EXIT_OK, or an exit code after showing why
 * the data cannot be read. */
int precheck_cluster(struct connection *connection, void *check);
int precheck_exports(struct precheck *check, const struct option_texts *paths);

#endif
