/* A task's record: the part of a reminder that makes it a task. It is saved with the entity's
 * plans.
 *
 * The reminder's `tag` is the task's key. Its `name` is the method that receives the outcome, or
 * "". Its `due_ms` is the end of a backoff, or the time at which the outcome became deliverable.
 * Its `attempts` count failures to handle the outcome. */
#ifndef TROUPE_NODE_ENTITIES_TASKS_RECORD_H
#define TROUPE_NODE_ENTITIES_TASKS_RECORD_H

#include "common/base/wheel.h"
#include "node/entities/plans/plans.h"
#include "node/workers/hello.h"
#include "plans.pb-c.h"

enum {
    TASK_LABEL_BYTES_MAX = 255,
    TASK_VALUE_BYTES_MAX = 256 << 10, /* of an input, a checkpoint or a result */
    TASK_ITEM_BYTES_MAX = 60 << 10,   /* of one output item, which must fit into an event */
    TASK_ERROR_BYTES_MAX = 1000,
    TASKS_DATA_BYTES_MAX = 1 << 20,    /* of an entity's inputs, outputs and checkpoints */
    TASKS_RESULTS_BYTES_MAX = 1 << 20, /* of an entity's undelivered results */
    TASK_LOSSES_MAX = 16,
    TASK_POSTPONE_MS = 60000, /* up to twice that, with jitter */
};

/* The numbers are saved. */
enum task_phase {
    TASK_QUEUED,    /* waits for a free slot */
    TASK_RUNNING,   /* an attempt has been granted */
    TASK_BACKOFF,   /* waits for its next attempt */
    TASK_POSTPONED, /* found the node's queue full */
    TASK_FINISHED,  /* has its outcome */
};

/* Output items: JSON values without line breaks, each followed by a line feed. */
struct task_output {
    uint8_t *data;
    size_t len, cap;
    uint32_t n;
};

/* All troupe_bytes are heap-allocated: see task_set_bytes. */
struct plan_task {
    char name[TASK_NAME_BYTES_MAX + 1];
    struct troupe_bytes label, input;
    enum task_phase phase;
    uint64_t started_ms;
    uint32_t attempt;           /* the number of the latest attempt */
    uint32_t attempts_max;      /* as the latest attempt's worker declared */
    uint32_t failures, losses;  /* of attempts since the last checkpoint */
    uint64_t token;             /* random; identifies the running attempt */
    struct troupe_bytes runner; /* the node that granted the latest attempt */
    uint64_t runner_incarnation;
    struct task_output output;
    struct troupe_bytes checkpoint;
    uint32_t checkpoint_items;  /* output items that precede the checkpoint */
    uint32_t checkpoint_number; /* within the running attempt; 0: it has made none */
    enum troupe_status status;  /* of the outcome, or of the last failed attempt */
    struct troupe_bytes result; /* JSON if the status is OK, else an error message */
    struct troupe_bytes cause;  /* of an error; see proto/cause.h */
    /* Nonzero: the task may have killed a process, so its next attempt runs in a spare with at most
     * this many attempts. See suspects.c. */
    uint32_t group_max;
    bool outlives_entity; /* the call that deleted the entity has started the task */
    bool emitted;         /* watchers know of the task, and need to hear of its end */
    bool released;        /* cancelled, so another task may use the name and label */

    /* Not saved. A rollback restores only the fields above: see locked.c. */
    struct plan_reminder *reminder;
    bool cancelling; /* the running callback has cancelled the task */
    bool undecided;  /* a transaction has cancelled the task, and may be rolled back */
    enum task_phase decided_phase; /* with `undecided`: the phase before the cancel */
    bool deliverable;              /* the outcome is committed */
    uint64_t version;              /* the entity version that has the grant or the outcome */

    /* Set while an entity in memory has the task: see queue.c. */
    struct task_queue *queue;
    struct entity *e;
    struct list link; /* in queue->ready or ->suspects if `ready` is set, else in ->others */
    bool ready;
    bool blocked; /* the task was due while the entity was locked */
    bool passed;  /* the entity was locked at the task's turn, so the task returns to the front */
    uint64_t queued_ns;
    uint64_t renewed_ns;     /* when the attempt's lease last began */
    struct timer timer;      /* the end of the backoff, or of the attempt's lease */
    struct attempt *granted; /* the attempt, if this copy of the entity has granted it */
};

/* Returns the phase that the task's timer, queue and attempt follow. */
static inline enum task_phase task_decided_phase(const struct plan_task *t)
{
    return t->undecided ? t->decided_phase : t->phase;
}

/* Returns the first task in the list after the node `l`, or NULL. */
struct plan_task *task_after(const struct list *list, const struct list *l);
/* Iterate over the tasks of an entity. `p` may be NULL. */
static inline struct plan_task *task_first(const struct plans *p)
{
    return p == NULL ? NULL : task_after(&p->reminders, &p->reminders);
}
static inline struct plan_task *task_next(const struct plans *p, const struct plan_task *t)
{
    return task_after(&p->reminders, &t->reminder->link);
}

/* Returns the running task that has this token, or NULL. `p` may be NULL. */
struct plan_task *task_with_token(const struct plans *p, uint64_t token);

/* Allocates a queued task. The name must be valid. Returns NULL if out of memory. */
struct plan_task *task_new(struct troupe_bytes name, struct troupe_bytes label,
                           struct troupe_bytes input);
/* Frees the task, which may be NULL, and removes it from its node's queue. */
void task_free(struct plan_task *t);
/* Replaces *field by a heap copy of `bytes`. Returns false, with no change, if out of memory. */
bool task_set_bytes(struct troupe_bytes *field, struct troupe_bytes bytes);
void task_clear_bytes(struct troupe_bytes *field);
size_t task_memory(const struct plan_task *t); /* t may be NULL */
/* Return the bytes that count toward TASKS_DATA_BYTES_MAX and TASKS_RESULTS_BYTES_MAX. */
size_t task_data_bytes(const struct plans *p);
size_t task_results_bytes(const struct plans *p);
/* Returns when a task next needs its entity in memory; UINT64_MAX: never. */
uint64_t task_next_ms(const struct plans *p);
/* Returns the longest backoff after the task's failed and lost attempts. */
uint64_t task_backoff_ms(const struct plan_task *t);
/* Ends a wait that a wrong wall clock has made too long. */
void task_follow_clock(struct plan_reminder *r, uint64_t now_ms);

/* Returns a message in the arena that points into the task; NULL if out of memory. */
Troupe__Plans__Task *task_write(const struct plan_task *t, struct arena *arena);
/* Sets r->task. Returns 0, TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int task_read(const Troupe__Plans__Task *from, struct plan_reminder *r);

/* Returns whether the bytes are a JSON value within TASK_VALUE_BYTES_MAX, or empty for null. */
bool task_is_value(struct troupe_bytes bytes);
/* Returns whether the bytes are valid items, in the format of struct task_output. */
bool task_are_items(struct troupe_bytes items);
/* Returns the items that follow the first n. */
struct troupe_bytes task_skip_items(struct troupe_bytes items, uint32_t n);
/* Appends items, or one JSON value. Return false, with no change, if out of memory. */
bool task_output_append(struct task_output *o, struct troupe_bytes items);
bool task_output_add(struct task_output *o, struct troupe_bytes value);
void task_output_truncate(struct task_output *o, uint32_t n);
static inline struct troupe_bytes task_output_items(const struct task_output *o)
{
    return o->len == 0 ? troupe_bytes("", 0) : troupe_bytes(o->data, o->len);
}

#endif
