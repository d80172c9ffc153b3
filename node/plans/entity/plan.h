/* The common part of reminders, sends and receipts, and the set that holds them. Part of plans.h.
 *
 * An entity can have very many plans, so no operation on one plan looks at the others. Each plan
 * is in a few indexes, and counts in running totals. Code that changes a plan's fields must then
 * call plans_reminder_changed or plans_send_changed. */
#ifndef TROUPE_NODE_PLANS_ENTITY_PLAN_H
#define TROUPE_NODE_PLANS_ENTITY_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/list.h"
#include "common/base/treap.h"
#include "proto/trace.h"
#include "storage/store.h"

enum {
    PLAN_ATTEMPTS_MAX = 16, /* failures after which a plan is parked for an operator */
    PLAN_PAUSE_MS_MAX = 300000,
    PLAN_CLOCK_STEP_MS = 1000, /* clocks that differ by no more than this count as equal */
    PLAN_WAKE_NOW = 1,         /* a wake time that is due by every clock */
    PLAN_STORED_BYTES = 32,    /* about what a stored plan takes besides its contents */
    PLAN_BACKLOG_BYTES = 256,  /* a plan's share of the backlog, besides its contents */
    PLANS_MARKS_MAX = 2,       /* a transaction batch, and one transaction in it */
};

#define PLAN_TIME_MS_MAX (UINT64_C(1) << 53)

enum plan_type { PLAN_REMINDER, PLAN_SEND, PLAN_RECEIPT, PLAN_TYPES_N };

/* The indexes of plans.counts. */
enum plan_class {
    PLANS_PARKED_REMINDERS, /* both counts of reminders include tasks */
    PLANS_LIVE_REMINDERS,
    PLANS_SCHEDULES,
    PLANS_TASKS,
    PLANS_LIVE_TASKS,
    PLANS_QUEUED_TASKS,
    PLANS_PARKED_SENDS,
    PLANS_DELIVERABLE, /* sends that are neither delayed nor parked */
    PLAN_CLASSES_N,
};

/* The first member of each reminder, send and receipt. All are heap-allocated, and owned by struct
 * plans. */
struct plan {
    /* While `linked`: in plans.changed or a mark's `written`, or in no list. Afterwards: in
     * plans.gone or a mark's `removed`. */
    struct list change;
    struct list added; /* in plans.fresh or a mark's `added`, or in no list */
    uint64_t serial;   /* unique in the entity, and ascending; the key of the plan's entry */
    uint32_t bytes;    /* of its contents, as counted in plans.bytes */
    uint16_t classes;  /* bits of enum plan_class, as counted in plans.counts */
    uint8_t type;
    bool linked : 1;    /* the plan is in the indexes */
    bool fresh : 1;     /* added by the running callback */
    bool changed : 1;   /* in plans.changed */
    bool stored : 1;    /* the plan has an entry; valid while plans.in_entries */
    bool was_clean : 1; /* the entry was up to date when the plan was unlinked */
};

/* A savepoint: see changes.c. */
struct plans_mark {
    struct list added, removed, written;
    struct list records; /* earlier values of reminders, newest first */
    uint64_t last_sequence, receipts_from, sends_version;
    bool in_entries;
    bool is_broken; /* there was no memory for a record */
};

/* The entries of a removed plan that have yet to be deleted. */
struct plan_removal {
    uint64_t serial;
    uint32_t chunks_n; /* of a task's output */
    bool has_input;
};

/* A row's summary of plans that are in entries. */
struct plans_summary {
    uint32_t reminders_n, sends_n, receipts_n, tasks_n;
    uint64_t backlog_bytes;
    struct store_wake wake;
};

/* How many sends may be in flight: see recipients.c. */
struct plans_flight_limits {
    uint32_t window, flights_max, bytes_max;
};

struct plans {
    uint32_t reminders_n, sends_n, receipts_n;
    uint32_t counts[PLAN_CLASSES_N];
    size_t bytes[PLAN_TYPES_N];
    uint64_t completed_n; /* sends and tasks that have ceased to be deliverable or queued */
    uint64_t last_serial;
    int64_t clock_offset_ms; /* wall minus monotonic time at plans_follow_clock; 0: unknown */

    /* Reminders, which include tasks. */
    struct treap reminders; /* by serial */
    struct treap names;     /* by the hash of a reminder's name, or of a task's name and label */
    struct treap due;       /* by the time of the next firing */
    struct treap wakes;     /* reminders that are neither parked nor tasks, by due_ms */

    /* Tasks: see tasks/index.c. */
    struct treap tags, tokens, needs, emitting;
    struct list cancelling, uncommitted, blocked;

    /* Sends. */
    struct treap sends;   /* numbered sends in ascending order, then delayed sends */
    struct treap delayed; /* by the end of the delay */
    struct treap missing; /* sends that are parked for a missing method, by its hash */
    /* Finished sends whose removal is not saved yet. After the save, receivers may drop
     * receipts. */
    struct list settled;
    size_t settled_memory;
    uint64_t last_sequence;
    uint64_t sends_version;    /* the highest version that any send has had to wait for */
    uint64_t held_version;     /* all sends wait for this version */
    struct plan_send *refused; /* the send whose refusal the running callback reports, or NULL */
    /* `again`: a recent send, to any receiver, may arrive twice. again_ms: since when, by the
     * caller's clock; 0: plans_sent_again sets the time. */
    bool again;
    uint64_t again_ms;

    /* Recipients: see recipients.c. */
    struct treap recipients, paused;
    struct list ready, unsaved;
    struct list flights, silent; /* sends in flight, oldest first; the silent ones are older */
    struct plans_flight_limits limits;
    uint32_t recipients_n, flights_n, counted_n; /* counted: those in `flights` */
    size_t counted_bytes;
    uint64_t last_recipient;
    uint64_t saved, unsaved_version; /* the last known; the lowest that `unsaved` waits for */

    /* Receipts. */
    struct treap receipts;                             /* by sender */
    struct treap open_receipts, settled_receipts;      /* by age */
    struct list lingering_receipts, rejected_receipts; /* oldest first */
    uint64_t receipts_from; /* receipts up to this sequence number may have expired */

    /* The changes of the running callback, and of transactions: see changes.c. */
    struct list fresh, gone;
    uint32_t fresh_n;
    size_t fresh_bytes;       /* as stored */
    struct plans_mark *marks; /* PLANS_MARKS_MAX of them; NULL until the first */
    uint32_t marks_n;

    /* Storage: see entries.c. */
    bool in_entries;     /* the row has only a summary */
    bool lost_removals;  /* there was no memory for one */
    struct list changed; /* plans whose entries are out of date */
    size_t changed_bytes;
    struct plan_removal *removals;
    uint32_t removals_n, removals_cap;
    struct plans_reading *reading; /* set while the entries are being read */

    struct history_summary *history; /* see history/summary.h; heap-allocated, or NULL */

    bool taken; /* the entity was taken from table rows with this fingerprint */
    uint8_t fingerprint[STORE_FINGERPRINT_BYTES];
};

/* ---- internal to this folder ---- */

/* Gives a zeroed plan its type and serial. With `staged`, it is a change of the running callback.
 * The caller then links it. */
void plans__add(struct plans *p, struct plan *plan, enum plan_type type, bool staged);
/* Updates the totals for a linked plan, and notes that its entry is out of date. */
void plans__count(struct plans *p, struct plan *plan, size_t bytes, unsigned classes);
/* Takes a plan out of the totals, and clears `linked`. */
void plans__uncount(struct plans *p, struct plan *plan);
/* Removes a linked plan for good, unless a mark brings it back. */
void plans__discard(struct plans *p, struct plan *plan);
/* Notes that the entries of a plan are to be deleted. */
void plans__note_removal(struct plans *p, struct plan *plan);
/* Notes that the plan's entry is out of date. */
void plans__note_change(struct plans *p, struct plan *plan);
/* Takes the plan out of the list of changed or written plans. */
void plans__forget_change(struct plan *plan);
/* Returns the retry delay after `attempts` failures: exponential backoff from `least` ms. */
uint64_t plans__pause_ms(uint32_t attempts, uint64_t least);

#endif
