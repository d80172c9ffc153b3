/* A task's record: the part of a reminder that makes it a task. It is saved with the entity's
 * plans.
 *
 * The reminder's `tag` is the task's key. Its `name` is the method that receives the outcome, or
 * "". Its `due_ms` is the end of a backoff, or the time at which the outcome became deliverable.
 * Its `attempts` count failures to handle the outcome. */
#ifndef TROUPE_NODE_TASKS_RECORD_H
#define TROUPE_NODE_TASKS_RECORD_H

#include "common/base/wheel.h"
#include "node/plans/entity/plans.h"
#include "node/workers/hello.h"
#include "plans.pb-c.h"

enum {
    TASK_LABEL_BYTES_MAX = 255,
    TASK_VALUE_BYTES_MAX = 256 << 10, /* of an input, a checkpoint or a result */
    TASK_ITEM_BYTES_MAX = 60 << 10,   /* of one output item, which must fit into an event */
    TASK_ERROR_BYTES_MAX = 1000,
    TASK_DATA_BYTES_MAX = 1 << 20, /* of a task's input, output and checkpoint */
    TASK_LOSSES_MAX = 16,
};

/* The numbers are saved. */
enum task_phase {
    TASK_QUEUED,    /* waits for a free slot */
    TASK_RUNNING,   /* an attempt has been granted */
    TASK_BACKOFF,   /* waits for its next attempt */
    TASK_POSTPONED, /* only in data of 0.4; read as TASK_QUEUED */
    TASK_FINISHED,  /* has its outcome */
};

/* Output items: JSON values without line breaks, each followed by a line feed. */
struct task_output {
    uint8_t *data;
    size_t len, cap;
    size_t stored_len; /* the entries are up to date as far as this (plans/entity/entries.h) */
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

    /* Not saved. */
    struct plan_reminder *reminder;
    struct treap_node by_tag, by_token, by_need, by_emit; /* see index.c */
    struct list cancel;                                   /* in plans.cancelling, or in no list */
    struct list commit;                                   /* in plans.uncommitted, or in no list */
    struct list block; /* in plans.blocked if the task was due while the entity was locked */
    uint32_t stored_chunks_n;
    bool has_stored_input;
    bool awaits_commit; /* tasks__saved has to look at the task */
    bool undecided;     /* a transaction has cancelled the task, and may be rolled back */
    enum task_phase decided_phase; /* with `undecided`: the phase before the cancel */
    bool deliverable;              /* the outcome is committed */
    uint64_t version;              /* the entity version that has the grant or the outcome */

    /* Set while an entity in memory has the task: see queue.c. */
    struct task_queue *queue;
    struct entity *e;
    struct task_group *group;
    struct list link; /* in group->tasks or queue->suspects if `ready` is set, else in ->others */
    bool ready;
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

/* Returns whether the running callback has cancelled the task. */
static inline bool task_is_cancelling(const struct plan_task *t)
{
    return !list_is_empty(&t->cancel);
}

/* ---- index.c; `p` may be NULL where it is const ---- */

/* Returns the first task whose serial is above this one, or NULL. */
struct plan_task *task_after(const struct plans *p, uint64_t serial);
static inline struct plan_task *task_first(const struct plans *p)
{
    return task_after(p, 0);
}
static inline struct plan_task *task_next(const struct plans *p, const struct plan_task *t)
{
    return task_after(p, t->reminder->plan.serial);
}
/* Returns the task that has emitted and follows `t`, or the first for NULL; NULL at the end. */
struct plan_task *task_next_emitting(const struct plans *p, const struct plan_task *t);
struct plan_task *task_with_tag(const struct plans *p, uint64_t tag);
/* Returns the task whose running attempt has this token, even if an undecided transaction has
 * cancelled the task or deleted its entity; or NULL. */
struct plan_task *task_with_token(const struct plans *p, uint64_t token);
/* Returns the task that holds this name and label, or NULL. */
struct plan_task *task_with_name(const struct plans *p, const char *name,
                                 struct troupe_bytes label);
uint64_t task_hash(const char *name, struct troupe_bytes label);
/* Returns when a task next needs its entity in memory; UINT64_MAX: never. A task that only waits
 * for a slot does not. */
uint64_t task_next_ms(const struct plans *p);

/* For plans/entity/reminders.c: after each change, when the task is unlinked, and before it is
 * freed. */
void task_index(struct plans *p, struct plan_task *t);
void task_unindex(struct plans *p, struct plan_task *t);
void task_leave(struct plans *p, struct plan_task *t);
/* Takes back the running callback's cancels. */
void task_forget_cancels(struct plans *p);

/* ---- record.c ---- */

/* The fields that a transaction can change, by a cancel. */
struct task_before {
    enum task_phase phase;
    enum troupe_status status;
    struct troupe_bytes result, cause;
    bool released, undecided;
};

/* Copies the fields into a zeroed *before. Returns false, with nothing to free, if out of memory.
 */
bool task_remember(const struct plan_task *t, struct task_before *before);
/* Puts the fields back. The caller then calls task_forget. */
void task_restore(struct plan_task *t, struct task_before *before);
void task_forget(struct task_before *before);

/* Allocates a queued task. The name must be valid. Returns NULL if out of memory. */
struct plan_task *task_new(struct troupe_bytes name, struct troupe_bytes label,
                           struct troupe_bytes input);
/* Frees the task, which may be NULL, and removes it from its node's queue. */
void task_free(struct plan_task *t);
/* Replaces *field by a heap copy of `bytes`. Returns false, with no change, if out of memory. */
bool task_set_bytes(struct troupe_bytes *field, struct troupe_bytes bytes);
void task_clear_bytes(struct troupe_bytes *field);
/* Returns the size of the task's contents. t may be NULL. */
size_t task_bytes(const struct plan_task *t);
/* Returns the bytes that count toward TASK_DATA_BYTES_MAX. */
static inline size_t task_data_bytes(const struct plan_task *t)
{
    return t->input.len + t->output.len + t->checkpoint.len;
}
/* Returns the longest backoff after the task's failed and lost attempts. */
uint64_t task_backoff_ms(const struct plan_task *t);
/* Ends a backoff that a wrong wall clock has made too long. Returns whether it has. */
bool task_follow_clock(struct plan_reminder *r, uint64_t now_ms);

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
