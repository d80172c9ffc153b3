/* The end of a node. After SIGTERM it serves for a while without being ready, as load balancers
 * learn of that late. It drains, until partitions have moved and tasks have ended. It stops, until
 * the runtime has persisted everything and left, or stop-timeout is over. Then the last replies go
 * out, the listeners close, and the store closes. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "node/shell/guardian/crash_recovery.h"
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/last_words.h"
#include "node/shell/system/ready_file.h"

enum {
    STORE_CLOSE_MS = 10000,
    EXIT_MS = 300, /* the end of stop-budget, for the process and its guardian to exit */
    POLL_MS = 5,
    SAME_SIGNAL_MS = 1000, /* the guardian may pass on a signal that was sent to both */
};

void node__remove_ready_file(const struct node *n)
{
    if (n->ready)
        ready_file_remove(n->config->ready_file);
}

/* Logs the cause of the exit last, where an operator looks first. */
void node__log_failure(const struct node *n)
{
    if (n->failure[0] != '\0')
        log_line(LOG_LEVEL_ERROR, "fatal error; the node is exiting", "why", n->failure, NULL);
}

/* Exits at once, when waiting can save nothing more. */
static void leave(struct node *n, enum log_level level, const char *why)
{
    log_line(level, why, NULL);
    node__log_failure(n);
    log_flush(true);
    node__remove_ready_file(n);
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
    uv_close((uv_handle_t *)&n->drain, NULL);
    uv_close((uv_handle_t *)&n->hold, NULL);
    if (n->cluster.looks_up) /* the loop, and libuv at the exit, would wait for the resolver */
        leave(n, LOG_LEVEL_INFO, "exiting without waiting for a pending DNS lookup");
}

static void on_cluster_closed(void *data)
{
    struct node *n = data;
    store_close(n->store, on_store_closed, n);
}

/* Returns how long a step of closing may take: `ms`, or the rest of stop-budget. */
static uint32_t closing_ms(const struct node *n, uint32_t ms)
{
    uint64_t now_ns = clock_now().mono_ns + (uint64_t)EXIT_MS * NS_PER_MS;
    if (n->budget_ends_ns == 0 || now_ns + ms * NS_PER_MS <= n->budget_ends_ns)
        return ms;
    return now_ns < n->budget_ends_ns ? (uint32_t)((n->budget_ends_ns - now_ns) / NS_PER_MS) : 0;
}

static void on_store_late(uv_timer_t *timer)
{
    struct node *n = timer->data;
    if (closing_ms(n, STORE_CLOSE_MS) < POLL_MS) /* an earlier step may have taken the time */
        leave(n, LOG_LEVEL_WARN, "stop-budget is used up; exiting before the store has closed");
    leave(n, LOG_LEVEL_WARN, "the store did not close in time; exiting anyway");
}

static void close_all(struct node *n)
{
    if (n->closing)
        return;
    n->closing = true;
    if (!rpc_close(n->rpc, closing_ms(n, NODE_REPLIES_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "client connections did not close in time; exiting anyway");
    n->rpc = NULL;
    n->cluster.peer_rpc = NULL;
    if (!rpc_close(n->peer_rpc, closing_ms(n, NODE_REPLIES_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "peer connections did not close in time; exiting anyway");
    n->peer_rpc = NULL;
    if (!web_close(n->web, closing_ms(n, NODE_REPLIES_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "HTTP connections did not close in time; exiting anyway");
    n->web = NULL;
    if (!worker_pool_close(n->workers, closing_ms(n, NODE_WORKERS_OUT_MS)))
        leave(n, LOG_LEVEL_WARN, "workers did not stop in time; exiting anyway");
    uv_timer_start(&n->watch, on_store_late, closing_ms(n, STORE_CLOSE_MS), 0);
    cluster_close(&n->cluster, on_cluster_closed, n);
}

/* The runtime is done; the replies that it let go of may still be on their way. */
static void on_last_replies(uv_timer_t *timer)
{
    struct node *n = timer->data;
    bool late = clock_now().mono_ns - n->ended_ns > closing_ms(n, NODE_REPLIES_OUT_MS) * NS_PER_MS;
    bool quiet = rpc_is_quiet(n->rpc) && (n->peer_rpc == NULL || rpc_is_quiet(n->peer_rpc)) &&
                 web_is_quiet(n->web);
    if (quiet || late)
        close_all(n);
}

void node__end(struct node *n)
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

/* Changes that are not persisted by now are left to the trail, or lost. If only the lease could not
 * be released, the exit code stays 0, and the other nodes wait until the lease expires. */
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

void node__on_drained(struct node *n)
{
    if (!n->stopping) /* a kind has escalated its crashes */
        watch_stop(n);
    n->drained = true;
    web_leave(n->web, (uint32_t)n->config->drain_timeout_ms);
    extend_stop(n, saving_ms(n));
}

void node__begin_stop(struct node *n)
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

/* Returns whether a load balancer may still send connections here that another node could take. */
static bool is_balanced(struct node *n)
{
    struct runtime_stats s;
    if (!web_is_balanced(n->web))
        return false;
    core_stats(&n->core, &s);
    return s.members_live > 1 && s.members_live > n->config->nodes; /* siblings stop too */
}

/* Turns readiness off, and lets node__tick_linger begin the stop. Returns whether it does. */
static bool linger(struct node *n)
{
    if (n->stopping || n->ended)
        return false;
    if (n->linger_ticks > 0) /* the guardian may pass on a signal that was sent to both */
        return true;
    if (!n->ready || n->config->stop_linger_ms == 0 || !is_balanced(n))
        return false;
    n->linger_ticks = (n->config->stop_linger_ms + NODE_TICK_MS - 1) / NODE_TICK_MS;
    web_serves(n->web, false);
    log_line(LOG_LEVEL_INFO, "no longer ready; still serving until load balancers notice", NULL);
    uv_timer_again(&n->tick);
    core_push_address(&n->core, RUNTIME_STOP_SOON, "");
    core_run(&n->core);
    return true;
}

void node__on_signal(uv_signal_t *handle, int signum)
{
    struct node *n = handle->data;
    log_line(LOG_LEVEL_INFO, "signal", "name", signum == SIGTERM ? "SIGTERM" : "SIGINT", NULL);
    if (n->budget_ends_ns == 0 && n->config->stop_budget_ms != 0)
        n->budget_ends_ns = clock_now().mono_ns + n->config->stop_budget_ms * NS_PER_MS;
    if (signum == SIGINT && n->stopping && !n->ended &&
        clock_now().mono_ns - n->stop_began_ns >= SAME_SIGNAL_MS * NS_PER_MS)
        worker_pool_abort_tasks(n->workers);
    if (signum != SIGTERM || !linger(n))
        node__begin_stop(n);
}

void node__tick_linger(struct node *n)
{
    if (n->linger_ticks > 0 && !n->stopping && (--n->linger_ticks == 0 || !is_balanced(n)))
        node__begin_stop(n);
}
