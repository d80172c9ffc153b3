/* Workers are external processes that run the callbacks of kinds
 * (docs/reference/worker-protocol.md). An *invocation* is one request to a worker: an entity's
 * state and its next calls. This module tracks the workers, assigns invocations to them and parses
 * their answers. The invocation's owner, node/entities, writes the request and applies the results.
 *
 * The module does no I/O. The driver (node/shell/workers) starts processes, carries frames and
 * reports closed connections.
 *
 * When a worker dies, each of its invocations is a *suspect*: it may have caused the crash.
 * Suspects are retried one at a time, each on a worker that briefly gets no other invocation. A
 * suspect that keeps killing workers fails with INVOCATION_DEADLY.
 *
 * A handler that has called another entity waits, and the callee may need the same worker. To avoid
 * a deadlock, the limits on a worker's load count only running invocations, not waiting ones. */
#ifndef TROUPE_NODE_WORKERS_H
#define TROUPE_NODE_WORKERS_H

#include "common/base/list.h"
#include "node/effects/effects.h"
#include "node/workers/hello.h"
#include "proto/cause.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"

enum {
    WORKER_FRAME_BYTES_MAX = 16 << 20,
    /* A `done` frame. A result's size is known only after its handler has run, so the largest
     * result must fit behind a frame's worth of earlier ones. */
    WORKER_DONE_BYTES_MAX = 32 << 20,
    INVOCATION_CALLS_MAX = 64,
    WORKER_PROGRAMS_MAX = 64,
    WORKER_DECLARATIONS_BYTES_MAX = 256 << 20, /* of all that a node keeps; see declare.c */
    WORKERS_AWAY_MS = 10000, /* the node stops serving kinds that have had no worker this long */
};

/* ---- for the driver ---- */

enum worker_frame_what {
    WORKER_FRAME, /* in and out: a protocol message, without its length prefix */
    WORKER_GONE,  /* in: the connection has closed; comes exactly once, also after WORKER_END */
    WORKER_LEAVE, /* in: the worker has been replaced and must get no more invocations */
    WORKER_END,   /* out: end a hung worker's process or connection; `bytes` gives the reason */
    WORKER_CLOSE, /* out: close the connection after sending all earlier frames */
    /* Out: start another worker of this program, because all are blocked. For a task worker: start
     * a spare (task_workers.h). */
    WORKER_HELP,
    /* Out: replace the worker's process. A newer worker has declared other kinds or methods, or the
     * worker runs tasks and is no longer sound. */
    WORKER_SUPERSEDED,
};

/* A message or an event between this module and the driver. Heap-allocated; the receiving side
 * frees it. */
struct worker_frame {
    struct worker_frame *next;
    uint64_t worker; /* the driver's connection id: never 0, never reused */
    enum worker_frame_what what;
    /* With a `hello`: 1 + the index of the program that the driver has started the worker for;
     * 0: an external worker. */
    uint32_t program;
    bool is_spare; /* with a `hello`: the driver has started this task worker for WORKER_HELP */
    uint32_t len;
    uint8_t bytes[];
};
/* Allocates a frame with a copy of `bytes`. If bytes.data is NULL, the caller fills in the
 * bytes.len bytes. Returns NULL if out of memory. */
struct worker_frame *worker_frame_new(uint64_t worker, enum worker_frame_what what,
                                      struct troupe_bytes bytes);
/* Returns whether the frame is the message {"name": value}, and sets *text to the value. */
bool worker_frame_is(struct troupe_bytes frame, const char *name, struct troupe_bytes *text);
/* Returns whether a frame from a worker is within the size limit for its message. */
bool worker_frame_fits(struct troupe_bytes frame);

/* Returns the level with this name in a `log` message; RUNTIME_DEBUG if it is unknown. */
enum runtime_log_level worker_log_level(struct troupe_bytes name);

/* ---- invocations ---- */

struct worker;
struct workers;

/* Embedded in a struct of the owner, and zeroed before invocation_init. */
struct invocation {
    /* Fields for the owner. */
    uint16_t program; /* index of the program whose workers can run the invocation */
    uint8_t single_n; /* calls still to be sent one per invocation; 0: send as many as fit */
    bool is_urgent;   /* invocation_ask puts the invocation before those that wait */

    /* Fields that any module may read. */
    uint8_t calls_n; /* calls in the invocation */
    bool again;      /* a worker may have run these calls before */
    /* The worker for which the invocation was written obeys `room`: it ends the invocation after a
     * call that the node might refuse, and after a durable message that fails. It runs no call
     * without returning a result. */
    bool has_room;
    uint64_t number;       /* the invocation's id in the protocol; 0: not at a worker */
    struct worker *worker; /* the worker that has the invocation, or NULL */

    /* Private to node/workers. */
    struct list link; /* in a queue of the program, the worker's `out`, or workers.kept */
    uint32_t bytes;   /* size of the invocation in its frame */
    uint64_t time_ms; /* time allowed for the answer */
    uint32_t asks_n;  /* unanswered calls from the invocation's handlers to other entities */
    bool suspect;     /* a worker died while it had the invocation */
    uint8_t charges;  /* penalty points for worker deaths; see CHARGE_ALONE */
    struct worker_frame *kept; /* the answer, while the node is suspended; or NULL */
};

enum invocation_failure {
    INVOCATION_DEADLY, /* the invocation has killed workers repeatedly */
    INVOCATION_LATE,   /* the worker did not answer in time */
};

struct invocation_result;

/* Callbacks of the invocations' owner, called from workers_step and workers_flush. When `answered`
 * or `failed` is called, the invocation is neither queued nor at a worker; the owner may pass it to
 * invocation_ask again. */
struct invocation_owner {
    void *owner;
    /* Appends the invocation's JSON, starting at the kind: "counter","42",…,[calls]. Sets
     * r->calls_n, and *time_ms to the time allowed for the answer. Returns false if nothing is left
     * to send. */
    bool (*write)(void *owner, struct invocation *r, struct json_text *t, uint64_t *time_ms);
    /* Receives the results, and may modify them. */
    void (*answered)(void *owner, struct invocation *r, struct invocation_result *results,
                     uint32_t n);
    /* Receives notice that the worker has run none of the calls. The invocation is queued again. */
    void (*declined)(void *owner, struct invocation *r);
    void (*failed)(void *owner, struct invocation *r, enum invocation_failure why);
    /* Receives a call from a waiting handler to another entity; `s` is positioned at the call's
     * remaining fields. The owner replies with workers_answer and `number`. Returns false if the
     * call is malformed. */
    bool (*asks)(void *owner, struct invocation *r, uint64_t number, struct json_scan *s);
    /* Like `asks`, for a read of the entity's entries. */
    bool (*reads)(void *owner, struct invocation *r, uint64_t number, struct json_scan *s);
    /* Logs a line for which the worker has named no entity. */
    void (*says)(void *owner, struct invocation *r, struct application_line *line);
    /* Replaces the program's kinds by those of `hello`, which lives until workers_close. Returns
     * false, with the reason in `why`, if nothing has changed. must_serve: refuse code that cannot
     * read the cluster's states. */
    bool (*declares)(void *owner, uint16_t program, const struct worker_hello *hello,
                     bool must_serve, char why[WORKER_WHY_BYTES]);
    /* Receives notice that the program runs other code, with or without other kinds. */
    void (*code_changed)(void *owner, uint16_t program);
};

void invocation_init(struct invocation *r);
/* Queues the invocation for the next free worker. The invocation must not be queued or at a worker.
 */
void invocation_ask(struct workers *ws, struct invocation *r);
/* Removes the invocation from its queue or cancels it at its worker, so that the owner can free or
 * rewrite it. Requires invocation_is_asked. */
void invocation_recall(struct workers *ws, struct invocation *r);
/* Returns whether a worker has the invocation, and no other invocation is known to block that
 * worker. */
bool invocation_is_running(const struct invocation *r);
/* Returns whether a worker has the invocation, or its answer has yet to reach the owner. */
static inline bool invocation_is_sent(const struct invocation *r)
{
    return r->worker != NULL || r->kept != NULL;
}
/* Returns whether the invocation is queued or sent. */
static inline bool invocation_is_asked(const struct invocation *r)
{
    return r->link.next != &r->link;
}

/* ---- the module ---- */

/* A group of workers that declare the same kinds and can run each other's invocations. */
struct worker_program {
    const struct worker_hello *hello; /* the declaration in effect; only its kinds and name count */
    char code[WORKER_CODE_BYTES];     /* the code version of the newest worker that serves */
    struct list workers;              /* oldest first */
    uint64_t served_ns;               /* when the declaration in effect last had a worker */
    struct list waiting;              /* FIFO queue of invocations */
    struct list suspects;             /* queue of invocations whose worker has died */
    /* Since when the program has had no worker; 0: it has one, or not checked yet. */
    uint64_t empty_ns;
    uint32_t share_n; /* the most invocations for one worker to run, as of the last flush */
    bool own;         /* the driver starts the workers */
    bool away;        /* the program has had no worker for WORKERS_AWAY_MS */

    /* Statistics: current workers, invocations at workers and queued invocations; totals of retried
     * invocations, discarded answers and worker deaths. */
    uint32_t workers_n, out_n, waiting_n;
    uint64_t again_n, dropped_n, deaths_n;
};

enum worker_verdict { WORKER_ACCEPTED, WORKER_REFUSED, WORKER_UNDECIDED };

/* Decides whether a program's new code may run on the stored data. With WORKER_REFUSED, `why` has
 * the reason. After WORKER_UNDECIDED the judge calls workers_resume_hellos, and is asked again. */
struct worker_judge {
    void *owner;
    enum worker_verdict (*judge)(void *owner, size_t program, const struct worker_hello *hello,
                                 char why[WORKER_WHY_BYTES]);
};

struct workers {
    const struct self *self;
    struct effects *fx;
    struct invocation_owner owner;
    struct worker_judge judge; /* without one, all code is accepted */

    struct worker_program *programs; /* the configured ones, then those that came later */
    size_t programs_n;
    struct worker_declaration *declarations; /* all that have been in effect, newest first */
    size_t declarations_bytes;
    struct list strangers;    /* workers of no program: new, refused, ended, or running tasks */
    struct list task_workers; /* see task_workers.h; oldest first */
    struct list kept;         /* invocations whose answers wait for the end of a suspension */
    const struct task_workers_owner *task_owner;
    void *task_owner_data;
    uint64_t spare_due_ns; /* until then, a requested spare may still be starting */
    struct worker_frame *frames, **frames_tail;
    struct arena arena; /* scratch memory for the current frame */
    uint64_t last_number, looked_ns;
    bool has_news; /* a program's `away` has changed; see workers_take_news */
};

/* Initializes the module; self, fx and owner must be set. Returns 0 or TROUPE_ENOMEM. */
int workers_init(struct workers *ws);
void workers_close(struct workers *ws);
/* Handles a message or a connection event from the driver. Does not free the frame. */
void workers_step(struct workers *ws, const struct worker_frame *frame);
/* Handles the hellos again that were WORKER_UNDECIDED. */
void workers_resume_hellos(struct workers *ws);
/* Sends the reply to call `number` of a handler (invocation_owner.asks). The invocation must be at
 * a worker. `bytes` is JSON if the status is OK, and an error text otherwise. */
void workers_answer(struct workers *ws, struct invocation *r, uint64_t number,
                    struct rpc_error outcome);
/* Checks the workers' health if due, and sends queued invocations to workers with free slots. Call
 * at the end of each turn of the loop. */
void workers_flush(struct workers *ws);
/* Returns when workers_flush is next due; UINT64_MAX: no program is configured. */
uint64_t workers_next_ns(const struct workers *ws);
/* Removes and returns all outgoing frames in order, linked by `next`, for the driver; NULL:
 * none. */
struct worker_frame *workers_take(struct workers *ws);
/* Returns whether the program currently has a worker. */
bool workers_has_any(const struct workers *ws, size_t program);
struct workers_census {
    uint32_t serving_n, superseded_n; /* workers that are leaving count as neither */
    bool stale; /* a serving worker has reported that the code on disk differs from its own */
};
struct workers_census workers_count(const struct worker_program *p);
/* Returns whether any program's `away` has changed since the last call. */
bool workers_take_news(struct workers *ws);

#endif
