/* See meters.h. */
#include "tools/sim/workloads/meters.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/world.h"

enum {
    METER_CLIENTS_N = 3,
    FIRST_CLIENT_ID = 9000,
    ENTITIES_N = 4, /* for METER_JOBS jobs */
    THINK_MS_MAX = 400,
    TIMEOUT_MS = 5000,
    HELD_TIMEOUT_MS = 15000, /* longer than a release takes */
    ATTEMPTS_MAX = 4,
    RETRY_MS = 100,
    SLACK_MS = 500,
    SETTLE_S = 360, /* more than the longest pause between two attempts of a send */
};

struct meter_client {
    struct world *w;
    uint32_t number, job;
    uint32_t attempts_n; /* of the job; 0: there is none */
    uint64_t ticket, waits_until_ns;
};

struct meters {
    struct meter_client clients[METER_CLIENTS_N];
    struct meter_job *jobs;
    uint32_t jobs_n;
    bool rest;
    struct arena scratch;
};

struct meter_job *meters_job(const struct world *w, uint32_t number)
{
    INVARIANT(number < w->meters->jobs_n);
    return &w->meters->jobs[number];
}

bool meters_can_rely_on(const struct world *w, const struct meter_job *job,
                        enum release_feature feature)
{
    return w->no_faults && releases_offer(w, feature, job->begun_ns);
}

/* ---- clients ---- */

static void go_on(struct world *w, void *data);

static void wait_ms(struct meter_client *c, uint64_t ms)
{
    c->ticket++;
    c->waits_until_ns = c->w->now_ns + 1 + ms * WORLD_MS;
    world_at(c->w, c->waits_until_ns, go_on, c);
}

static void check_failure(const struct meter_client *c, const char *what, struct troupe_bytes why)
{
    const struct meter_job *job = meters_job(c->w, c->job);
    if (meters_can_rely_on(c->w, job, job->call))
        world_fail(c->w, "%s/%s: %s of job %u fails during a release: %s: %.*s",
                   meter_kind(job->call), job->from.text, meter_method(job->call), job->number,
                   what, (int)why.len, (const char *)why.data);
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct meter_client *c = data;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (ticket != c->ticket)
        return;
    if (r->status != TROUPE_OK) {
        check_failure(c, troupe_status_name(r->status), r->message);
        wait_ms(c, RETRY_MS);
        return;
    }
    c->w->meters->jobs[c->job].acknowledged = true;
    c->w->stats.jobs++;
    c->attempts_n = 0;
    wait_ms(c, dice_below(&c->w->dice, THINK_MS_MAX));
}

static enum release_feature draw_feature(struct world *w)
{
    enum release_feature f = (enum release_feature)dice_below(&w->dice, FEATURES);
    return releases_offer(w, f, w->now_ns) ? f : FEATURE_BASE;
}

static void begin_job(struct meter_client *c)
{
    struct world *w = c->w;
    struct meters *ms = w->meters;
    if (ms->jobs_n % METER_JOBS == 0)
        ms->jobs = realloc(ms->jobs, (ms->jobs_n + METER_JOBS) * sizeof *ms->jobs);
    INVARIANT(ms->jobs != NULL);
    c->job = ms->jobs_n++;
    c->attempts_n = 0;
    uint32_t first = c->job / METER_JOBS * METER_JOBS;
    struct meter_job *job = &ms->jobs[c->job];
    *job = (struct meter_job){.number = c->job, .era = w->era, .begun_ns = w->now_ns};
    job->from = era_id("", first + dice_below(&w->dice, ENTITIES_N), w->era);
    job->to = era_id("", first + dice_below(&w->dice, ENTITIES_N), w->era);
    job->call = c->number == 0 ? FEATURE_BASE : draw_feature(w); /* one client is never held */
    job->send = draw_feature(w);
    job->reminds = dice_below(&w->dice, 4) == 0;
}

static void attempt(struct meter_client *c)
{
    struct world *w = c->w;
    const struct meter_job *job = meters_job(w, c->job);
    uint64_t ms = UINT64_C(1800000000000) + job->begun_ns / WORLD_MS;
    arena_reset(&w->meters->scratch);
    struct rpc_call call = {
        .kind = troupe_bytes_of(meter_kind(job->call)),
        .id = troupe_bytes_of(job->from.text),
        .method = troupe_bytes_of(meter_method(job->call)),
        .payload = troupe_bytes_of(meter_request(&w->meters->scratch, c->job, job->call, false)),
        .sequence = ms << RPC_SEQUENCE_COUNTER_BITS | (c->job & 0xFFFFF)};
    struct rpc_request rpc = {.client = FIRST_CLIENT_ID + c->number, .calls = &call, .calls_n = 1};
    rpc.timeout_ms = job->call == FEATURE_BASE ? TIMEOUT_MS : HELD_TIMEOUT_MS;
    if (!w->no_faults)
        rpc.timeout_ms = 200 + (uint32_t)world_while(w, TIMEOUT_MS);
    c->attempts_n++;
    wait_ms(c, rpc.timeout_ms + SLACK_MS);
    /* The last node is the twin, which is usually down. */
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n - 1), &rpc, answered, c, c->ticket);
}

static void go_on(struct world *w, void *data)
{
    struct meter_client *c = data;
    if (c->waits_until_ns != w->now_ns)
        return;
    if (c->attempts_n > 0)
        check_failure(c, "timeout", troupe_bytes_of("no reply"));
    if (w->meters->rest)
        return;
    if (c->attempts_n == 0 || c->attempts_n == ATTEMPTS_MAX)
        begin_job(c);
    attempt(c);
}

/* ---- the end ---- */

static struct meter_state stored(struct world *w, enum release_feature feature,
                                 const struct era_id *id)
{
    struct store_key key = {.kind = troupe_bytes_of(meter_kind(feature)),
                            .id = troupe_bytes_of(id->text)};
    struct arena *arena = &w->meters->scratch;
    struct meter_state s = {0};
    struct store_row row;
    key.partition_id = name_partition(name_hash(key.kind, key.id), PARTITION_BITS);
    arena_reset(arena);
    if (!disk_load(w, &key, arena, &row))
        return s;
    struct troupe_bytes state = script_decode(arena, row.state);
    if (state.len == sizeof s)
        memcpy(&s, state.data, sizeof s);
    return s;
}

static bool is_received(struct world *w, const struct meter_job *job)
{
    return (stored(w, FEATURE_BASE, &job->to).received & meter_bit(job)) != 0 ||
           (stored(w, FEATURE_KIND, &job->to).received & meter_bit(job)) != 0;
}

/* Returns the part of the job that the store lacks, or NULL. */
static const char *missing_part(struct world *w, const struct meter_job *job)
{
    struct meter_state s = stored(w, job->call, &job->from);
    if ((s.called & meter_bit(job)) == 0)
        return job->acknowledged && !era_excuses(w, job->era) ? "acknowledged call" : NULL;
    if (job->reminds && (s.reminded & meter_bit(job)) == 0)
        return "reminder";
    bool arrived = is_received(w, job) || job->refused;
    return arrived || era_excuses(w, job->era) ? NULL : "message";
}

void meters_settle(struct world *w)
{
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    for (uint32_t i = 0; w->meters != NULL && i < w->meters->jobs_n; i++) {
        const struct meter_job *job = meters_job(w, i);
        for (const char *part; !w->failed && (part = missing_part(w, job)) != NULL;) {
            if (w->now_ns >= end_ns)
                world_fail(w, "%s/%s: the %s of job %u is lost", meter_kind(job->call),
                           job->from.text, part, i);
            world_run(w, w->now_ns + SLACK_MS * WORLD_MS);
            faults_restart(w);
        }
    }
}

void meters_open(struct world *w)
{
    w->meters = calloc(1, sizeof *w->meters);
    INVARIANT(w->meters != NULL);
    arena_init(&w->meters->scratch, 0, 0);
    for (uint32_t i = 0; i < METER_CLIENTS_N; i++) {
        w->meters->clients[i] = (struct meter_client){.w = w, .number = i};
        wait_ms(&w->meters->clients[i], SLACK_MS + dice_below(&w->dice, THINK_MS_MAX));
    }
}

void meters_rest(struct world *w)
{
    w->meters->rest = true;
}

void meters_close(struct world *w)
{
    if (w->meters == NULL)
        return;
    arena_close(&w->meters->scratch);
    free(w->meters->jobs);
    free(w->meters);
}
