/* HTTP: calls on 64 connections, next to the same calls by the node's own protocol (on one
 * connection, where many share a system call; and on as many), and to nginx, which answers 200
 * bytes that never change; then event streams: what one costs, and how long it
 * takes until what is published has reached all of them; and the bytes of an event, by the number
 * of its stream's topics. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tools/bench/bench.h"
#include "tools/bench/http_load.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"

enum {
    CONNECTIONS = 64,
    STREAMS = 10000,
    DESCRIPTORS_SPARE = 200,
    STREAM_BYTES_MAX = 12000,
    PUBLISH_MS_MAX = 250,
    EVENT_BYTES_MAX = 200,
    TOPICS = 10,
    TOPICS_MAX = 100, /* of a stream */
    NGINX_START_S = 5,
};

struct http {
    struct bench *b;
    struct node node;
    pid_t nginx;
    uint16_t nginx_port;
    uint32_t streams_n;
    struct figure *rpc, *each, *fixed, *cpu, *shared, *own, *publish;
};

/* ---- nginx ---- */

static int write_config(struct http *h, const char *path)
{
    FILE *f = fopen(path, "w");
    if (f == NULL)
        return bench_fail(h->b, "%s: %s", path, strerror(errno));
    fprintf(f,
            "worker_processes 1; daemon off; pid %s.pid; error_log %s.log;\n"
            "events { worker_connections 1024; }\n"
            "http { access_log off; keepalive_requests 1000000000;\n"
            "server { listen 127.0.0.1:%u; location / { default_type application/json;\n"
            "return 200 '\"%0198d\"'; } } }\n",
            path, path, h->nginx_port, 0);
    return fclose(f) == 0 ? 0 : bench_fail(h->b, "%s: %s", path, strerror(errno));
}

/* Without nginx the figure has no limit. */
static int start_nginx(struct http *h)
{
    char path[PATH_MAX], log[PATH_MAX + 8];
    h->nginx_port = sandbox_free_port();
    snprintf(path, sizeof path, "%s/nginx.conf", h->b->sandbox.dir);
    snprintf(log, sizeof log, "%s.out", path);
    if (write_config(h, path) != 0)
        return -1;
    const char *argv[] = {"/usr/sbin/nginx", "-c", path, NULL};
    h->nginx = sandbox_spawn(
        &h->b->sandbox, &(struct sandbox_child){
                            .argv = argv, .output = log, .stdout_fd = -1, .end_signal = SIGTERM});
    double until_s = now_s() + NGINX_START_S;
    while (h->nginx > 0 && !sandbox_has_exited(h->nginx) && now_s() < until_s) {
        struct http_load *l = http_load_start(h->b, h->nginx_port, 1, "/", 0, "");
        if (l != NULL)
            return http_load_stop(h->b, l);
        sleep_s(0.05);
    }
    bench_say(
        "nginx does not run, so there is nothing to compare with: apt-get install nginx-light");
    if (h->nginx > 0)
        sandbox_end(&h->b->sandbox, h->nginx, SIGTERM, 1000);
    h->nginx = 0;
    return 0;
}

/* ---- calls ---- */

static int measure_http(struct http *h, uint16_t port, const char *path, const char *rest,
                        double *rate, int cpu_of, double *us)
{
    struct http_load *l = http_load_start(h->b, port, CONNECTIONS, path,
                                          rest[0] == '\0' ? 0 : h->b->options->entities, rest);
    if (l == NULL)
        return -1;
    *rate = measure_rate(http_load_done, l, h->b->options->seconds, cpu_of, us);
    return http_load_stop(h->b, l);
}

/* One call under way on each connection, as with HTTP. */
struct many {
    struct troupe_client *clients[CONNECTIONS];
    struct load *loads[CONNECTIONS];
    struct random_calls calls[CONNECTIONS];
};

static uint64_t many_done(void *many)
{
    uint64_t n = 0;
    for (size_t i = 0; i < CONNECTIONS; i++)
        n += load_done(((struct many *)many)->loads[i]);
    return n;
}

static int start_many(struct http *h, struct many *m)
{
    char errmsg[256];
    const struct troupe_client_options options = {.addresses = h->node.address};
    for (size_t i = 0; i < CONNECTIONS; i++) {
        m->calls[i] = (struct random_calls){.random = 1 + i,
                                            .entities = h->b->options->entities,
                                            .batch = 1,
                                            .method = troupe_bytes_of("read")};
        if (troupe_client_open(&m->clients[i], &options, errmsg, sizeof errmsg) != 0)
            return bench_fail(h->b, "client: %s", errmsg);
        m->loads[i] = load_start(h->b, &(struct load_options){.client = m->clients[i],
                                                              .in_flight = 1,
                                                              .fill = random_calls_fill,
                                                              .data = &m->calls[i]});
        if (m->loads[i] == NULL)
            return -1;
    }
    return 0;
}

static int measure_many(struct http *h)
{
    static struct many m; /* large */
    int rc = start_many(h, &m);
    if (rc == 0)
        series_add(&h->each->limit, measure_rate(many_done, &m, h->b->options->seconds, 0, NULL));
    for (size_t i = 0; i < CONNECTIONS; i++) {
        if (m.loads[i] != NULL && load_stop(h->b, m.loads[i]) != 0)
            rc = -1;
        troupe_client_close(m.clients[i]);
    }
    m = (struct many){0};
    return rc;
}

static int measure_rpc(struct http *h)
{
    struct random_calls calls = {.random = 1 + h->rpc->limit.n,
                                 .entities = h->b->options->entities,
                                 .batch = 1,
                                 .method = troupe_bytes_of("read")};
    struct load *load = load_start(h->b, &(struct load_options){.client = h->node.client,
                                                                .in_flight = CONNECTIONS,
                                                                .fill = random_calls_fill,
                                                                .data = &calls});
    if (load == NULL)
        return -1;
    series_add(&h->rpc->limit, measure_rate(load_done, load, h->b->options->seconds, 0, NULL));
    return load_stop(h->b, load);
}

static int measure_calls(struct http *h)
{
    double rate, us;
    if (measure_http(h, h->node.http_port, "/v1/call/counter/", "/read", &rate, h->node.pid, &us) !=
        0)
        return -1;
    series_add(&h->rpc->measured, rate);
    series_add(&h->each->measured, rate);
    series_add(&h->fixed->measured, rate);
    series_add(&h->cpu->measured, us);
    if (!h->b->options->brief && (measure_rpc(h) != 0 || measure_many(h) != 0))
        return -1;
    if (h->nginx == 0)
        return 0;
    if (measure_http(h, h->nginx_port, "/", "", &rate, 0, NULL) != 0)
        return -1;
    series_add(&h->fixed->limit, rate);
    return 0;
}

/* ---- streams ---- */

/* before: the node's memory without any stream; it keeps some of what it has once had. */
static int measure_streams(struct http *h, bool own, double before, struct series *bytes)
{
    struct http_streams *s = http_streams_open(h->b, h->node.http_port, h->streams_n, own);
    if (s == NULL)
        return -1;
    series_add(bytes, (process_rss_bytes(h->node.pid) - before) / h->streams_n);
    int rc = 0;
    for (uint32_t i = 0; !own && rc == 0 && i < h->b->options->rounds; i++) {
        double ms = http_streams_publish(h->b, s, h->node.http_port);
        if (ms < 0)
            rc = -1;
        else
            series_add(&h->publish->measured, ms);
    }
    http_streams_close(s);
    return rc;
}

/* The bytes are the same each time, so there is one round. */
static int measure_event_bytes(struct http *h, unsigned topics)
{
    struct figure *f =
        report_add(&h->b->report, "bytes", "http: an event, %u topics, sparse ids", topics);
    figure_limit(f, "an id with each");
    figure_target(f, TARGET_AT_MOST, EVENT_BYTES_MAX);
    double sparse = http_event_bytes(h->b, h->node.http_port, topics, "sparse");
    double each = sparse < 0 ? sparse : http_event_bytes(h->b, h->node.http_port, topics, "each");
    if (each < 0)
        return -1;
    series_add(&f->measured, sparse);
    series_add(&f->limit, each);
    return 0;
}

/* As many as this process may have open. */
static uint32_t streams_for(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 100;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    return limit.rlim_cur > STREAMS + DESCRIPTORS_SPARE ? STREAMS : (uint32_t)limit.rlim_cur / 2;
}

/* ---- all of it ---- */

static void add_figures(struct http *h)
{
    struct report *r = &h->b->report;
    h->rpc = report_add(r, "calls/s", "http: reads, %d connections", CONNECTIONS);
    figure_limit(h->rpc, "RPC, %d on one connection", CONNECTIONS);
    figure_target(h->rpc, TARGET_RATIO, 0.5);
    h->each = report_add(r, "calls/s", "http: the same");
    figure_limit(h->each, "RPC, %d connections", CONNECTIONS);
    h->fixed = report_add(r, "calls/s", "http: the same");
    figure_limit(h->fixed, "nginx, 200 bytes");
    figure_target(h->fixed, TARGET_RATIO, 0.4);
    h->cpu = report_add(r, "us", "http: processor time per read");
    h->shared = report_add(r, "bytes", "http: memory of a stream, %u on one topic", h->streams_n);
    figure_target(h->shared, TARGET_AT_MOST, STREAM_BYTES_MAX);
    h->own = report_add(r, "bytes", "http: … each on its own");
    figure_target(h->own, TARGET_AT_MOST, STREAM_BYTES_MAX);
    h->publish = report_add(r, "ms", "http: until all of them have an event");
    figure_target(h->publish, TARGET_AT_MOST, PUBLISH_MS_MAX);
}

static int measure(struct http *h)
{
    struct bench *b = h->b;
    char url[PATH_MAX];
    node_store_url(b, url);
    if (start_nginx(h) != 0 || node_start(b, &h->node, url, "counter") != 0 ||
        node_populate_saved(b, &h->node, b->options->entities, 0) != 0 ||
        node_wait_persisted(b, &h->node, 60) != 0)
        return -1;
    for (uint32_t i = 0; i < b->options->rounds; i++) {
        bench_say("http %s", bench_round(b, i));
        if (measure_calls(h) != 0)
            return -1;
    }
    if (!b->options->brief &&
        (measure_event_bytes(h, TOPICS) != 0 || measure_event_bytes(h, TOPICS_MAX) != 0))
        return -1;
    bench_say("http: %u streams", h->streams_n);
    double before = process_rss_bytes(h->node.pid);
    int rc = measure_streams(h, false, before, &h->shared->measured);
    return rc != 0 ? rc : measure_streams(h, true, before, &h->own->measured);
}

int bench_http(struct bench *b)
{
    struct http h = {.b = b, .streams_n = streams_for()};
    add_figures(&h);
    b->http = true;
    int rc = measure(&h);
    b->http = false;
    node_stop(b, &h.node);
    if (h.nginx > 0)
        sandbox_end(&b->sandbox, h.nginx, SIGTERM, 1000);
    return rc;
}
