/* An entity's outbox: its durable sends that are not executed yet. Part of plans.h.
 *
 * Sequence numbers of sends grow and are derived from the clock, so they keep growing even if the
 * sender's row is rolled back. A delayed send is numbered when it becomes due. So the sends from
 * one entity to another run in sequence order, and the receiver only needs to remember the highest
 * number executed.
 *
 * Several sends can be in flight to one recipient. Each but the first names its predecessor in
 * `after`, and runs only if the recipient's receipt says that exactly that one has succeeded. */
#ifndef TROUPE_NODE_PLANS_ENTITY_SENDS_H
#define TROUPE_NODE_PLANS_ENTITY_SENDS_H

#include "node/plans/entity/plan.h"

enum {
    SEND_BYTES_MAX = 256 << 10, /* of one send's kind, id, method and payload */
    SEND_ERROR_BYTES = 128,
    SEND_MISSES_MAX = 8,     /* attempts that find no such method before a send is parked: 13 s */
    SEND_PAUSE_MS_MIN = 100, /* a send's first retry delay; doubles with each failure */
    SEND_SILENT_MS = 1000,   /* an older attempt no longer delays sends to other recipients */
    SEND_LOST_MS = 60000,    /* timeout of an attempt; longer than the lifetime of a letter */
    PLAN_SEQUENCE_SHIFT = 20,
};

/* An entity that sends of these plans go to. It lives as long as they do. */
struct plan_recipient {
    struct treap_node by_name, by_pause;
    struct list turn;            /* in plans.ready or plans.unsaved, or in no list */
    struct list queue;           /* the deliverable sends, in order */
    struct list unverified;      /* see plan_send.unverified */
    struct plan_send *last_sent; /* the queue is in flight up to this one; NULL: not known */
    uint64_t version;            /* all sends wait for this version */
    uint64_t answered_ms;
    uint32_t users_n, queue_n, flights_n, settled_n;
    uint32_t window; /* the most sends in flight; 1 after a failure. See plans_adapt_window */
    bool is_ready;
    bool keeps_settled; /* only inside plans_reopen_sends */
    uint8_t kind_len, id_len;
    uint8_t names[]; /* kind and id */
};

struct plan_send {
    struct plan plan;
    struct treap_node by_sequence, by_other; /* by_other is in `other`, if that is set */
    struct treap *other;
    struct list link;   /* in one of the recipient's lists or in plans.settled, or in no list */
    struct list flight; /* in plans.flights or plans.silent, while out_until_ms is set */
    struct plan_recipient *recipient;
    uint64_t sequence;      /* 0: delayed, not numbered yet */
    uint64_t not_before_ms; /* end of the initial delay or the retry delay; 0: none */
    uint64_t tag;           /* the sender's tag, passed back if the send is abandoned */
    uint64_t version;       /* the send leaves once this version of the entity is saved */
    uint64_t after;         /* the predecessor that the latest attempt has named; 0: none */
    uint64_t out_until_ms;  /* timeout of the attempt in flight; 0: none is in flight */
    uint32_t attempts;      /* attempts that were answered with an error */
    uint32_t faults;        /* attempts that failed with TROUPE_INTERNAL or TROUPE_DATA_LOSS */
    uint8_t status;         /* status of the last attempt */
    uint8_t misses;         /* attempts that found no such method; not saved */
    bool parked;
    bool again;      /* an earlier attempt may have reached the receiver */
    bool doubted;    /* the attempt in flight began before a failover: its answer does not count */
    bool executed;   /* in plans.settled: the receiver has not refused it */
    bool retried;    /* was parked, and an operator has retried it */
    bool unverified; /* parked, and the receiver may have a receipt for this sequence number */
    bool probing;    /* the attempt in flight cannot execute the send: see sending.c */
    bool is_single;  /* the attempt in flight leaves no receipt, so no send can follow it */
    bool is_queued, is_silent;
    struct trace_context trace;
    char *error;                  /* why the last attempt failed; heap-allocated, or NULL */
    struct troupe_bytes kind, id; /* point into the recipient */
    struct troupe_bytes method, payload, behalf; /* point into `data` */
    uint8_t data[];
};

/* The arguments of plans_send. */
struct plan_message {
    struct troupe_bytes kind, id, method, payload;
    uint64_t tag;
    struct troupe_bytes behalf; /* caller identity (proto/behalf.h) */
    struct trace_context trace;
};

static inline size_t plans_message_bytes(const struct plan_message *m)
{
    return m->kind.len + m->id.len + m->method.len + m->payload.len;
}

/* Returns the hash of the receiver's name. */
static inline uint64_t plans_receiver_hash(const struct plan_send *s)
{
    return s->recipient->by_name.key;
}

static inline const char *plans_error(const struct plan_send *s)
{
    return s->error == NULL ? "" : s->error;
}

/* ---- sends.c: the outbox ---- */

/* Adds a send, as a change of the running callback. Returns 0, or TROUPE_ENOMEM with nothing
 * changed. */
int plans_send(struct plans *p, const struct plan_message *message, uint64_t delay_ms,
               uint64_t now_ms);
/* Updates the indexes after a change of the send. */
void plans_send_changed(struct plans *p, struct plan_send *s);
/* Numbers delayed sends that are due, up to about `bytes_max` of them; they leave once `version` is
 * saved. Returns whether any send was numbered. */
bool plans_number_due(struct plans *p, uint64_t now_ms, uint64_t version, size_t bytes_max);
struct plan_send *plans_find_send(const struct plans *p, uint64_t sequence);
/* Returns the send that follows `s` in the outbox, or the first for NULL; NULL at the end. */
struct plan_send *plans_send_after(const struct plans *p, const struct plan_send *s);
/* Removes a send outside of a callback. */
void plans_drop_send(struct plans *p, struct plan_send *s);

/* Counts a retryable failure, and sets the retry delay. Parks the send at PLAN_ATTEMPTS_MAX faults.
 * Changes only fields of the send. */
void plans_send_failed(struct plan_send *s, uint8_t status, uint64_t now_ms);
/* Stores the start of an error message in the send, as printable text, if there is memory. */
void plans_set_error(struct plan_send *s, struct troupe_bytes text);
/* Returns whether an earlier send to the same method is parked because the method is missing. */
bool plans_is_known_missing(const struct plans *p, const struct plan_send *s);
/* Marks the unverified sends whose receipt `s` would replace as TROUPE_UNKNOWN. Returns whether
 * there were any; the change must then be saved before `s` leaves. */
bool plans_overtake(struct plans *p, const struct plan_send *s);
/* Resets a parked or failing send, so that it is retried at once. A parked send is renumbered,
 * since later sends may have been executed, and leaves once `version` is saved. An unverified
 * send keeps its number, so that the receiver recognizes it. */
void plans_retry_send(struct plans *p, struct plan_send *s, uint64_t now_ms, uint64_t version);
/* Renumbers the pending sends to the receiver of `s`, in order, starting above `above`. They leave
 * once `version` is saved. Needed when the receiver has a higher receipt from a purged entity of
 * the same name whose clock was ahead. */
void plans_number_above(struct plans *p, const struct plan_send *s, uint64_t above, uint64_t now_ms,
                        uint64_t version);

/* ---- settled.c: finished sends ---- */

/* Moves a finished send to `settled`. `version` is the entity version that saves the removal. */
void plans_settle_send(struct plans *p, struct plan_send *s, uint64_t version);
/* Settles a send that has been executed, and the predecessors that its success proves. Returns how
 * many they are. mono_ms is the clock of plans_note_again. */
uint32_t plans_settle_executed(struct plans *p, struct plan_send *s, uint64_t version,
                               uint64_t mono_ms);
/* Adds a copy of a refused send to `settled`, so that the receiver can drop its receipt while the
 * send stays parked. If out of memory, the receipt is left to expire. */
void plans_settle_parked(struct plans *p, const struct plan_send *s, uint64_t version);
/* Returns the oldest settled send if its removal is saved, or NULL. Sets *is_last to whether no
 * later send will replace its receipt. The caller then calls plans_forget_settled. */
struct plan_send *plans_next_settled(const struct plans *p, uint64_t saved, bool *is_last);
void plans_forget_settled(struct plans *p, struct plan_send *s);
/* Moves executed sends from `settled` back to the outbox, and doubts the attempts in flight.
 * Returns whether a send has moved. */
bool plans_reopen_sends(struct plans *p);
/* Records that an attempt whose reply is no longer awaited may still reach its receiver. */
void plans_note_again(struct plans *p, uint64_t now_ms);
/* Returns whether plans_note_again was called within the last RECEIPT_SETTLED_S, so that a
 * duplicate may still be in transit. */
bool plans_sent_again(struct plans *p, uint64_t now_ms);

/* ---- recipients.c: which send leaves next ---- */

/* Returns a send that may leave now, or NULL. The caller must begin its flight, or make it wait. */
struct plan_send *plans_next_send(struct plans *p, uint64_t now_ms, uint64_t saved);
/* Returns the unanswered send before `s` to the same receiver, or NULL. */
struct plan_send *plans_predecessor(const struct plan_send *s);
/* Begins an attempt, and sets s->after. */
void plans_begin_flight(struct plans *p, struct plan_send *s, uint64_t now_ms);
/* Ends an attempt that has not succeeded. The receiver then gets one send at a time. */
void plans_end_flight(struct plans *p, struct plan_send *s);
/* Lets the receiver get more or fewer sends at a time, by how long the successful attempt took. */
void plans_adapt_window(struct plans *p, const struct plan_send *s, uint64_t now_ms);
/* Lets the receiver of `s` get one send at a time, until one succeeds. */
void plans_send_singly(struct plans *p, const struct plan_send *s);
/* Makes the sends in flight that have timed out eligible for a retry. Returns their number. */
uint32_t plans_find_lost(struct plans *p, uint64_t now_ms);
/* Returns whether a send that has failed before is in flight. Looks at a bounded number. */
bool plans_is_retrying(const struct plans *p);
/* Returns when the latest attempt in flight began, or 0. */
uint64_t plans_last_flight_ms(const struct plans *p);
/* Makes the pending sends to the receiver of `s` wait until `version` is saved. */
void plans_hold_sends(struct plans *p, const struct plan_send *s, uint64_t version);
/* Does the same for all sends, including the settled ones. */
void plans_hold_all_sends(struct plans *p, uint64_t version);
/* Returns the first send of the longest queue, or NULL. Looks at every recipient. */
const struct plan_send *plans_most_delayed(const struct plans *p);

/* ---- internal to this folder ---- */

static inline struct plan_send *plans__send_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct plan_send, link);
}

static inline size_t plans__send_bytes(const struct plan_send *s)
{
    return s->kind.len + s->id.len + s->method.len + s->payload.len;
}

/* Allocates a send that is not linked. Returns NULL if out of memory. */
struct plan_send *plans__new_send(struct plans *p, const struct plan_message *m, bool staged);
void plans__unlink_send(struct plans *p, struct plan_send *s);
/* Frees a send that is not linked. */
void plans__free_send(struct plans *p, struct plan_send *s);
/* Lets the send leave once `version` is saved. */
void plans__await_version(struct plans *p, struct plan_send *s, uint64_t version);

/* Sets s->recipient, s->kind and s->id. Returns false if out of memory. */
bool recipients__attach(struct plans *p, struct plan_send *s, const struct plan_message *m);
void recipients__detach(struct plans *p, struct plan_send *s);
/* Puts a linked send into the list of its recipient where it belongs now. */
void recipients__enter(struct plans *p, struct plan_send *s);
/* Takes the send out of its recipient's lists, and ends its flight. */
void recipients__leave(struct plans *p, struct plan_send *s);
/* Returns when a send next needs attention: see plans_next_ms. */
uint64_t recipients__next_ms(const struct plans *p, uint64_t saved);

#endif
