/* What TLS costs: two nodes with the same work, one with mutual TLS and one without, measured by
 * turns. Then connections: how many a second one client after the other makes, handshake and all,
 * and what an idle one takes of the node's memory, compared with plain ones. */
#include <stdio.h>
#include <stdlib.h>

#include "tools/bench/bench.h"
#include "tools/bench/cases/newcomers.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"
#include "tools/bench/proof.h"

enum { BATCH = 64, BATCHES_IN_FLIGHT = 16, SINGLES_IN_FLIGHT = 64, CONNECTIONS = 1000 };
enum { CONNECTIONS_BEFORE = 200, NEWCOMERS = 8, LATENCIES_MAX = 1000000 };
/* A node that answers no probe for so long is asked by way of others (cluster/swim_config.c).
 * CONNECTION_US_MAX: 1,000 connections a second on two processors; here they share them with those
 * who connect. */
enum { PROBE_MS = 500, CONNECTIONS_PER_S = 1000, CONNECTION_US_MAX = 2000, IDLE_BYTES_MAX = 30000 };

struct tls_bench {
    struct bench *b;
    struct node plain, tls;
    struct figure *single, *batch, *cpu, *connects, *memory, *newcomers, *newcomer_cpu, *longest;
    struct latencies latencies;
};

static int measure_one(struct tls_bench *s, struct node *node, uint32_t batch, struct series *rates,
                       struct series *cpu)
{
    double us = 0;
    struct random_calls calls = {
        .random = 1 + rates->n,
        .entities = s->b->options->entities,
        .batch = batch,
        .method = troupe_bytes_of("incr"),
    };
    struct load_options options = {.client = node->client,
                                   .in_flight = batch == 1 ? SINGLES_IN_FLIGHT : BATCHES_IN_FLIGHT,
                                   .fill = random_calls_fill,
                                   .data = &calls};
    struct load *load = load_start(s->b, &options);
    if (load == NULL)
        return -1;
    series_add(rates, measure_rate(load_done, load, s->b->options->seconds, node->pid, &us));
    if (cpu != NULL)
        series_add(cpu, us);
    return load_stop(s->b, load);
}

/* ---- connections ---- */

struct crowd {
    struct tls_stream streams[CONNECTIONS];
    size_t n;
    struct dialler dialler;
};

static void crowd_close(struct crowd *c)
{
    for (size_t i = 0; i < c->n; i++) {
        if (c->streams[i].nng != NULL)
            tls_stream_close(&c->streams[i]);
        tls_stream_free(&c->streams[i]);
    }
    dialler_close(&c->dialler);
    free(c);
}

static bool grow(struct crowd *c, size_t n)
{
    while (c->n < n)
        if (!dialler_connect(&c->dialler, &c->streams[c->n++]))
            return false;
    return true;
}

/* What the node needs once, whatever the number of connections, is there after the first ones. */
static int measure_crowd(struct tls_bench *s, const struct node *node, struct tls_context *tls,
                         struct series *rates, struct series *bytes)
{
    struct crowd *c = calloc(1, sizeof *c);
    if (c == NULL)
        return bench_fail(s->b, "out of memory");
    bool all = dialler_open(&c->dialler, node->address, tls) && grow(c, CONNECTIONS_BEFORE);
    double before = process_rss_bytes(node->pid), began_s = now_s();
    all = all && grow(c, CONNECTIONS);
    series_add(rates, (CONNECTIONS - CONNECTIONS_BEFORE) / (now_s() - began_s));
    if (bytes != NULL) /* later rounds find the memory of the first */
        series_add(bytes,
                   (process_rss_bytes(node->pid) - before) / (CONNECTIONS - CONNECTIONS_BEFORE));
    crowd_close(c);
    return all ? 0 : bench_fail(s->b, "a connection could not be made");
}

/* Many come at once, and somebody who is there already goes on calling. */
static int measure_newcomers(struct tls_bench *s, const struct node *node, struct tls_context *tls,
                             struct series *rates, struct series *cpu, struct series *longest)
{
    double us = 0;
    struct random_calls calls = {.random = 1 + rates->n,
                                 .entities = s->b->options->entities,
                                 .batch = 1,
                                 .method = troupe_bytes_of("read")};
    struct load *load = load_start(s->b, &(struct load_options){.client = node->client,
                                                                .in_flight = 1,
                                                                .fill = random_calls_fill,
                                                                .data = &calls,
                                                                .latencies = &s->latencies});
    if (load == NULL)
        return -1;
    struct newcomers *all = newcomers_start(node->address, tls, NEWCOMERS);
    if (all != NULL)
        series_add(rates, measure_rate(newcomers_n, all, s->b->options->seconds, node->pid, &us));
    bool ok = all != NULL && newcomers_stop(all);
    if (load_stop(s->b, load) != 0)
        return -1;
    series_add(cpu, us);
    series_add(longest, latencies_quantile_us(&s->latencies, 1) / 1000);
    s->latencies.n = 0;
    return ok ? 0 : bench_fail(s->b, "a connection could not be made");
}

static int measure_connections(struct tls_bench *s, uint32_t round)
{
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_context *tls;
    const struct troupe_client_tls *files = &s->tls.proof->tls;
    struct tls_options options = {.policy = TLS_REQUIRE,
                                  .ca = files->ca,
                                  .certificate = files->certificate,
                                  .key = files->key};
    if (tls_context_open(&tls, &options, errmsg) != 0)
        return bench_fail(s->b, "%s", errmsg);
    bool first = round == 0;
    int rc =
        measure_crowd(s, &s->plain, NULL, &s->connects->limit, first ? &s->memory->limit : NULL);
    if (rc == 0)
        rc = measure_crowd(s, &s->tls, tls, &s->connects->measured,
                           first ? &s->memory->measured : NULL);
    if (rc == 0)
        rc = measure_newcomers(s, &s->plain, NULL, &s->newcomers->limit, &s->newcomer_cpu->limit,
                               &s->longest->limit);
    if (rc == 0)
        rc = measure_newcomers(s, &s->tls, tls, &s->newcomers->measured, &s->newcomer_cpu->measured,
                               &s->longest->measured);
    tls_context_close(tls);
    return rc;
}

/* ---- all of it ---- */

static int start(struct tls_bench *s, struct node *node, bool tls)
{
    struct bench *b = s->b;
    char url[PATH_MAX];
    node_store_url(b, url);
    b->tls = tls;
    int rc = node_start(b, node, url, "counter");
    b->tls = false;
    return rc == 0 ? node_populate(b, node, b->options->entities, 0) : rc;
}

static int measure(struct tls_bench *s)
{
    if (start(s, &s->plain, false) != 0 || start(s, &s->tls, true) != 0)
        return -1;
    for (uint32_t i = 0; i < s->b->options->rounds; i++) {
        bench_say("tls %s", bench_round(s->b, i));
        if (measure_connections(s, i) != 0 ||
            measure_one(s, &s->plain, 1, &s->single->limit, NULL) != 0 ||
            measure_one(s, &s->tls, 1, &s->single->measured, NULL) != 0 ||
            measure_one(s, &s->plain, BATCH, &s->batch->limit, &s->cpu->limit) != 0 ||
            measure_one(s, &s->tls, BATCH, &s->batch->measured, &s->cpu->measured) != 0)
            return -1;
    }
    return 0;
}

int bench_tls(struct bench *b)
{
    struct tls_bench s = {.b = b};
    s.single = report_add(&b->report, "calls/s", "tls: one call in a message");
    s.batch = report_add(&b->report, "calls/s", "tls: %d calls in a message", BATCH);
    s.cpu = report_add(&b->report, "us", "tls: processor time per call of these");
    s.connects = report_add(&b->report, "/s", "tls: sequential connections");
    s.memory = report_add(&b->report, "bytes", "tls: memory of an idle connection");
    s.newcomers = report_add(&b->report, "/s", "tls: connections of %d who come and go", NEWCOMERS);
    s.newcomer_cpu = report_add(&b->report, "us", "tls: the node's processor time for one of them");
    s.longest = report_add(&b->report, "ms", "tls: longest answer to others meanwhile");
    figure_target(s.newcomers, TARGET_AT_LEAST, CONNECTIONS_PER_S);
    figure_target(s.newcomer_cpu, TARGET_AT_MOST, CONNECTION_US_MAX);
    figure_target(s.longest, TARGET_AT_MOST, PROBE_MS);
    figure_target(s.memory, TARGET_AT_MOST, IDLE_BYTES_MAX);
    figure_target(s.single, TARGET_RATIO, 0.7);
    figure_target(s.batch, TARGET_RATIO, 0.85);
    struct figure *all[] = {s.single, s.batch,     s.cpu,          s.connects,
                            s.memory, s.newcomers, s.newcomer_cpu, s.longest};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        figure_limit(all[i], "without TLS");
    int rc = latencies_open(&s.latencies, LATENCIES_MAX) == 0 ? measure(&s)
                                                              : bench_fail(b, "out of memory");
    latencies_close(&s.latencies);
    node_stop(b, &s.tls);
    node_stop(b, &s.plain);
    return rc;
}
