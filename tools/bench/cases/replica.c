/* The price of losing nothing. A node with a trail stands against one with `trail-max 0`,
 * and calls at level `replica` against calls at `memory` to the same two nodes: in the same run, in
 * turns. The client and all nodes share the machine, so a backup's work shows fully in the rates.
 * deaths.c measures what follows a kill. */
#include <stdio.h>
#include <string.h>

#include "tools/bench/bench.h"
#include "tools/bench/cases/deaths.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"

enum { BATCH = 64, LATENCIES_MAX = 1000000, SHAPES_N = 3, PERCENT_MIN = 99 };

static const struct shape {
    const char *what;
    uint32_t batch;
    unsigned in_flight;       /* 1: the latency is measured */
    double of_trail, of_copy; /* the ratios that are asked for */
} SHAPES[SHAPES_N] = {
    {"writes, 64 in a message", BATCH, 16, 0.80, 0.55},
    {"single writes, 64 in flight", 1, 64, 0.95, 0.60},
    {"latency of a write, median", 1, 1, 1.05, 2.0},
};

struct replica {
    struct bench *b;
    struct node nodes[2];
    struct latencies latencies;
    struct figure *figures[SHAPES_N];
    double percent_least; /* of replies that said `replica`, in one measurement of this round */
};

static void add_figures(struct replica *r, bool copies)
{
    for (size_t i = 0; i < SHAPES_N; i++) {
        bool is_latency = SHAPES[i].in_flight == 1;
        r->figures[i] = report_add(&r->b->report, is_latency ? "us" : "calls/s", "%s: %s",
                                   copies ? "replica" : "trail", SHAPES[i].what);
        figure_limit(r->figures[i], copies ? "at memory" : "trail-max 0");
        figure_target(r->figures[i], is_latency ? TARGET_RATIO_AT_MOST : TARGET_RATIO,
                      copies ? SHAPES[i].of_copy : SHAPES[i].of_trail);
    }
}

static int measure(struct replica *r, const struct shape *shape, struct node *n,
                   enum troupe_ack ack, struct series *into)
{
    struct bench *b = r->b;
    bool is_latency = shape->in_flight == 1;
    struct load_answers answers = {0};
    struct random_calls calls = {.random = 1 + into->n,
                                 .entities = b->options->entities,
                                 .batch = shape->batch,
                                 .method = troupe_bytes_of("set"),
                                 .payload = SET_64,
                                 .ack = ack};
    struct load *load =
        load_start(b, &(struct load_options){.client = n->client,
                                             .others = is_latency ? NULL : n->others,
                                             .in_flight = shape->in_flight,
                                             .fill = random_calls_fill,
                                             .data = &calls,
                                             .latencies = is_latency ? &r->latencies : NULL,
                                             .answers = &answers});
    if (load == NULL)
        return -1;
    double rate =
        measure_rate(load_done, load, b->options->seconds / (is_latency ? 2 : 1), 0, NULL);
    if (load_stop(b, load) != 0)
        return -1;
    series_add(into, is_latency ? latencies_quantile_us(&r->latencies, 0.5) : rate);
    r->latencies.n = 0;
    if (ack != TROUPE_ACK_REPLICA)
        return 0;
    if (answers.at[TROUPE_ACK_MEMORY] > 0 || answers.at[TROUPE_ACK_REPLICA] == 0)
        return bench_fail(b, "%s: of the replies %llu said `replica`, and %llu `memory`",
                          shape->what, (unsigned long long)answers.at[TROUPE_ACK_REPLICA],
                          (unsigned long long)answers.at[TROUPE_ACK_MEMORY]);
    double copied = (double)answers.at[TROUPE_ACK_REPLICA];
    double percent = 100 * copied / (copied + (double)answers.at[TROUPE_ACK_DURABLE]);
    r->percent_least = percent < r->percent_least ? percent : r->percent_least;
    return 0;
}

/* Two nodes, each a cluster of its own. */
static int measure_trail(struct replica *r)
{
    struct bench *b = r->b;
    add_figures(r, false);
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
        bench_say("replica: the trail %s", bench_round(b, round));
        for (size_t i = 0; i < SHAPES_N; i++) {
            struct figure *f = r->figures[i];
            if (measure(r, &SHAPES[i], &r->nodes[1], TROUPE_ACK_MEMORY, &f->limit) != 0 ||
                measure(r, &SHAPES[i], &r->nodes[0], TROUPE_ACK_MEMORY, &f->measured) != 0)
                return -1;
        }
    }
    return 0;
}

/* Two nodes, each the other's backup. */
static int measure_copies(struct replica *r)
{
    struct bench *b = r->b;
    char url[PATH_MAX];
    add_figures(r, true);
    struct figure *said = report_add(&b->report, "%", "replica: replies that said so, at least");
    figure_target(said, TARGET_AT_LEAST, PERCENT_MIN);
    node_store_url(b, url);
    snprintf(b->cluster, sizeof b->cluster, "replica");
    if (node_start(b, &r->nodes[0], url, "counter") != 0 ||
        node_start(b, &r->nodes[1], url, "counter") != 0 ||
        node_await_balance(b, r->nodes, 2) != 0 ||
        node_populate(b, &r->nodes[0], b->options->entities, 0) != 0 ||
        node_await_pairs(b, &r->nodes[0], b->options->entities) != 0)
        return -1;
    for (uint32_t round = 0; round < b->options->rounds; round++) {
        bench_say("replica: the backup %s", bench_round(b, round));
        r->percent_least = 100;
        for (size_t i = 0; i < SHAPES_N; i++) {
            struct figure *f = r->figures[i];
            if (measure(r, &SHAPES[i], &r->nodes[0], TROUPE_ACK_MEMORY, &f->limit) != 0 ||
                measure(r, &SHAPES[i], &r->nodes[0], TROUPE_ACK_REPLICA, &f->measured) != 0)
                return -1;
        }
        series_add(&said->measured, r->percent_least);
    }
    return 0;
}

static int with_nodes(struct bench *b, int (*measure_on)(struct replica *r))
{
    struct replica r = {.b = b};
    if (latencies_open(&r.latencies, LATENCIES_MAX) != 0)
        return bench_fail(b, "out of memory");
    int rc = measure_on(&r);
    node_stop(b, &r.nodes[0]);
    node_stop(b, &r.nodes[1]);
    latencies_close(&r.latencies);
    b->cluster[0] = '\0';
    b->no_trail = false;
    return rc;
}

int bench_replica(struct bench *b)
{
    bool has_writes = strstr("writes", b->options->rows) != NULL;
    bool has_kills = strstr("kill", b->options->rows) != NULL;
    if (has_writes && !b->options->brief && bench_runtime_trail(b) != 0)
        return -1;
    if (has_writes && (with_nodes(b, measure_trail) != 0 || with_nodes(b, measure_copies) != 0))
        return -1;
    return has_kills ? deaths_measure(b) : 0;
}
