/* Random scenarios of three nodes whose kinds run in workers: nodes and workers die, answer late,
 * twice or nonsense, and partitions move, while callers put numbers into jars as clients do, with
 * request ids and until they are answered: by calls, reminders, durable sends and questions. Each
 * number is in its jar once then, and none is there that nobody has put in. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/fixtures/fake_worker.h"

enum {
    NODES = 3,
    CALLERS = 12,
    JARS = 10,
    NUMBERS_MAX = 20000,
    SCENARIOS = 12,
    TROUBLE_MS = 20000, /* then all is well, and everybody ends what he has begun */
    CALM_MS = 10000,
    PAUSE_MS_MAX = 300000, /* of a durable send that has failed often */
};

static struct testcluster t;
static struct fake_workers fakes;

static struct caller {
    struct testcluster_peer *peer;
    uint32_t node, run;
    uint64_t number; /* the next one, or the one under way; also the call's request id */
    uint64_t until_ns, rest_ns;
    uint64_t other; /* which the call puts in, too; 0: none */
    uint8_t told;   /* the jar that is to be told of a refused send, and 1; 0: none */
    char id[8], request[64], said[200];
    const char *method;
} callers[CALLERS];

static struct {
    uint8_t jar;
    bool done;
} numbers[NUMBERS_MAX];
static uint64_t last_number;
static uint32_t told_n[JARS]; /* refused sends of which each jar is to be told */
static char lost[80];         /* the last one that was missing */

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)tc, (void)n;
    fake_workers_tune(&fakes, config);
}

static void start(uint32_t n)
{
    t.nodes[n].believes = STORE_FATE_GONE;
    testcluster_start(&t, n);
    fake_workers_begin(&fakes, &t, n, 1 + (uint32_t)dice_below(&fakes.dice, 2));
}

static bool is_up(uint32_t n)
{
    return t.nodes[n].rt != NULL;
}

/* ---- callers ---- */

/* Returns the number up to which all are answered, as clients tell it. */
static uint64_t acked(void)
{
    uint64_t lowest = last_number + 1;
    for (size_t i = 0; i < CALLERS; i++)
        lowest = callers[i].number != 0 && callers[i].number < lowest ? callers[i].number : lowest;
    return lowest - 1;
}

static void send(struct caller *c)
{
    t.acked = acked();
    c->node = (uint32_t)dice_below(&fakes.dice, NODES);
    if (!is_up(c->node))
        return;
    struct rpc_call call = {.kind = troupe_bytes_of("jar"),
                            .id = troupe_bytes_of(c->id),
                            .method = troupe_bytes_of(c->method),
                            .payload = troupe_bytes_of(c->request),
                            .sequence = c->number};
    c->run = t.nodes[c->node].run;
    c->until_ns = t.now.mono_ns + 3000 * TESTCLUSTER_MS;
    c->peer = testcluster_begin(&t, c->node, &call, 1, 2000);
}

static uint64_t draw_number(uint8_t jar)
{
    assert_true(last_number + 1 < NUMBERS_MAX);
    numbers[++last_number].jar = jar;
    return last_number;
}

/* Draws how the number gets into its jar. */
static void choose(struct caller *c, uint8_t jar)
{
    uint8_t by = (uint8_t)dice_below(&fakes.dice, JARS);
    unsigned long long n = c->number;
    size_t room = sizeof c->request;
    switch (dice_below(&fakes.dice, 8)) {
    case 0:
        c->method = "remind";
        snprintf(c->request, room, "{\"n\":%llu,\"name\":\"%llu\",\"ms\":%u}", n, n,
                 (unsigned)dice_below(&fakes.dice, 500));
        break;
    case 1:
        c->method = "pass";
        snprintf(c->id, sizeof c->id, "%u", by);
        snprintf(c->request, room, "{\"n\":%llu,\"to\":\"%u\"}", n, jar);
        break;
    case 2:
        if (by >= jar) /* two that ask each other would wait for each other */
            break;
        c->method = "ask";
        c->other = draw_number(by);
        snprintf(c->id, sizeof c->id, "%u", by);
        snprintf(c->request, room, "{\"n\":%llu,\"to\":\"%u\",\"own\":%llu}", n, jar,
                 (unsigned long long)c->other);
        break;
    case 3:
        c->method = "pass";
        c->told = jar + 1;
        snprintf(c->request, room, "{\"to\":\"%u\",\"method\":\"refuse\"}", by);
        break;
    default:
        break;
    }
}

static void begin(struct caller *c)
{
    uint8_t jar = (uint8_t)dice_below(&fakes.dice, JARS);
    c->number = draw_number(jar);
    c->other = c->told = 0;
    c->method = "put";
    snprintf(c->id, sizeof c->id, "%u", jar);
    snprintf(c->request, sizeof c->request, "{\"n\":%llu}", (unsigned long long)c->number);
    choose(c, jar);
    send(c);
}

/* The answer ends the call, or it is made again. */
static void settle(struct caller *c, const struct rpc_result *r)
{
    if (r->status == TROUPE_OK) {
        numbers[c->number].done = c->told == 0;
        numbers[c->other].done = true;
        if (c->told != 0)
            told_n[c->told - 1]++;
        c->number = 0;
    } else if (r->status == TROUPE_ALREADY_EXISTS || r->status == TROUPE_OUT_OF_RANGE) {
        fail_msg("number %llu: %.*s", (unsigned long long)c->number, (int)r->message.len,
                 (const char *)r->message.data);
    }
    snprintf(c->said, sizeof c->said, "%.*s", (int)r->message.len, (const char *)r->message.data);
    c->rest_ns = t.now.mono_ns + dice_below(&fakes.dice, 50 * TESTCLUSTER_MS);
}

static void go_on(struct caller *c, bool more)
{
    const struct rpc_reply *reply = c->peer == NULL ? NULL : testcluster_answered(c->peer);
    if (reply != NULL) {
        if (reply->results_n == 1)
            settle(c, &reply->results[0]);
        testcluster_end(c->peer);
        c->peer = NULL;
    } else if (c->peer != NULL && t.now.mono_ns > c->until_ns) {
        c->peer = NULL; /* the node has gone; the test cluster frees the call */
    }
    if (c->peer != NULL || t.now.mono_ns < c->rest_ns)
        return;
    if (c->number != 0)
        send(c);
    else if (more)
        begin(c);
}

/* ---- faults ---- */

static void trouble(void)
{
    uint32_t n = (uint32_t)dice_below(&fakes.dice, NODES), i;
    switch (dice_below(&fakes.dice, 5)) {
    case 0:
        if (is_up(n))
            testcluster_crash(&t, n);
        break;
    case 1:
        if (is_up(n))
            testcluster_stop(&t, n);
        break;
    case 2:
        for (n = 0; n < NODES; n++) {
            if (!is_up(n))
                start(n);
        }
        break;
    case 3:
        i = (uint32_t)dice_below(&fakes.dice, 2);
        if (is_up(n) && fakes.all[n][i].welcome) {
            fake_workers_kill(&fakes, &t, n, i);
            fake_workers_start(&fakes, &t, n, i);
        }
        break;
    default:
        fakes.answer_ns = 1 + dice_below(&fakes.dice, 30 * TESTCLUSTER_MS);
        break;
    }
}

static void heal(void)
{
    fakes.dies_percent = fakes.twice_percent = fakes.late_percent = fakes.nonsense_percent = 0;
    fakes.answer_ns = 100000;
    for (uint32_t n = 0; n < NODES; n++) {
        if (!is_up(n))
            start(n);
    }
}

/* ---- the judge ---- */

/* Returns how many numbers are still to come into the jar; those that are there are there once. */
static uint32_t judge(uint8_t jar)
{
    static uint8_t seen[NUMBERS_MAX];
    char id[8];
    uint32_t missing = 0, told = 0;
    snprintf(id, sizeof id, "%u", jar);
    memset(seen, 0, sizeof seen);
    struct testcluster_answer a = {0};
    for (int i = 0; i < 20 && (i == 0 || a.status != TROUPE_OK); i++)
        a = testcluster_call(&t, (uint32_t)i % NODES, "jar", id, "list", troupe_bytes_of(""), 0,
                             5000);
    if (a.status != TROUPE_OK)
        fail_msg("jar %u: %s", jar, a.message);
    json_t *all = json_loadb((const char *)a.payload.data, a.payload.len, 0, NULL);
    assert_true(json_is_array(all));
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_int_t n = json_integer_value(json_array_get(all, i));
        told += n == -1;
        if (n == -1)
            continue;
        assert_true(n > 0 && n <= (json_int_t)last_number);
        assert_int_equal(numbers[n].jar, jar);
        if (seen[n]++ != 0)
            fail_msg("number %lld is in jar %u twice", (long long)n, jar);
    }
    json_decref(all);
    if (told > told_n[jar])
        fail_msg("jar %u was told of %u refused sends, and there were %u", jar, told, told_n[jar]);
    if (told < told_n[jar])
        snprintf(lost, sizeof lost, "jar %u is told of %u sends, not %u", jar, told, told_n[jar]);
    for (uint64_t n = 1; n <= last_number; n++) {
        if (numbers[n].jar != jar || !numbers[n].done || seen[n] != 0)
            continue;
        snprintf(lost, sizeof lost, "number %llu is lost from jar %u", (unsigned long long)n, jar);
        missing++;
    }
    return missing + told_n[jar] - told;
}

/* Sends pause for long when they have failed often. */
static void judge_all(void)
{
    uint32_t missing = 1;
    for (uint64_t ms = 0; ms < 2 * PAUSE_MS_MAX && missing > 0; ms += 10000) {
        missing = 0;
        for (uint8_t jar = 0; jar < JARS; jar++)
            missing += judge(jar);
        if (missing > 0)
            testcluster_run(&t, 10000);
    }
    if (missing > 0)
        fail_msg("%s", lost);
    assert_int_equal(fakes.changed_n, 0);
    assert_int_equal(fakes.shared_n, 0);
    assert_int_equal(fakes.strange_n, 0);
}

static void tell(uint64_t seed)
{
    fakes = (struct fake_workers){
        .dice = {.state = seed}, .restart_ns = 20 * TESTCLUSTER_MS, .looks_at_random = true};
    memset(callers, 0, sizeof callers);
    memset(numbers, 0, sizeof numbers);
    memset(told_n, 0, sizeof told_n);
    last_number = 0;
    testcluster_open(&t, fakes.kinds, 1);
    fake_workers_init(&fakes, &t);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    t.tune = tune;
    for (uint32_t n = 0; n < NODES; n++)
        start(n);
    fakes.dies_percent = (uint32_t)dice_below(&fakes.dice, 4);
    fakes.twice_percent = (uint32_t)dice_below(&fakes.dice, 20);
    fakes.late_percent = (uint32_t)dice_below(&fakes.dice, 5);
    fakes.nonsense_percent = (uint32_t)dice_below(&fakes.dice, 4);
    for (uint64_t ms = 0; ms < TROUBLE_MS + CALM_MS; ms += 5) {
        if (ms >= TROUBLE_MS) /* also nodes that were still to end */
            heal();
        else if (dice_below(&fakes.dice, 100) == 0)
            trouble();
        testcluster_run(&t, 5);
        for (size_t i = 0; i < CALLERS; i++)
            go_on(&callers[i], ms < TROUBLE_MS);
    }
    for (size_t i = 0; i < CALLERS; i++) {
        if (callers[i].number != 0)
            fail_msg("number %llu is never answered (%s %s): %s",
                     (unsigned long long)callers[i].number, callers[i].method, callers[i].request,
                     callers[i].said);
    }
    judge_all();
    printf("%llu numbers\n", (unsigned long long)last_number);
    testcluster_close(&t);
    fake_workers_close(&fakes);
}

static void numbers_are_put_in_once(void **state)
{
    (void)state;
    struct dice dice = dice_new(1);
    for (int i = 0; i < SCENARIOS; i++) {
        uint64_t seed = dice_throw(&dice);
        printf("scenario %llu\n", (unsigned long long)seed);
        tell(seed);
    }
}

int main(int argc, char **argv)
{
    if (argc > 1) { /* one scenario, by its number */
        tell(strtoull(argv[1], NULL, 10));
        return 0;
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(numbers_are_put_in_once)};
    return cmocka_run_group_tests_name("workers_random", tests, NULL, NULL);
}
