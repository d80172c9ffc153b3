/* Partitions move while workers have invocations of their entities: what was not done yet is done
 * by the next owner's worker, and once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/fixtures/fake_worker.h"

enum { JARS = 60, CALL_MS = 20000 };

static struct testcluster t;
static struct fake_workers fakes;
static uint64_t sequence;
static struct testcluster_peer *calls[JARS];

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)tc, (void)n;
    fake_workers_tune(&fakes, config);
}

static uint32_t owned(uint32_t n)
{
    struct runtime_stats s;
    testcluster_stats(&t, n, &s);
    return s.partitions_owned;
}

static bool has_all(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return owned(n) == 256;
}

static bool has_half(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return owned(n) >= 100;
}

static void start(uint32_t n)
{
    testcluster_start(&t, n);
    fake_workers_begin(&fakes, &t, n, 1);
}

static int set_up(void **state)
{
    (void)state;
    fakes = (struct fake_workers){.dice = dice_new(1), .looks_at_random = true, .starts = true};
    sequence = 0;
    testcluster_open(&t, fakes.kinds, 1);
    fake_workers_init(&fakes, &t);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    t.tune = tune;
    start(0);
    assert_true(testcluster_until(&t, has_all, 0, 20000));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    testcluster_close(&t);
    fake_workers_close(&fakes);
    return 0;
}

/* ---- all jars at once; each call has a number of its own ---- */

static uint32_t number(uint32_t jar, uint32_t k)
{
    return 1 + jar + k * JARS;
}

/* more: members of the request. */
static void begin_all(const char *method, uint32_t k, const char *more)
{
    for (uint32_t jar = 0; jar < JARS; jar++) {
        char id[16], request[96];
        snprintf(id, sizeof id, "%u", jar);
        snprintf(request, sizeof request, "{\"n\":%u%s}", number(jar, k), more);
        struct rpc_call call = {.kind = troupe_bytes_of("jar"),
                                .id = troupe_bytes_of(id),
                                .method = troupe_bytes_of(method),
                                .payload = troupe_bytes_of(request),
                                .sequence = ++sequence};
        calls[jar] = testcluster_begin(&t, 0, &call, 1, CALL_MS);
    }
}

static bool are_answered(struct testcluster *tc, uint32_t n)
{
    (void)tc, (void)n;
    uint32_t jar = 0;
    while (jar < JARS && testcluster_answered(calls[jar]) != NULL)
        jar++;
    return jar == JARS;
}

static void end_all(void)
{
    assert_true(testcluster_until(&t, are_answered, 0, CALL_MS));
    for (uint32_t jar = 0; jar < JARS; jar++) {
        const struct rpc_result *r = &testcluster_answered(calls[jar])->results[0];
        if (r->status != TROUPE_OK)
            fail_msg("jar %u: %.*s", jar, (int)r->message.len, (const char *)r->message.data);
        testcluster_end(calls[jar]);
    }
}

static void do_all(const char *method, uint32_t k, const char *more)
{
    begin_all(method, k, more);
    end_all();
}

/* Each has its numbers 0 to k - 1, in that order. */
static void expect_in_all(uint32_t k)
{
    for (uint32_t jar = 0; jar < JARS; jar++) {
        char id[16], all[128] = "[";
        snprintf(id, sizeof id, "%u", jar);
        for (uint32_t i = 0; i < k; i++)
            snprintf(all + strlen(all), sizeof all - strlen(all), "%s%u", i == 0 ? "" : ",",
                     number(jar, i));
        strcat(all, "]");
        struct testcluster_answer a =
            testcluster_call(&t, jar % 2, "jar", id, "list", troupe_bytes_of(""), 0, 5000);
        if (a.status != TROUPE_OK || !troupe_bytes_equal(a.payload, troupe_bytes_of(all)))
            fail_msg("jar %u: %s, %.*s instead of %s", jar, a.message, (int)a.payload.len,
                     (const char *)a.payload.data, all);
    }
    assert_int_equal(fakes.changed_n, 0);
    assert_int_equal(fakes.shared_n, 0);
}

/* ---- scenarios ---- */

static void calls_follow_their_entities(void **state)
{
    (void)state;
    do_all("soon", 0, "");
    fakes.answer_ns = 1000 * TESTCLUSTER_MS; /* longer than a move waits */
    start(1);
    for (uint32_t k = 1; k < 6; k++)
        do_all("put", k, "");
    assert_true(has_half(&t, 1));
    fakes.answer_ns = 1000;
    expect_in_all(6);
}

/* They are with the worker when their partitions move, and run afterwards. */
static void timers_and_reminders_move(void **state)
{
    (void)state;
    do_all("tick", 0, ",\"ms\":3000");
    do_all("remind", 1, ",\"ms\":4000");
    fakes.answer_ns = 2500 * TESTCLUSTER_MS;
    start(1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    fakes.answer_ns = 1000;
    testcluster_run(&t, 10000);
    expect_in_all(2);
}

/* The other node's worker cannot take them, and they stay. */
static void a_move_that_is_given_up_changes_nothing(void **state)
{
    (void)state;
    do_all("tick", 0, ",\"ms\":3000");
    do_all("remind", 1, ",\"ms\":4000");
    fakes.answer_ns = 2500 * TESTCLUSTER_MS;
    start(1);
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    testcluster_run(&t, 10000);
    assert_int_equal(owned(1), 0);
    fakes.answer_ns = 1000;
    testcluster_run(&t, 10000);
    assert_int_equal(owned(1), 0);
    t.nodes[1].refuses = TROUPE_OK;
    expect_in_all(2);
}

/* Word that a send was refused comes while its sender is with the worker, and about to move. */
static void whoever_is_told_of_a_send_waits_for_its_turn(void **state)
{
    (void)state;
    for (uint32_t k = 0; k < 8; k++) {
        fakes.answer_ns = 1000;
        do_all("pass", 100 + k, ",\"to\":\"x\",\"method\":\"refuse\"");
        fakes.answer_ns = (20 + 20 * k) * TESTCLUSTER_MS;
        begin_all("put", k, "");
        if (k % 2 == 0)
            start(1);
        else
            testcluster_stop(&t, 1);
        end_all();
        testcluster_run(&t, 6000);
    }
    fakes.answer_ns = 1000;
    testcluster_run(&t, 1000);
    for (uint32_t jar = 0; jar < JARS; jar++) {
        char id[16];
        snprintf(id, sizeof id, "%u", jar);
        struct testcluster_answer a =
            testcluster_call(&t, 0, "jar", id, "list", troupe_bytes_of(""), 0, 5000);
        assert_int_equal(a.status, TROUPE_OK);
        json_t *all = json_loadb((const char *)a.payload.data, a.payload.len, 0, NULL);
        uint32_t told_n = 0, next = 0;
        for (size_t i = 0; i < json_array_size(all); i++) {
            json_int_t n = json_integer_value(json_array_get(all, i));
            told_n += n == -1;
            if (n != -1)
                assert_int_equal(n, number(jar, next++));
        }
        json_decref(all);
        assert_int_equal(next, 8);
        assert_int_equal(told_n, 8);
    }
    assert_int_equal(fakes.changed_n, 0);
}

/* Events keep coming for subscribers that have invocations out while their partitions are frozen.
 */
static void events_are_missed_while_a_partition_is_frozen(void **state)
{
    (void)state;
    do_all("put", 0, ""); /* `start` subscribes to "news" */
    testcluster_run(&t, 100);
    fakes.answer_ns = 200 * TESTCLUSTER_MS;
    start(1);
    for (uint32_t k = 0; k < 200; k++) {
        char id[16];
        snprintf(id, sizeof id, "t%u", k);
        struct rpc_call call = {.kind = troupe_bytes_of("jar"),
                                .id = troupe_bytes_of(id),
                                .method = troupe_bytes_of("tell"),
                                .payload = troupe_bytes_of("{\"topic\":\"news\",\"n\":4}"),
                                .sequence = ++sequence};
        testcluster_begin(&t, 0, &call, 1, CALL_MS);
        testcluster_run(&t, 30);
    }
    assert_true(has_half(&t, 1)); /* the events have not held up the moves */
}

static void an_event_whose_handler_fails_is_missed(void **state)
{
    (void)state;
    const struct troupe_bytes news = troupe_bytes_of("{\"topic\":\"news\",\"n\":4}");
    for (int k = 0; k < 3; k++) {
        fakes.fails_n = k == 1;
        assert_int_equal(testcluster_call(&t, 0, "jar", "a", "tell", news, 0, 5000).status,
                         TROUPE_OK);
        testcluster_run(&t, 100);
    }
    assert_int_equal(fakes.missed, 1);
}

/* ---- node 1 stops, and something else happens at each moment of its handoff ---- */

struct scenario {
    void (*run)(void);
};

static uint32_t moment_ms; /* after the stop */

static bool is_down(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt == NULL;
}

/* Runs the scenario once for each moment, on two new nodes whose jars have their first number. */
static void at_each_moment(void **state)
{
    const struct scenario *scenario = *state;
    static const uint32_t all_ms[] = {0, 1, 2, 4, 8, 20, 60, 150, 250, 400};
    for (size_t i = 0; i < sizeof all_ms / sizeof all_ms[0]; i++) {
        tear_down(NULL);
        set_up(NULL);
        moment_ms = all_ms[i];
        start(1);
        assert_true(testcluster_until(&t, has_half, 1, 20000));
        testcluster_run(&t, 5000);
        do_all("put", 0, "");
        scenario->run();
    }
}

/* Workers have slow invocations out when the handoff begins. Returns at the scenario's moment. */
static void begin_handoff(void)
{
    testcluster_run(&t, 10);
    testcluster_stop(&t, 1);
    testcluster_run(&t, moment_ms);
}

/* Node 0 gets all partitions. Then node 1 comes back, and takes its share. */
static void end_handoff(void)
{
    assert_true(testcluster_until(&t, has_all, 0, 20000));
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    fakes.answer_ns = 1000;
    start(1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    testcluster_run(&t, 10000);
}

/* A new worker comes, and the old one leaves after its answers. */
static void reload(uint32_t n)
{
    if (is_down(&t, n))
        return;
    fake_workers_start(&fakes, &t, n, 1);
    fake_workers_leave(&fakes, &t, n, 0);
}

static void begin_one(uint32_t jar, const char *method, const char *request)
{
    char id[16];
    snprintf(id, sizeof id, "%u", jar);
    struct rpc_call call = {.kind = troupe_bytes_of("jar"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .payload = troupe_bytes_of(request),
                            .sequence = ++sequence};
    calls[jar] = testcluster_begin(&t, 0, &call, 1, CALL_MS);
}

static size_t count_in(uint32_t jar)
{
    char id[16];
    snprintf(id, sizeof id, "%u", jar);
    struct testcluster_answer a =
        testcluster_call(&t, 0, "jar", id, "list", troupe_bytes_of(""), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    json_t *all = json_loadb((const char *)a.payload.data, a.payload.len, 0, NULL);
    size_t n = json_array_size(all);
    json_decref(all);
    return n;
}

/* The old owner's worker answers, twice, when the next owner has done the call. */
static void a_late_result_of_the_old_owner_is_dropped(void)
{
    testcluster_stop(&t, 1); /* the old owner has to live on, so this scenario moves by a join */
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    testcluster_run(&t, 5000);
    do_all("put", 1, "");
    fakes.twice_percent = 100;
    start(1);
    testcluster_run(&t, moment_ms);
    uint32_t k = 2;
    while (!has_half(&t, 1)) { /* slow calls are out nearly all the time */
        assert_true(k < 20);
        fakes.answer_ns = 900 * TESTCLUSTER_MS;
        begin_all("put", k++, "");
        testcluster_run(&t, 10);
        fakes.answer_ns = 1000;
        end_all();
    }
    do_all("put", k++, "");
    expect_in_all(k);
}

static void a_reload_during_a_handoff_loses_no_call(void)
{
    fakes.answer_ns = 500 * TESTCLUSTER_MS;
    begin_all("put", 1, "");
    begin_handoff();
    reload(0);
    reload(1);
    end_all();
    do_all("put", 2, "");
    end_handoff();
    expect_in_all(3);
}

static void reminders_outlive_workers_that_die_in_a_handoff(void)
{
    do_all("remind", 1, ",\"ms\":1000");
    fakes.answer_ns = 500 * TESTCLUSTER_MS;
    testcluster_run(&t, 1000);
    begin_handoff();
    for (uint32_t n = 0; n < 2 && !is_down(&t, n); n++) {
        fakes.all[n][0].last_ns = 0; /* the worker's end overtakes its answers */
        fake_workers_kill(&fakes, &t, n, 0);
        fake_workers_start(&fakes, &t, n, 0);
    }
    end_handoff();
    expect_in_all(2);
}

static void periods_go_on_after_a_reload_and_a_handoff(void)
{
    fakes.looks_at_random = false; /* each period has the same n */
    uint64_t began_ns = t.now.mono_ns;
    do_all("remind", 1, ",\"ms\":5000,\"period\":5000");
    fakes.answer_ns = 500 * TESTCLUSTER_MS;
    testcluster_run(&t, 5000);
    begin_handoff();
    reload(0);
    reload(1);
    end_handoff();
    testcluster_run(&t, 62500 - (t.now.mono_ns - began_ns) / TESTCLUSTER_MS);
    for (uint32_t jar = 0; jar < JARS; jar++)
        assert_int_equal(count_in(jar), 1 + 12);
}

static void a_reminder_cancelled_in_a_handoff_stays_so(void)
{
    size_t had[JARS];
    fakes.looks_at_random = false;
    do_all("remind", 1, ",\"ms\":1000,\"period\":1000");
    fakes.answer_ns = 500 * TESTCLUSTER_MS;
    testcluster_run(&t, 1000);
    begin_handoff();
    do_all("do", 2, ",\"times\":1,\"effect\":[\"forget\",\"r\"]");
    fakes.answer_ns = 1000;
    for (uint32_t jar = 0; jar < JARS; jar++)
        had[jar] = count_in(jar);
    end_handoff();
    for (uint32_t jar = 0; jar < JARS; jar++)
        assert_int_equal(count_in(jar), had[jar]);
}

/* The reminder falls due before or after the result of the call that stops the entity. */
static void an_entity_can_stop_itself_in_a_handoff(void)
{
    do_all("remind", 1, ",\"ms\":100");
    do_all("tick", 9, ",\"ms\":5000");
    fakes.answer_ns = (10 + moment_ms) * TESTCLUSTER_MS;
    begin_all("do", 8, ",\"times\":1,\"effect\":[\"stop\"]");
    begin_handoff();
    end_all();
    end_handoff();
    expect_in_all(2); /* the timer has ended with the entity */
}

static void a_purge_in_a_handoff_ends_all_reminders(void)
{
    fakes.looks_at_random = false;
    do_all("remind", 1, ",\"ms\":1000,\"period\":1000");
    fakes.answer_ns = 500 * TESTCLUSTER_MS;
    testcluster_run(&t, 1000);
    begin_handoff();
    for (uint32_t jar = 0; jar < JARS; jar++)
        begin_one(jar, "$purge", "");
    end_all();
    end_handoff();
    expect_in_all(0);
}

/* Each jar sends numbers to the next one. */
static void sends_keep_their_order_in_a_handoff(void)
{
    fakes.answer_ns = 120 * TESTCLUSTER_MS;
    for (uint32_t k = 1; k < 6; k++) {
        for (uint32_t jar = 0; jar < JARS; jar++) {
            char request[64];
            uint32_t to = (jar + 1) % JARS;
            snprintf(request, sizeof request, "{\"to\":\"%u\",\"n\":%u}", to, number(to, k));
            begin_one(jar, "pass", request);
        }
        if (k == 3) {
            testcluster_run(&t, moment_ms);
            testcluster_stop(&t, 1);
        }
        end_all();
    }
    end_handoff();
    expect_in_all(6);
}

/* Each jar of the first half asks one of the second half, and waits. */
static void a_question_in_a_handoff_is_done_once(void)
{
    fakes.answer_ns = 200 * TESTCLUSTER_MS;
    for (uint32_t jar = 0; jar < JARS; jar++) {
        char request[64];
        uint32_t to = (jar + JARS / 2) % JARS;
        snprintf(request, sizeof request, "{\"to\":\"%u\",\"n\":%u,\"own\":%u}", to, number(to, 1),
                 number(jar, 1));
        begin_one(jar, jar < to ? "ask" : "list", jar < to ? request : "");
    }
    testcluster_run(&t, moment_ms);
    testcluster_stop(&t, 1);
    end_all();
    end_handoff();
    expect_in_all(2);
}

static void reminders_outlive_a_crash_of_the_next_owner(void)
{
    do_all("remind", 1, ",\"ms\":1000");
    fakes.answer_ns = 500 * TESTCLUSTER_MS;
    testcluster_run(&t, 1000);
    begin_handoff();
    testcluster_crash(&t, 0);
    testcluster_run(&t, 100);
    t.nodes[0].believes_own = true; /* n0 can prove that its earlier run has ended */
    t.nodes[0].believes = STORE_FATE_GONE;
    start(0);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    end_handoff();
    expect_in_all(2);
}

/* The entity is to be woken for its reminder soon. */
static void a_purged_entity_is_not_woken(void **state)
{
    (void)state;
    do_all("remind", 0, ",\"ms\":2000");
    testcluster_run(&t, 200);
    do_all("$purge", 1, "");
    uint64_t ran_n = fakes.ran_n;
    testcluster_run(&t, 5000);
    assert_int_equal(fakes.ran_n, ran_n);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define AT_EACH_MOMENT(name)                                                                       \
    {                                                                                              \
#name, at_each_moment, set_up, tear_down, &(struct scenario)                               \
        {                                                                                          \
            name                                                                                   \
        }                                                                                          \
    }
    const struct CMUnitTest tests[] = {
        TEST(a_purged_entity_is_not_woken),
        TEST(calls_follow_their_entities),
        TEST(timers_and_reminders_move),
        TEST(a_move_that_is_given_up_changes_nothing),
        TEST(whoever_is_told_of_a_send_waits_for_its_turn),
        TEST(events_are_missed_while_a_partition_is_frozen),
        TEST(an_event_whose_handler_fails_is_missed),
        AT_EACH_MOMENT(a_late_result_of_the_old_owner_is_dropped),
        AT_EACH_MOMENT(a_reload_during_a_handoff_loses_no_call),
        AT_EACH_MOMENT(reminders_outlive_workers_that_die_in_a_handoff),
        AT_EACH_MOMENT(periods_go_on_after_a_reload_and_a_handoff),
        AT_EACH_MOMENT(a_reminder_cancelled_in_a_handoff_stays_so),
        AT_EACH_MOMENT(an_entity_can_stop_itself_in_a_handoff),
        AT_EACH_MOMENT(a_purge_in_a_handoff_ends_all_reminders),
        AT_EACH_MOMENT(sends_keep_their_order_in_a_handoff),
        AT_EACH_MOMENT(a_question_in_a_handoff_is_done_once),
        AT_EACH_MOMENT(reminders_outlive_a_crash_of_the_next_owner),
    };
    return cmocka_run_group_tests_name("workers_moves", tests, NULL, NULL);
}
