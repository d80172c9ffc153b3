/* The plans of an entity: its reminders, the durable sends that are not executed yet, and receipts
 * of those that it has executed itself. They are part of its row, as the window of request ids is:
 * one version, one write.
 *
 * This is the structure only; node/entities/plans/planning.h has what happens with it. Times are in
 * ms since 1970.
 *
 * Numbers of sends grow, and begin with the time: so they go on growing when the sender's row is
 * gone back in time. A delayed send gets its number when it is due, so that the sends of one entity
 * to another leave in the order of their numbers, and the highest number that the receiver has
 * executed says it all. */
#ifndef TROUPE_NODE_ENTITIES_PLANS_PLANS_H
#define TROUPE_NODE_ENTITIES_PLANS_PLANS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/list.h"
#include "storage/store.h"
#include "troupe/bytes.h"

enum {
    PLAN_NAME_BYTES_MAX = 63,
    PLAN_PAYLOAD_BYTES_MAX = 4096, /* of a reminder */
    PLAN_PERIOD_MS_MIN = 1000,
    REMINDERS_MAX = 64,
    PLANNED_SENDS_MAX = 64,
    PLANNED_SENDS_BYTES_MAX = 256 << 10,
    PLAN_ATTEMPTS_MAX = 16,   /* then it is parked */
    PLAN_PAUSE_MS_MIN = 1000, /* after a reminder's first failure; then twice as long each time */
    SEND_PAUSE_MS_MIN = 100,  /* after a send's */
    PLAN_PAUSE_MS_MAX = 300000,
    PLAN_TURNS_MAX = 1000, /* missed periods that get a call each */
    RECEIPTS_MAX = 1024,
    RECEIPTS_MANY = 64,       /* each save writes all of them: senders are asked to hurry */
    RECEIPT_S = 86400,        /* how long a receipt is kept … */
    RECEIPT_CROWDED_S = 3600, /* … if there is no room for a new one … */
    RECEIPT_SETTLED_S = 120,  /* … and if only a message that comes late can need it */
    PLAN_SEQUENCE_SHIFT = 20,
};

#define PLAN_TIME_MS_MAX (UINT64_C(1) << 53)

/* On the heap, as are sends; owned by the plans. */
struct plan_reminder {
    struct list link;
    uint64_t due_ms, period_ms; /* period 0: once */
    uint64_t not_before_ms;     /* the pause after a failure ends then; 0: there is none */
    uint64_t tag;               /* of whoever has set it; 0: it needs none */
    uint32_t attempts;          /* that have failed */
    uint8_t catch_up;           /* enum troupe_catch_up */
    bool parked;
    bool fresh;                          /* of the callback under way */
    struct troupe_bytes payload, behalf; /* in data */
    char name[PLAN_NAME_BYTES_MAX + 1];
    uint8_t data[];
};

struct plan_send {
    struct list link;
    uint64_t sequence;      /* 0: it is delayed */
    uint64_t numbered_ms;   /* that does not tell it: the clock may have been ahead once */
    uint64_t not_before_ms; /* its delay, or the pause after a failure, ends then; 0: at once */
    uint64_t tag;           /* of the sender, who gets it back if the send is given up */
    uint64_t pair;          /* a hash of the receiver's name */
    uint64_t version;       /* of the entity; it leaves when this is saved */
    uint32_t attempts;      /* that were answered, and did not succeed … */
    uint32_t faults;        /* … because of a fault */
    uint8_t status;         /* of the last attempt */
    bool parked;
    bool fresh;
    bool again;            /* it may have reached the receiver before */
    uint64_t out_until_ms; /* under way, and lost if there is no answer by then; 0: it is not */
    struct troupe_bytes kind, id, method, payload, behalf; /* in data */
    uint8_t data[];
};

/* What the caller of plans_send fills in. */
struct plan_message {
    struct troupe_bytes kind, id, method, payload;
    uint64_t tag;
    struct troupe_bytes behalf; /* see proto/behalf.h; it counts toward no limit */
};

/* The last send of an entity to this one that was executed. */
struct plan_receipt {
    uint64_t sender, sequence;
    uint32_t at_s;
    uint8_t status;
    bool settled; /* the sender asks no more, but its message may still come a second time */
};

struct plans {
    struct list reminders;
    struct list sends; /* those with a number first, ascending */
    struct list gone;  /* reminders that the callback under way has taken out */
    /* Sends that are executed, until that is saved: then the receivers can drop their receipts. */
    struct list settled;
    uint32_t reminders_n, sends_n;
    size_t sends_bytes;
    uint64_t last_sequence;
    /* A send was lately made that may come twice, to whomever. When, by the caller's clock; 0: when
     * that became known here. */
    bool again;
    uint64_t again_ms;

    struct plan_receipt *receipts;
    uint32_t receipts_n, receipts_cap;
    uint64_t receipts_from; /* up to this number some may have been forgotten */
};

/* Makes empty plans. NULL: out of memory. */
struct plans *plans_new(void);
void plans_free(struct plans *p); /* may be NULL */
/* Returns whether nothing is planned, and nothing has to be remembered. */
bool plans_are_empty(const struct plans *p);

/* Drops all reminders and sends, of which none is under way. Receipts stay. */
void plans_drop_planned(struct plans *p);

/* ---- reminders ---- */

/* Sets or replaces a reminder; the name is well-formed. TROUPE_ELIMIT, TROUPE_ENOMEM: nothing has
 * changed. */
int plans_remind(struct plans *p, struct troupe_bytes name, uint64_t due_ms, uint64_t period_ms,
                 uint8_t catch_up, struct troupe_bytes payload, struct troupe_bytes behalf);
/* Cancels a reminder. False: there is none of that name. */
bool plans_cancel(struct plans *p, struct troupe_bytes name);
struct plan_reminder *plans_find_reminder(const struct plans *p, struct troupe_bytes name);
/* Returns the reminder that is due first; NULL: none is due. */
struct plan_reminder *plans_due(const struct plans *p, uint64_t now_ms);

struct plan_turn {
    uint64_t due_ms, missed; /* for the call */
    uint32_t attempts;       /* failures before this turn */
    bool call;               /* false: this turn is skipped */
};
/* Returns what the next turn of a reminder that is due will be, by its policy. */
struct plan_turn plans_turn(const struct plan_reminder *r, uint64_t now_ms);
/* Takes that turn. It moves to its next period, or is taken
 * out of the plans; then it is the caller's to free, and *done is true. */
struct plan_turn plans_take_turn(struct plans *p, struct plan_reminder *r, uint64_t now_ms,
                                 bool *done);
/* Takes back a turn that was taken out of this reminder, which was due then, and counts it as a
 * failure. done: as plans_take_turn has said. */
void plans_return_turn(struct plans *p, struct plan_reminder *r, const struct plan_turn *turn,
                       bool done, uint64_t now_ms);
/* Drops all reminders, for the entity is deleted. */
void plans_drop_reminders(struct plans *p);

/* ---- sends ---- */

/* Plans a send. TROUPE_ELIMIT, TROUPE_ENOMEM: nothing has changed. */
int plans_send(struct plans *p, const struct plan_message *message, uint64_t delay_ms,
               uint64_t now_ms);
/* Gives delayed sends that are due their numbers; they wait for that version to be saved. Returns
 * whether there were any. */
bool plans_number_due(struct plans *p, uint64_t now_ms, uint64_t version);
/* Returns a send that may leave now: its version is saved, and no earlier one to the same receiver
 * is still to be executed. NULL: none. */
struct plan_send *plans_next_send(const struct plans *p, uint64_t now_ms, uint64_t saved);
struct plan_send *plans_find_send(const struct plans *p, uint64_t sequence);
void plans_drop_send(struct plans *p, struct plan_send *s);
/* Takes out what plans_next_send would return; it is the caller's to free. */
void plans_take_send(struct plans *p, struct plan_send *s);
/* Notes that a message may be on its way of which nobody awaits an answer. */
void plans_note_again(struct plans *p, uint64_t now_ms);
/* Returns whether plans_note_again was called so lately that such a message may still be on its
 * way. */
bool plans_sent_again(struct plans *p, uint64_t now_ms);
/* Moves a send that is executed, which will be saved with that version, to `settled`. */
void plans_settle_send(struct plans *p, struct plan_send *s, uint64_t version);
/* Returns how many sends are under way. */
uint32_t plans_out(const struct plans *p);
/* Sends that are lost are not under way any more. How many there were. */
uint32_t plans_find_lost(struct plans *p, uint64_t now_ms);

/* ---- failures ---- */

/* Counts an attempt that has failed; with PLAN_ATTEMPTS_MAX of them, the reminder is parked. */
void plans_reminder_failed(struct plan_reminder *r, uint64_t now_ms);
/* Notes what an attempt to send has come to, if that is no end. */
void plans_send_failed(struct plan_send *s, uint8_t status, uint64_t now_ms);
/* Tries again at once what is parked, or pauses. A parked send gets a new number, since later ones
 * may have been executed. */
void plans_retry_reminder(struct plan_reminder *r);
void plans_retry_send(struct plans *p, struct plan_send *s, uint64_t now_ms, uint64_t version);

/* Gives all sends to the receiver of s new numbers, above that one and in their order, to be saved
 * with that version: the receiver has executed sends of an earlier entity of this name, which was
 * purged, and whose clock was ahead. */
void plans_number_above(struct plans *p, const struct plan_send *s, uint64_t above, uint64_t now_ms,
                        uint64_t version);
/* Ends pauses that would last longer than any does: the clock was ahead when they began. */
void plans_mend_pauses(struct plans *p, uint64_t now_ms);

/* ---- a callback, which happens as a whole or not at all ---- */

/* Keeps what the callback has planned, to be saved with that version. */
void plans_keep(struct plans *p, uint64_t version);
/* Takes back what the callback has planned. */
void plans_undo(struct plans *p);

/* ---- receipts ---- */

enum plans_verdict {
    PLANS_NEW,       /* to be executed */
    PLANS_KNOWN,     /* executed before, with that status */
    PLANS_FORGOTTEN, /* it may have been executed before */
    PLANS_FULL,      /* it could not be remembered: not now */
};
/* Looks a durable send up. again: the sender has sent it before, perhaps. *above, if it is
 * forgotten: a sender that knows that it has not sent this before can give it a number above that.
 */
enum plans_verdict plans_look(struct plans *p, uint64_t sender, uint64_t sequence, bool again,
                              uint64_t now_ms, uint8_t *status, uint64_t *above);
/* Notes that a durable send is executed. TROUPE_ENOMEM. */
int plans_note(struct plans *p, uint64_t sender, uint64_t sequence, uint8_t status,
               uint64_t now_ms);
/* Forgets a number about which the sender will not ask again. again: it has sent it, or an earlier
 * one, more than once. */
void plans_settle(struct plans *p, uint64_t sender, uint64_t sequence, bool again, uint64_t now_ms);

/* ---- when the entity must wake ---- */

/* Returns when something is to be done, as long as no later version than that is saved; UINT64_MAX:
 * never. A time that is past: now. */
uint64_t plans_next_ms(const struct plans *p, uint64_t saved);
/* Returns when something is to be done, for the store, with nothing under way: a pure function of
 * what plans_write writes. `changed` is false. */
struct store_wake plans_wake(const struct plans *p);

/* ---- as bytes ---- */

/* Writes the plans into the arena. No bytes for empty plans; a length without data: out of memory.
 */
struct troupe_bytes plans_write(const struct plans *p, struct arena *arena);
/* Reads plans; p is NULL for no bytes. Errors: TROUPE_EMALFORMED, TROUPE_EVERSION (a newer program
 * wrote it), TROUPE_ENOMEM. */
int plans_parse(struct plans **p, struct troupe_bytes bytes);
/* Returns about how much memory the plans take. */
size_t plans_memory(const struct plans *p);

/* ---- what the files of plans share ---- */

void plans__free_reminders(struct list *l);
void plans__take_reminder(struct plans *p, struct plan_reminder *r);
/* Returns when it is the reminder's turn; UINT64_MAX: it is parked. */
uint64_t plans__reminder_next_ms(const struct plan_reminder *r);
/* Returns whether an earlier send to the same receiver is still to be executed. */
bool plans__has_to_wait(const struct plans *p, const struct plan_send *s);
/* Returns the pause after so many failures. */
uint64_t plans__pause_ms(uint32_t attempts, uint64_t least);
/* Makes room for one more receipt. TROUPE_ENOMEM. */
int plans__reserve_receipts(struct plans *p);

#endif
