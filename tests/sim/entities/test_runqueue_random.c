/* Entities whose kind takes long, in a cluster in which everything happens: they crash, stop, write
 * to each other, hear of events and have timers, while nodes come and go and the store is away.
 * Whatever waits for a turn then, nothing that was acknowledged is lost, and each node can stop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sdk/testkit/cluster/testcluster.h"
#include "tools/sim/random.h"
#include "troupe/entity.h"
#include "troupe/status.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, ENTITIES = 24, BATCH = 8, BATCHES_MAX = 64, ROUNDS = 400, SCENARIOS = 12 };
enum { ADD, TELL, CRASH, LEAVE, TICK, PUBLISH, SEND, GET, METHODS };

struct batch {
    struct testcluster_peer *peer;
    uint32_t node, run;
    struct rpc_call calls[BATCH];
    char ids[BATCH][8];
};

static struct testcluster t;
static struct dice dice;
static struct batch batches[BATCHES_MAX];
static uint64_t acked[ENTITIES], asked[ENTITIES];

/* ---- the kind ---- */

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    uint64_t *count = calloc(1, sizeof *count);
    assert_non_null(count);
    if (!is_new)
        memcpy(count, saved.data, sizeof *count);
    (void)troupe_subscribe(ctx, "news");
    *state = count;
    return 0;
}

static void tell_another(struct troupe_ctx *ctx, bool durable)
{
    char id[8];
    snprintf(id, sizeof id, "%u", (unsigned)dice_below(&dice, ENTITIES));
    if (durable)
        (void)troupe_send(ctx, "slow", troupe_bytes_of(id), "get", troupe_bytes("", 0), 0);
    else
        (void)troupe_cast(ctx, "slow", troupe_bytes_of(id), "get", troupe_bytes("", 0));
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    uint64_t *count = state;
    (void)payload;
    t.spent_ns += dice_below(&dice, 8000) * 1000;
    troupe_reply(ctx, troupe_bytes(count, sizeof *count));
    switch (method) {
    case ADD:
        ++*count;
        troupe_reply(ctx, troupe_bytes(count, sizeof *count));
        return TROUPE_DURABLE;
    case TELL:
        for (int i = 0; i < 3; i++)
            tell_another(ctx, false);
        return TROUPE_UNCHANGED;
    case SEND:
        tell_another(ctx, true);
        return TROUPE_DURABLE;
    case CRASH:
        return TROUPE_CRASH;
    case LEAVE:
        return (enum troupe_outcome)(TROUPE_DIRTY | TROUPE_STOP);
    case TICK:
        (void)troupe_timer_set(ctx, 1, dice_below(&dice, 100));
        return TROUPE_UNCHANGED;
    case PUBLISH:
        (void)troupe_publish(ctx, "news", troupe_bytes("x", 1));
        return TROUPE_UNCHANGED;
    default:
        return TROUPE_UNCHANGED;
    }
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    (void)state;
    t.spent_ns += dice_below(&dice, 3000) * 1000;
    if (info->type == TROUPE_INFO_TIMER && dice_below(&dice, 3) > 0)
        tell_another(ctx, false);
    return dice_below(&dice, 50) == 0 ? TROUPE_CRASH : TROUPE_UNCHANGED;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    uint8_t *room = troupe_buffer_add(out, sizeof(uint64_t));
    (void)ctx;
    if (room == NULL)
        return -1;
    memcpy(room, state, sizeof(uint64_t));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)reason;
    free(state);
}

static const char *const names[METHODS] = {"add",  "tell",    "crash", "leave",
                                           "tick", "publish", "send",  "get"};
static const struct troupe_method methods[METHODS] = {
    {.name = "add"},  {.name = "tell"},    {.name = "crash"}, {.name = "leave"},
    {.name = "tick"}, {.name = "publish"}, {.name = "send"},  {.name = "get"},
};
static const struct troupe_kind slow = {.name = "slow",
                                        .methods = methods,
                                        .methods_n = METHODS,
                                        .start = start,
                                        .call = call,
                                        .info = info,
                                        .save = save,
                                        .stop = stop};

/* ---- the scenario ---- */

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)n;
    config->clock_ns = testcluster_clock;
    config->clock_data = tc;
}

static void collect(struct batch *b)
{
    const struct rpc_reply *reply = b->peer == NULL ? NULL : testcluster_answered(b->peer);
    if (reply == NULL && t.nodes[b->node].run != b->run)
        b->peer = NULL; /* the request has gone with its node */
    if (reply == NULL)
        return;
    for (size_t i = 0; i < reply->results_n; i++)
        acked[atoi(b->ids[i])] += reply->results[i].status == TROUPE_OK &&
                                  troupe_bytes_equal(b->calls[i].method, troupe_bytes_of("add"));
    testcluster_end(b->peer);
    b->peer = NULL;
}

static void ask(uint32_t n)
{
    struct batch *b = batches;
    while (b < batches + BATCHES_MAX && b->peer != NULL)
        b++;
    if (b == batches + BATCHES_MAX || t.nodes[n].rt == NULL)
        return;
    for (size_t i = 0; i < BATCH; i++) {
        uint64_t entity = dice_below(&dice, ENTITIES), method = dice_below(&dice, METHODS * 2);
        const char *name = names[method < METHODS ? method : ADD];
        snprintf(b->ids[i], sizeof b->ids[i], "%u", (unsigned)entity);
        b->calls[i] = (struct rpc_call){.kind = troupe_bytes_of("slow"),
                                        .id = troupe_bytes_of(b->ids[i]),
                                        .method = troupe_bytes_of(name)};
        asked[entity] += strcmp(name, "add") == 0;
    }
    b->node = n;
    b->run = t.nodes[n].run;
    b->peer = testcluster_begin(&t, n, b->calls, BATCH, 5000);
}

static void happen(void)
{
    uint32_t n = (uint32_t)dice_below(&dice, NODES);
    switch (dice_below(&dice, 60)) {
    case 0:
        if (t.nodes[n].rt != NULL)
            testcluster_stop(&t, n);
        break;
    case 1:
        if (t.nodes[n].rt != NULL)
            testcluster_crash(&t, n);
        break;
    case 2:
    case 3:
    case 4:
        if (t.nodes[n].rt == NULL)
            testcluster_start(&t, n);
        break;
    case 5:
        t.store_down = !t.store_down;
        break;
    default:
        ask(n);
    }
}

static bool is_down(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt == NULL;
}

static bool serves(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].phase == RUNTIME_SERVING;
}

static void tell_scenario(uint64_t seed)
{
    static const struct troupe_kind *const kinds[] = {&slow};
    dice = (struct dice){.state = seed};
    memset(acked, 0, sizeof acked);
    memset(asked, 0, sizeof asked);
    testcluster_open(&t, kinds, 1);
    t.tune = tune;
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    for (uint32_t n = 0; n < NODES; n++) {
        t.nodes[n].believes = STORE_FATE_GONE;
        testcluster_start(&t, n);
    }
    testcluster_run(&t, 3000);
    for (int i = 0; i < ROUNDS; i++) {
        happen();
        testcluster_run(&t, dice_below(&dice, 60));
        for (size_t b = 0; b < BATCHES_MAX; b++)
            collect(&batches[b]);
    }
    t.store_down = false;
    testcluster_run(&t, 8000);
    for (size_t b = 0; b < BATCHES_MAX; b++) {
        collect(&batches[b]);
        assert_null(batches[b].peer); /* each call has ended by its deadline */
    }
    for (uint32_t n = 0; n < NODES; n++) {
        if (t.nodes[n].rt != NULL)
            testcluster_stop(&t, n);
        assert_true(testcluster_until(&t, is_down, n, 60000));
    }
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 60000));
    for (uint32_t i = 0; i < ENTITIES; i++) {
        char id[8];
        uint64_t count;
        struct testcluster_answer a;
        snprintf(id, sizeof id, "%u", i);
        do
            a = testcluster_call(&t, 0, "slow", id, "get", troupe_bytes("", 0), 0, 5000);
        while (a.status == TROUPE_UNAVAILABLE);
        assert_int_equal(a.status, TROUPE_OK);
        memcpy(&count, a.payload.data, sizeof count);
        assert_in_range(count, acked[i], asked[i]);
    }
    testcluster_close(&t);
}

static void nothing_is_lost_that_waits_for_its_turn(void **state)
{
    (void)state;
    const char *one = getenv("TROUPE_TEST_SEED");
    for (uint64_t seed = 1; seed <= SCENARIOS && one == NULL; seed++)
        tell_scenario(seed);
    if (one != NULL)
        tell_scenario(strtoull(one, NULL, 10));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_is_lost_that_waits_for_its_turn)};
    return cmocka_run_group_tests_name("runqueue_random", tests, NULL, NULL);
}
