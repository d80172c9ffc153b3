/* The owner's side of tasks: what the files of this folder share, and what plans/ calls. */
#ifndef TROUPE_NODE_TASKS_TASKS_IMPL_H
#define TROUPE_NODE_TASKS_TASKS_IMPL_H

#include "node/plans/entity/planning.h"
#include "node/tasks/record.h"
#include "node/tasks/tasks.h"

enum {
    TASK_LEASE_MS = 10000, /* an attempt without a report for this long is lost */
    TASK_RECHECK_MS = 100, /* for a task whose entity may not change now */
    TASK_NAMES_MAX = 1024,
    TASK_KEY_BYTES = 33,
};

#define TASK_DATA_LIMIT "a task is limited to 1 MiB of input, output and checkpoint"

/* The tasks of one entity that have one name. A group outlives an entity that is unloaded while its
 * tasks only wait for a slot, and keeps their place in the queue. It is then a *ticket*. */
struct task_group {
    struct treap_node by_entity; /* in tasks.groups */
    struct list link;            /* in queue->ready if it has ready tasks and is not held */
    struct list tasks;           /* the ready ones, in the order of their turns */
    struct task_queue *queue;
    struct plan_task *held_by; /* the group waits until this task's timer fires; or NULL */
    uint32_t tracked_n;        /* tasks in memory that point to the group */
    bool passed;               /* the entity was locked at the group's turn */

    /* A ticket: see tickets.c. */
    uint32_t unloaded_n; /* ready tasks that are not in memory */
    uint64_t queued_ns;  /* of the first of them */
    uint64_t left_ns, epoch;
    uint64_t wake_ms;   /* when the entity's other plans need it */
    uint64_t called_ns; /* when the entity was woken for the group's turn; 0: it was not */

    uint8_t kind, id_len;
    uint8_t id[];
};

/* The tasks of one name on this node. */
struct task_queue {
    struct entities *es;
    char name[TASK_NAME_BYTES_MAX + 1];
    struct list ready;    /* groups with tasks that only need a slot, in the order of their turns */
    struct list suspects; /* tasks that need a spare */
    struct list others;
    uint32_t ready_n, suspects_n;   /* tasks; ready_n includes suspects and tickets */
    uint32_t aborted_n;             /* attempts that hold a slot until their function ends */
    uint64_t spare_wanted_ns;       /* since when the suspects have waited for a spare; 0: not */
    uint32_t attempts_n, running_n; /* attempts of this node; those that hold a slot */
    uint64_t served_ns;             /* when queued tasks last had a worker, even a busy one */
    struct task_totals totals;
};

struct tasks {
    struct task_queue *queues[TASK_NAMES_MAX];
    uint32_t queues_n, turn; /* `turn` is the index of the queue that gets the next free slot */
    uint32_t ready_n;
    struct treap groups; /* by the hash of the entity's name */
    uint64_t last_group;
    size_t tickets_bytes;
    struct timer call_timer; /* ends the wait for an entity that a ticket has woken */
    bool is_used;            /* until this is set, the node skips tasks in each collect */
    bool has_work;
    bool in_schedule;          /* the running callback is the turn of a repeating reminder */
    struct plan_task *awaited; /* grants pause until this task wakes; or NULL */

    struct list ended_outputs; /* see ended.h */
    size_t ended_outputs_bytes;

    /* The runner's side: see attempt.h. */
    struct list attempts, due;
    uint32_t attempts_n, reports_n; /* attempts that are not closed; reports in flight */
    uint64_t last_number;
    uint64_t review_ns;      /* when aborted__review next looks */
    uint64_t grace_until_ns; /* UINT64_MAX until the node is asked to stop */
    struct arena scratch;    /* reset after each use */
};

static inline struct troupe_bytes tasks__bytes(ProtobufCBinaryData from)
{
    return from.len == 0 ? troupe_bytes("", 0) : troupe_bytes(from.data, from.len);
}

/* Must follow each change of a task's record. */
static inline void tasks__changed(struct plan_task *t)
{
    plans_reminder_changed(entity__plans(t->e), t->reminder);
}

/* ---- api.c ---- */

/* Adds a task to the running callback's changes. `done` may be NULL. Returns an error of
 * troupe_task_start, with a static text in *why. */
int tasks__start(struct troupe_ctx *ctx, const char *name, const char *label,
                 struct troupe_bytes input, const char *done, const char **why);
/* Returns whether the callback may start and cancel tasks. */
bool tasks__may_start(const struct troupe_ctx *ctx);

/* ---- queue.c ---- */

/* Returns the queue of a name, creating it if necessary; NULL if there is no room. */
struct task_queue *tasks__queue(struct entities *es, const char *name);
/* Links a task to its entity and queue. Returns false if there is no room. */
bool tasks__track(struct entities *es, struct entity *e, struct plan_task *t);
void tasks__untrack(struct plan_task *t);
/* Tracks and schedules the tasks of plans that were just parsed. Returns 0 or TROUPE_ENOMEM. */
int tasks__loaded(struct entities *es, struct entity *e);
/* Queues the task or sets its timer, according to its phase. Renews a running task's lease. */
void tasks__schedule(struct plan_task *t);
/* Handles the expiry of a task's timer. */
void tasks__wake(struct plan_task *t);
/* Makes a task ready or not, at the end of one of the lists, and stops its timer. */
void tasks__set_ready(struct plan_task *t, bool ready);
/* Takes the task out of the queue until its timer fires. */
void tasks__wake_in(struct plan_task *t, uint64_t ms);
/* Puts a group into its queue's `ready` or takes it out, as it should be now. Frees it if unused.
 */
void tasks__place_group(struct task_group *g);

/* ---- grant.c ---- */

/* Grants attempts while slots are free. */
void tasks__grant(struct entities *es);

/* ---- tickets.c ---- */

/* Returns the entity's group that follows `g`, or the first for NULL; NULL at the end. */
struct task_group *tasks__next_group(const struct entities *es, uint64_t hash, uint8_t kind,
                                     struct troupe_bytes id, const struct task_group *g);
/* Drops the entity's tickets, because it is in memory again. Returns whether one has woken it. */
bool tasks__drop_tickets(struct entities *es, const struct entity *e);
/* Drops the tickets of the entities whose hashes are in this range, inclusive. */
void tasks__drop_range(struct entities *es, uint64_t from, uint64_t to);
/* Returns whether an entity that is not in memory has a ticket, and no other plan that is due. */
bool tasks__only_waits(const struct entities *es, uint64_t hash, uint8_t kind,
                       struct troupe_bytes id);
/* Wakes the entities of the tickets among the queue's first n groups. Returns whether the first
 * group is still a ticket, for which the queue has to wait. */
bool tasks__call_tickets(struct task_queue *q, uint32_t n);

/* ---- locked.c ---- */

/* Does for the entity's tasks what had to wait for the end of its lock. */
void tasks__unlocked(struct entities *es, struct entity *e);

/* ---- outcome.c ---- */

/* Changes the phase outside of a callback, and requests a commit. */
void tasks__move(struct plan_task *t, enum task_phase phase);
/* Ends the running attempt: records the task's outcome, or prepares a retry. */
void tasks__end_attempt(struct plan_task *t, Troupe__Plans__TaskReport__End end,
                        struct rpc_error outcome);
/* Cancels a task in the entity's next version, which the caller must create. */
void tasks__cancel(struct plan_task *t);
/* Applies what a successful callback has done to tasks. Call before plans_keep. */
void tasks__conclude(struct troupe_ctx *ctx, bool deletes);
/* Starts the attempts and releases the outcomes that a save has committed. */
void tasks__saved(struct entity *e);
/* Describes a due outcome in *info. Returns false if no callback is to run; the task may then have
 * been freed. */
bool tasks__prepare_delivery(struct plan_task *t, struct arena *arena, struct troupe_info *info);
/* Frees a finished task without a callback, and requests a commit. */
void tasks__remove(struct plan_task *t);

/* ---- receive.c ---- */

/* Runs a $task call, answers it, and closes the context. */
void tasks__receive_report(struct troupe_ctx *ctx);

/* ---- output.c ---- */

const char *tasks__key(const struct plan_task *t, char key[TASK_KEY_BYTES]);
/* Writes the key of a task whose entity need not be in memory. */
const char *tasks__key_in(uint64_t entity_hash, const struct plan_task *t,
                          char key[TASK_KEY_BYTES]);
/* Writes an opening brace and the task's name, label, key and attempt. */
void tasks__put_identity(struct json_text *json, const struct plan_task *t);
/* Writes a JSON value, or null for no bytes. */
void tasks__put_value(struct json_text *json, struct troupe_bytes value);
/* Writes output items as a JSON array. */
void tasks__put_items(struct json_text *json, struct troupe_bytes items);
/* Returns "ok", "failed" or "cancelled". */
const char *tasks__outcome_name(const struct plan_task *t);
/* Publishes the items that follow the first `from`, through the entity's gate. */
void tasks__publish(const struct plan_task *t, uint32_t from, struct troupe_bytes items);
/* Publishes the end of a task that has emitted, after the other events of `ctx` if that is set. */
void tasks__publish_end(const struct plan_task *t, struct troupe_ctx *ctx);
/* Runs an $output call, answers it, and closes the context. */
void tasks__read_output(struct troupe_ctx *ctx);

/* ---- operate.c ---- */

/* Both return a message in the arena, or NULL if out of memory. The second points into the task. */
Troupe__Rpc__PlannedTask *tasks__describe(const struct plan_task *t, struct arena *arena);
Troupe__Rpc__TaskData *tasks__describe_data(const struct plan_task *t, struct arena *arena);
/* Returns the task with this key, or NULL. */
struct plan_task *tasks__with_key(const struct plans *p, const char *key);
/* Retries or cancels a task, which may free it. Returns whether that has changed anything. */
bool tasks__change(struct plan_task *t, bool retry);

#endif
