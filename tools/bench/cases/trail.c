/* The cost of the trail: a node with a trail against one with `trail-max 0`, in the same run and in
 * turns. deaths.c measures what follows a kill. */
#include <stdio.h>
#include <string.h>

#include "tools/bench/bench.h"
#include "tools/bench/cases/deaths.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"

enum { BATCH = 64, LATENCIES_MAX = 1000000, SHAPES_N = 3 };

static const struct shape {
    const char *what;
    uint32_t batch;
    unsigned in_flight; /* 1: the latency is measured */
    double ratio;       /* the target */
} SHAPES[SHAPES_N] = {
    {"writes, 64 in a message", BATCH, 16, 0.80},
    {"single writes, 64 in flight", 1, 64, 0.95},
    {"latency of a write, median", 1, 1, 1.05},
};

struct comparison {
    struct bench *b;
    struct node nodes[2];
    struct latencies latencies;
    struct figure *figures[SHAPES_N];
};

static void add_figures(struct comparison *r)
{
    for (size_t i = 0; i < SHAPES_N; i++) {
        bool is_latency = SHAPES[i].in_flight == 1;
        r->figures[i] =
            report_add(&r->b->report, is_latency ? "us" : "calls/s", "trail: %s", SHAPES[i].what);
        figure_limit(r->figures[i], "trail-max 0");
        figure_target(r->figures[i], is_latency ? TARGET_RATIO_AT_MOST : TARGET_RATIO,
                      SHAPES[i].ratio);
    }
}

static int measure(struct comparison *r, const struct shape *shape, struct node *n,
                   struct series *into)
{
    struct bench *b = r->b;
    bool is_latency = shape->in_flight == 1;
    struct random_calls calls = {.random = 1 + into->n,
                                 .entities = b->options->entities,
                                 .batch = shape->batch,
                                 .method = troupe_bytes_of("set"),
                                 .payload = SET_64,
                                 .ack = TROUPE_ACK_MEMORY};
    struct load *load =
        load_start(b, &(struct load_options){.client = n->client,
                                             .others = is_latency ? NULL : n->others,
                                             .in_flight = shape->in_flight,
                                             .fill = random_calls_fill,
                                             .data = &calls,
                                             .latencies = is_latency ? &r->latencies : NULL});
    if (load == NULL)
        return -1;
    double rate =
        measure_rate(load_done, load, b->options->seconds / (is_latency ? 2 : 1), 0, NULL);
    if (load_stop(b, load) != 0)
        return -1;
    series_add(into, is_latency ? latencies_quantile_us(&r->latencies, 0.5) : rate);
    r->latencies.n = 0;
    return 0;
}

/* Two nodes, each a cluster of its own. */
static int compare_nodes(struct comparison *r)
{
    struct bench *b = r->b;
    add_figures(r);
    for (size_t i = 0; i < 2; i++) {
        char url[PATH_MAX];
        node_store_url(b, url);
        snprintf(b->cluster, sizeof b->cluster, "trail-%zu", i);
        b->no_trail = i == 1;
        if (node_start(b, &r->nodes[i], url, "counter") != 0 ||
            node_populate(b, &r->nodes[i], b->options->entities, 0) != 0)
            return -1;
    }
    for (uint32_t round = 0; round < b->options->rounds; round++) {
        bench_say("trail: writes %s", bench_round(b, round));
        for (size_t i = 0; i < SHAPES_N; i++) {
            struct figure *f = r->figures[i];
            if (measure(r, &SHAPES[i], &r->nodes[1], &f->limit) != 0 ||
                measure(r, &SHAPES[i], &r->nodes[0], &f->measured) != 0)
                return -1;
        }
    }
    return 0;
}

static int measure_writes(struct bench *b)
{
    struct comparison r = {.b = b};
    if (latencies_open(&r.latencies, LATENCIES_MAX) != 0)
        return bench_fail(b, "out of memory");
    int rc = compare_nodes(&r);
    node_stop(b, &r.nodes[0]);
    node_stop(b, &r.nodes[1]);
    latencies_close(&r.latencies);
    b->cluster[0] = '\0';
    b->no_trail = false;
    return rc;
}

int bench_trail(struct bench *b)
{
    bool has_writes = strstr("writes", b->options->rows) != NULL;
    bool has_kills = strstr("kill", b->options->rows) != NULL;
    if (has_writes && !b->options->brief && bench_runtime_trail(b) != 0)
        return -1;
    if (has_writes && measure_writes(b) != 0)
        return -1;
    return has_kills ? deaths_measure(b) : 0;
}
