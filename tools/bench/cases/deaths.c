/* See deaths.h. Each kill has a cluster of its own, so that no guardian pauses. All counters are
 * saved with the value 1, and changed to 2 right before the kill; then all are read. With and
 * without a trail the same rows are loaded, so the difference is what writing the trail takes. */
#include "tools/bench/cases/deaths.h"

#include <signal.h>
#include <stdio.h>

#include "tools/bench/bench.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"
#include "tools/bench/postgres_server.h"

enum { CHANGED = 10000, BATCH = 500, IN_FLIGHT = 8, TIMEOUT_MS = 60000 };

static const double LONGER_S_MAX = 0.3;

/* A counter's message Value, with 2 in it. */
static const struct troupe_bytes VALUE_2 = {(const uint8_t *)"\x08\x02", 2};

struct trial {
    struct bench *b;
    struct node node;
    struct troupe_client *reader;
};

static int call_all(struct trial *t, struct troupe_client *client, const char *method,
                    enum troupe_ack ack, struct load_answers *answers)
{
    struct every_call calls = {
        .entities = CHANGED, .batch = BATCH, .method = troupe_bytes_of(method), .ack = ack};
    struct load *load = load_start(t->b, &(struct load_options){.client = client,
                                                                .in_flight = IN_FLIGHT,
                                                                .fill = every_call_fill,
                                                                .data = &calls,
                                                                .timeout_ms = TIMEOUT_MS,
                                                                .answers = answers});
    return load == NULL ? -1 : load_finish(t->b, load);
}

/* The reader retries at once: the usual pauses of a client are as long as what is measured. */
static int open_reader(struct trial *t)
{
    char errmsg[256];
    struct troupe_client_options options = {
        .addresses = t->node.address, .no_ring = true, .retry_delay_ms = 1};
    if (troupe_client_open(&t->reader, &options, errmsg, sizeof errmsg) != 0)
        return bench_fail(t->b, "client: %s", errmsg);
    return 0;
}

static int prepare(struct trial *t, const char *url)
{
    static unsigned number;
    struct bench *b = t->b;
    snprintf(b->cluster, sizeof b->cluster, "death-%u", ++number);
    if (node_start(b, &t->node, url, "counter") != 0)
        return -1;
    struct troupe_client *client = t->node.client;
    if (node_await_balance(b, &t->node, 1) != 0 || open_reader(t) != 0 ||
        call_all(t, client, "set", TROUPE_ACK_MEMORY, NULL) != 0 ||
        call_all(t, client, "incr_durable", TROUPE_ACK_DURABLE, NULL) != 0)
        return -1;
    return call_all(t, client, "incr", TROUPE_ACK_MEMORY, NULL);
}

struct outcome {
    double seconds, unsaved, lost;
};

static int kill_and_read(struct trial *t, struct outcome *outcome)
{
    struct node_figures figures;
    struct load_answers answers = {.expected = VALUE_2};
    if (node_look(t->b, &t->node, &figures) != 0)
        return -1;
    double from_s = now_s();
    kill(t->node.pid, SIGKILL);
    if (call_all(t, t->reader, "read", TROUPE_ACK_MEMORY, &answers) != 0)
        return -1;
    *outcome = (struct outcome){.seconds = now_s() - from_s,
                                .unsaved = (double)figures.dirty,
                                .lost = (double)answers.unexpected};
    return 0;
}

/* url NULL: a new SQLite file. */
static int try_once(struct bench *b, bool has_trail, const char *url, struct outcome *outcome)
{
    char file[PATH_MAX];
    struct trial t = {.b = b};
    b->no_trail = !has_trail;
    node_store_url(b, file);
    int rc = prepare(&t, url != NULL ? url : file);
    if (rc == 0)
        rc = kill_and_read(&t, outcome);
    troupe_client_close(t.reader);
    node_stop(b, &t.node);
    return rc;
}

static int measure_kills(struct bench *b, const char *database, const char *url)
{
    struct report *r = &b->report;
    struct figure *unsaved = report_add(r, "entities", "kill -9: unsaved before");
    struct figure *lost = report_add(r, "changes", "kill -9: lost, in all rounds");
    struct figure *took = report_add(r, "s", "kill -9: all answer, %s", database);
    struct figure *longer = report_add(r, "s", "kill -9: that is longer by");
    figure_limit(lost, "trail-max 0");
    figure_limit(took, "trail-max 0");
    figure_target(lost, TARGET_AT_MOST, 0);
    figure_target(longer, TARGET_AT_MOST, LONGER_S_MAX);
    series_add(&lost->measured, 0); /* a sum: a median would hide a loss in one round */
    if (!b->options->brief)
        series_add(&lost->limit, 0);
    for (uint32_t round = 0; round < b->options->rounds; round++) {
        struct outcome with = {0}, without = {0};
        bench_say("trail: kill -9 %s", bench_round(b, round));
        if ((!b->options->brief && try_once(b, false, url, &without) != 0) ||
            try_once(b, true, url, &with) != 0)
            return -1;
        series_add(&unsaved->measured, with.unsaved);
        lost->measured.values[0] += with.lost;
        series_add(&took->measured, with.seconds);
        if (b->options->brief)
            continue;
        lost->limit.values[0] += without.lost;
        series_add(&took->limit, without.seconds);
        series_add(&longer->measured, with.seconds - without.seconds);
    }
    return 0;
}

static int measure_database(struct bench *b, const char *database, const char *url)
{
    b->quick_renewals = true;
    int rc = measure_kills(b, database, url);
    b->quick_renewals = b->no_trail = false;
    b->cluster[0] = '\0';
    return rc;
}

int deaths_measure(struct bench *b)
{
    if (b->options->store == NULL && postgres_server_exists())
        return node_own_postgres(b, measure_database);
    return node_each_database(b, measure_database);
}
