/* See web.h. The life of the web port's thread: it serves; the node stops, and streams are sent
 * elsewhere; then the last answers leave, all closes, and the thread ends. */
#include "node/shell/web/web.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"
#include "node/shell/system/siblings.h"
#include "node/shell/web/web_impl.h"
#include "troupe/error.h"

enum {
    PROBE_CONNECTIONS_MAX = 64,
    PROBE_BODY_BYTES_MAX = 4096, /* no probe has a body; strangers may send one */
    CONNECTIONS_COME_MS = 2000,  /* a longer pause means that no load balancer sends any */
    UNREAD_BYTES_MAX = 2 * GATEWAY_NEWS_BYTES, /* so that all that one poll brings has room */
    BACKLOG_SHARE = 32,                        /* unread events may take 1/32 of rpc-memory-max */
    BACKLOG_BYTES_MIN = 4 * UNREAD_BYTES_MAX,
    MESSAGE_BYTES_MAX = GATEWAY_SOCKET_BYTES_MAX,
    POLL_MS = 10,
    LAST_WORDS_MS = 500, /* at the end: for streams to be read, and connections to close */
};

/* ---- the beginning ---- */

static bool find_method(const void *data, struct troupe_bytes kind, struct troupe_bytes method,
                        const ProtobufCMessageDescriptor **request,
                        const ProtobufCMessageDescriptor **response)
{
    const struct web *w = data;
    return runtime_method(w->core->rt, kind, method, request, response);
}

static void on_refused(void *data, const char *why, const uint8_t host[HTTP_HOST_BYTES],
                       bool unproved)
{
    const struct web *w = data;
    if (unproved && w->security->audit != NULL)
        audit_no_proof(w->security->audit, &(struct audit_who){.host = host}, why);
    log_line(unproved ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG, "rejected an HTTP client", "why", why,
             NULL);
}

static void on_unlisted_proxy(void *data, const uint8_t address[HTTP_HOST_BYTES])
{
    char text[SLOTS_TEXT_BYTES];
    (void)data;
    slots_host_text(address, text);
    log_line(LOG_LEVEL_WARN,
             "ignoring X-Forwarded-For; if this address is your proxy, add it to http-proxies",
             "address", text, NULL);
}

void web__expect_more(struct web *w, uint64_t ms)
{
    uint64_t until_ns = clock_now().mono_ns + ms * NS_PER_MS;
    if (until_ns > atomic_load(w->balanced_until_ns))
        atomic_store(w->balanced_until_ns, until_ns);
}

static enum sibling_rank rank_of(const struct web *w)
{
    if (w->stopped)
        return SIBLING_ABSENT;
    if (!atomic_load(&w->started) || atomic_load(&w->leave_ms) != 0)
        return SIBLING_STARTING_OR_STOPPING;
    if (!web__is_ready(w))
        return SIBLING_UNREADY;
    return atomic_load(&w->drained) ? SIBLING_DRAINED : SIBLING_READY;
}

static bool may_accept(void *data, bool again)
{
    struct web *w = data;
    struct http_figures now;
    http_look(w->server, &now);
    return siblings_may_accept(w->siblings, rank_of(w), now.connections, again, uv_now(&w->loop));
}

static void count(struct web *w)
{
    struct port_counts *port = &w->figures->ports[PORT_WEB];
    struct http_figures now;
    if (w->server == NULL)
        return;
    http_look(w->server, &now);
    if (w->siblings != NULL)
        siblings_report(w->siblings, rank_of(w), now.connections);
    if (now.accepted != atomic_load_explicit(&port->accepted, memory_order_relaxed))
        web__expect_more(w, CONNECTIONS_COME_MS);
    atomic_store_explicit(&port->open, now.connections, memory_order_relaxed);
    atomic_store_explicit(&port->accepted, now.accepted, memory_order_relaxed);
    atomic_store_explicit(&port->refused, now.refused, memory_order_relaxed);
    atomic_store_explicit(&port->tls_failures, now.tls_failed, memory_order_relaxed);
    atomic_store_explicit(&w->figures->web_requests, now.requests, memory_order_relaxed);
    atomic_store_explicit(&w->figures->web_streams, now.streams, memory_order_relaxed);
}

static void close_handles(struct web *w);

/* The core may still have polls of streams that have gone: their replies come back here. A node
 * that has failed may keep them. */
static void end_if_quiet(struct web *w)
{
    if (w->server != NULL || w->probes != NULL)
        return;
    if (atomic_load(&w->jobs_n) > 0 && uv_now(&w->loop) < w->leave_end_ms)
        return;
    if (atomic_load(&w->repliers_n) > 0)
        shared_loop_wake(&w->shared); /* soon it is over */
    else
        close_handles(w);
}

/* Lends the loop while replies are awaited, unless the node is stopping: then each reply may be the
 * last one, which this thread has to notice. */
static bool before_sleep(void *web)
{
    struct web *w = web;
    count(w);
    web__flush(w);
    end_if_quiet(w);
    return atomic_load(&w->busy) > 0 && w->leave_end_ms == 0;
}

static void on_flush_after(uv_check_t *handle)
{
    web__flush(handle->data);
}

static void on_wish(void *web);

static int open_ports(struct web *w, const struct web_options *o, char bound[HTTP_ADDRESS_BYTES],
                      char errmsg[HTTP_ERRMSG_BYTES])
{
    char unused[HTTP_ADDRESS_BYTES];
    uint64_t backlog_bytes = o->config->rpc_memory_max / BACKLOG_SHARE;
    bool behind_proxy = config_is_behind_proxy(o->config);
    if (networks_parse(&w->proxies, o->config->http_proxies, errmsg) != 0)
        return TROUPE_EINVAL;
    struct http_options options = {
        .address = o->config->http_listen,
        .connections_max = o->connections_max,
        .body_bytes_max = GATEWAY_BODY_BYTES_MAX,
        .message_bytes_max = MESSAGE_BYTES_MAX,
        .unread_bytes_max = UNREAD_BYTES_MAX,
        .memory_max = o->config->rpc_memory_max,
        .backlog_bytes_max = backlog_bytes > BACKLOG_BYTES_MIN ? backlog_bytes : BACKLOG_BYTES_MIN,
        .idle_ms = (uint32_t)o->config->http_idle_ms,
        .tls = config_has_https(o->config) ? o->security->tls : NULL,
        .proxies = &w->proxies,
        .behind_proxy = behind_proxy,
        .on_unlisted_proxy = behind_proxy || w->proxies.n > 0 ? on_unlisted_proxy : NULL,
        .on_request = web__request,
        .on_refused = on_refused,
        .may_accept = w->siblings == NULL ? NULL : may_accept,
        .shared_fd = w->siblings == NULL ? -1 : w->siblings->http_fd,
        .data = w,
    };
    bound[0] = '\0';
    if (options.address[0] != '\0') {
        int rc = http_listen(&w->server, &w->loop, &options, bound, errmsg);
        if (rc != 0)
            return rc;
    }
    options.address = o->config->probe_listen;
    options.body_bytes_max = PROBE_BODY_BYTES_MAX;
    options.connections_max = PROBE_CONNECTIONS_MAX;
    options.tls = NULL;
    options.proxies = NULL;
    options.behind_proxy = false;
    options.on_unlisted_proxy = NULL;
    options.may_accept = NULL;
    options.on_request = web__probe;
    return options.address[0] == '\0' ? 0
                                      : http_listen(&w->probes, &w->loop, &options, unused, errmsg);
}

static int init(struct web *w, const struct web_options *o, char errmsg[HTTP_ERRMSG_BYTES])
{
    w->config = o->config;
    w->siblings = o->config->nodes > 1 ? siblings_link() : NULL;
    w->balanced_until_ns =
        w->siblings == NULL ? &w->own_balanced_ns : &w->siblings->shared->balanced_until_ns;
    w->security = o->security;
    w->workers = o->workers;
    w->figures = o->figures;
    w->streams_max = o->streams_max;
    w->random = clock_now().mono_ns;
    w->memory.max = (size_t)o->config->rpc_memory_max;
    w->memory.refusals = &w->figures->ports[PORT_WEB].no_memory;
    w->gateway = (struct gateway_config){
        .kinds = o->kinds,
        .cors = o->config->http_origins,
        .trusts_machine = o->security->auth == NULL && config_is_local(o->config->http_listen),
        .has_acl = o->security->auth != NULL,
        .web_root = o->config->web_root,
        .version = o->version,
        .method = find_method,
        .method_data = w,
    };
    w->open = w->gateway;
    w->open.trusts_machine = false;
    list_init(&w->streams);
    list_init(&w->again);
    arena_init(&w->scratch, WEB_ARENA_BYTES, WEB_ARENA_BYTES_MAX);
    pthread_mutex_init(&w->lock, NULL);
    pthread_cond_init(&w->ended, NULL);
    const struct shared_loop_callbacks callbacks = {on_wish, before_sleep, w};
    if (uv_loop_init(&w->loop) != 0 || shared_loop_init(&w->shared, &w->loop, callbacks) != 0) {
        snprintf(errmsg, HTTP_ERRMSG_BYTES, "too few file descriptors");
        return TROUPE_EIO;
    }
    uv_check_init(&w->loop, &w->after);
    uv_timer_init(&w->loop, &w->tick);
    w->after.data = w->tick.data = w;
    return 0;
}

static void close_handles(struct web *w)
{
    shared_loop_close(&w->shared);
    uv_close((uv_handle_t *)&w->after, NULL);
    uv_close((uv_handle_t *)&w->tick, NULL);
}

static void free_web(struct web *w)
{
    web__free_pool(w);
    web__end_gzip(w);
    auth_session_close(w->security->auth, w->session);
    arena_close(&w->scratch);
    pthread_mutex_destroy(&w->lock);
    pthread_cond_destroy(&w->ended);
    free(w);
}

/* Without a thread: it never began, or is over. */
static void drop(struct web *w)
{
    if (w->server != NULL)
        http_close(w->server, NULL, NULL);
    if (w->probes != NULL)
        http_close(w->probes, NULL, NULL);
    close_handles(w);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    uv_loop_close(&w->loop);
    free_web(w);
}

int web_open(struct web **web, const struct web_options *o, char bound[HTTP_ADDRESS_BYTES],
             char errmsg[HTTP_ERRMSG_BYTES])
{
    *web = NULL;
    bound[0] = '\0';
    if (o->config->http_listen[0] == '\0' && o->config->probe_listen[0] == '\0')
        return 0;
    struct web *w = calloc(1, sizeof *w);
    int rc = w == NULL ? TROUPE_ENOMEM : init(w, o, errmsg);
    if (rc != 0) {
        free(w);
        return rc;
    }
    rc = open_ports(w, o, bound, errmsg);
    if (rc != 0) {
        drop(w);
        return rc;
    }
    *web = w;
    return 0;
}

/* ---- the thread ---- */

static void run(void *web)
{
    struct web *w = web;
    uv_run(&w->loop, UV_RUN_DEFAULT);
    uv_loop_close(&w->loop);
    pthread_mutex_lock(&w->lock);
    w->has_ended = true;
    pthread_cond_signal(&w->ended);
    pthread_mutex_unlock(&w->lock);
}

bool web_start(struct web *w, struct core *core)
{
    if (w == NULL)
        return true;
    w->core = core;
    web_beat(w);
    uv_check_start(&w->after, on_flush_after);
    if (uv_thread_create(&w->thread, run, w) == 0)
        return true;
    w->core = NULL;
    return false;
}

/* ---- the end ---- */

static void on_server_closed(void *data)
{
    ((struct web *)data)->server = NULL;
}

static void on_probes_closed(void *data)
{
    ((struct web *)data)->probes = NULL;
}

/* The node's loop waits for this thread, and so has no turns any more. In one the core sees that
 * nobody waits for the polls of streams that have gone. */
static void on_last_polls(uv_timer_t *timer)
{
    core_wake(((struct web *)timer->data)->core);
}

static void on_last_words(uv_timer_t *timer)
{
    struct web *w = timer->data;
    struct http_figures figures = {0};
    if (w->server != NULL)
        http_look(w->server, &figures);
    if ((figures.connections > 0 || atomic_load(&w->jobs_n) > 0) &&
        uv_now(&w->loop) < w->leave_end_ms)
        return;
    uv_timer_start(timer, on_last_polls, POLL_MS, POLL_MS);
    if (w->server != NULL)
        http_close(w->server, on_server_closed, w);
    if (w->probes != NULL)
        http_close(w->probes, on_probes_closed, w);
}

static void on_wish(void *web)
{
    struct web *w = web;
    uint32_t leave_ms = atomic_load(&w->leave_ms);
    if (leave_ms != 0 && w->leave_end_ms == 0) {
        w->leave_end_ms = uv_now(&w->loop) + leave_ms;
        uv_timer_start(&w->tick, web__tick, 0, WEB_TICK_MS);
    }
    if (atomic_exchange(&w->reauthorize, false) && w->server != NULL)
        http_look_again(w->server);
    if (!atomic_exchange(&w->closes, false))
        return;
    web__end_streams(w);
    web__answer_stop_waiters(w);
    if (w->server != NULL)
        http_stop(w->server);
    w->leave_end_ms = uv_now(&w->loop) + LAST_WORDS_MS;
    uv_timer_start(&w->tick, on_last_words, 0, POLL_MS);
}

void web_look_again(struct web *w)
{
    if (w == NULL)
        return;
    atomic_store(&w->reauthorize, true);
    shared_loop_wake(&w->shared);
}

void web_leave(struct web *w, uint32_t spread_ms)
{
    if (w == NULL)
        return;
    atomic_store(&w->serves, false);
    atomic_store(&w->leave_ms, spread_ms + 1);
    shared_loop_wake(&w->shared);
}

void web_serves(struct web *w, bool serves)
{
    if (w == NULL)
        return;
    atomic_store(&w->serves, serves);
    if (serves)
        web_has_started(w);
    if (w->siblings != NULL)
        shared_loop_wake(&w->shared); /* the loop reports the new rank */
}

void web_shun(struct web *w, bool shunned)
{
    if (w != NULL)
        atomic_store(&w->shunned, shunned);
}

void web_note_drained(struct web *w, bool drained)
{
    if (w != NULL)
        atomic_store(&w->drained, drained);
}

void web_has_started(struct web *w)
{
    if (w != NULL)
        atomic_store(&w->started, true);
}

bool web_is_balanced(const struct web *w)
{
    return w != NULL && clock_now().mono_ns < atomic_load(w->balanced_until_ns);
}

void web_beat(struct web *w)
{
    if (w != NULL)
        atomic_store(&w->beat_ns, clock_now().mono_ns);
}

bool web_is_quiet(const struct web *w)
{
    return w == NULL || atomic_load(&w->busy) == 0;
}

/* A node that has failed may keep polls until the process ends, and they are in there. */
static struct web *abandoned;

bool web_close(struct web *w, uint32_t timeout_ms)
{
    struct timespec until;
    if (w == NULL)
        return true;
    if (w->core == NULL) {
        drop(w);
        return true;
    }
    atomic_store(&w->leave_ms, atomic_load(&w->leave_ms) + 1);
    atomic_store(&w->closes, true);
    shared_loop_wake(&w->shared);
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += timeout_ms / 1000 + 1;
    pthread_mutex_lock(&w->lock);
    while (!w->has_ended && pthread_cond_timedwait(&w->ended, &w->lock, &until) == 0)
        ;
    bool ended = w->has_ended;
    pthread_mutex_unlock(&w->lock);
    if (!ended)
        return false;
    uv_thread_join(&w->thread);
    if (atomic_load(&w->jobs_n) == 0)
        free_web(w);
    else
        abandoned = w;
    return true;
}
