/* What topics and views cost where they do not live: two nodes on one store, one of which is
 * drained, so that the other owns all. Beside them, in the same run and in turns, calls that the
 * drained node forwards.
 *   - An event is published at the owner; how long until a callback has it, at the other node? One
 * event each ms.
 *   - 1,000 watches by 10 connections, half of them at each node: events are published 16 at a
 * time, and the next when all have come everywhere. Beside
 *     it Redis does the same for 1,000 subscribers, if it is installed.
 *   - Views are read at the other node: from its copies, or as the owner has them. */
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>

#include "tools/bench/bench.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"
#include "tools/bench/redis.h"
#include "topic.pb-c.h"

#define PAUSE_S 0.001

enum {
    CONNECTIONS = 10,
    WATCHES = 1000,
    AT_ONCE = 16,
    IN_FLIGHT = 64,
    ROOMS = 1000,
    LATENCIES_MAX = 1000000,
    WAIT_S = 30,
    MAX_AGE_MS = 1000,
};

struct tell {
    struct bench *b;
    struct node owner, other;
    struct redis redis; /* pid 0: there is none */
    struct latencies latencies;
    double last_s; /* when the last event came */
    struct figure *p50, *deliveries, *views;
    struct troupe_client *clients[CONNECTIONS];
    atomic_uint begun; /* watches that have their first news */
    atomic_ullong delivered, aim;
    sem_t all;
};

/* ---- watching ---- */

static void on_news(struct troupe_watch *watch, const struct troupe_news *news, void *data)
{
    struct tell *s = data;
    (void)watch;
    if (news->type != TROUPE_NEWS_EVENT) {
        atomic_fetch_add(&s->begun, 1);
    } else if (atomic_fetch_add(&s->delivered, 1) + 1 == atomic_load(&s->aim)) {
        s->last_s = now_s();
        sem_post(&s->all);
    }
}

static int wait_begun(struct tell *s, unsigned n)
{
    double until_s = now_s() + WAIT_S;
    while (atomic_load(&s->begun) < n && now_s() < until_s)
        sleep_s(0.01);
    return atomic_load(&s->begun) == n ? 0 : bench_fail(s->b, "topics are not told in time");
}

/* Publishes n events and waits until all watches have them. */
static int publish(struct tell *s, struct troupe_batch *batch, const char *topic, unsigned n,
                   unsigned watches)
{
    Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    uint8_t packed[96], event[64] = "an event of 64 bytes";
    struct timespec until;
    request.payload = (ProtobufCBinaryData){sizeof event, event};
    struct troupe_bytes payload =
        troupe_bytes(packed, troupe__rpc__publish_request__pack(&request, packed));
    atomic_store(&s->delivered, 0);
    atomic_store(&s->aim, (unsigned long long)n * watches);
    troupe_batch_reset(batch);
    for (unsigned i = 0; i < n; i++)
        troupe_batch_add(batch, troupe_bytes_of("$topic"), troupe_bytes_of(topic),
                         troupe_bytes_of("publish"), payload, TROUPE_ACK_MEMORY, TROUPE_CALL_NO_ID);
    if (troupe_batch_send_wait(batch, WAIT_S * 1000) != 0)
        return bench_fail(s->b, "events cannot be published");
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += WAIT_S;
    return sem_timedwait(&s->all, &until) == 0 ? 0 : bench_fail(s->b, "events are missing");
}

/* ---- measuring ---- */

static int measure_latency(struct tell *s, struct troupe_batch *batch)
{
    double end_s = now_s() + s->b->options->seconds / 2;
    while (now_s() < end_s) {
        double begun_s = now_s();
        if (publish(s, batch, "one", 1, 1) != 0)
            return -1;
        latencies_add(&s->latencies, s->last_s - begun_s);
        sleep_s(PAUSE_S); /* the watcher asks for the next one */
    }
    series_add(&s->p50->measured, latencies_quantile_us(&s->latencies, 0.5));
    s->latencies.n = 0;
    return 0;
}

static int measure_deliveries(struct tell *s, struct troupe_batch *batch)
{
    double begun_s = now_s(), end_s = begun_s + s->b->options->seconds;
    uint64_t n = 0;
    for (; now_s() < end_s; n += (uint64_t)AT_ONCE * WATCHES) {
        if (publish(s, batch, "many", AT_ONCE, WATCHES) != 0)
            return -1;
    }
    series_add(&s->deliveries->measured, (double)n / (now_s() - begun_s));
    return 0;
}

static int measure_redis(struct tell *s)
{
    double begun_s = now_s(), end_s = begun_s + s->b->options->seconds;
    uint64_t n = 0;
    for (; now_s() < end_s; n += (uint64_t)AT_ONCE * WATCHES) {
        if (redis_publish(s->b, &s->redis, AT_ONCE) != 0)
            return -1;
    }
    series_add(&s->deliveries->limit, (double)n / (now_s() - begun_s));
    return 0;
}

struct reads {
    uint64_t random;
    struct troupe_bytes method, payload;
};

static bool fill_read(void *data, struct troupe_batch *batch)
{
    struct reads *r = data;
    char id[24];
    size_t len = write_decimal(id, random_next(&r->random) % ROOMS);
    return troupe_batch_add(batch, troupe_bytes_of("chat"), troupe_bytes(id, len), r->method,
                            r->payload, TROUPE_ACK_MEMORY, TROUPE_CALL_NO_ID) == 0;
}

/* latencies NULL: the rate, with many in flight. */
static int measure_reads(struct tell *s, const char *method, uint32_t max_age_ms,
                         struct latencies *latencies, struct series *series)
{
    Troupe__Rpc__ViewRequest request = TROUPE__RPC__VIEW_REQUEST__INIT;
    uint8_t packed[16];
    request.max_age_ms = max_age_ms;
    struct reads reads = {
        .random = 1 + series->n,
        .method = troupe_bytes_of(method),
        .payload = troupe_bytes(packed, troupe__rpc__view_request__pack(&request, packed))};
    struct load *load =
        load_start(s->b, &(struct load_options){.client = s->other.client,
                                                .in_flight = latencies == NULL ? IN_FLIGHT : 1,
                                                .fill = fill_read,
                                                .data = &reads,
                                                .latencies = latencies});
    if (load == NULL)
        return -1;
    if (latencies == NULL)
        series_add(series, measure_rate(load_done, load, s->b->options->seconds, 0, NULL));
    else
        sleep_s(s->b->options->seconds / 2);
    if (load_stop(s->b, load) != 0)
        return -1;
    if (latencies != NULL) {
        series_add(series, latencies_quantile_us(latencies, 0.5));
        latencies->n = 0;
    }
    return 0;
}

static int open_watches(struct tell *s)
{
    struct troupe_watch *watch;
    char errmsg[256];
    if (troupe_watch_open(&watch, s->other.client, "one", NULL, TROUPE_WATCH_RESYNC, 0, on_news,
                          s) != 0)
        return bench_fail(s->b, "out of memory");
    for (int i = 0; i < CONNECTIONS; i++) {
        struct troupe_client_options options = {
            .addresses = i % 2 == 0 ? s->other.address : s->owner.address, .no_ring = true};
        if (troupe_client_open(&s->clients[i], &options, errmsg, sizeof errmsg) != 0)
            return bench_fail(s->b, "client: %s", errmsg);
        for (int k = 0; k < WATCHES / CONNECTIONS; k++) {
            if (troupe_watch_open(&watch, s->clients[i], "many", NULL, TROUPE_WATCH_RESYNC, 0,
                                  on_news, s) != 0)
                return bench_fail(s->b, "out of memory");
        }
    }
    return wait_begun(s, WATCHES + 1);
}

static int measure(struct tell *s, struct troupe_batch **batch)
{
    struct bench *b = s->b;
    char url[PATH_MAX];
    node_store_url(b, url);
    if (latencies_open(&s->latencies, LATENCIES_MAX) != 0)
        return bench_fail(b, "out of memory");
    if (node_start(b, &s->owner, url, "chat") != 0 || node_start(b, &s->other, url, "chat") != 0 ||
        node_own_all(b, &s->owner, &s->other) != 0 || open_watches(s) != 0 ||
        (redis_exists() && redis_start(b, &s->redis, WATCHES) != 0))
        return -1;
    *batch = troupe_batch_new(s->owner.client);
    for (uint32_t i = 0; i < b->options->rounds; i++) {
        bench_say("tell %s", bench_round(b, i));
        if (measure_latency(s, *batch) != 0 ||
            measure_reads(s, "read", 0, &s->latencies, &s->p50->limit) != 0 ||
            measure_deliveries(s, *batch) != 0 || (s->redis.pid > 0 && measure_redis(s) != 0) ||
            measure_reads(s, "$view", MAX_AGE_MS, NULL, &s->views->measured) != 0 ||
            measure_reads(s, "$view", 0, NULL, &s->views->limit) != 0)
            return -1;
    }
    return 0;
}

int bench_tell(struct bench *b)
{
    static struct tell s;
    struct troupe_batch *batch = NULL;
    s = (struct tell){.b = b};
    sem_init(&s.all, 0, 0);
    b->no_ring = true;
    s.p50 = report_add(&b->report, "us", "tell: from publishing to a watcher elsewhere, median");
    figure_limit(s.p50, "a forwarded call");
    s.deliveries = report_add(&b->report, "events/s", "tell: delivered to %d watches", WATCHES);
    if (redis_exists())
        figure_limit(s.deliveries, "Redis PUBLISH, %d subscribers", WATCHES);
    s.views = report_add(&b->report, "reads/s", "tell: views from copies, %d in flight", IN_FLIGHT);
    figure_limit(s.views, "forwarded to the owner");
    int rc = measure(&s, &batch);
    for (int i = 0; i < CONNECTIONS; i++)
        troupe_client_close(s.clients[i]);
    troupe_batch_free(batch);
    latencies_close(&s.latencies);
    redis_stop(b, &s.redis);
    node_stop(b, &s.other);
    node_stop(b, &s.owner);
    b->no_ring = false;
    return rc;
}
