/* Kinds in Python and TypeScript. One node has a kind in C and two workers for each language: kinds
 * of the language's package, and a bare worker, which answers with the states as they were and so
 * shows what the node, the socket and the language's JSON cost without the package. The same calls
 * go to all, in turns. Client, node and workers share two processors, however many there are.
 * Without Node.js, or the package for TypeScript, Python is measured alone. */
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/bench/bench.h"
#include "tools/bench/load.h"
#include "tools/bench/node.h"
#include "tools/bench/sdks.h"

enum {
    PROCESSORS = 2,
    BATCH = 64,
    IN_FLIGHT = 64,
    BATCHES_IN_FLIGHT = 16,
    ROOMS = 1000,
    LATENCIES_MAX = 1000000,
    P50_US_MAX = 120,
    P99_US_MAX = 1000,
    ROOM_US_MAX = 350,
    RESTART_MS_MAX = 100,
    RESTART_TIMEOUT_S = 30,
};

#define NOTE "a hundred bytes are in this request, and sixty-three in a note."

/* A kind that answers, and its methods. */
struct subject {
    const char *kind, *add, *save;
    struct troupe_bytes payload;
    unsigned flags;
};

static const char request[] = "{\"by\":2,\"at\":1766500000.25,\"note\":\"" NOTE "\"}";
_Static_assert(sizeof request == 100 + 1, "as its note says");

#define JSON_KIND(name, save_name)                                                                 \
    {                                                                                              \
        .kind = (name), .add = "add", .save = (save_name),                                         \
        .payload = {(const uint8_t *)request, sizeof request - 1}, .flags = TROUPE_CALL_JSON       \
    }

/* Reads, since changes in memory would be saved while others are measured. */
static const struct subject native = {.kind = "counter", .add = "read", .save = "incr_durable"};

/* The programs that run kinds of a language, and its kinds: with a state of 200 bytes, and with 10
 * KB. */
struct language {
    const char *name;
    const char *worker, *bare_worker; /* commands */
    struct subject kind, bare, room, bare_room;
    const char *started; /* the kinds write this file, in the sandbox */
};

static const struct language languages[] = {
    {.name = "Python",
     .worker = "python3 -m troupe " BENCH_WORKERS "/kinds.py",
     .bare_worker = "python3 " BENCH_WORKERS "/bare.py",
     .kind = JSON_KIND("tally", "save"),
     .bare = JSON_KIND("bare", "save"),
     .room = JSON_KIND("room", NULL),
     .bare_room = JSON_KIND("bare_room", NULL),
     .started = "python"},
    {.name = "TypeScript",
     .worker = "node " BENCH_TYPESCRIPT " " BENCH_WORKERS "/kinds.mjs",
     .bare_worker = "node " BENCH_WORKERS "/bare.mjs",
     .kind = JSON_KIND("node_tally", "save"),
     .bare = JSON_KIND("node_bare", "save"),
     .room = JSON_KIND("node_room", NULL),
     .bare_room = JSON_KIND("node_bare_room", NULL),
     .started = "node"},
};
enum { LANGUAGES = sizeof languages / sizeof *languages };

/* Figures that all subjects have. */
struct common {
    struct figure *batch, *single, *durable, *p50, *p99;
};

struct workers {
    struct bench *b;
    struct node node;
    struct latencies latencies;
    size_t languages; /* the first ones */
    struct common native;
    struct common common[LANGUAGES];
    struct figure *room[LANGUAGES], *restart[LANGUAGES];
};

/* ---- calls ---- */

static struct random_calls calls_of(struct workers *w, const struct subject *who, uint32_t batch,
                                    size_t seed)
{
    return (struct random_calls){.kind = who->kind,
                                 .random = 1 + seed,
                                 .entities = w->b->options->entities,
                                 .batch = batch,
                                 .method = troupe_bytes_of(who->add),
                                 .payload = who->payload,
                                 .flags = who->flags};
}

static int measure_rate_of(struct workers *w, struct random_calls calls, unsigned in_flight,
                           struct series *rates)
{
    struct load *load = load_start(w->b, &(struct load_options){.client = w->node.client,
                                                                .in_flight = in_flight,
                                                                .fill = random_calls_fill,
                                                                .data = &calls});
    if (load == NULL)
        return -1;
    series_add(rates, measure_rate(load_done, load, w->b->options->seconds, 0, NULL));
    return load_stop(w->b, load);
}

static int measure_latency(struct workers *w, struct random_calls calls, struct series *p50,
                           struct series *p99)
{
    struct load *load = load_start(w->b, &(struct load_options){.client = w->node.client,
                                                                .in_flight = 1,
                                                                .fill = random_calls_fill,
                                                                .data = &calls,
                                                                .latencies = &w->latencies});
    if (load == NULL)
        return -1;
    sleep_s(w->b->options->seconds / 2);
    if (load_stop(w->b, load) != 0)
        return -1;
    series_add(p50, latencies_quantile_us(&w->latencies, 0.5));
    if (p99 != NULL)
        series_add(p99, latencies_quantile_us(&w->latencies, 0.99));
    w->latencies.n = 0;
    return 0;
}

/* Figures are of a language's own kind, and their limits of its bare worker. */
static struct series *series_of(struct figure *f, bool is_limit)
{
    return is_limit ? &f->limit : &f->measured;
}

static int measure_subject(struct workers *w, const struct subject *who, const struct common *to,
                           bool is_limit)
{
    size_t seed = series_of(to->batch, is_limit)->n;
    struct random_calls durable = calls_of(w, who, BATCH, seed);
    durable.method = troupe_bytes_of(who->save);
    if (measure_rate_of(w, calls_of(w, who, BATCH, seed), BATCHES_IN_FLIGHT,
                        series_of(to->batch, is_limit)) != 0)
        return -1;
    if (is_limit && w->b->options->brief)
        return 0;
    if (measure_rate_of(w, calls_of(w, who, 1, seed), IN_FLIGHT, series_of(to->single, is_limit)) !=
            0 ||
        measure_latency(w, calls_of(w, who, 1, seed), series_of(to->p50, is_limit),
                        series_of(to->p99, is_limit)) != 0)
        return -1;
    return measure_rate_of(w, durable, IN_FLIGHT, series_of(to->durable, is_limit));
}

static int measure_rooms(struct workers *w, size_t language)
{
    struct figure *f = w->room[language];
    struct random_calls calls = calls_of(w, &languages[language].bare_room, 1, f->measured.n);
    calls.entities = ROOMS;
    if (!w->b->options->brief && measure_latency(w, calls, &f->limit, NULL) != 0)
        return -1;
    calls.kind = languages[language].room.kind;
    return measure_latency(w, calls, &f->measured, NULL);
}

/* ---- a worker dies ---- */

/* The worker of a language that has started last, and when it was about to say hello. */
static int read_started(struct workers *w, size_t language, pid_t *pid, double *at_s)
{
    char path[PATH_MAX], text[64] = "", *end;
    snprintf(path, sizeof path, "%s/%s", w->b->sandbox.dir, languages[language].started);
    FILE *f = fopen(path, "re");
    if (f == NULL)
        return bench_fail(w->b, "%s: %s", path, strerror(errno));
    size_t n = fread(text, 1, sizeof text - 1, f);
    fclose(f);
    *pid = (pid_t)strtol(text, &end, 10);
    *at_s = strtod(end, NULL);
    return n > 0 && *pid > 0 ? 0 : bench_fail(w->b, "%s says '%s'", path, text);
}

/* Kills it, and waits until as many calls are answered as were under way. */
static int measure_death(struct workers *w, size_t language, struct load *load)
{
    pid_t old = 0, now = 0;
    double at_s = 0, until_s = now_s() + RESTART_TIMEOUT_S;
    if (read_started(w, language, &old, &at_s) != 0)
        return -1;
    kill(old, SIGKILL);
    do {
        sleep_s(0.0002);
        if (read_started(w, language, &now, &at_s) != 0)
            return -1;
    } while (now == old && now_s() < until_s);
    uint64_t before = load_done(load); /* the new worker has not answered yet */
    while (load_done(load) < before + IN_FLIGHT && now_s() < until_s)
        sleep_s(0.0002);
    if (now_s() >= until_s)
        return bench_fail_with_log(w->b, w->node.log,
                                   "calls did not resume without the old worker");
    series_add(&w->restart[language]->measured, (now_s() - at_s) * 1000);
    return 0;
}

static int measure_restart(struct workers *w, size_t language)
{
    struct random_calls calls =
        calls_of(w, &languages[language].kind, 1, w->restart[language]->measured.n);
    struct load *load = load_start(w->b, &(struct load_options){.client = w->node.client,
                                                                .in_flight = IN_FLIGHT,
                                                                .fill = random_calls_fill,
                                                                .data = &calls});
    if (load == NULL)
        return -1;
    sleep_s(w->b->options->seconds / 2);
    int rc = measure_death(w, language, load);
    return load_stop(w->b, load) != 0 ? -1 : rc;
}

/* ---- all of it ---- */

static struct figure *add_figure(struct workers *w, const char *unit, const char *name,
                                 const char *what, enum target_type type, double target)
{
    struct figure *f = report_add(&w->b->report, unit, "workers, %s: %s", name, what);
    if (type != TARGET_NONE)
        figure_limit(f, "bare worker");
    figure_target(f, type, target);
    return f;
}

static void add_common(struct workers *w, struct common *c, const char *name, bool has_targets)
{
    enum target_type ratio = has_targets ? TARGET_RATIO : TARGET_NONE;
    enum target_type most = has_targets ? TARGET_AT_MOST : TARGET_NONE;
    c->batch = add_figure(w, "calls/s", name, "calls, 64 in a message", ratio, 0.8);
    c->single = add_figure(w, "calls/s", name, "calls, 64 in flight", ratio, 0.8);
    c->durable = add_figure(w, "calls/s", name, "durable, 64 in a message", ratio, 0.8);
    c->p50 = add_figure(w, "us", name, "latency of a call, median", most, P50_US_MAX);
    c->p99 = add_figure(w, "us", name, "latency of a call, 99 %", most, P99_US_MAX);
}

static void add_figures(struct workers *w)
{
    for (size_t i = 0; i < w->languages; i++) {
        const char *name = languages[i].name;
        add_common(w, &w->common[i], name, true);
        w->room[i] = add_figure(w, "us", name, "the same with a state of 10 KB, median",
                                TARGET_AT_MOST, ROOM_US_MAX);
        w->restart[i] =
            report_add(&w->b->report, "ms", "workers, %s: from a new one's hello to %d answers",
                       name, IN_FLIGHT);
        figure_target(w->restart[i], TARGET_AT_MOST, RESTART_MS_MAX);
    }
    add_common(w, &w->native, "C", false);
}

static int populate(struct workers *w, const struct subject *who, uint32_t entities)
{
    struct every_call calls = {.kind = who->kind,
                               .entities = entities,
                               .batch = BATCH,
                               .method = troupe_bytes_of(who->save != NULL ? who->save : who->add),
                               .payload = who->payload,
                               .flags = who->flags};
    struct load *load = load_start(w->b, &(struct load_options){.client = w->node.client,
                                                                .in_flight = IN_FLIGHT,
                                                                .fill = every_call_fill,
                                                                .data = &calls});
    return load == NULL ? -1 : load_finish(w->b, load);
}

static int populate_language(struct workers *w, const struct language *l)
{
    uint32_t entities = w->b->options->entities;
    return populate(w, &l->kind, entities) != 0 || populate(w, &l->bare, entities) != 0 ||
                   populate(w, &l->room, ROOMS) != 0 || populate(w, &l->bare_room, ROOMS) != 0
               ? -1
               : 0;
}

static int prepare(struct workers *w)
{
    struct bench *b = w->b;
    char url[PATH_MAX];
    node_store_url(b, url);
    if (latencies_open(&w->latencies, LATENCIES_MAX) != 0)
        return bench_fail(b, "out of memory");
    if (node_start(b, &w->node, url, "counter") != 0)
        return -1;
    bench_say("workers: making %u entities of each kind", b->options->entities);
    if (populate(w, &native, b->options->entities) != 0)
        return -1;
    for (size_t i = 0; i < w->languages; i++) {
        if (populate_language(w, &languages[i]) != 0)
            return -1;
    }
    return node_wait_persisted(b, &w->node, 60);
}

static int measure_language(struct workers *w, size_t i)
{
    return measure_subject(w, &languages[i].bare, &w->common[i], true) != 0 ||
                   measure_subject(w, &languages[i].kind, &w->common[i], false) != 0 ||
                   measure_rooms(w, i) != 0 || measure_restart(w, i) != 0
               ? -1
               : 0;
}

static int measure(struct workers *w)
{
    for (uint32_t round = 0; round < w->b->options->rounds; round++) {
        bench_say("workers %s", bench_round(w->b, round));
        for (size_t i = 0; i < w->languages; i++) {
            if (measure_language(w, i) != 0)
                return -1;
        }
        if (measure_subject(w, &native, &w->native, false) != 0)
            return -1;
    }
    return 0;
}

/* Has this thread, and what it starts, share the first two of its processors. */
static void share_processors(const cpu_set_t *given)
{
    cpu_set_t two;
    int n = 0;
    CPU_ZERO(&two);
    for (int i = 0; i < CPU_SETSIZE && n < PROCESSORS; i++) {
        if (CPU_ISSET(i, given)) {
            CPU_SET(i, &two);
            n++;
        }
    }
    sched_setaffinity(0, sizeof two, &two);
}

int bench_workers(struct bench *b)
{
    const char *commands[2 * LANGUAGES + 1] = {NULL};
    struct workers w = {.b = b, .languages = sdks_have_typescript(b) ? LANGUAGES : 1};
    cpu_set_t given;
    if (w.languages < LANGUAGES)
        bench_say("workers: without TypeScript, as Node.js 26 or %s is missing", BENCH_TYPESCRIPT);
    for (size_t i = 0; i < w.languages; i++) {
        commands[2 * i] = languages[i].bare_worker;
        commands[2 * i + 1] = languages[i].worker;
    }
    setenv("BENCH_STARTED", b->sandbox.dir, 1);
    sdks_use_python(b);
    add_figures(&w);
    sched_getaffinity(0, sizeof given, &given);
    share_processors(&given);
    b->workers = commands;
    int rc = prepare(&w);
    b->workers = NULL;
    if (rc == 0)
        rc = measure(&w);
    sched_setaffinity(0, sizeof given, &given);
    latencies_close(&w.latencies);
    node_stop(b, &w.node);
    return rc;
}
