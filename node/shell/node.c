/* See node.h. The node's life: STARTING, until the store has been reached or store-wait is over;
 * then serving, until node_stop.c ends it. */
#include "node/shell/node.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/shell/last_store.h"
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/lineage.h"
#include "node/shell/system/notify.h"
#include "node/shell/system/ready_file.h"
#include "node/shell/system/siblings.h"
#include "storage/url.h"

enum {
    STORE_WAIT_POLL_MS = 1000,
    REPORT_TICKS = 60,
    DESCRIPTORS_MIN = 32, /* of which a node takes about twenty before it serves anybody */
};

const char *node_version(void)
{
    return TROUPE_VERSION;
}

/* ---- phases ---- */

static enum node_exit exit_code(int failure_code)
{
    return failure_code == TROUPE_EBUSY        ? NODE_EXIT_NAME_TAKEN
           : failure_code == TROUPE_EVERSION   ? NODE_EXIT_STORE
           : failure_code == TROUPE_EINVAL     ? NODE_EXIT_USAGE
           : failure_code == TROUPE_EMALFORMED ? NODE_EXIT_KINDS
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
        node__remove_ready_file(n);
        return;
    }
    if (!n->ready)
        last_store_note(n->config);
    n->ready = true;
    security_look_at_kinds(&n->security);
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
        snprintf(n->failure, sizeof n->failure, "%s", failure);
        n->code = exit_code(failure_code);
        node__end(n);
        break;
    case RUNTIME_STOPPED:
        node__on_drained(n); /* one turn can pass through both phases */
        if (failure_code == TROUPE_EREJECTED)
            log_line(LOG_LEVEL_ERROR, "a kind escalated its crashes; the node is exiting", "why",
                     failure, NULL);
        else if (failure_code != 0)
            snprintf(n->failure, sizeof n->failure, "%s", failure);
        if (failure_code != 0)
            n->code = exit_code(failure_code);
        node__end(n);
        break;
    case RUNTIME_STOPPING:
        node__on_drained(n);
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
    node__begin_stop(n);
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

/* A pipe takes 64 KiB at a time, so the tick alone would need minutes for a full buffer. */
static void drain_log(uv_timer_t *timer)
{
    if (!log_drain())
        uv_timer_start(timer, drain_log, NODE_LOG_DRAIN_MS, 0);
}

static void look_at_store_room(struct node *n)
{
    struct store_room room = store_room(n->store);
    atomic_store(&n->figures.store_allowed, room.allowed);
    atomic_store(&n->figures.store_used, room.used);
    atomic_store(&n->figures.store_is_low, room.is_low);
    atomic_store(&n->figures.store_shares_lease, room.shares_lease);
    atomic_store(&n->figures.store_has_async_standbys_only, room.has_async_standbys_only);
}

static void on_tick(uv_timer_t *timer)
{
    struct node *n = timer->data;
    web_beat(n->web);
    if (!n->ready && !n->stopping && !n->ended)
        look_at_start(n);
    node__tick_linger(n);
    if (n->config->nodes > 1 && !n->stopping && !n->ended)
        look_at_drain(n);
    node__look_at_expiry(n);
    if (++n->ticks % REPORT_TICKS == 0) {
        cluster_report(&n->cluster);
        node__look_at_security(n, false);
    }
    node__look_at_tokens(n);
    look_at_store_room(n);
    log_flush(false);
    drain_log(&n->drain);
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
    n->figures.outside.reports_reloads = true;
    uv_signal_init(&n->loop, &n->sigterm);
    uv_signal_init(&n->loop, &n->sigint);
    uv_signal_init(&n->loop, &n->sighup);
    uv_timer_init(&n->loop, &n->watch);
    uv_timer_init(&n->loop, &n->tick);
    uv_timer_init(&n->loop, &n->drain);
    uv_timer_init(&n->loop, &n->hold);
    n->hold.data = n;
    n->sigterm.data = n->sigint.data = n->sighup.data = n->watch.data = n->tick.data = n;
    uv_signal_start(&n->sigterm, node__on_signal, SIGTERM);
    uv_signal_start(&n->sigint, node__on_signal, SIGINT);
    uv_signal_start(&n->sighup, node__on_hangup, SIGHUP);
    node_release_signals();
    uv_timer_start(&n->watch, on_store_wait, store_wait_ms(n->config), STORE_WAIT_POLL_MS);
    uv_timer_start(&n->tick, on_tick, NODE_TICK_MS, NODE_TICK_MS);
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
    node__remove_ready_file(n);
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
    rpc_close(n->peer_rpc, NODE_REPLIES_OUT_MS);
    rpc_close(n->rpc, NODE_REPLIES_OUT_MS); /* when it did not come as far as the loop */
    web_close(n->web, NODE_REPLIES_OUT_MS);
    worker_pool_close(n->workers, NODE_WORKERS_OUT_MS);
    security_close(&n->security);
    runtime_close(n->rt);
    zones_close(&n->zones);
    arena_close(&n->own_call.arena);
    worker_pool_free(n->workers);
    uv_loop_close(&n->loop);
    node__log_failure(n);
    log_flush(true);
    return code;
}
