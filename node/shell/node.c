/* See node.h. The node's life: STARTING, until the store has been reached or store-wait is over;
 * serving; after SIGTERM for a while without being ready, as load balancers learn of that late;
 * draining, until partitions have moved and tasks have ended;
 * stopping, until the runtime has persisted everything and left or stop-timeout is over; then the
 * last replies go out, the listener closes, the store closes. */
#include "node/shell/node.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/shell/guardian/crash_recovery.h"
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/last_words.h"
#include "node/shell/system/lineage.h"
#include "node/shell/system/notify.h"
#include "node/shell/system/ready_file.h"
#include "node/shell/system/siblings.h"
#include "storage/url.h"

enum {
    REPLIES_OUT_MS = 2000, /* at the end: for replies to leave, and for connections to close */
    WORKERS_OUT_MS = 3000, /* at the end: for workers to end by themselves */
    STORE_CLOSE_MS = 10000,
    EXIT_MS = 300, /* the end of stop-budget, for the process and its guardian to exit */
    POLL_MS = 5,
    STORE_WAIT_POLL_MS = 1000,
    TICK_MS = 1000,
    SAME_SIGNAL_MS = 1000, /* the guardian may pass on a signal that was sent to both */
    REPORT_TICKS = 60,
    DESCRIPTORS_MIN = 32, /* of which a node takes about twenty before it serves anybody */
};

const char *node_version(void)
{
    return TROUPE_VERSION;
}

static void remove_ready_file(const struct node *n)
{
    if (n->ready)
        ready_file_remove(n->config->ready_file);
}

/* ---- the end ---- */

/* Not the orderly end, but there is nothing more to lose by it. */
static void leave(struct node *n, enum log_level level, const char *why)
{
    log_line(level, why, NULL);
    log_flush(true);
    remove_ready_file(n);
    last_words_leave(n->guardian_link.box, (int)n->code);
    _exit(n->code);
}

static void on_store_closed(void *data)
{
    struct node *n = data;
    core_close(&n->core);
    uv_close((uv_handle_t *)&n->sigterm, NULL);
    uv_close((uv_handle_t *)&n->sigint, NULL);
    uv_close((uv_handle_t *)&n->sighup, NULL);
    signal(SIGHUP, SIG_IGN);
    signal(SIGTERM, SIG_IGN); /* one more of them does not spoil the end */
    signal(SIGINT, SIG_IGN);
    uv_close((uv_handle_t *)&n->watch, NULL);
    uv_close((uv_handle_t *)&n->tick, NULL);
    uv_close((uv_handle_t *)&n->hold, NULL);
    if (n->cluster.looks_up) /* the loop, and libuv at the exit, would wait for the resolver */
        leave(n, LOG_LEVEL_INFO, "exiting without waiting for a pending DNS lookup");
}

static void on_cluster_closed(void *data)
{
    struct node *n = data;
    store_close(n->store, on_store_closed, n);
}

static void on_store_late(uv_timer_t *timer)
{
    leave(timer->data, LOG_LEVEL_WARN, "the store did not close in time; exiting anyway");
}

/* Returns how long a step of closing may take: `ms`, or the rest of stop-budget. */
static uint32_t closing_ms(const struct node *n, uint32_t ms)
{
    uint64_t now_ns = clock_now().mono_ns + (uint64_t)EXIT_MS * NS_PER_MS;
    if (n->budget_ends_ns == 0 || now_ns + ms * NS_PER_MS <= n->budget_ends_ns)
        return ms;
    return now_ns < n->budget_ends_ns ? (uint32_t)((n->budget_ends_ns - now_ns) / NS_PER_MS) : 0;
}

static void close_all(struct node *n)
{
    if (n->closing)
        return;
    n->closing = true;
    if (!rpc_close(n->rpc, closing_ms(n, REPLIES_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "client connections did not close in time; exiting anyway");
    n->rpc = NULL;
    n->cluster.peer_rpc = NULL;
    if (!rpc_close(n->peer_rpc, closing_ms(n, REPLIES_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "peer connections did not close in time; exiting anyway");
    n->peer_rpc = NULL;
    if (!web_close(n->web, closing_ms(n, REPLIES_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "HTTP connections did not close in time; exiting anyway");
    n->web = NULL;
    if (!worker_pool_close(n->workers, closing_ms(n, WORKERS_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "workers did not stop in time; exiting anyway");
    uv_timer_start(&n->watch, on_store_late, closing_ms(n, STORE_CLOSE_MS), 0);
    cluster_close(&n->cluster, on_cluster_closed, n);
}

/* The runtime is done; the replies that it let go of may still be on their way. */
static void on_last_replies(uv_timer_t *timer)
{
    struct node *n = timer->data;
    bool late = clock_now().mono_ns - n->ended_ns > closing_ms(n, REPLIES_OUT_MS) * NS_PER_MS;
    bool quiet = rpc_is_quiet(n->rpc) && (n->peer_rpc == NULL || rpc_is_quiet(n->peer_rpc)) &&
                 web_is_quiet(n->web);
    if (quiet || late)
        close_all(n);
}

static void end(struct node *n)
{
    n->ended = true;
    n->ended_ns = clock_now().mono_ns;
    worker_pool_leave(n->workers);
    uv_timer_start(&n->watch, on_last_replies, 0, POLL_MS);
}

static void on_stop_timeout(uv_timer_t *timer);

/* Gives the stop at least `ms` from now, here and in the guardian. */
static void extend_stop(struct node *n, uint64_t ms)
{
    if (n->ended || uv_timer_get_due_in(&n->watch) >= ms)
        return;
    if (n->guardian_link.recovery != NULL)
        atomic_store(&n->guardian_link.recovery->stop_delayed_ns,
                     clock_now().mono_ns + ms * NS_PER_MS);
    uv_timer_start(&n->watch, on_stop_timeout, ms, 0);
}

/* Returns the time for saving that remains after the longest drain. Tasks must not use it up. */
static uint64_t saving_ms(const struct node *n)
{
    return n->config->stop_timeout_ms - n->config->drain_timeout_ms;
}

/* Changes that are not persisted by now are left to the trail, or lost; or only the store does not
 * let us leave, and that is no fault: it costs the others the rest of the lease. */
static void on_stop_timeout(uv_timer_t *timer)
{
    struct node *n = timer->data;
    struct runtime_stats s;
    char dirty[24];
    core_stats(&n->core, &s); /* first: a stuck runtime must get no extension */
    if (!n->drained) {        /* the runtime waits for tasks, at most for task-grace */
        extend_stop(n, saving_ms(n));
        return;
    }
    if (s.copies.held_orphaned > 0 && s.lease_age_ms < n->config->lease_ttl_ms) {
        /* A backup may have the only copies, and claims wait for it while it has a lease. */
        extend_stop(n, TICK_MS);
        return;
    }
    if (s.entities_dirty == 0 && s.saves_in_flight == 0) {
        log_line(LOG_LEVEL_WARN,
                 "everything is persisted, but the lease could not be released; it will expire",
                 "store", n->store_masked, NULL);
        leave(n, LOG_LEVEL_WARN, "stop-timeout exceeded; exiting");
    }
    snprintf(dirty, sizeof dirty, "%" PRIu64, s.entities_dirty);
    log_line(LOG_LEVEL_ERROR, "not everything could be persisted",
             s.trail.bytes_max > 0 ? "entities_left_to_the_trail" : "entities_lost", dirty, "store",
             n->store_masked, NULL);
    if (n->code == NODE_EXIT_OK)
        n->code = NODE_EXIT_FAULT;
    leave(n, LOG_LEVEL_ERROR, "stop-timeout exceeded; exiting");
}

static void watch_stop(struct node *n)
{
    n->stopping = true;
    n->stop_began_ns = clock_now().mono_ns;
    uv_timer_start(&n->watch, on_stop_timeout, n->config->stop_timeout_ms, 0);
}

static void on_drained(struct node *n)
{
    if (!n->stopping) /* a kind has escalated its crashes */
        watch_stop(n);
    n->drained = true;
    web_leave(n->web, (uint32_t)n->config->drain_timeout_ms);
    extend_stop(n, saving_ms(n));
}

static void begin_stop(struct node *n)
{
    struct runtime_stats s;
    core_stats(&n->core, &s);
    if (n->ended)
        return;
    if (n->stopping) {
        log_line(LOG_LEVEL_INFO,
                 n->drained ? "still stopping; waiting for the store, up to stop-timeout"
                            : "still stopping; waiting for partitions to move and tasks to end",
                 NULL);
        return;
    }
    watch_stop(n);
    if (s.others_active > 0) /* a lone node keeps its watchers while its tasks run */
        web_leave(n->web, (uint32_t)n->config->drain_timeout_ms);
    core_push_stop(&n->core);
    core_run(&n->core);
}

static void on_tick(uv_timer_t *timer);

/* Returns whether a load balancer may still send connections here that another node could take. */
static bool is_balanced(struct node *n)
{
    struct runtime_stats s;
    if (!web_is_balanced(n->web))
        return false;
    core_stats(&n->core, &s);
    return s.members_live > 1 && s.members_live > n->config->nodes; /* siblings stop too */
}

/* Turns readiness off, and lets on_tick begin the stop. Returns whether it does. */
static bool linger(struct node *n)
{
    if (n->stopping || n->ended)
        return false;
    if (n->linger_ticks > 0) /* the guardian may pass on a signal that was sent to both */
        return true;
    if (!n->ready || n->config->stop_linger_ms == 0 || !is_balanced(n))
        return false;
    n->linger_ticks = (n->config->stop_linger_ms + TICK_MS - 1) / TICK_MS;
    web_serves(n->web, false);
    log_line(LOG_LEVEL_INFO, "no longer ready; still serving until load balancers notice", NULL);
    uv_timer_start(&n->tick, on_tick, TICK_MS, TICK_MS);
    core_push_address(&n->core, RUNTIME_STOP_SOON, "");
    core_run(&n->core);
    return true;
}

static void on_signal(uv_signal_t *handle, int signum)
{
    struct node *n = handle->data;
    log_line(LOG_LEVEL_INFO, "signal", "name", signum == SIGTERM ? "SIGTERM" : "SIGINT", NULL);
    if (n->budget_ends_ns == 0 && n->config->stop_budget_ms != 0)
        n->budget_ends_ns = clock_now().mono_ns + n->config->stop_budget_ms * NS_PER_MS;
    if (signum == SIGINT && n->stopping && !n->ended &&
        clock_now().mono_ns - n->stop_began_ns >= SAME_SIGNAL_MS * NS_PER_MS)
        worker_pool_abort_tasks(n->workers);
    if (signum != SIGTERM || !linger(n))
        begin_stop(n);
}

/* ---- phases ---- */

static enum node_exit exit_code(int failure_code)
{
    return failure_code == TROUPE_EBUSY      ? NODE_EXIT_NAME_TAKEN
           : failure_code == TROUPE_EVERSION ? NODE_EXIT_STORE
           : failure_code == TROUPE_EINVAL   ? NODE_EXIT_USAGE
                                             : NODE_EXIT_FAULT;
}

static void on_serving(struct node *n)
{
    if (!n->stopping && !n->ended)
        uv_timer_stop(&n->watch);
}

void node__write_ready_file(const struct config *config, const char *address)
{
    if (!ready_file_write(config->ready_file, address))
        log_line(LOG_LEVEL_ERROR, "cannot write the ready file", "file", config->ready_file, NULL);
}

void node__notify_ready(void)
{
    int rc = notify_send("READY=1");
    if (rc != 0)
        log_line(LOG_LEVEL_WARN, "cannot notify systemd that the node is ready", "why",
                 strerror(rc), NULL);
}

static void on_serves(void *data, bool serves)
{
    struct node *n = data;
    if (n->stopping || n->ended || n->linger_ticks > 0)
        return;
    web_serves(n->web, serves);
    if (!serves) {
        remove_ready_file(n);
        return;
    }
    n->ready = true;
    log_line(LOG_LEVEL_INFO, "ready", "address", n->bound, "advertised", n->advertised, "name",
             n->config->name, n->web_bound[0] == '\0' ? NULL : "http", n->web_bound, NULL);
    node__write_ready_file(n->config, n->bound);
    if (n->config->nodes > 1)
        siblings_note_ready(siblings_link(), n->bound);
    else
        node__notify_ready();
}

static void on_phase(void *data, enum runtime_phase phase, int failure_code, const char *failure)
{
    struct node *n = data;
    switch (phase) {
    case RUNTIME_SERVING:
        on_serving(n);
        break;
    case RUNTIME_FAILED:
        log_line(LOG_LEVEL_ERROR, "fatal error; the node is exiting", "why", failure, NULL);
        n->code = exit_code(failure_code);
        end(n);
        break;
    case RUNTIME_STOPPED:
        on_drained(n); /* one turn can pass through both phases */
        if (failure_code == TROUPE_EREJECTED)
            log_line(LOG_LEVEL_ERROR, "a kind escalated its crashes; the node is exiting", "why",
                     failure, NULL);
        else if (failure_code != 0)
            log_line(LOG_LEVEL_ERROR, "fatal error; the node is exiting", "why", failure, NULL);
        if (failure_code != 0)
            n->code = exit_code(failure_code);
        end(n);
        break;
    case RUNTIME_STOPPING:
        on_drained(n);
        break;
    case RUNTIME_STARTING:
    case RUNTIME_SUSPENDED:
        break;
    }
}

static void on_store_wait(uv_timer_t *timer)
{
    struct node *n = timer->data;
    struct runtime_stats s;
    core_stats(&n->core, &s);
    if (s.phase != RUNTIME_STARTING || s.store_ok)
        return;
    log_line(LOG_LEVEL_ERROR,
             "the store was unreachable or rejected requests until store-wait expired; check that "
             "it is running and that --store is correct",
             "store", n->store_masked, NULL);
    n->code = NODE_EXIT_STORE;
    begin_stop(n);
}

/* Those of the web port go there, and keep their order, as the others do. */
static void on_replies(void *data, struct runtime_request *finished)
{
    struct node *n = data;
    struct runtime_request *rpc = NULL, *web = NULL, **rpc_tail = &rpc, **web_tail = &web;
    for (struct runtime_request *r = finished, *next; r != NULL; r = next) {
        next = r->next;
        if (r == &n->own_call.request) {
            atomic_store(&n->own_call.out, false);
            continue;
        }
        struct runtime_request ***tail = r->from_web ? &web_tail : &rpc_tail;
        **tail = r;
        *tail = &r->next;
    }
    *rpc_tail = *web_tail = NULL;
    if (web != NULL)
        web_replies(n->web, web);
    if (rpc != NULL)
        rpc_replies(n->rpc, rpc);
}

/* The wait for an earlier run of the node's name may take outage-grace, and begins anew with each
 * start. So a startup probe must not end it. */
static void look_at_start(struct node *n)
{
    struct runtime_stats s;
    core_stats(&n->core, &s);
    if (s.waits_for_name)
        web_has_started(n->web);
}

static void look_at_drain(struct node *n)
{
    struct runtime_stats s;
    core_stats(&n->core, &s);
    web_note_drained(n->web, s.drain_asked);
}

static void on_tick(uv_timer_t *timer)
{
    struct node *n = timer->data;
    web_beat(n->web);
    if (!n->ready && !n->stopping && !n->ended)
        look_at_start(n);
    if (n->linger_ticks > 0 && !n->stopping && (--n->linger_ticks == 0 || !is_balanced(n)))
        begin_stop(n);
    if (n->config->nodes > 1 && !n->stopping && !n->ended)
        look_at_drain(n);
    node__look_at_expiry(n);
    if (++n->ticks % REPORT_TICKS == 0) {
        cluster_report(&n->cluster);
        node__look_at_security(n, false);
    }
    node__look_at_tokens(n);
    log_flush(false);
}

static void on_frames(void *data, struct runtime_frame *frames)
{
    cluster_frames(&((struct node *)data)->cluster, frames);
}

static void on_peers(void *data, struct runtime_peer_request *requests)
{
    cluster_peers(&((struct node *)data)->cluster, requests);
}

/* ---- all of it ---- */

/* A restarted node stays for a whole outage, because the other nodes serve on its promises. */
static uint64_t store_wait_ms(const struct config *c)
{
    const struct lineage *lineage = lineage_get();
    bool promises = lineage != NULL && lineage->cluster_uid[0] != '\0' && !config_is_alone(c);
    return promises && c->outage_grace_ms > c->store_wait_ms ? c->outage_grace_ms
                                                             : c->store_wait_ms;
}

static void arm(struct node *n)
{
    n->core.data = n;
    n->core.on_phase = on_phase;
    n->core.on_serves = on_serves;
    n->core.figures = &n->figures;
    n->core.slow_callbacks.box = n->guardian_link.box;
    n->core.on_submit = node__store_asked;
    n->core.on_store = node__store_answered;
    n->core.on_replies = on_replies;
    n->core.on_frames = on_frames;
    n->core.on_peers = on_peers;
    n->core.on_workers = node__to_workers;
    n->core.catalog = &n->first_catalog;
    n->core.on_kinds = node__kinds_changed;
    n->core.on_reload = node__reload;
    uv_signal_init(&n->loop, &n->sigterm);
    uv_signal_init(&n->loop, &n->sigint);
    uv_signal_init(&n->loop, &n->sighup);
    uv_timer_init(&n->loop, &n->watch);
    uv_timer_init(&n->loop, &n->tick);
    uv_timer_init(&n->loop, &n->hold);
    n->hold.data = n;
    n->sigterm.data = n->sigint.data = n->sighup.data = n->watch.data = n->tick.data = n;
    uv_signal_start(&n->sigterm, on_signal, SIGTERM);
    uv_signal_start(&n->sigint, on_signal, SIGINT);
    uv_signal_start(&n->sighup, node__on_hangup, SIGHUP);
    node_release_signals();
    uv_timer_start(&n->watch, on_store_wait, store_wait_ms(n->config), STORE_WAIT_POLL_MS);
    uv_timer_start(&n->tick, on_tick, TICK_MS, TICK_MS);
}

/* libuv and nng end the process when they get none for what they need inside. */
static bool has_descriptors(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_max >= DESCRIPTORS_MIN;
}

/* The system has too little of something. */
static enum node_exit cannot_start(const char *why)
{
    log_line(
        LOG_LEVEL_ERROR,
        "cannot start; check the limits on open files (ulimit -n, systemd LimitNOFILE=) and memory",
        "why", why, NULL);
    return NODE_EXIT_FAULT;
}

static enum node_exit run(struct node *n)
{
    char errmsg[CLUSTER_ERRMSG_BYTES];
    enum node_exit code = node__open(n);
    if ((code == NODE_EXIT_ADDRESS || code == NODE_EXIT_WORKERS) && node__is_told_to_stop())
        return NODE_EXIT_OK; /* while it waited for an address in use, or for workers */
    if (code != NODE_EXIT_OK)
        return code;
    if (core_init(&n->core, &n->loop, n->rt, n->store) != 0)
        return cannot_start("out of memory or file descriptors");
    arm(n);
    if (n->cluster.gossip != NULL &&
        cluster_start(&n->cluster, &n->loop, &n->core, n->config->join, errmsg) != 0) {
        log_line(LOG_LEVEL_ERROR, "cannot join other nodes; check --join", "why", errmsg, NULL);
        return NODE_EXIT_FAULT;
    }
    rpc_start(n->rpc, &n->core);
    if (n->peer_rpc != NULL)
        rpc_start(n->peer_rpc, &n->core);
    if (!web_start(n->web, &n->core))
        return cannot_start("cannot create the HTTP thread");
    node__start_workers(n);
    node__look_at_security(n, false);
    core_run(&n->core);
    uv_run(&n->loop, UV_RUN_DEFAULT);
    remove_ready_file(n);
    return n->code;
}

enum node_exit node_run(const struct config *config, const struct guardian_link *guardian_link)
{
    static struct node node; /* large, and there is one per process */
    struct node *n = &node;
    char pid[24];
    n->config = config;
    n->guardian_link = *guardian_link;
    arena_init(&n->own_call.arena, 0, 0);
    store_url_show(config->store, n->store_masked, sizeof n->store_masked);
    snprintf(pid, sizeof pid, "%ld", (long)getpid());
    log_line(LOG_LEVEL_INFO, "starting", "version", node_version(), "revision",
             config->revision == NULL ? "" : config->revision, "name", config->name, "cluster",
             config->cluster, "store", n->store_masked, "pid", pid, NULL);
    ready_file_remove(config->ready_file); /* whatever an earlier run has left */
    if (!has_descriptors())
        return cannot_start("too few file descriptors");
    int rc = uv_loop_init(&n->loop);
    if (rc != 0)
        return cannot_start(uv_strerror(rc));
    enum node_exit code = run(n);
    rpc_close(n->peer_rpc, REPLIES_OUT_MS);
    rpc_close(n->rpc, REPLIES_OUT_MS); /* when it did not come as far as the loop */
    web_close(n->web, REPLIES_OUT_MS);
    worker_pool_close(n->workers, WORKERS_OUT_MS);
    security_close(&n->security);
    runtime_close(n->rt);
    zones_close(&n->zones);
    arena_close(&n->own_call.arena);
    worker_pool_free(n->workers);
    uv_loop_close(&n->loop);
    log_flush(true);
    return code;
}
