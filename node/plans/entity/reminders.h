/* An entity's reminders, which include its tasks (tasks/record.h). Part of plans.h. */
#ifndef TROUPE_NODE_PLANS_ENTITY_REMINDERS_H
#define TROUPE_NODE_PLANS_ENTITY_REMINDERS_H

#include "node/plans/entity/plan.h"

enum {
    PLAN_NAME_BYTES_MAX = 320,     /* an SDK's name has a method and a label of up to 255 bytes */
    PLAN_PAYLOAD_BYTES_MAX = 4096, /* payload of a reminder */
    PLAN_PERIOD_MS_MIN = 1000,
    PLAN_PAUSE_MS_MIN = 1000, /* a reminder's first retry delay; doubles with each failure */
    PLAN_TURNS_MAX = 1000,    /* most missed periods that TROUPE_CATCH_UP_EACH replays */
};

struct plan_reminder {
    struct plan plan;
    struct treap_node by_serial, by_name, by_due, by_wake;
    uint64_t place;                 /* orders reminders that are due together */
    uint64_t due_ms, period_ms;     /* period_ms 0: fires once */
    uint64_t not_before_ms;         /* end of the retry delay; 0: none */
    uint64_t tag;                   /* chosen by the code that set the reminder; 0: none */
    struct plan_task *task;         /* makes the reminder a task (tasks/record.h); or NULL */
    struct plan_schedule *schedule; /* replaces the period (schedule.h); or NULL */
    uint32_t attempts;              /* failed attempts */
    uint32_t failed_turns_n;        /* turns that were given up since the last successful one */
    uint64_t missed;                /* turns before due_ms that no callback was told of */
    uint8_t catch_up;               /* enum troupe_catch_up */
    uint8_t restarts_n;             /* of its transaction, until the next attempt. Not saved */
    bool parked;
    bool in_turn, is_garbage; /* see plans_take_turn */
    struct trace_context trace;
    struct troupe_bytes payload, behalf; /* follow the name */
    char name[];
};

/* Sets or replaces a reminder, as a change of the running callback. The name and the payload must
 * be valid. Returns the reminder, whose other fields the caller may set before it calls
 * plans_reminder_changed; or NULL, with nothing changed, if out of memory. */
struct plan_reminder *plans_remind(struct plans *p, struct troupe_bytes name, uint64_t due_ms,
                                   struct troupe_bytes payload, struct troupe_bytes behalf);
/* Allocates a reminder, which is in the plans once plans_reminder_changed has been called. With
 * `staged`, it is a change of the running callback. Returns NULL if out of memory. */
struct plan_reminder *plans_new_reminder(struct plans *p, struct troupe_bytes name,
                                         struct troupe_bytes payload, struct troupe_bytes behalf,
                                         bool staged);
/* Updates the indexes after a change of the reminder or its task. */
void plans_reminder_changed(struct plans *p, struct plan_reminder *r);
/* Does the same after a change that need not be saved. */
void plans_reminder_reindex(struct plans *p, struct plan_reminder *r);
/* Must precede a change that the rollback of a transaction has to take back. */
void plans_reminder_will_change(struct plans *p, struct plan_reminder *r);
/* Cancels a reminder. Returns false if no reminder has this name. */
bool plans_cancel(struct plans *p, struct troupe_bytes name);
/* Removes a reminder or task in a way that plans_undo takes back. */
void plans_remove_reminder(struct plans *p, struct plan_reminder *r);
/* Removes a reminder or task outside of a callback. */
void plans_drop_reminder(struct plans *p, struct plan_reminder *r);
/* Removes the reminders and tasks of an entity that is deleted, except for tasks that outlive it,
 * as a change of the running callback. */
void plans_remove_reminders(struct plans *p);

/* Each of these returns NULL if there is no such reminder. */

/* Returns the first reminder or task whose serial is above this one. */
static inline struct plan_reminder *plans_reminder_after(const struct plans *p, uint64_t serial)
{
    return TREAP_ENTRY(treap_after(&p->reminders, serial, UINT64_MAX), struct plan_reminder,
                       by_serial);
}
/* Returns the reminder with this name. Ignores tasks. */
struct plan_reminder *plans_find_reminder(const struct plans *p, struct troupe_bytes name);
/* Returns the reminder or task for which plans_reminder_key returns this key. */
struct plan_reminder *plans_find_key(const struct plans *p, uint64_t key);
/* Returns the earliest of the reminders that are due. */
struct plan_reminder *plans_due(const struct plans *p, uint64_t now_ms);

/* Returns a number that identifies the reminder, also after the entity was loaded again. */
uint64_t plans_reminder_key(const struct plan_reminder *r);
static inline bool plans_repeats(const struct plan_reminder *r)
{
    return r->period_ms != 0 || r->schedule != NULL;
}

/* ---- turns ---- */

/* A single firing of a reminder. */
struct plan_turn {
    uint64_t due_ms, missed; /* passed to the callback; `missed` together with the reminder's */
    uint64_t next_ms;        /* when the following turn is due; 0: there is none */
    uint32_t attempts;       /* failures before this turn */
    uint32_t failed_turns_n; /* the reminder's, before this turn */
    uint64_t missed_before;
    bool call; /* false: the catch-up policy skips the callback */
};
/* Computes the next turn of a due reminder, according to its catch-up policy. */
struct plan_turn plans_turn(const struct plan_reminder *r, uint64_t now_ms);
/* Advances the reminder past a turn, and removes it after its last. The reminder's memory stays
 * valid until plans_end_turn, even if the plans are freed. */
void plans_take_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn);
/* Undoes plans_take_turn outside of a transaction. */
void plans_return_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn);
void plans_end_turn(struct plan_reminder *r);

/* ---- failures; the caller then calls plans_reminder_changed ---- */

/* Counts a failed attempt, and sets the retry delay. Parks the reminder at PLAN_ATTEMPTS_MAX,
 * unless it repeats. */
void plans_reminder_failed(struct plan_reminder *r, uint64_t now_ms);
/* Resets a parked or failing reminder, so that it is retried at once. */
void plans_retry_reminder(struct plan_reminder *r);

/* ---- internal to this folder ---- */

static inline struct plan_reminder *plans__reminder_of(struct plan *plan)
{
    return (struct plan_reminder *)(void *)plan;
}

void plans__unlink_reminder(struct plans *p, struct plan_reminder *r);
/* Frees a reminder that is not linked. */
void plans__free_reminder(struct plans *p, struct plan_reminder *r);

#endif
