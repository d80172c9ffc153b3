/* An entity's *plans*: its reminders, its outbox of durable sends not yet executed, and the
 * receipts of the sends that it has executed as a receiver. Like the dedup window, the plans are
 * part of the entity's row: one version, one write.
 *
 * plans.h has the data structure; planning.h executes the plans. Times are in ms since 1970,
 * unless stated otherwise.
 *
 * Sequence numbers of sends grow and are derived from the clock, so they keep growing even if the
 * sender's row is rolled back. A delayed send is numbered when it becomes due. So the sends from
 * one entity to another leave in sequence order, and the receiver only needs to remember the
 * highest number executed. */
#ifndef TROUPE_NODE_ENTITIES_PLANS_PLANS_H
#define TROUPE_NODE_ENTITIES_PLANS_PLANS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/list.h"
#include "proto/cause.h"
#include "storage/store.h"
#include "troupe/bytes.h"

enum {
    PLAN_NAME_BYTES_MAX = 63,
    PLAN_PAYLOAD_BYTES_MAX = 4096, /* payload of a reminder */
    PLAN_PERIOD_MS_MIN = 1000,
    REMINDERS_MAX = 64,
    PLANNED_SENDS_MAX = 64,
    PLANNED_SENDS_BYTES_MAX = 256 << 10,
    /* Additional room for parked sends. Those that do not fit count toward the limits above. */
    PARKED_SENDS_MAX = 1000,
    PARKED_SENDS_BYTES_MAX = 256 << 10,
    SEND_ERROR_BYTES = 128,
    SEND_MISSES_MAX = 8,      /* attempts that find no such method before a send is parked: 13 s */
    PLAN_ATTEMPTS_MAX = 16,   /* failures after which a plan is parked for an operator */
    PLAN_PAUSE_MS_MIN = 1000, /* a reminder's first retry delay; doubles with each failure */
    SEND_PAUSE_MS_MIN = 100,  /* a send's first retry delay; doubles with each failure */
    PLAN_PAUSE_MS_MAX = 300000,
    SEND_LOST_MS = 60000,      /* timeout of an attempt; longer than the lifetime of a letter */
    PLAN_CLOCK_STEP_MS = 1000, /* clocks that differ by no more than this count as equal */
    PLAN_WAKE_NOW = 1,         /* a wake time that is due by every clock */
    PLAN_TURNS_MAX = 1000,     /* most missed periods that TROUPE_CATCH_UP_EACH replays */
    RECEIPTS_MAX = 1024,
    /* From this count on, senders are asked to settle at once, since each save writes all
     * receipts. */
    RECEIPTS_MANY = 64,
    RECEIPT_S = 86400,        /* lifetime of a receipt */
    RECEIPT_CROWDED_S = 3600, /* lifetime of a receipt when RECEIPTS_MAX is reached */
    RECEIPT_SETTLED_S = 120,  /* lifetime of a settled receipt, kept for a late duplicate */
    PLAN_SEQUENCE_SHIFT = 20,
};

#define PLAN_TIME_MS_MAX (UINT64_C(1) << 53)

/* Reminders and sends are heap-allocated, and owned by struct plans. */
struct plan_reminder {
    struct list link;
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
    bool fresh;                          /* added by the running callback */
    struct troupe_bytes payload, behalf; /* point into `data` */
    char name[PLAN_NAME_BYTES_MAX + 1];
    uint8_t data[];
};

struct plan_send {
    struct list link;
    uint64_t sequence;      /* 0: delayed, not numbered yet */
    uint64_t numbered_ms;   /* time of numbering, which older nodes use as the wake time */
    uint64_t not_before_ms; /* end of the initial delay or the retry delay; 0: none */
    uint64_t tag;           /* the sender's tag, passed back if the send is abandoned */
    uint64_t pair;          /* hash of the receiver's name */
    uint64_t version;       /* the send leaves once this version of the entity is saved */
    uint64_t added;         /* plans.sends_added_n after plans_send; 0: loaded. Not saved */
    uint32_t attempts;      /* attempts that were answered with an error */
    uint32_t faults;        /* attempts that failed with TROUPE_INTERNAL or TROUPE_DATA_LOSS */
    uint8_t status;         /* status of the last attempt */
    bool parked;
    bool fresh;
    bool doubted;    /* the attempt in flight began before a failover: its answer does not count */
    bool executed;   /* in plans.settled: the receiver has not refused it */
    uint8_t misses;  /* attempts that found no such method; not saved */
    bool retried;    /* was parked, and keeps its place in the room for parked sends */
    bool unverified; /* parked, and the receiver may have a receipt for this sequence number */
    bool probing;    /* the attempt in flight cannot execute the send: see sending.c */
    char error[SEND_ERROR_BYTES]; /* why the last attempt failed */
    bool again;                   /* an earlier attempt may have reached the receiver */
    uint64_t out_until_ms;        /* timeout of the attempt in flight; 0: none is in flight */
    struct troupe_bytes kind, id, method, payload, behalf; /* point into `data` */
    uint8_t data[];
};

/* The arguments of plans_send. */
struct plan_message {
    struct troupe_bytes kind, id, method, payload;
    uint64_t tag;
    struct troupe_bytes behalf; /* caller identity (proto/behalf.h); counts toward no limit */
};

/* The last send from one sender that this entity has executed or refused. */
struct plan_receipt {
    uint64_t sender, sequence;
    uint64_t until_version; /* see plans_settle_joint; or 0. Not saved */
    uint32_t at_s;
    uint8_t status;
    bool settled;           /* the sender will not retry, but a duplicate may still arrive */
    bool predates_failover; /* not saved */
};

enum { REJECTIONS_BYTES_MAX = 32 << 10 }; /* of one entity; the oldest are dropped first */

/* The error that goes with a receipt; see rejections.c. */
struct plan_rejection {
    struct plan_rejection *next; /* a newer one */
    uint64_t sender, sequence;
    uint32_t len;
    uint8_t stored[]; /* as error_store writes it */
};

struct plans {
    struct plan_rejection *rejections;
    size_t rejections_bytes;
    struct list reminders;
    struct list sends;   /* numbered sends in ascending order, then delayed sends */
    struct list gone;    /* reminders removed by the running callback, kept for plans_undo */
    struct list dropped; /* reminders of an entity whose deletion is undecided */
    /* Finished sends whose removal is not saved yet. After the save, receivers may drop
     * receipts. */
    struct list settled;
    uint32_t reminders_n, sends_n;
    size_t sends_bytes;
    uint64_t last_sequence;
    uint64_t sends_added_n;    /* calls of plans_send since the plans were loaded */
    struct plan_send *refused; /* the send whose refusal the running callback reports, or NULL */
    /* `again`: a recent send, to any receiver, may arrive twice. again_ms: since when, by the
     * caller's clock; 0: plans_sent_again sets the time. */
    bool again;
    uint64_t again_ms;
    int64_t clock_offset_ms; /* wall minus monotonic time at plans_follow_clock; 0: unknown */

    struct plan_receipt *receipts;
    uint32_t receipts_n, receipts_cap;
    uint64_t receipts_from; /* receipts up to this sequence number may have expired */
    uint64_t joint_version; /* of the entity, with the last joint send executed. Not saved */

    bool taken; /* the entity was taken from table rows with this fingerprint */
    uint8_t fingerprint[STORE_FINGERPRINT_BYTES];
};

/* Allocates empty plans. Returns NULL if out of memory. */
struct plans *plans_new(void);
void plans_free(struct plans *p); /* p may be NULL */
/* Returns whether there is nothing to save: no plans, receipts, fingerprint or used sequence
 * numbers. */
bool plans_are_empty(const struct plans *p);

/* Drops all reminders and sends, and keeps the receipts. No send may be in flight. */
void plans_drop_planned(struct plans *p);

/* ---- reminders ---- */

/* Sets or replaces a reminder. The name must be valid. Returns 0, or TROUPE_ELIMIT or TROUPE_ENOMEM
 * with nothing changed. */
int plans_remind(struct plans *p, struct troupe_bytes name, uint64_t due_ms, uint64_t period_ms,
                 uint8_t catch_up, struct troupe_bytes payload, struct troupe_bytes behalf);
/* Cancels a reminder. Returns false if no reminder has this name. */
bool plans_cancel(struct plans *p, struct troupe_bytes name);
/* Removes a reminder or task in a way that plans_undo takes back. */
void plans_remove_reminder(struct plans *p, struct plan_reminder *r);
/* Frees a reminder or task that is in no list. */
void plans_free_reminder(struct plan_reminder *r);
/* Returns the reminder with this name, or NULL. Ignores tasks. */
struct plan_reminder *plans_find_reminder(const struct plans *p, struct troupe_bytes name);
static inline bool plans_repeats(const struct plan_reminder *r)
{
    return r->period_ms != 0 || r->schedule != NULL;
}
/* Returns the earliest of the reminders that are due, or NULL. */
struct plan_reminder *plans_due(const struct plans *p, uint64_t now_ms);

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
/* Advances the reminder past a turn. Returns true if that was the last one: the reminder is then
 * removed, and the caller frees it. */
bool plans_take_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn);
/* Undoes plans_take_turn, whose result is `done`. */
void plans_return_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn,
                       bool done);
/* Drops the reminders and tasks of an entity that is deleted, except for tasks that outlive it;
 * plans_undo does not bring them back. If the deletion is `undecided`, they wait in `dropped`. */
void plans_drop_reminders(struct plans *p, bool undecided);

/* ---- sends ---- */

/* Sends, and their bytes, that count toward PLANNED_SENDS_MAX and PLANNED_SENDS_BYTES_MAX. */
struct plans_usage {
    uint32_t sends_n;
    size_t bytes;
    bool overflows; /* parked sends are among them */
};
/* Returns the usage of the outbox, capped at its limits. */
struct plans_usage plans_usage(const struct plans *p);
/* Adds a send. Returns 0, or TROUPE_ELIMIT or TROUPE_ENOMEM with nothing changed. */
int plans_send(struct plans *p, const struct plan_message *message, uint64_t delay_ms,
               uint64_t now_ms);
/* Numbers the delayed sends that are due; they leave once `version` is saved. Returns whether any
 * send was numbered. */
bool plans_number_due(struct plans *p, uint64_t now_ms, uint64_t version);
/* Returns a send that may leave now, or NULL. The send's version must be saved, and no earlier send
 * to the same receiver may be pending. */
struct plan_send *plans_next_send(const struct plans *p, uint64_t now_ms, uint64_t saved);
struct plan_send *plans_find_send(const struct plans *p, uint64_t sequence);
void plans_drop_send(struct plans *p, struct plan_send *s);
/* Removes a send from the plans. The caller frees the send. */
void plans_take_send(struct plans *p, struct plan_send *s);
/* Records that an attempt whose reply is no longer awaited may still reach its receiver. */
void plans_note_again(struct plans *p, uint64_t now_ms);
/* Returns whether plans_note_again was called within the last RECEIPT_SETTLED_S, so that a
 * duplicate may still be in transit. */
bool plans_sent_again(struct plans *p, uint64_t now_ms);
/* Moves a finished send to `settled`. `version` is the entity version that saves the removal. */
void plans_settle_send(struct plans *p, struct plan_send *s, uint64_t version);
/* Adds a copy of a refused send to `settled`, so that the receiver can drop its receipt while the
 * send stays parked. If out of memory, the receipt is left to expire. */
void plans_settle_parked(struct plans *p, const struct plan_send *s, uint64_t version);
/* Moves executed sends from `settled` back to the outbox, and doubts the attempts in flight.
 * Returns whether a send has moved. */
bool plans_reopen_sends(struct plans *p);
/* Returns the number of sends in flight. */
uint32_t plans_out(const struct plans *p);
/* Makes the sends in flight that have timed out eligible for a retry. Returns their number. */
uint32_t plans_find_lost(struct plans *p, uint64_t now_ms);

/* ---- failures ---- */

/* Counts a failed attempt, and sets the retry delay. Parks the reminder at PLAN_ATTEMPTS_MAX,
 * unless it repeats. */
void plans_reminder_failed(struct plan_reminder *r, uint64_t now_ms);
/* Counts a retryable failure, and sets the retry delay. Parks the send at PLAN_ATTEMPTS_MAX
 * faults. */
void plans_send_failed(struct plan_send *s, uint8_t status, uint64_t now_ms);
/* Stores the start of an error message in the send, as printable text. */
void plans_set_error(struct plan_send *s, struct troupe_bytes text);
/* Marks the unverified sends whose receipt `s` would replace as TROUPE_UNKNOWN. Returns whether
 * there were any; the change must then be saved before `s` leaves. */
bool plans_overtake(struct plans *p, const struct plan_send *s);
/* Resets a parked or failing reminder, so that it is retried at once. */
void plans_retry_reminder(struct plan_reminder *r);
/* Resets a parked or failing send, so that it is retried at once. A parked send is renumbered,
 * since later sends may have been executed, and leaves once `version` is saved. An unverified
 * send keeps its number, so that the receiver recognizes it. */
void plans_retry_send(struct plans *p, struct plan_send *s, uint64_t now_ms, uint64_t version);

/* Renumbers the pending sends to the receiver of `s`, in order, starting above `above`. They leave
 * once `version` is saved. Needed when the receiver has a higher receipt from a purged entity of
 * the same name whose clock was ahead. */
void plans_number_above(struct plans *p, const struct plan_send *s, uint64_t above, uint64_t now_ms,
                        uint64_t version);
/* Makes the pending sends to the receiver of `s` wait until `version` is saved. */
void plans_hold_sends(struct plans *p, const struct plan_send *s, uint64_t version);

/* ---- steps of the wall clock ---- */

/* Corrects the times that were taken from a wrong wall clock, on this node or another. Ends retry
 * delays and timeouts that would last too long, and keeps a step forward from aging receipts. */
void plans_follow_clock(struct plans *p, uint64_t wall_ms, uint64_t mono_ms);

/* ---- commit and rollback of a callback's changes ---- */

/* Returns whether the running callback has changed reminders or sends. */
bool plans_have_changes(const struct plans *p);
/* Commits the running callback's changes. Its sends leave once `version` is saved. */
void plans_keep(struct plans *p, uint64_t version);
/* Rolls back the running callback's changes. */
void plans_undo(struct plans *p);
/* Rolls back finished callbacks. `before` is a parsed copy of the earlier plans, and is freed.
 * Earlier sends stay as they are, since callbacks can only add sends; `sends_added_n` is the
 * earlier value of that field. */
void plans_roll_back(struct plans *p, struct plans *before, uint64_t sends_added_n);

/* ---- receipts ---- */

enum plans_verdict {
    PLANS_NEW,       /* not executed yet: execute the send */
    PLANS_KNOWN,     /* already executed; *status is the result */
    PLANS_FORGOTTEN, /* may have been executed; the receipts cannot tell */
    PLANS_FULL,      /* no room for a receipt: the sender must retry later */
};
/* Checks an incoming send against the receipts. `again`: the sender may have sent it before. With
 * PLANS_FORGOTTEN, *above is the number of a higher receipt from this sender, or else `sequence`.
 */
enum plans_verdict plans_look(struct plans *p, uint64_t sender, uint64_t sequence, bool again,
                              uint64_t now_ms, uint8_t *status, uint64_t *above);
/* Stores the receipt of an executed send. Returns 0 or TROUPE_ENOMEM. */
int plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status,
               uint64_t now_ms);
/* Keeps the error of a rejected send with its receipt, if there is memory. */
void plans_note_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                          struct rpc_error error);
/* Returns the error for a receipt with that status. It is valid until the receipts change. */
struct rpc_error plans_rejection(struct plans *p, uint64_t sender, uint64_t sequence,
                                 enum troupe_status status);
/* Drops the receipt of a send that its sender will not retry. With `again` (this or an earlier send
 * was sent more than once), keeps the receipt for another RECEIPT_SETTLED_S. */
void plans_settle(struct plans *p, uint64_t sender, uint64_t sequence, bool again, uint64_t now_ms);
/* Settles the receipt of a joint send, which its sender repeats if the store loses the sender's
 * last commit. The receipt stays until the entity has a joint commit of at least `version`: a store
 * that loses the sender's commit loses that later one too, and the entity is reloaded. */
void plans_settle_joint(struct plans *p, uint64_t sender, uint64_t sequence, uint64_t version,
                        uint64_t now_ms);
/* Drops the receipts that have waited for a joint commit of this version. */
void plans_release_receipts(struct plans *p, uint64_t joint_version);
/* After a failover, makes all receipts last for RECEIPT_SETTLED_S from now or from their settling.
 */
void plans_prolong_receipts(struct plans *p, uint64_t now_ms);

/* ---- when the entity must wake ---- */

/* Returns when the next plan needs attention, ignoring sends that wait for a version above `saved`.
 * A time in the past means now; UINT64_MAX means never. */
uint64_t plans_next_ms(const struct plans *p, uint64_t saved);
/* Returns the wake time and counts for the store. Ignores whether sends are in flight, so the
 * result depends only on what plans_write writes. `changed` is false. Retry delays are left out:
 * the clock that set them may be wrong, and only a loaded entity can correct them. */
struct store_wake plans_wake(const struct plans *p);

/* ---- serialization ---- */

/* Serializes the plans into the arena. Returns no bytes for empty plans, and NULL data with a
 * nonzero len if out of memory. */
struct troupe_bytes plans_write(const struct plans *p, struct arena *arena);
/* Parses plans; sets *p to NULL for empty input. Returns 0, TROUPE_EMALFORMED, TROUPE_EVERSION
 * (written by a newer node) or TROUPE_ENOMEM. */
int plans_parse(struct plans **p, struct troupe_bytes bytes);
/* Returns the estimated memory use of the plans, in bytes. */
size_t plans_memory(const struct plans *p);

/* ---- internal to this folder ---- */

/* Appends a send without a number, ignoring the limits. Returns NULL if out of memory. */
struct plan_send *plans__append_send(struct plans *p, const struct plan_message *m);
/* Appends a fresh reminder, ignoring the limits. Returns NULL if out of memory. */
struct plan_reminder *plans__append_reminder(struct plans *p, struct troupe_bytes name,
                                             struct troupe_bytes payload,
                                             struct troupe_bytes behalf);
void plans__free_reminders(struct list *l);
void plans__take_reminder(struct plans *p, struct plan_reminder *r);
/* Returns when the reminder fires next; UINT64_MAX if it waits for an operator. */
uint64_t plans__reminder_next_ms(const struct plan_reminder *r);
/* Returns whether an earlier send to the same receiver is pending and not parked. */
bool plans__has_to_wait(const struct plans *p, const struct plan_send *s);
/* Returns the retry delay after `attempts` failures: exponential backoff from `least` ms. */
uint64_t plans__pause_ms(uint32_t attempts, uint64_t least);
/* Replaces the receipts with those of `before`, a parsed copy of the earlier plans. */
void plans__restore_receipts(struct plans *p, struct plans *before);
/* Makes room for one more receipt. Returns 0 or TROUPE_ENOMEM. */
int plans__reserve_receipts(struct plans *p);
void plans__forget_rejection(struct plans *p, uint64_t sender);
void plans__forget_rejections(struct plans *p);

#endif
