/* Tasks: long work that belongs to an entity and does not block it. README.md in this folder
 * explains the design. This header is the interface for the runtime and for operators. */
#ifndef TROUPE_NODE_TASKS_TASKS_H
#define TROUPE_NODE_TASKS_TASKS_H

#include "node/entities/entities.h"
#include "status.pb-c.h"

struct plans;

/* Returns whether this node has ever had a task, or a worker for one. */
bool tasks_are_used(const struct entities *es);
/* Handles an expired timer of type TIMER_TASK or TIMER_ATTEMPT. */
void tasks_fire(struct entities *es, struct timer *timer);
/* Consumes the replies to reports. Returns the remaining list. */
struct runtime_request *tasks_take_replies(struct entities *es, struct runtime_request *replies);

/* Returns the number of attempts that this node is about to run, runs, or has yet to report. */
uint32_t tasks_attempts(const struct entities *es);
/* Limits all attempts to `task_grace_ms` from now. Returns until when a stop waits for them. */
uint64_t tasks_begin_grace(struct entities *es);

/* ---- for operators ---- */

/* Totals for one task name on this node. */
struct task_totals {
    uint64_t succeeded_n, failed_n, cancelled_n; /* outcomes */
    uint64_t errors_n, losses_n;                 /* attempts that failed; attempts that were lost */
    uint64_t postponed_n;                        /* queued tasks whose entity was unloaded */
    struct histogram durations;                  /* of attempts, in ms */
};

struct task_stats {
    const char *name;
    uint32_t workers_n; /* workers that accept the task */
    uint32_t running_n; /* attempts that hold a slot */
    uint32_t queued_n;
    uint64_t oldest_wait_ms; /* of the queued tasks */
    uint64_t unserved_ms;    /* how long tasks have been queued without any worker */
    const struct task_totals *totals;
};

/* Gets the statistics of task name i, valid until the next step. Returns false past the last. */
bool tasks_stats(const struct entities *es, size_t i, struct task_stats *stats);
/* Lists up to `max` tasks of the entities in memory, allocated in the arena. Returns how many were
 * listed, and sets *more if there are others. */
size_t tasks_list(const struct entities *es, struct arena *arena, Troupe__Rpc__PlannedTask **all,
                  size_t max, bool *more);
/* Lists the tasks of plans that were read from the store in out->tasks, which must be empty. The
 * plans are then only fit to be freed. Returns false if out of memory. */
bool tasks_list_saved(const struct store_key *entity, struct plans *p, uint64_t now_ms,
                      struct arena *arena, Troupe__Rpc__Plans *out);

#endif
