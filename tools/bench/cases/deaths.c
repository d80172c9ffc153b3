/* See deaths.h. Each kill has a cluster of its own, so that no guardian pauses. All counters are
 * saved with the value 1, and changed to 2 right before the kill; then all are read. With and
 * without copies the same rows are loaded, so the difference is what writing the copies takes. */
#include "tools/bench/cases/deaths.h"

#include <signal.h>
#include <stdio.h>

#include "tools/bench/bench.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"
#include "tools/bench/postgres_server.h"

enum { CHANGED = 10000, BATCH = 500, IN_FLIGHT = 8, TIMEOUT_MS = 60000 };

static const struct death {
    const char *what, *without;
    unsigned nodes_n; /* 1: its process is killed; 2: the first one's guardian, too */
    double longer_s_max;
} DEATHS[] = {
    {"kill -9", "trail-max 0", 1, 0.3},
    {"kill -9 of the guardian too, at replica", "at memory", 2, 0.5},
};

/* A counter's message Value, with 2 in it. */
static const struct troupe_bytes VALUE_2 = {(const uint8_t *)"\x08\x02", 2};

struct trial {
    struct bench *b;
    const struct death *death;
    bool copies; /* a trail, or level `replica` */
    struct node nodes[2];
    struct troupe_client *reader;
    uint32_t entities;
};

static int call_all(struct trial *t, struct troupe_client *client, const char *method,
                    enum troupe_ack ack, struct load_answers *answers)
{
    struct every_call calls = {
        .entities = t->entities, .batch = BATCH, .method = troupe_bytes_of(method), .ack = ack};
    struct load *load = load_start(t->b, &(struct load_options){.client = client,
                                                                .in_flight = IN_FLIGHT,
                                                                .fill = every_call_fill,
                                                                .data = &calls,
                                                                .timeout_ms = TIMEOUT_MS,
                                                                .answers = answers});
    return load == NULL ? -1 : load_finish(t->b, load);
}

/* The reader goes by the node that stays or comes back, and retries at once: the usual pauses of a
 * client are as long as what is measured. */
static int open_reader(struct trial *t)
{
    char errmsg[256];
    struct troupe_client_options options = {
        .addresses = t->nodes[t->death->nodes_n - 1].address, .no_ring = true, .retry_delay_ms = 1};
    if (troupe_client_open(&t->reader, &options, errmsg, sizeof errmsg) != 0)
        return bench_fail(t->b, "client: %s", errmsg);
    return 0;
}

static int prepare(struct trial *t, const char *url)
{
    static unsigned number;
    struct bench *b = t->b;
    bool at_replica = t->copies && t->death->nodes_n > 1;
    snprintf(b->cluster, sizeof b->cluster, "death-%u", ++number);
    b->no_trail = !t->copies && t->death->nodes_n == 1;
    for (unsigned i = 0; i < t->death->nodes_n; i++) {
        if (node_start(b, &t->nodes[i], url, "counter") != 0)
            return -1;
    }
    struct troupe_client *client = t->nodes[0].client;
    if (node_await_balance(b, t->nodes, t->death->nodes_n) != 0 || open_reader(t) != 0 ||
        (at_replica && node_await_pairs(b, &t->nodes[0], t->entities) != 0) ||
        call_all(t, client, "set", TROUPE_ACK_MEMORY, NULL) != 0 ||
        call_all(t, client, "incr_durable", TROUPE_ACK_DURABLE, NULL) != 0)
        return -1;
    return call_all(t, client, "incr", at_replica ? TROUPE_ACK_REPLICA : TROUPE_ACK_MEMORY, NULL);
}

struct outcome {
    double seconds, unsaved, lost;
};

static int kill_and_read(struct trial *t, struct outcome *outcome)
{
    struct node_figures figures;
    struct load_answers answers = {.expected = VALUE_2};
    if (node_look(t->b, &t->nodes[0], &figures) != 0)
        return -1;
    double from_s = now_s();
    if (t->death->nodes_n > 1)
        kill(t->nodes[0].guardian, SIGKILL); /* first, or it would write the trail */
    kill(t->nodes[0].pid, SIGKILL);
    if (call_all(t, t->reader, "read", TROUPE_ACK_MEMORY, &answers) != 0)
        return -1;
    *outcome = (struct outcome){.seconds = now_s() - from_s,
                                .unsaved = (double)figures.dirty,
                                .lost = (double)answers.unexpected};
    return 0;
}

/* url NULL: a new SQLite file. */
static int try_once(struct bench *b, const struct death *death, bool copies, const char *url,
                    struct outcome *outcome)
{
    char file[PATH_MAX];
    struct trial t = {
        .b = b, .death = death, .copies = copies, .entities = CHANGED * death->nodes_n};
    node_store_url(b, file);
    int rc = prepare(&t, url != NULL ? url : file);
    if (rc == 0)
        rc = kill_and_read(&t, outcome);
    troupe_client_close(t.reader);
    node_stop(b, &t.nodes[0]);
    node_stop(b, &t.nodes[1]);
    return rc;
}

static int measure_death(struct bench *b, const struct death *death, const char *database,
                         const char *url)
{
    struct report *r = &b->report;
    struct figure *unsaved = report_add(r, "entities", "%s: unsaved before", death->what);
    struct figure *lost = report_add(r, "changes", "%s: lost, in all rounds", death->what);
    struct figure *took = report_add(r, "s", "%s: all answer, %s", death->what, database);
    struct figure *longer = report_add(r, "s", "%s: that is longer by", death->what);
    figure_limit(lost, "%s", death->without);
    figure_limit(took, "%s", death->without);
    figure_target(lost, TARGET_AT_MOST, 0);
    figure_target(longer, TARGET_AT_MOST, death->longer_s_max);
    series_add(&lost->measured, 0); /* a sum: a median would hide a loss in one round */
    if (!b->options->brief)
        series_add(&lost->limit, 0);
    for (uint32_t round = 0; round < b->options->rounds; round++) {
        struct outcome with = {0}, without = {0};
        bench_say("replica: %s %s", death->what, bench_round(b, round));
        if ((!b->options->brief && try_once(b, death, false, url, &without) != 0) ||
            try_once(b, death, true, url, &with) != 0)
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
    int rc = 0;
    b->quick_renewals = true;
    for (size_t i = 0; i < sizeof DEATHS / sizeof *DEATHS && rc == 0; i++)
        rc = measure_death(b, &DEATHS[i], database, url);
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
