/* Flat combining (Hendler, Incze, Shavit, Tzafrir, SPAA 2010): the thread that brings an event runs
 * the step itself.
 *
 * One thread at a time steps the runtime, but not always the same one. A thread pushes its event
 * into an inbox and calls core_run. If no other thread is stepping, it takes what has gathered,
 * steps the runtime through it, collects the effects and performs them. If another thread is
 * stepping, that one will see the event. So a call that came in on one of nng's threads is answered
 * on it, without waking another thread. The store and the timer belong to the loop. For a small
 * save or an earlier timer, the stepping thread borrows the loop if it can; otherwise it wakes it.
 */
#ifndef TROUPE_NODE_SHELL_CORE_CORE_H
#define TROUPE_NODE_SHELL_CORE_CORE_H

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#include "node/runtime/runtime.h"
#include "node/shell/core/figures.h"
#include "node/shell/core/slow_callbacks.h"
#include "node/shell/system/shared_loop.h"

/* Something heard of another node, until it is stepped. */
struct core_news {
    struct core_news *next;
    enum runtime_event_type type;           /* FRAME, CONTACT, EVIDENCE */
    char speaker[STORE_NAME_BYTES_MAX + 1]; /* of a frame; "" = unknown */
    uint32_t len;
    uint8_t bytes[]; /* a frame, or an address with its NUL */
};

enum {
    CORE_NEWS_MAX = 8192,          /* beyond that what is heard is dropped */
    CORE_CLOCK_EVERY = 32,         /* events between readings of the clock within one turn */
    CORE_TURN_REQUESTS_MAX = 1024, /* after which a turn ends, and its replies leave */
    CORE_RUN_MS_MAX = 20, /* a thread that has stepped that long leaves the rest to the loop's */
    CORE_LAG_MS = 1000,   /* a timer as late as that is worth a line in the log */
};

struct core {
    struct runtime *rt;
    struct store *store;
    void *data;
    /* Finished requests, linked by next; on any thread. The events that it pushes are seen to. */
    void (*on_replies)(void *data, struct runtime_request *finished);
    /* Requests for other nodes, linked by next; on any thread, but in the order of the turns: what
     * one entity sends another must not be overtaken. The events that it pushes are seen to. May be
     * NULL when the runtime has no gossip address. */
    void (*on_peers)(void *data, struct runtime_peer_request *requests);
    /* Frames for workers, linked by next, to be freed; on any thread, but in the order of the
     * turns. May be NULL when the runtime has no programs. */
    void (*on_workers)(void *data, struct worker_frame *frames);
    /* Frames of gossip to be sent, linked by next, to be freed; on the loop's thread. Likewise. */
    void (*on_frames)(void *data, struct runtime_frame *frames);
    /* A request is about to go to the store, and may get what only the shell knows; on the loop's
     * thread or its borrower. Returns false if it submits the request itself, or calls its `done`.
     * May be NULL. */
    bool (*on_submit)(void *data, struct store_request *request);
    /* The store has finished a request, before the runtime sees it; on the loop's thread or its
     * borrower. May be NULL. */
    void (*on_store)(void *data, struct store_request *request);
    /* The node serves now, or does not any more, see runtime_effects; on the loop's thread. May be
     * NULL. */
    void (*on_serves)(void *data, bool serves);
    /* An operator wants what SIGHUP does; on the loop's thread. May be NULL. */
    void (*on_reload)(void *data);
    /* Workers have changed the catalog of kinds; on the loop's thread. May be NULL. */
    void (*on_kinds)(void *data);
    /* The phase has changed; on the loop's thread. failure is valid until core_close. */
    void (*on_phase)(void *data, enum runtime_phase phase, int failure_code, const char *failure);

    struct figures *figures; /* where it notes how late the loop is; NULL: nowhere */

    atomic_bool busy;                           /* somebody steps */
    _Atomic(struct runtime_request *) requests; /* inboxes: stacks, newest first */
    _Atomic(struct store_request *) dones;
    _Atomic(struct core_news *) news;
    _Atomic(struct runtime_peer_request *) peers_done;
    _Atomic(struct worker_frame *) workers;
    atomic_uint news_n;
    atomic_ullong news_dropped;
    atomic_bool wake, stop, left_over;
    /* These two belong to the thread that steps. */
    struct slow_callbacks slow_callbacks; /* set its `box` before the first core_run */
    struct runtime_request *taken;        /* out of the inbox, oldest first */

    uv_loop_t *loop;
    struct shared_loop shared;
    uv_timer_t timer;
    uv_thread_t loop_thread;
    pthread_mutex_t lock; /* of what follows: from whoever steps to the loop's thread */
    struct store_request *to_store, **to_store_tail;
    struct runtime_frame *to_gossip, **to_gossip_tail;
    uint64_t wake_at_ns, timer_at_ns;
    enum runtime_phase phase, phase_told;
    bool serves, serves_told, redial, reload, kinds_changed;
    int failure_code;
    const char *failure;
    const struct catalog *catalog;
};

/* On the loop's thread. rt and store are the caller's until core_close. The callbacks are to be set
 * before the first core_run. Errors: TROUPE_ENOMEM. */
int core_init(struct core *core, uv_loop_t *loop, struct runtime *rt, struct store *store);
/* Any thread. What is pushed is not lost, and waits for the next core_run. */
void core_push_request(struct core *core, struct runtime_request *request);
void core_push_stop(struct core *core);
/* Copied; dropped, and counted, when too much waits already. speaker: as in runtime_event. */
void core_push_frame(struct core *core, struct troupe_bytes frame, const char *speaker);
/* type: RUNTIME_CONTACT or RUNTIME_EVIDENCE; RUNTIME_SECURITY or RUNTIME_RELOADED, and a text; or
 * RUNTIME_STOP_SOON, and "". */
void core_push_address(struct core *core, enum runtime_event_type type, const char *address);
/* Finished, linked by next. */
void core_push_peers(struct core *core, struct runtime_peer_request *finished);
/* Frames of workers, linked by next, in their order; the core frees them. One thread brings them.
 */
void core_push_workers(struct core *core, struct worker_frame *frames);
/* Any thread. All that has been pushed before has been stepped, or will be by another thread. */
void core_run(struct core *core);
/* Any thread. Runs a turn even if nothing has come: time may have brought something. */
void core_wake(struct core *core);
/* runtime_config.clock_ns of the runtime that the core is to get; core is the data, and may still
 * be uninitialised when the runtime is opened. */
uint64_t core_clock(void *core);
/* The runtime's figures, read between two turns. Any thread but one that is stepping. */
void core_stats(struct core *core, struct runtime_stats *stats);
/* On the loop's thread, when no store request is out and nobody pushes any more: closes the
 * handles. */
void core_close(struct core *core);

#endif
