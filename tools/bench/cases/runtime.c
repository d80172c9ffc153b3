/* The runtime alone, in this process: what a call costs when no socket, no thread and no database
 * takes part. Requests are made beforehand; a turn steps some of them and collects, as a node's
 * turn does, with a reading of the clock before each step and each collect. */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/black_box.h"
#include "tools/bench/bench.h"
#include "tools/bench/cases/tally.h"
#include "tools/bench/host.h"
#include "tools/bench/load.h"

enum { REQUESTS = 4096, ARENA_BYTES = 64 << 10, REQUESTS_PER_TURN_MAX = 16 };

struct shape {
    const char *what;
    const char *method;
    uint32_t calls;    /* of a request */
    uint32_t requests; /* of a turn */
    bool with_ids, with_codec;
    const struct troupe_kind *kind; /* in a runtime of its own; NULL: counter */
};

static const struct shape SHAPES[] = {
    {"runtime: writes, 64 in a request", "incr", 64, 1, false, false, NULL},
    {"runtime: the same with request ids", "incr", 64, 1, true, false, NULL},
    {"runtime: the same, decoded and encoded", "incr", 64, 1, false, true, NULL},
    {"runtime: reads, 64 in a request", "read", 64, 1, false, false, NULL},
    {"runtime: writes, 1 in a request", "incr", 1, 1, false, false, NULL},
    {"runtime: 16 such requests in a turn", "incr", 1, 16, false, false, NULL},
    {"runtime: a kind written by hand", "incr", 64, 1, false, false, &tally_by_hand},
    {"runtime: a typed kind", "incr", 64, 1, false, false, &tally_typed},
};
enum { SHAPES_N = sizeof SHAPES / sizeof SHAPES[0], TYPED = SHAPES_N - 1, BY_HAND = TYPED - 1 };

/* The requests of one shape, ready to be used again and again. */
struct script {
    const struct shape *shape;
    struct host own;   /* if the shape has a kind */
    struct host *host; /* where its requests go */
    struct arena memory;
    struct rpc_request *rpcs;
    struct troupe_bytes *frames; /* the same, encoded */
    uint8_t *reply;              /* where replies are encoded to */
    size_t reply_bytes;
    struct arena arenas[REQUESTS_PER_TURN_MAX];
    struct runtime_request requests[REQUESTS_PER_TURN_MAX];
    struct rpc_request decoded[REQUESTS_PER_TURN_MAX];
    size_t at;
    uint64_t sequence;
};

static bool write_request(struct script *s, struct rpc_request *rpc, uint64_t *random,
                          uint32_t entities)
{
    *rpc = (struct rpc_request){
        .timeout_ms = 5000, .client = s->shape->with_ids ? 1 : 0, .calls_n = s->shape->calls};
    rpc->calls = arena_calloc(&s->memory, rpc->calls_n, sizeof *rpc->calls);
    for (size_t i = 0; rpc->calls != NULL && i < rpc->calls_n; i++) {
        char id[24];
        size_t len = write_decimal(id, random_next(random) % entities);
        rpc->calls[i].kind = troupe_bytes_of(s->shape->kind == NULL ? "counter" : "tally");
        if (s->shape->kind != NULL)
            rpc->calls[i].payload = troupe_bytes_of("\x08\x01"); /* by: 1 */
        rpc->calls[i].method = troupe_bytes_of(s->shape->method);
        rpc->calls[i].id = arena_copy(&s->memory, troupe_bytes(id, len));
        if (rpc->calls[i].id.data == NULL)
            return false;
    }
    return rpc->calls != NULL;
}

static bool encode_request(struct script *s, const struct rpc_request *rpc,
                           struct troupe_bytes *frame)
{
    size_t size = rpc_request_size(rpc);
    uint8_t *bytes = arena_alloc(&s->memory, size);
    if (bytes == NULL)
        return false;
    *frame = troupe_bytes(bytes, rpc_request_encode(rpc, bytes));
    return true;
}

static void script_close(struct script *s)
{
    if (s == NULL)
        return;
    if (s->own.rt != NULL)
        host_close(&s->own);
    for (size_t i = 0; i < REQUESTS_PER_TURN_MAX; i++)
        arena_close(&s->arenas[i]);
    arena_close(&s->memory);
    free(s);
}

static struct script *script_open(const struct shape *shape, uint32_t entities)
{
    uint64_t random = 7;
    struct script *s = calloc(1, sizeof *s);
    if (s == NULL)
        return NULL;
    s->shape = shape;
    s->reply_bytes = (size_t)shape->calls * 64 + 64;
    arena_init(&s->memory, 1 << 20, 0);
    for (size_t i = 0; i < REQUESTS_PER_TURN_MAX; i++)
        arena_init(&s->arenas[i], ARENA_BYTES, 0);
    s->rpcs = arena_calloc(&s->memory, REQUESTS, sizeof *s->rpcs);
    s->frames = arena_calloc(&s->memory, REQUESTS, sizeof *s->frames);
    s->reply = arena_alloc(&s->memory, s->reply_bytes);
    bool whole = s->rpcs != NULL && s->frames != NULL && s->reply != NULL;
    for (size_t i = 0; whole && i < REQUESTS; i++)
        whole = write_request(s, &s->rpcs[i], &random, entities) &&
                encode_request(s, &s->rpcs[i], &s->frames[i]);
    if (whole)
        return s;
    script_close(s);
    return NULL;
}

/* Every request is a new one: its ids have not been seen yet. */
static void renew_ids(struct script *s, struct rpc_request *rpc)
{
    rpc->acked = s->sequence + 1;
    for (size_t i = 0; i < rpc->calls_n; i++)
        rpc->calls[i].sequence = ++s->sequence;
}

static bool push_request(struct script *s, struct host *h, size_t place)
{
    const char *why;
    size_t at = s->at++ % REQUESTS;
    struct arena *arena = &s->arenas[place];
    struct rpc_request *rpc = &s->rpcs[at];
    if (s->shape->with_ids)
        renew_ids(s, rpc);
    if (s->shape->with_codec) {
        rpc = &s->decoded[place];
        if (rpc_request_decode(arena, s->frames[at], rpc, &why) != 0)
            return false;
    }
    if (runtime_request_init(&s->requests[place], arena, rpc) != 0)
        return false;
    host_push(h, &s->requests[place]);
    return true;
}

static bool turn(struct script *s, struct host *h)
{
    for (size_t i = 0; i < s->shape->requests; i++) {
        if (!push_request(s, h, i))
            return false;
    }
    host_collect(h);
    for (size_t i = 0; i < s->shape->requests; i++) {
        const struct rpc_reply *reply = &s->requests[i].reply;
        if (reply->results[0].status != TROUPE_OK)
            return false;
        if (s->shape->with_codec &&
            (rpc_reply_size(reply) > s->reply_bytes || rpc_reply_encode(reply, s->reply) == 0))
            return false;
        arena_reset(&s->arenas[i]);
    }
    return true;
}

/* Opens the script's own runtime if it has one, and sends all requests once, so that their entities
 * are there. */
static int warm_up(struct bench *b, struct host *common, struct script *s)
{
    s->host = s->shape->kind == NULL ? common : &s->own;
    if (s->shape->kind != NULL && host_open(b, &s->own, true, s->shape->kind) != 0)
        return -1;
    for (uint32_t i = 0; i < REQUESTS / s->shape->requests; i++) {
        if (!turn(s, s->host))
            return bench_fail(b, "%s: a call failed", s->shape->what);
    }
    return 0;
}

static int measure(struct bench *b, struct script *s, struct figure *f)
{
    struct host *h = s->host;
    double from_s = now_s(), until_s = from_s + b->options->seconds / 2;
    uint64_t from = h->answered;
    do {
        for (int i = 0; i < 64; i++) {
            if (!turn(s, h))
                return bench_fail(b, "%s: a call failed", s->shape->what);
        }
    } while (now_s() < until_s);
    series_add(&f->measured, (double)(h->answered - from) / (now_s() - from_s));
    return 0;
}

static int measure_all(struct bench *b, struct host *h, struct script *scripts[SHAPES_N],
                       struct figure *figures[SHAPES_N])
{
    for (size_t i = 0; i < SHAPES_N; i++) {
        if (warm_up(b, h, scripts[i]) != 0)
            return -1;
    }
    for (uint32_t round = 0; round < b->options->rounds; round++) {
        bench_say("runtime %s", bench_round(b, round));
        for (size_t i = 0; i < SHAPES_N; i++) {
            if (measure(b, scripts[i], figures[i]) != 0)
                return -1;
        }
    }
    figures[TYPED]->limit = figures[BY_HAND]->measured;
    return 0;
}

/* What each callback costs besides: a note in the black box before it, and its end after it. The
 * entity has been looked at before, so its id is at hand. */
static void measure_black_box(struct figure *f)
{
    static struct black_box box;
    enum { NOTES = 1 << 20, IDS = 64 };
    char ids[IDS][24];
    size_t lens[IDS];
    for (uint32_t i = 0; i < IDS; i++)
        lens[i] = write_decimal(ids[i], i * i * i);
    double from_s = now_s();
    for (uint32_t i = 0; i < NOTES; i++) {
        struct black_box_task task = {.step_ns = i, .client = 1, .sequence = i, .method = i % 4};
        black_box_begin(&box, task, troupe_bytes(ids[i % IDS], lens[i % IDS]));
        black_box_end(&box);
    }
    series_add(&f->measured, (now_s() - from_s) * 1e9 / NOTES);
}

int bench_runtime(struct bench *b)
{
    struct host h = {0};
    struct script *scripts[SHAPES_N] = {0};
    struct figure *figures[SHAPES_N];
    int rc = 0;
    for (size_t i = 0; i < SHAPES_N; i++) {
        figures[i] = report_add(&b->report, "calls/s", "%s", SHAPES[i].what);
        scripts[i] = script_open(&SHAPES[i], b->options->entities);
        if (scripts[i] == NULL)
            rc = bench_fail(b, "out of memory");
    }
    figure_limit(figures[TYPED], "the same by hand");
    figure_target(figures[TYPED], TARGET_RATIO, 0.95);
    struct figure *noted = report_add(&b->report, "ns", "black box: a callback noted");
    figure_target(noted, TARGET_AT_MOST, 20);
    for (uint32_t round = 0; rc == 0 && round < b->options->rounds; round++)
        measure_black_box(noted);
    if (rc == 0)
        rc = host_open(b, &h, true, NULL);
    if (rc == 0)
        rc = host_populate(b, &h, b->options->entities, 0);
    if (rc == 0)
        rc = measure_all(b, &h, scripts, figures);
    if (h.rt != NULL)
        host_close(&h);
    for (size_t i = 0; i < SHAPES_N; i++)
        script_close(scripts[i]);
    return rc;
}

/* ---- the trail ---- */

static const double RECORD_US_MAX = 0.6;

static double thread_cpu_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Adds the processor time of a turn, for each entity that the turn changes. */
static int measure_turns(struct bench *b, struct script *s, struct series *us)
{
    double entities = b->options->entities, from_s = thread_cpu_s();
    double changed = entities * (1 - pow(1 - 1 / entities, s->shape->calls));
    uint64_t turns = 0;
    for (double until_s = now_s() + b->options->seconds / 4; turns == 0 || now_s() < until_s;) {
        for (int i = 0; i < 64; i++, turns++) {
            if (!turn(s, s->host))
                return bench_fail(b, "%s: a call failed", s->shape->what);
        }
    }
    series_add(us, (thread_cpu_s() - from_s) * 1e6 / (double)turns / changed);
    return 0;
}

/* Opens a script with a runtime of its own, in which all counters are. */
static int open_alone(struct bench *b, const struct shape *shape, bool trail, struct script **s)
{
    *s = script_open(shape, b->options->entities);
    if (*s == NULL)
        return bench_fail(b, "out of memory");
    b->no_trail = !trail;
    int rc = host_open(b, &(*s)->own, true, NULL);
    b->no_trail = false;
    if (rc == 0)
        rc = host_populate(b, &(*s)->own, b->options->entities, 0);
    return rc == 0 ? warm_up(b, &(*s)->own, *s) : rc;
}

static int measure_records(struct bench *b, struct script *with, struct script *without)
{
    struct runtime_stats stats;
    struct series all = {0}, bare = {0};
    runtime_stats(with->own.rt, with->own.now, &stats);
    if (stats.trail.records == 0)
        return bench_fail(b, "the runtime writes no records into its trail");
    struct figure *f = report_add(&b->report, "us", "trail: time for each entity and turn, %s ids",
                                  with->shape->with_ids ? "request" : "no");
    figure_target(f, TARGET_AT_MOST, RECORD_US_MAX);
    for (uint32_t round = 0; round < b->options->rounds; round++) {
        if (measure_turns(b, without, &bare) != 0 || measure_turns(b, with, &all) != 0)
            return -1;
        series_add(&f->measured, all.values[round] - bare.values[round]);
    }
    return 0;
}

int bench_runtime_trail(struct bench *b)
{
    int rc = 0;
    bench_say("trail: the runtime alone");
    for (size_t i = 0; i < 2 && rc == 0; i++) { /* writes without and with request ids */
        struct script *with = NULL, *without = NULL;
        rc = open_alone(b, &SHAPES[i], true, &with);
        if (rc == 0)
            rc = open_alone(b, &SHAPES[i], false, &without);
        if (rc == 0 && with != NULL && without != NULL)
            rc = measure_records(b, with, without);
        script_close(with);
        script_close(without);
    }
    return rc;
}
