/* Reminders and durable messages, beside calls that are as durable, on the same entities in the
 * same run. At the end every entity has a reminder that falls due while there is no node: how fast
 * they are all done once there is one, and what other calls wait meanwhile. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "tools/bench/bench.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"

enum {
    BATCH = 64,
    IN_FLIGHT = 64,
    CREATED_PER_S_MIN = 20000,
    DONE_PER_S_MIN = 10000,
    P99_US_MAX = 50000,
    DAY_MS = 86400000,
    LOOK_MS = 20,
    WAIT_S_MAX = 600,
    LATENCIES_MAX = 1000000,
};

struct remember {
    struct bench *b;
    struct node node;
    struct figure *created, *sent, *done, *p99;
    struct latencies latencies;
};

/* Calls of one method on random memos, or on each once. */
struct calls {
    uint64_t random;
    uint32_t next, entities, batch;
    const char *method;
    uint64_t payload;
    bool each, to_another;
};

static bool fill(void *data, struct troupe_batch *batch)
{
    struct calls *c = data;
    char id[24];
    for (uint32_t i = 0; i < c->batch && (!c->each || c->next < c->entities); i++) {
        uint64_t entity = c->each ? c->next++ : random_next(&c->random) % c->entities;
        uint64_t payload = c->to_another ? random_next(&c->random) % c->entities : c->payload;
        troupe_batch_add(batch, troupe_bytes_of("memo"),
                         troupe_bytes(id, write_decimal(id, entity)), troupe_bytes_of(c->method),
                         troupe_bytes(&payload, sizeof payload), TROUPE_ACK_MEMORY,
                         TROUPE_CALL_NO_ID);
    }
    return troupe_batch_count(batch) > 0;
}

static uint64_t wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static struct load *start(struct remember *r, struct calls *c, unsigned in_flight,
                          struct latencies *latencies)
{
    c->entities = r->b->options->entities;
    c->random = 1 + r->created->measured.n;
    return load_start(r->b, &(struct load_options){.client = r->node.client,
                                                   .in_flight = in_flight,
                                                   .fill = fill,
                                                   .data = c,
                                                   .latencies = latencies});
}

static int measure(struct remember *r, struct calls calls, struct series *to)
{
    calls.batch = BATCH;
    struct load *load = start(r, &calls, IN_FLIGHT, NULL);
    if (load == NULL)
        return -1;
    series_add(to, measure_rate(load_done, load, r->b->options->seconds, 0, NULL));
    return load_stop(r->b, load);
}

/* Of each memo once. */
static int call_each(struct remember *r, const char *method, uint64_t payload)
{
    struct calls calls = {.method = method, .payload = payload, .each = true, .batch = BATCH};
    struct load *load = start(r, &calls, IN_FLIGHT, NULL);
    return load == NULL ? -1 : load_finish(r->b, load);
}

/* Until so many reminders, or messages, have been done since the node began. */
static int await(struct remember *r, bool reminders, uint64_t n)
{
    double until_s = now_s() + WAIT_S_MAX;
    struct node_figures f = {0};
    while (now_s() < until_s) {
        if (node_look(r->b, &r->node, &f) != 0)
            return -1;
        if ((reminders ? f.reminded : f.sent) >= n)
            return 0;
        sleep_s(LOOK_MS / 1000.0);
    }
    return bench_fail(r->b, "after %d s %llu of %llu are done", WAIT_S_MAX,
                      (unsigned long long)(reminders ? f.reminded : f.sent), (unsigned long long)n);
}

/* A message of each memo to some other one: from the first call to the last message that its
 * receiver has committed. */
static int measure_sends(struct remember *r)
{
    struct node_figures before;
    struct calls calls = {.method = "tell", .to_another = true, .each = true, .batch = BATCH};
    if (node_look(r->b, &r->node, &before) != 0)
        return -1;
    double begun_s = now_s();
    struct load *load = start(r, &calls, IN_FLIGHT, NULL);
    if (load == NULL || load_finish(r->b, load) != 0 ||
        await(r, false, before.sent + calls.entities) != 0)
        return -1;
    series_add(&r->sent->measured, calls.entities / (now_s() - begun_s));
    return 0;
}

static int measure_outage(struct remember *r, const char *url)
{
    struct bench *b = r->b;
    uint32_t n = b->options->entities;
    uint64_t due_ms = wall_ms() + 5000 + n / 5;
    bench_say("remember: %u reminders fall due while there is no node", n);
    if (call_each(r, "remind", due_ms) != 0 || node_wait_persisted(b, &r->node, WAIT_S_MAX) != 0)
        return -1;
    node_stop(b, &r->node);
    while (wall_ms() < due_ms)
        sleep_s(0.1);
    if (node_start(b, &r->node, url, "memo") != 0)
        return -1;
    double begun_s = now_s();
    struct calls calls = {.method = "look", .batch = 1};
    struct load *load = start(r, &calls, 1, &r->latencies);
    if (load == NULL)
        return -1;
    int rc = await(r, true, n);
    series_add(&r->done->measured, n / (now_s() - begun_s));
    if (load_stop(b, load) != 0)
        return -1;
    series_add(&r->p99->measured, latencies_quantile_us(&r->latencies, 0.99));
    return rc;
}

static int measure_all(struct remember *r, const char *url)
{
    struct bench *b = r->b;
    int rc = latencies_open(&r->latencies, LATENCIES_MAX);
    if (rc != 0)
        return bench_fail(b, "out of memory");
    if (node_start(b, &r->node, url, "memo") != 0 || call_each(r, "keep", 0) != 0 ||
        node_wait_persisted(b, &r->node, WAIT_S_MAX) != 0)
        return -1;
    for (uint32_t i = 0; i < b->options->rounds && rc == 0; i++) {
        bench_say("remember %s", bench_round(b, i));
        rc = measure(r, (struct calls){.method = "keep"}, &r->created->limit);
        if (rc == 0)
            rc = measure(r, (struct calls){.method = "remind", .payload = wall_ms() + DAY_MS},
                         &r->created->measured);
        if (rc == 0)
            rc = measure(r, (struct calls){.method = "keep"}, &r->sent->limit);
        if (rc == 0)
            rc = measure_sends(r);
    }
    return rc == 0 && !b->options->brief ? measure_outage(r, url) : rc;
}

static int measure_database(struct bench *b, const char *database, const char *url)
{
    char own[PATH_MAX];
    struct remember r = {.b = b};
    if (url == NULL) {
        node_store_url(b, own);
        url = own;
    }
    bool postgres = strncmp(url, "postgres", 8) == 0;
    r.created = report_add(&b->report, "1/s", "remember: %s, reminders set", database);
    r.sent = report_add(&b->report, "1/s", "remember: %s, durable messages, end to end", database);
    r.done = report_add(&b->report, "1/s", "remember: %s, overdue reminders done", database);
    r.p99 = report_add(&b->report, "us", "remember: %s, other calls meanwhile, 99 %%", database);
    figure_limit(r.created, "durable calls");
    figure_limit(r.sent, "durable calls");
    figure_target(r.sent, TARGET_RATIO, 0.3);
    figure_target(r.p99, TARGET_AT_MOST, P99_US_MAX);
    if (postgres) {
        figure_target(r.created, TARGET_AT_LEAST, CREATED_PER_S_MIN);
        figure_target(r.done, TARGET_AT_LEAST, DONE_PER_S_MIN);
    }
    int rc = measure_all(&r, url);
    latencies_close(&r.latencies);
    node_stop(b, &r.node);
    return rc;
}

int bench_remember(struct bench *b)
{
    return node_each_database(b, measure_database);
}
