/* Reminders and durable sends among a few nodes: entities move, nodes die, the store fails over. */
#define SCENARIOS_KINDS &diary_kind
#include "tests/sim/fixtures/diary.h"
#include "tests/sim/fixtures/stored.h"

#include "tests/sim/fixtures/scenarios.h"

enum { MINUTE_MS = 60000, DIARIES = 40 };

static int open_diaries(void **state)
{
    diary_script = (struct diary_script){0};
    return open_scenario(state);
}

#define DIARY_SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_diaries, close_scenario)

static const char *name_of(uint32_t i)
{
    static char name[16];
    snprintf(name, sizeof name, "%u", i);
    return name;
}

/* Calls that do not get through are made again, as a client would. */
static struct testcluster_answer ask(uint32_t n, const char *id, const char *method,
                                     struct troupe_bytes payload)
{
    struct testcluster_answer a = {.status = TROUPE_UNAVAILABLE};
    for (int i = 0; i < 20 && a.status != TROUPE_OK; i++)
        a = testcluster_call(&t, n, "diary", id, method, payload, 0, 2000);
    if (a.status != TROUPE_OK)
        fail_msg("%s %s: %s", method, id, a.message);
    return a;
}

static void plan(uint32_t n, const char *id, const char *method, struct diary_plan p)
{
    ask(n, id, method, troupe_bytes(&p, sizeof p));
}

static struct diary_plan to(uint32_t i, uint64_t token, uint64_t count)
{
    struct diary_plan p = {.token = token, .count = count};
    snprintf(p.name, sizeof p.name, "%s", name_of(i));
    return p;
}

static void expect(uint32_t n, uint32_t i, enum diary_what what, uint64_t from, uint64_t step,
                   size_t count)
{
    struct testcluster_answer a = ask(n, name_of(i), "read", troupe_bytes(NULL, 0));
    const struct diary_entry *all = (const struct diary_entry *)(const void *)a.payload.data;
    assert_int_equal(a.payload.len / sizeof *all, count);
    for (size_t k = 0; k < count; k++) {
        assert_int_equal(all[k].what, what);
        assert_int_equal(all[k].a, from + k * step);
    }
}

/* Everybody sends to the next one, wherever that is. */
static void send_round(uint32_t n, uint64_t token, uint64_t count)
{
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(n, name_of(i), "send", to((i + 1) % DIARIES, token, count));
}

static void expect_round(uint32_t n, uint64_t from, size_t count)
{
    for (uint32_t i = 0; i < DIARIES; i++)
        expect(n, i, DIARY_TAKEN, from, 1, count);
}

static void sends_find_their_way(void **state)
{
    (void)state;
    start_calm(3);
    send_round(0, 1, 5);
    testcluster_run(&t, 5000);
    expect_round(1, 1, 5);
    assert_int_equal(stats_of(0).crashes, 0);
}

/* More than it can remember at once: the others are asked to hurry. */
static void very_many_elsewhere_have_one_receiver(void **state)
{
    (void)state;
    enum { SENDERS = 2000 };
    start_calm(3);
    for (uint32_t i = 0; i < SENDERS; i++)
        plan(0, name_of(DIARIES + i), "send", to(0, i, 1));
    testcluster_run(&t, 2000);
    struct testcluster_answer a = ask(1, name_of(0), "read", troupe_bytes(NULL, 0));
    assert_int_equal(a.payload.len / sizeof(struct diary_entry), SENDERS);
}

/* What is under way, or waits for its time, goes with its entity. */
static void moves_lose_and_repeat_nothing(void **state)
{
    (void)state;
    start_node(0);
    uint64_t due_ms = t.now.wall_ms + MINUTE_MS;
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(0, name_of(DIARIES + i), "remind",
             (struct diary_plan){.name = "r", .due_ms = due_ms, .period_ms = MINUTE_MS});
    send_round(0, 1, 10);
    testcluster_start(&t, 1);
    testcluster_run(&t, 200);
    send_round(0, 11, 10);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    testcluster_stop(&t, 0);
    send_round(1, 21, 10);
    assert_true(testcluster_until(&t, is_down, 0, 60000));
    testcluster_run(&t, due_ms + 3 * MINUTE_MS + 30000 - t.now.wall_ms);
    expect_round(1, 1, 30);
    for (uint32_t i = 0; i < DIARIES; i++)
        expect(1, DIARIES + i, DIARY_REMINDED, due_ms, MINUTE_MS, 4);
}

static void a_lost_cancellation_does_not_move_with_its_entity(void **state)
{
    (void)state;
    struct diary_plan reminder = {.name = "r", .due_ms = t.now.wall_ms + 60 * MINUTE_MS};
    start_calm(1);
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(0, name_of(i), "remind", reminder);
    assert_true(store_memory_keep(t.store));
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(0, name_of(i), "cancel", reminder);
    store_memory_fail_over(t.store);
    assert_int_equal(stored_wakes_n(&t), DIARIES);
    t.nodes[0].unaware = true;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    t.nodes[0].unaware = false;
    testcluster_run(&t, 20000);
    assert_int_equal(stats_of(0).changes_lost, DIARIES);
    testcluster_run(&t, 60 * MINUTE_MS);
    for (uint32_t i = 0; i < DIARIES; i++)
        expect(0, i, DIARY_REMINDED, reminder.due_ms, 0, 1);
    assert_int_equal(stored_wakes_n(&t), 0);
}

/* At many moments after the sends were made. */
static void a_node_that_dies_loses_and_repeats_nothing(void **state)
{
    for (uint64_t ms = 0; ms < 40; ms += 4) {
        start_calm(3);
        t.nodes[0].believes = t.nodes[1].believes = t.nodes[2].believes = STORE_FATE_GONE;
        uint64_t due_ms = t.now.wall_ms + 1500;
        for (uint32_t i = 0; i < DIARIES; i++)
            plan(1, name_of(DIARIES + i), "remind",
                 (struct diary_plan){.name = "r", .due_ms = due_ms});
        send_round(1, 1, 3);
        if (t.now.wall_ms < due_ms)
            testcluster_run(&t, due_ms - t.now.wall_ms);
        testcluster_run(&t, ms);
        testcluster_crash(&t, 0);
        testcluster_run(&t, 1000);
        testcluster_start(&t, 0);
        testcluster_run(&t, 2 * MINUTE_MS);
        expect_round(1, 1, 3);
        for (uint32_t i = 0; i < DIARIES; i++)
            expect(2, DIARIES + i, DIARY_REMINDED, due_ms, 0, 1);
        close_scenario(state);
        open_diaries(state);
    }
}

/* All nodes, one after the other, and again: reminders go on. */
static void rolling_restarts_stop_no_reminder(void **state)
{
    (void)state;
    start_calm(3);
    uint64_t due_ms = t.now.wall_ms + MINUTE_MS;
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(0, name_of(i), "remind",
             (struct diary_plan){.name = "r",
                                 .due_ms = due_ms,
                                 .period_ms = 10000,
                                 .catch_up = TROUPE_CATCH_UP_EACH});
    for (uint32_t n = 0; n < 6; n++) {
        testcluster_stop(&t, n % 3);
        assert_true(testcluster_until(&t, is_down, n % 3, 60000));
        testcluster_run(&t, 5000);
        start_node(n % 3);
        testcluster_run(&t, 5000);
    }
    uint64_t over = (t.now.wall_ms - due_ms) / 10000 + 2;
    testcluster_run(&t, due_ms + over * 10000 + 5000 - t.now.wall_ms);
    for (uint32_t i = 0; i < DIARIES; i++)
        expect(0, i, DIARY_REMINDED, due_ms, 10000, over + 1);
}

static void an_outage_of_the_store_only_delays(void **state)
{
    (void)state;
    start_calm(3);
    uint64_t due_ms = t.now.wall_ms + MINUTE_MS;
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(0, name_of(DIARIES + i), "remind", (struct diary_plan){.name = "r", .due_ms = due_ms});
    send_round(0, 1, 10);
    t.store_down = true;
    testcluster_run(&t, 5 * MINUTE_MS);
    t.store_down = false;
    testcluster_run(&t, 5 * MINUTE_MS); /* no longer than the outage was */
    expect_round(0, 1, 10);
    for (uint32_t i = 0; i < DIARIES; i++)
        expect(0, DIARIES + i, DIARY_REMINDED, due_ms, 0, 1);
}

/* The standby lacks the sends, and the first run of each reminder. */
static void a_failover_repeats_nothing(void **state)
{
    (void)state;
    start_calm(2);
    uint64_t due_ms = t.now.wall_ms + 2000;
    for (uint32_t i = 0; i < DIARIES; i++)
        plan(0, name_of(DIARIES + i), "remind",
             (struct diary_plan){.name = "r", .due_ms = due_ms, .period_ms = MINUTE_MS});
    testcluster_run(&t, 500);
    store_memory_keep(t.store);
    send_round(0, 1, 5);
    if (t.now.wall_ms < due_ms + 100)
        testcluster_run(&t, due_ms + 100 - t.now.wall_ms);
    testcluster_depose(&t);
    testcluster_run(&t, due_ms + 2 * MINUTE_MS + 30000 - t.now.wall_ms);
    expect_round(1, 1, 0);
    for (uint32_t i = 0; i < DIARIES; i++)
        expect(1, DIARIES + i, DIARY_REMINDED, due_ms, MINUTE_MS, 3);
}

static void restart_with(uint32_t n, const struct troupe_kind *const *kinds)
{
    testcluster_stop(&t, n);
    assert_true(testcluster_until(&t, is_down, n, 20000));
    t.nodes[n].kinds = kinds;
    t.nodes[n].kinds_n = 1;
    start_node(n);
}

static void sends_wait_while_one_plugin_lacks_the_method(void **state)
{
    (void)state;
    static struct troupe_method methods[DIARY_PENCIL + 1];
    static struct troupe_kind other;
    static const struct troupe_kind *const kinds[] = {&other};
    memcpy(methods, diary_kind.methods, sizeof methods);
    methods[DIARY_TAKE].name = "renamed";
    other = diary_kind;
    other.methods = methods;
    start_calm(2);
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_UNAVAILABLE};
    send_round(0, 1, 2);
    restart_with(1, kinds);
    assert_true(testcluster_until(&t, is_balanced, 2, MINUTE_MS));
    diary_script = (struct diary_script){0};
    testcluster_run(&t, MINUTE_MS);
    assert_int_equal(stats_of(0).parked, 0);
    restart_with(1, NULL);
    testcluster_run(&t, UINT64_C(2) * MINUTE_MS);
    expect_round(0, 1, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        DIARY_SCENARIO(sends_find_their_way),
        DIARY_SCENARIO(very_many_elsewhere_have_one_receiver),
        DIARY_SCENARIO(moves_lose_and_repeat_nothing),
        DIARY_SCENARIO(a_lost_cancellation_does_not_move_with_its_entity),
        DIARY_SCENARIO(a_node_that_dies_loses_and_repeats_nothing),
        DIARY_SCENARIO(rolling_restarts_stop_no_reminder),
        DIARY_SCENARIO(an_outage_of_the_store_only_delays),
        DIARY_SCENARIO(a_failover_repeats_nothing),
        DIARY_SCENARIO(sends_wait_while_one_plugin_lacks_the_method),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
