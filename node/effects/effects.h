/* What a part of the node needs of the world, and what it wants of it.
 *
 * In: the time, random numbers, timers. The driver tells the time with each event; in between it
 * stands still. The same events, times and seed give the same effects.
 *
 * Out: requests to the store, frames of gossip, lines for the log. They gather here, in the order
 * in which they were made, until the driver takes them.
 *
 * Nothing here reaches a store, a socket or a file: the driver does (node/shell). What an answer of
 * the store means is up to the part that asked, and what it says of the store to node/store. A part
 * that has something to tell to one above it uses upcalls.h. */
#ifndef TROUPE_NODE_EFFECTS_H
#define TROUPE_NODE_EFFECTS_H

#include "common/base/invariant.h"
#include "common/base/wheel.h"
#include "node/effects/self.h"
#include "node/effects/turn.h"
#include "node/effects/upcalls.h"
#include "proto/trace.h"

#define NS_PER_MS UINT64_C(1000000)
#define NS_PER_S  UINT64_C(1000000000)

struct effects;

/* ---- time and chance ---- */

/* The types of timers in the wheel: whose they are. */
enum timer_type {
    TIMER_ENTITY = 1,
    TIMER_REQUEST,
    TIMER_OUTCALL,
    TIMER_WAKE,
    TIMER_POLL,
    TIMER_LISTEN,
    TIMER_TASK,
    TIMER_ATTEMPT,
};

/* Zeroed before; self and upcalls are set by node/runtime/wire.c. */
void effects_init(struct effects *fx);
/* Frees what the driver has not taken. */
void effects_close(struct effects *fx);
/* Makes effects_random give the numbers of this seed from now on. */
void effects_seed(struct effects *fx, uint64_t seed);
/* Sets the time, when an event or a collect begins. A time before the last one counts as the last
 * one. */
void effects_set_time(struct effects *fx, struct runtime_time now);
/* Notes when the driver is due to step next. A much later step means that the node was paused. */
void effects_expect_step(struct effects *fx, uint64_t wake_ns);
/* Returns the earliest time at which input that is read now may have arrived: the start of a pause
 * that has just ended, or else the current time. */
uint64_t effects_arrival_ns(const struct effects *fx);
uint64_t effects_random(struct effects *fx);

/* ---- requests to the store ---- */

enum { STORE_RETRY_MS_MIN = 50, STORE_RETRY_MS_MAX = 2000 };

/* Who hears the answer to a request. It lives at least as long as the request is out. */
struct store_callback {
    void (*done)(void *owner, struct store_request *request);
    void *owner;
};

/* Sends the request with the next effects. It stays the caller's, who keeps it until `done` has
 * been called; request->data and next are used here. */
void effects_submit(struct effects *fx, struct store_request *request,
                    struct store_callback *callback);
/* For the driver: takes what is to be submitted, in order, linked by next; NULL: nothing. */
struct store_request *effects_take_store(struct effects *fx);
/* For the driver's events: takes an answer of the store, and calls `done` at once. */
void effects_answered(struct effects *fx, struct store_request *request);
/* Returns whether some request has no answer yet. */
bool effects_store_is_out(const struct effects *fx);
/* Returns how long to wait, in ns, before a request is made again that has failed `failures` times
 * before its last failure: doubled each time, and up to half as much more by chance, so that nodes
 * do not come back all at once. */
uint64_t effects_backoff(struct effects *fx, uint32_t failures);

/* ---- slots: requests of which one is out at a time ---- */

struct store_slot {
    /* For the slot's owner. */
    struct store_request request; /* filled in before slot_submit, read when done */
    struct arena arena;           /* of the answer; the owner resets it and closes it */
    bool out;                     /* no answer has come yet */
    uint64_t sent_ns;             /* when the last one was submitted */
    uint32_t failures;            /* in a row */
    uint64_t retry_ns;            /* the pause ends then; the owner may set another end */

    /* Of this part. */
    struct store_callback callback;
    void (*done)(void *owner, struct store_slot *slot);
    void *owner;
};

/* Prepares a slot. `done` is called for each answer, with the slot free again. */
void slot_init(struct store_slot *slot, void (*done)(void *owner, struct store_slot *slot),
               void *owner);
/* Submits the slot's request; none may be out. Whether a pause is under way is the caller's to look
 * at: see slot_is_free. */
void slot_submit(struct effects *fx, struct store_slot *slot, enum store_op op);
/* Returns whether no request is out, and no pause is under way. */
bool slot_is_free(const struct effects *fx, const struct store_slot *slot);
/* Returns when a wanted request can be submitted, now at the earliest. UINT64_MAX: it is not
 * wanted, or one is out. */
uint64_t slot_next_ns(const struct effects *fx, const struct store_slot *slot, bool wanted);
/* Takes the owner's verdict on the answer. After a failure the slot pauses, longer each time, until
 * a success. An owner that gives no verdict may ask again at once. */
void slot_failed(struct effects *fx, struct store_slot *slot);
void slot_worked(struct store_slot *slot);

/* ---- gossip ---- */

enum { RUNTIME_ADDRESS_BYTES = 256 };

/* A frame of gossip that is to leave; on the heap, the driver frees it. */
struct runtime_frame {
    struct runtime_frame *next;
    uint64_t expires_ns;                 /* worthless when it has not left by then */
    char address[RUNTIME_ADDRESS_BYTES]; /* gossip address of a node */
    char node[STORE_NAME_BYTES_MAX + 1]; /* "" = whoever is there */
    bool redial; /* no frame: that node does not answer, a connection to it may be dead */
    uint32_t len;
    uint8_t bytes[];
};

/* Sends a frame to the node of that name with that gossip address; the bytes are copied. With
 * redial and without bytes: a connection to that node may be dead. The frame is dropped when there
 * is no address, no memory, or 4,096 frames wait already: gossip may be lost. */
void frames_push(struct effects *fx, const char *address, const char *node,
                 struct troupe_bytes bytes, uint64_t expires_ns, bool redial);
/* For the driver: takes all frames, in order; NULL: there are none. */
struct runtime_frame *frames_take(struct effects *fx);

/* ---- the log ---- */

enum runtime_log_level { RUNTIME_DEBUG, RUNTIME_INFO, RUNTIME_WARN, RUNTIME_ERROR };

enum {
    RUNTIME_LOG_FIELDS_MAX = 8,
    LOGS_MAX = 64,      /* lines of one collect; of more than that only the number is told */
    LOGS_RESERVED = 48, /* further lines of one collect, for log_add_reserved */
    LOG_NUMBER_BYTES = 24,
    LOG_TEXT_BYTES_MAX = 64 << 10, /* of an application's line */
    /* The memory for the application's lines of one collect. The last quarter is for errors. */
    LOG_APPLICATION_BYTES_MAX = 32 << 20,
};

struct runtime_log {
    enum runtime_log_level level;
    bool is_foreign; /* from log_application, so no rate limit applies */
    const char *message;
    struct {
        const char *key, *value;
    } fields[RUNTIME_LOG_FIELDS_MAX]; /* up to the first NULL key */
};

/* Makes lines of the log, and letters, belong to that trace, until trace_end or the end of the
 * step. An invalid traceparent counts as none. */
void trace_begin(struct effects *fx, struct troupe_bytes traceparent);
static inline void trace_end(struct effects *fx);
/* Returns the current traceparent, or no bytes. */
static inline struct troupe_bytes trace_current(const struct effects *fx);

/* Adds a line with pairs of key and value, all strings, ended by NULL. The message and the keys are
 * static; values are copied. */
void log_add(struct effects *fx, enum runtime_log_level level, const char *message, ...)
    __attribute__((sentinel));
/* Like log_add, for a line that must not be dropped. The caller adds at most LOGS_RESERVED of them
 * per collect. */
void log_add_reserved(struct effects *fx, enum runtime_log_level level, const char *message, ...)
    __attribute__((sentinel));

/* A line that an entity or a task has logged. Any member can be empty. */
struct application_line {
    enum runtime_log_level level;
    struct troupe_bytes entity, method, task, trace_id, span_id, text;
};

/* Adds a copy of the line, which does not count toward LOGS_MAX. */
void log_application(struct effects *fx, const struct application_line *line);
/* Points the line's ids into a traceparent, which is valid or empty. */
void log_set_trace(struct application_line *line, struct troupe_bytes traceparent);

/* Writes a number as a value. Returns text. */
const char *log_number(char text[LOG_NUMBER_BYTES], uint64_t value);
/* For the driver: takes the lines since the last time, valid until the next log_add. If some did
 * not fit, the first line of the next time says how many. */
const struct runtime_log *log_take(struct effects *fx, size_t *n);

struct log_buffer {
    struct runtime_log entries[LOGS_MAX + LOGS_RESERVED];
    struct runtime_log *grown; /* replaces `entries` when more room is needed; or NULL */
    uint32_t n, grown_max, dropped;
    uint32_t foreign_n; /* the application's share of n */
    size_t foreign_bytes;
    uint64_t lost_n;    /* all lines that were ever dropped */
    struct arena arena; /* of the values */
    bool taken;
};

/* ---- the part ---- */

struct effects {
    /* For all to read. */
    struct runtime_time now;
    uint64_t opened_ns; /* the first time that was told */
    const struct upcalls *upcalls;
    struct {
        int64_t offset_ms;          /* wall clock minus monotonic clock, after the last step */
        int64_t sum_ms, forward_ms; /* sum of all steps; sum of the forward steps */
        uint64_t last_ms;           /* the wall clock after the last step; 0: none */
    } clock_steps;                  /* of the wall clock */

    /* For all to set and cancel timers. What is due is node/runtime's to take off. */
    struct wheel wheel;
    struct turn turn;

    /* Of this part. */
    const struct self *self;
    uint64_t random;
    uint64_t wake_ns;                 /* see effects_expect_step */
    uint64_t paused_ns, caught_up_ns; /* start of the last pause; when its backlog counts as read */
    struct store_request *store, **store_tail;
    uint32_t store_out; /* requests without an answer, those not taken yet included */
    struct runtime_frame *frames, **frames_tail;
    uint32_t frames_n;
    struct log_buffer log;
    char trace[TRACE_BYTES]; /* the traceparent of what happens now; "": none */
};

static inline void trace_end(struct effects *fx)
{
    fx->trace[0] = '\0';
}

static inline struct troupe_bytes trace_current(const struct effects *fx)
{
    return troupe_bytes(fx->trace, fx->trace[0] == '\0' ? 0 : TRACE_BYTES - 1);
}

#endif
