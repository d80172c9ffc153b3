/* See core.h.
 *
 * Why no event is lost: an event is pushed before `busy` is tried. If the try fails, the holder has
 * not released yet; it releases, and then looks at the inboxes once more, and if there is something
 * tries again. All of these are sequentially consistent, so either the pusher finds `busy` free or
 * the holder finds the event. A holder that gives up early (CORE_RUN_MS_MAX) wakes the loop, which
 * runs core_run again. */
#include "node/shell/core/core.h"

#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "node/shell/core/core_impl.h"
#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/last_words.h"

#define NS_PER_MS UINT64_C(1000000)

enum { BRIEF_ROWS_MAX = 64, BRIEF_BYTES_MAX = 16 << 10 }; /* of a save that a borrower submits */

static bool has_work(struct core *core)
{
    return atomic_load(&core->requests) != NULL || atomic_load(&core->dones) != NULL ||
           atomic_load(&core->news) != NULL || atomic_load(&core->peers_done) != NULL ||
           atomic_load(&core->workers) != NULL || atomic_load(&core->left_over) ||
           atomic_load(&core->wake) || atomic_load(&core->stop);
}

/* ---- a turn: what has gathered, then the effects ---- */

struct events {
    struct runtime_time now;
    size_t n;
};

uint64_t core_clock(void *data)
{
    struct core *core = data;
    uint64_t now_ns = clock_now().mono_ns;
    slow_callbacks_on_clock(&core->slow_callbacks, now_ns);
    return now_ns;
}

static void step(struct core *core, struct events *events, const struct runtime_event *event)
{
    if (events->n++ % CORE_CLOCK_EVERY == 0) {
        events->now = clock_now();
        slow_callbacks_on_clock(&core->slow_callbacks, events->now.mono_ns);
    }
    runtime_step(core->rt, events->now, event);
}

static void step_dones(struct core *core, struct events *events)
{
    struct store_request *dones;
    TAKE(&core->dones, dones);
    while (dones != NULL) {
        struct store_request *request = dones;
        dones = request->next;
        step(core, events, &(struct runtime_event){.type = RUNTIME_STORE_DONE, .u.store = request});
    }
}

static void step_news(struct core *core, struct events *events)
{
    struct core_news *news;
    TAKE(&core->news, news);
    while (news != NULL) {
        struct core_news *n = news;
        struct runtime_event event = {.type = n->type};
        news = n->next;
        if (n->type == RUNTIME_FRAME) {
            event.u.frame = troupe_bytes(n->bytes, n->len);
            event.speaker = n->speaker[0] == '\0' ? NULL : n->speaker;
        } else {
            event.u.address = (const char *)n->bytes;
        }
        step(core, events, &event);
        free(n);
        atomic_fetch_sub(&core->news_n, 1);
    }
}

static void step_peers(struct core *core, struct events *events)
{
    struct runtime_peer_request *peers;
    TAKE(&core->peers_done, peers);
    while (peers != NULL) {
        struct runtime_peer_request *peer = peers;
        peers = peer->next;
        step(core, events, &(struct runtime_event){.type = RUNTIME_PEER_DONE, .u.peer = peer});
    }
}

static void step_workers(struct core *core, struct events *events)
{
    struct worker_frame *frames;
    TAKE(&core->workers, frames);
    while (frames != NULL) {
        struct worker_frame *frame = frames;
        frames = frame->next;
        step(core, events, &(struct runtime_event){.type = RUNTIME_WORKER, .u.worker = frame});
        free(frame);
    }
}

/* Requests up to the turn's limit; what is left over comes first in the next one. Those that the
 * turn has no time for are only noted by the runtime. */
static void step_requests(struct core *core, struct events *events)
{
    if (core->taken == NULL)
        TAKE(&core->requests, core->taken);
    for (size_t n = 0, prefetched_n = 0; core->taken != NULL && n < CORE_TURN_REQUESTS_MAX; n++) {
        struct runtime_request *request = core->taken;
        if (n == prefetched_n && request->next != NULL)
            prefetched_n += runtime_prefetch(core->rt, request);
        core->taken = request->next;
        step(core, events, &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = request});
    }
    atomic_store(&core->left_over, core->taken != NULL);
}

static void step_all(struct core *core)
{
    struct events events = {.now = clock_now()};
    slow_callbacks_begin(&core->slow_callbacks, events.now.mono_ns);
    step_dones(core, &events);
    if (atomic_load(&core->news) != NULL)
        step_news(core, &events);
    if (atomic_load(&core->peers_done) != NULL)
        step_peers(core, &events);
    if (atomic_load(&core->workers) != NULL)
        step_workers(core, &events);
    step_requests(core, &events);
    if (atomic_exchange(&core->wake, false))
        step(core, &events, &(struct runtime_event){.type = RUNTIME_WAKE});
    if (atomic_exchange(&core->stop, false))
        step(core, &events, &(struct runtime_event){.type = RUNTIME_STOP});
}

static void write_logs(const struct runtime_effects *fx)
{
    for (size_t i = 0; i < fx->logs_n; i++) {
        const struct runtime_log *l = &fx->logs[i];
        struct log_field fields[RUNTIME_LOG_FIELDS_MAX] = {{0}};
        for (size_t k = 0; k < RUNTIME_LOG_FIELDS_MAX; k++)
            fields[k] = (struct log_field){l->fields[k].key, l->fields[k].value};
        if (l->is_foreign)
            log_foreign((enum log_level)l->level, l->message, fields, RUNTIME_LOG_FIELDS_MAX);
        else
            log_fields((enum log_level)l->level, l->message, fields, RUNTIME_LOG_FIELDS_MAX);
    }
}

enum loop_work {
    LOOP_NOTHING,
    LOOP_BRIEF, /* a borrower may do it */
    LOOP_OWN,   /* for the loop's own thread */
};

static bool is_small_save(const struct store_request *r)
{
    bool saves = r->op == STORE_SAVE;
    if (r->next != NULL || !store_op_saves(r->op))
        return false;
    const struct store_row *rows = saves ? r->u.save.rows : r->u.transact.rows;
    size_t rows_n = saves ? r->u.save.rows_n : r->u.transact.rows_n, bytes = 0;
    if (rows_n > BRIEF_ROWS_MAX)
        return false;
    for (size_t i = 0; i < rows_n; i++)
        bytes += rows[i].state.len + rows[i].envelope.len + rows[i].plans.len;
    return bytes <= BRIEF_BYTES_MAX;
}

/* Classifies what a turn needs from the loop. Under the lock. */
static enum loop_work work_for_loop(const struct core *core, const struct runtime_effects *fx)
{
    if (fx->redial || fx->reload || fx->frames != NULL || fx->catalog != core->catalog ||
        fx->phase != core->phase_told || fx->serves != core->serves_told)
        return LOOP_OWN;
    if (fx->store != NULL)
        return core->to_store == NULL && is_small_save(fx->store) ? LOOP_BRIEF : LOOP_OWN;
    return fx->wake_at_ns < core->timer_at_ns ? LOOP_BRIEF : LOOP_NOTHING;
}

/* Queues the effects that need the loop. Returns what kind of work they are. */
static enum loop_work tell_loop(struct core *core, const struct runtime_effects *fx)
{
    pthread_mutex_lock(&core->lock);
    enum loop_work work = work_for_loop(core, fx);
    if (fx->store != NULL) {
        *core->to_store_tail = fx->store;
        while (*core->to_store_tail != NULL)
            core->to_store_tail = &(*core->to_store_tail)->next;
    }
    if (fx->frames != NULL) {
        *core->to_gossip_tail = fx->frames;
        while (*core->to_gossip_tail != NULL)
            core->to_gossip_tail = &(*core->to_gossip_tail)->next;
    }
    core->redial |= fx->redial;
    core->kinds_changed |= fx->catalog != core->catalog;
    core->catalog = fx->catalog;
    core->reload |= fx->reload;
    core->wake_at_ns = fx->wake_at_ns;
    core->phase = fx->phase;
    core->serves = fx->serves;
    core->failure_code = fx->failure_code;
    core->failure = fx->failure;
    pthread_mutex_unlock(&core->lock);
    return work;
}

static void serve_timer_and_store(struct core *core);
static void serve_loop(struct core *core);

static void use_loop(struct core *core, enum loop_work work)
{
    uv_thread_t self = uv_thread_self();
    if (uv_thread_equal(&self, &core->loop_thread)) {
        serve_loop(core);
    } else if (work == LOOP_BRIEF && shared_loop_borrow(&core->shared)) {
        serve_timer_and_store(core);
        shared_loop_return(&core->shared);
    } else {
        shared_loop_wake(&core->shared);
    }
}

void core_run(struct core *core)
{
    uint64_t end_ns = 0;
    last_words_prepare_thread();
    while (has_work(core)) {
        if (atomic_exchange(&core->busy, true))
            return;
        struct runtime_effects fx;
        step_all(core);
        struct runtime_time now = clock_now();
        slow_callbacks_on_clock(&core->slow_callbacks, now.mono_ns);
        runtime_collect(core->rt, now, &fx);
        write_logs(&fx);
        enum loop_work work = tell_loop(core, &fx);
        if (fx.peers != NULL) /* while nobody steps: a later turn's may not overtake them */
            core->on_peers(core->data, fx.peers);
        if (fx.workers != NULL) /* nor may those of one worker */
            core->on_workers(core->data, fx.workers);
        atomic_store(&core->busy, false);

        if (fx.replies != NULL)
            core->on_replies(core->data, fx.replies);
        if (work != LOOP_NOTHING)
            use_loop(core, work);
        if (end_ns == 0)
            end_ns = now.mono_ns + CORE_RUN_MS_MAX * NS_PER_MS;
        if (now.mono_ns > end_ns) {
            shared_loop_wake(&core->shared);
            return;
        }
    }
}

void core_wake(struct core *core)
{
    atomic_store(&core->wake, true);
    core_run(core);
}

/* ---- the loop's thread, or its borrower ---- */

static void on_store_done(struct store_request *request)
{
    struct core *core = request->driver;
    if (core->on_store != NULL)
        core->on_store(core->data, request);
    PUSH(&core->dones, request);
    core_run(core);
}

/* Late timers endanger the lease: whoever runs the machine should know. */
static void check_lag(const struct core *core, uint64_t timer_at_ns)
{
    uint64_t now_ns = clock_now().mono_ns;
    uint64_t late_ns = now_ns > timer_at_ns ? now_ns - timer_at_ns : 0;
    uint64_t late_ms = late_ns / NS_PER_MS;
    if (core->figures != NULL)
        figures_note_lag(core->figures, late_ns / 1000);
    if (late_ms < CORE_LAG_MS)
        return;
    char text[24], callback[BLACK_BOX_TEXT_BYTES];
    snprintf(text, sizeof text, "%" PRIu64, late_ms);
    slow_callbacks_blame(&core->slow_callbacks, now_ns, late_ms, callback);
    log_line(LOG_LEVEL_WARN,
             callback[0] != '\0'
                 ? "the event loop is lagging: a callback blocked it"
                 : "the event loop is lagging: is the machine overloaded, or was it suspended?",
             "late_ms", text, "callback", callback, NULL);
}

static void on_timer(uv_timer_t *timer)
{
    struct core *core = timer->data;
    pthread_mutex_lock(&core->lock);
    uint64_t timer_at_ns = core->timer_at_ns;
    core->timer_at_ns = core->wake_at_ns = UINT64_MAX; /* the turn that follows tells the next */
    pthread_mutex_unlock(&core->lock);
    check_lag(core, timer_at_ns);
    atomic_store(&core->wake, true);
    core_run(core);
    serve_loop(core); /* the turn may have been another thread's */
}

/* At once, but not by a timer: libuv runs timers that are due until there are none, and one that is
 * due again each time would keep it from everything else. */
static void wake_now(struct core *core)
{
    uv_timer_stop(&core->timer);
    pthread_mutex_lock(&core->lock);
    core->timer_at_ns = core->wake_at_ns = UINT64_MAX; /* the turn that follows tells the next */
    pthread_mutex_unlock(&core->lock);
    atomic_store(&core->wake, true);
    shared_loop_wake(&core->shared);
}

static void set_timer(struct core *core, uint64_t at_ns)
{
    if (at_ns == UINT64_MAX) {
        uv_timer_stop(&core->timer);
        return;
    }
    uint64_t now_ns = clock_now().mono_ns;
    if (at_ns <= now_ns) {
        wake_now(core);
        return;
    }
    uint64_t ms = (at_ns - now_ns + NS_PER_MS - 1) / NS_PER_MS;
    uv_update_time(core->loop);
    uv_timer_start(&core->timer, on_timer, ms, 0);
}

static void serve_timer_and_store(struct core *core)
{
    pthread_mutex_lock(&core->lock);
    struct store_request *requests = core->to_store;
    core->to_store = NULL;
    core->to_store_tail = &core->to_store;
    bool redial = core->redial;
    core->redial = false;
    uint64_t wake_at_ns = core->wake_at_ns;
    bool set = wake_at_ns != core->timer_at_ns;
    core->timer_at_ns = wake_at_ns;
    pthread_mutex_unlock(&core->lock);
    if (set)
        set_timer(core, wake_at_ns);
    if (redial)
        store_redial(core->store);
    while (requests != NULL) {
        struct store_request *next = requests->next;
        requests->driver = core;
        requests->done = on_store_done;
        if (core->on_submit == NULL || core->on_submit(core->data, requests))
            store_submit(core->store, requests);
        requests = next;
    }
}

static void serve_loop(struct core *core)
{
    pthread_mutex_lock(&core->lock);
    struct runtime_frame *frames = core->to_gossip;
    core->to_gossip = NULL;
    core->to_gossip_tail = &core->to_gossip;
    bool kinds_changed = core->kinds_changed;
    core->kinds_changed = false;
    bool reload = core->reload;
    core->reload = false;
    bool told = core->phase != core->phase_told;
    core->phase_told = core->phase;
    bool serves = core->serves, turned = serves != core->serves_told;
    core->serves_told = serves;
    enum runtime_phase phase = core->phase;
    int failure_code = core->failure_code;
    const char *failure = core->failure;
    pthread_mutex_unlock(&core->lock);
    serve_timer_and_store(core);
    if (frames != NULL)
        core->on_frames(core->data, frames);
    if (told)
        core->on_phase(core->data, phase, failure_code, failure);
    if (kinds_changed && core->on_kinds != NULL)
        core->on_kinds(core->data);
    if (turned && core->on_serves != NULL)
        core->on_serves(core->data, serves);
    if (reload && core->on_reload != NULL)
        core->on_reload(core->data);
}

static void on_wake(void *core)
{
    serve_loop(core);
    core_run(core);
}

int core_init(struct core *core, uv_loop_t *loop, struct runtime *rt, struct store *store)
{
    *core = (struct core){
        .rt = rt,
        .store = store,
        .loop = loop,
        .loop_thread = uv_thread_self(),
        .wake_at_ns = UINT64_MAX,
        .timer_at_ns = UINT64_MAX,
        .phase = RUNTIME_STARTING,
        .phase_told = RUNTIME_STARTING,
        .wake = true, /* the first turn: registering */
    };
    core->to_store_tail = &core->to_store;
    core->to_gossip_tail = &core->to_gossip;
    const struct shared_loop_callbacks callbacks = {.on_wake = on_wake, .data = core};
    if (shared_loop_init(&core->shared, loop, callbacks) != 0)
        return TROUPE_ENOMEM;
    uv_timer_init(loop, &core->timer);
    pthread_mutex_init(&core->lock, NULL);
    core->timer.data = core;
    return 0;
}

void core_stats(struct core *core, struct runtime_stats *stats)
{
    while (atomic_exchange(&core->busy, true))
        sched_yield();
    runtime_stats(core->rt, clock_now(), stats);
    atomic_store(&core->busy, false);
    core_run(core); /* whoever came by meanwhile has left it to us */
}

static void drop_leftovers(struct core *core)
{
    struct core_news *news;
    TAKE(&core->news, news);
    while (news != NULL) {
        struct core_news *next = news->next;
        free(news);
        news = next;
    }
    struct worker_frame *frames;
    TAKE(&core->workers, frames);
    while (frames != NULL) {
        struct worker_frame *next = frames->next;
        free(frames);
        frames = next;
    }
    while (core->to_gossip != NULL) {
        struct runtime_frame *next = core->to_gossip->next;
        free(core->to_gossip);
        core->to_gossip = next;
    }
    core->to_gossip_tail = &core->to_gossip;
}

void core_close(struct core *core)
{
    drop_leftovers(core);
    shared_loop_close(&core->shared);
    uv_close((uv_handle_t *)&core->timer, NULL);
}
