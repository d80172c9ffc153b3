/* Transactions between C kinds. Orders run on SQLite, against the same orders as sagas. Transfers
 * run on PostgreSQL, first on one node and then on two, against plain durable calls. Each row takes
 * turns with its baseline, and ends with a check of the sums. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/bench/bench.h"
#include "tools/bench/cases/accounts.h"
#include "tools/bench/pace.h"

enum {
    IN_FLIGHT = 64,
    TRANSFERS_PER_S = 5000,
    READS_PER_S = 1000,
    CALL_MS = 30000,
    LATENCIES_MAX = 4000000,
};

enum place { SQLITE, ONE_NODE, TWO_NODES };

enum metric {
    METRIC_RATE,      /* with IN_FLIGHT operations in flight */
    METRIC_LONGEST,   /* latency under the same load */
    METRIC_SERIAL,    /* median latency of one at a time */
    METRIC_PACED,     /* p99 latency at TRANSFERS_PER_S */
    METRIC_BYSTANDER, /* p99 latency of READS_PER_S other calls under the same load */
};

static const struct row {
    const char *what, *baseline_what;
    enum place place;
    enum metric metric;
    enum workload workload, baseline;
    enum target_type target_type;
    double target;
} ROWS[] = {
    {"orders, SQLite", "sagas", SQLITE, METRIC_RATE, WORKLOAD_ORDER, WORKLOAD_SAGA_ORDER,
     TARGET_AT_LEAST, 6500},
    {"2 entities", "durable calls", ONE_NODE, METRIC_RATE, WORKLOAD_TRANSFER, WORKLOAD_DEPOSIT,
     TARGET_AT_LEAST, 12000},
    {"4 entities", "durable calls", ONE_NODE, METRIC_RATE, WORKLOAD_TRANSFER_4, WORKLOAD_DEPOSIT,
     TARGET_AT_LEAST, 6000},
    {"p99 at 5,000/s", "durable calls", ONE_NODE, METRIC_PACED, WORKLOAD_TRANSFER, WORKLOAD_DEPOSIT,
     TARGET_AT_MOST, 25},
    {"serial, one node", "a durable call", ONE_NODE, METRIC_SERIAL, WORKLOAD_TRANSFER,
     WORKLOAD_DEPOSIT, TARGET_RATIO_AT_MOST, 1.1},
    {"hot entity, rate", NULL, ONE_NODE, METRIC_RATE, WORKLOAD_TRANSFER_HOT, WORKLOAD_NONE,
     TARGET_AT_LEAST, 8000},
    {"hot entity, longest call", NULL, ONE_NODE, METRIC_LONGEST, WORKLOAD_TRANSFER_HOT,
     WORKLOAD_NONE, TARGET_AT_MOST, 100},
    {"bystanders' p99", "beside durable calls", ONE_NODE, METRIC_BYSTANDER, WORKLOAD_TRANSFER,
     WORKLOAD_DEPOSIT, TARGET_RATIO_AT_MOST, 1.1},
    {"across two nodes", "durable calls", TWO_NODES, METRIC_RATE, WORKLOAD_TRANSFER,
     WORKLOAD_DEPOSIT, TARGET_AT_LEAST, 7200},
    {"serial, two nodes", "a durable call", TWO_NODES, METRIC_SERIAL, WORKLOAD_TRANSFER,
     WORKLOAD_DEPOSIT, TARGET_NONE, 0},
};
enum { ROWS_N = sizeof ROWS / sizeof *ROWS };

/* A cluster and its accounts. */
struct bank {
    struct bench *b;
    struct node nodes[2];
    struct accounts accounts;
    uint64_t seeds; /* drawn so far */
};

/* ---- one measurement ---- */

static struct account_calls calls_of(struct bank *k, enum workload workload)
{
    return (struct account_calls){&k->accounts, workload, ++k->seeds};
}

static int measure_closed_loop(struct bank *k, enum metric metric, enum workload workload,
                               double seconds, struct latencies *latencies, double *value)
{
    struct account_calls calls = calls_of(k, workload);
    bool is_serial = metric == METRIC_SERIAL;
    struct load *load =
        load_start(k->b, &(struct load_options){.client = k->nodes[0].client,
                                                .others = is_serial ? NULL : k->nodes[0].others,
                                                .in_flight = is_serial ? 1 : IN_FLIGHT,
                                                .fill = accounts_fill,
                                                .data = &calls,
                                                .latencies = latencies});
    if (load == NULL)
        return -1;
    double calls_per_s = measure_rate(load_done, load, is_serial ? seconds / 2 : seconds, 0, NULL);
    int rc = load_stop(k->b, load);
    if (metric == METRIC_RATE)
        *value = calls_per_s / (workload == WORKLOAD_SAGA_ORDER ? 2 : 1);
    else
        *value = latencies_quantile_us(latencies, is_serial ? 0.5 : 1) / 1000;
    return rc;
}

static struct pace *start_pace(struct bank *k, struct account_calls *calls, uint32_t per_s,
                               struct latencies *latencies)
{
    return pace_start(k->b, &(struct pace_options){.clients = {k->nodes[0].client},
                                                   .clients_n = 1,
                                                   .calls_per_s = per_s,
                                                   .fill = accounts_fill,
                                                   .data = calls,
                                                   .timeout_ms = CALL_MS,
                                                   .latencies = latencies});
}

static int stop_pace(struct bench *b, struct pace *pace)
{
    char failure[256];
    if (pace == NULL)
        return -1;
    uint64_t failed = pace_failed(pace, failure);
    pace_stop(pace);
    return failed == 0 ? 0 : bench_fail(b, "calls failed, the first one with %s", failure);
}

static int measure_open_loop(struct bank *k, enum metric metric, enum workload workload,
                             double seconds, struct latencies *latencies, double *value)
{
    struct account_calls calls = calls_of(k, workload), reads = calls_of(k, WORKLOAD_STOCK_READ);
    struct latencies discarded = {0};
    bool has_reads = metric == METRIC_BYSTANDER;
    struct pace *load = start_pace(k, &calls, TRANSFERS_PER_S, has_reads ? &discarded : latencies);
    if (load == NULL)
        return -1;
    struct pace *bystanders = has_reads ? start_pace(k, &reads, READS_PER_S, latencies) : NULL;
    sleep_s(seconds);
    int rc = has_reads ? stop_pace(k->b, bystanders) : 0;
    if (stop_pace(k->b, load) != 0)
        rc = -1;
    *value = latencies_quantile_us(latencies, 0.99) / 1000;
    return rc;
}

static int measure(struct bank *k, enum metric metric, enum workload workload, double seconds,
                   struct series *to)
{
    struct latencies latencies;
    double value = 0;
    if (workload == WORKLOAD_NONE)
        return 0;
    if (latencies_open(&latencies, LATENCIES_MAX) != 0)
        return bench_fail(k->b, "out of memory");
    int rc = metric == METRIC_PACED || metric == METRIC_BYSTANDER
                 ? measure_open_loop(k, metric, workload, seconds, &latencies, &value)
                 : measure_closed_loop(k, metric, workload, seconds, &latencies, &value);
    latencies_close(&latencies);
    if (rc == 0)
        series_add(to, value);
    return rc;
}

/* ---- rows ---- */

static bool is_selected(const struct bench *b, const struct row *row, enum place place)
{
    if (b->options->brief &&
        (place == SQLITE || row->metric == METRIC_LONGEST || row->metric == METRIC_BYSTANDER))
        return false;
    return row->place == place && strstr(row->what, b->options->rows) != NULL;
}

static bool has_rows(const struct bench *b, enum place place)
{
    for (size_t i = 0; i < ROWS_N; i++) {
        if (is_selected(b, &ROWS[i], place))
            return true;
    }
    return false;
}

static int measure_row(struct bank *k, struct bank *baseline, const struct row *row)
{
    struct bench *b = k->b;
    double seconds = b->options->seconds;
    struct series warm_up = {.n = 0};
    struct figure *f = report_add(&b->report, row->metric == METRIC_RATE ? "1/s" : "ms",
                                  "transactions: %s", row->what);
    figure_target(f, row->target_type, row->target);
    if (row->baseline != WORKLOAD_NONE)
        figure_limit(f, "%s", row->baseline_what);
    if (measure(baseline, row->metric, row->baseline, seconds / 4, &warm_up) != 0 ||
        measure(k, row->metric, row->workload, seconds / 4, &warm_up) != 0)
        return -1;
    for (uint32_t i = 0; i < b->options->rounds; i++) {
        bench_say("%s %s", f->what, bench_round(b, i));
        if (measure(baseline, row->metric, row->baseline, seconds, &f->limit) != 0 ||
            measure(k, row->metric, row->workload, seconds, &f->measured) != 0)
            return -1;
    }
    if (baseline != k && accounts_check(b, &baseline->accounts, baseline->nodes) != 0)
        return -1;
    return accounts_check(b, &k->accounts, k->nodes);
}

static int measure_rows(struct bank *k, struct bank *baseline, enum place place)
{
    for (size_t i = 0; i < ROWS_N; i++) {
        if (is_selected(k->b, &ROWS[i], place) && measure_row(k, baseline, &ROWS[i]) != 0)
            return -1;
    }
    return 0;
}

/* ---- clusters ---- */

/* Starts the first node, in a cluster of its own so that a store given by --store can be reused. */
static int bank_open(struct bank *k, const char *url, const char *plugin)
{
    snprintf(k->b->cluster, sizeof k->b->cluster, "%s%d", plugin, (int)getpid());
    if (node_start(k->b, &k->nodes[0], url, plugin) != 0)
        return -1;
    return accounts_open(k->b, &k->accounts, &k->nodes[0]);
}

static void bank_close(struct bank *k)
{
    node_stop(k->b, &k->nodes[1]);
    node_stop(k->b, &k->nodes[0]);
    k->b->cluster[0] = '\0';
}

static int open_on_sqlite(struct bank *k, const char *plugin)
{
    char url[PATH_MAX];
    snprintf(url, sizeof url, "sqlite:%s/%s.db", k->b->sandbox.dir, plugin);
    return bank_open(k, url, plugin);
}

static int measure_orders(struct bench *b)
{
    struct bank ledger = {.b = b}, sagas = {.b = b};
    int rc = -1;
    if (open_on_sqlite(&ledger, "ledger") == 0 && open_on_sqlite(&sagas, "saga") == 0)
        rc = measure_rows(&ledger, &sagas, SQLITE);
    bank_close(&sagas);
    bank_close(&ledger);
    return rc;
}

static int measure_two_nodes(struct bank *k, const char *url)
{
    if (node_start(k->b, &k->nodes[1], url, "ledger") != 0 ||
        node_await_balance(k->b, k->nodes, 2) != 0 ||
        accounts_locate(k->b, &k->accounts, &k->nodes[0]) != 0)
        return -1;
    return measure_rows(k, k, TWO_NODES);
}

static int measure_transfers(struct bench *b, const char *database, const char *url)
{
    struct bank k = {.b = b};
    bench_say("transactions: transfers on %s", database);
    int rc = bank_open(&k, url, "ledger");
    if (rc == 0)
        rc = measure_rows(&k, &k, ONE_NODE);
    if (rc == 0 && has_rows(b, TWO_NODES))
        rc = measure_two_nodes(&k, url);
    bank_close(&k);
    return rc;
}

int bench_transactions(struct bench *b)
{
    bool has_orders = has_rows(b, SQLITE);
    if (has_orders && measure_orders(b) != 0)
        return -1;
    if (!has_rows(b, ONE_NODE) && !has_rows(b, TWO_NODES))
        return has_orders ? 0 : bench_fail(b, "no row's name contains '%s'", b->options->rows);
    if (b->options->store != NULL)
        return node_each_database(b, measure_transfers);
    return node_own_postgres(b, measure_transfers);
}
