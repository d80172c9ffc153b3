/* Durable sends that fail for good are parked, counted, and retried exactly once. */
#include "node/plans/entity/plans.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/diary.h"

/* A diary whose code the tests change between runs of the node. */
static struct troupe_kind code;
static struct troupe_method methods[DIARY_PENCIL + 1];

#define STAGE_KINDS &code
#include "tests/sim/fixtures/diary_stage.h"

enum { COUNTED_MS = 3000, MISSED_MS = 20000 };

static int open_without_info(void **state)
{
    memcpy(methods, diary_kind.methods, sizeof methods);
    code = diary_kind;
    code.methods = methods;
    code.info = NULL;
    return open_diaries(state);
}

static struct diary_plan tokens_from(uint64_t token, uint64_t count)
{
    return (struct diary_plan){.name = "2", .token = token, .count = count};
}

static void reject(uint32_t times)
{
    diary_script = (struct diary_script){.times = times, .refuse = TROUPE_NOT_FOUND};
}

static void retry(void)
{
    struct ask *a = ask_diary("1", "$plans", "\x18\x01", 2);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
}

static void expect_parked(uint64_t after_ms, uint64_t n)
{
    pass_ms(after_ms);
    assert_int_equal(stats().parked, n);
}

static void restart_with_method(const char *name)
{
    testcluster_crash(&t, NODE);
    methods[DIARY_TAKE].name = name;
    start();
}

static void a_rejected_send_is_kept_and_blocks_nothing(void **state)
{
    (void)state;
    reject(1);
    plan_and_wait("1", "send", tokens_from(3, 1));
    plan_and_wait("1", "send", tokens_from(1, 2));
    expect_parked(COUNTED_MS, 1);
    assert_int_equal(stats().messages_parked, 1);
    expect_taken("2", 1, 2);
    restart();
    expect_parked(COUNTED_MS, 1);
    retry();
    restart();
    retry();
    expect_parked(MISSED_MS, 0);
    expect_taken("2", 1, 3);
}

static void a_send_shows_its_error_before_it_is_parked(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_INTERNAL};
    plan_and_wait("1", "send", tokens_from(1, 1));
    expect_parked(COUNTED_MS, 0);
    struct ask *a = ask_diary("1", "$plans", NULL, 0);
    pass_ms(50);
    struct troupe_bytes reply = result(a)->payload;
    Troupe__Rpc__Plans *plans = troupe__rpc__plans__unpack(NULL, reply.len, reply.data);
    assert_int_equal(plans->n_messages, 1);
    assert_string_equal(plans->messages[0]->error, "as the script says");
    troupe__rpc__plans__free_unpacked(plans, NULL);
}

/* The second send would replace the receipt that holds the refusal of the first. */
static void a_crash_before_the_parking_is_saved_loses_nothing(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_UNAVAILABLE};
    plan_and_wait("1", "send", tokens_from(2, 1));
    plan_and_wait("1", "send", tokens_from(1, 1));
    testcluster_lock(&t, "1");
    reject(1);
    pass_ms(3000);
    testcluster_crash(&t, NODE);
    pass_ms(1000);
    testcluster_lock(&t, NULL);
    start();
    expect_parked(MISSED_MS, 1);
    retry();
    expect_parked(COUNTED_MS, 0);
    expect_taken("2", 1, 2);
}

static void a_deleted_sender_keeps_its_rejected_send(void **state)
{
    (void)state;
    code.info = diary_kind.info;
    restart();
    struct diary_plan p = tokens_from(1, 1);
    p.due_ms = 1000;
    plan_and_wait("1", "send", p);
    ask_diary("1", "erase", NULL, 0);
    reject(1);
    expect_parked(MISSED_MS, 1);
    assert_int_equal(stats().messages_parked, 1);
    restart();
    retry();
    expect_parked(MISSED_MS, 0);
    expect_taken("2", 1, 1);
}

static void a_handler_that_crashes_loses_nothing(void **state)
{
    (void)state;
    code.info = diary_kind.info;
    restart();
    reject(UINT32_MAX);
    plan_and_wait("1", "send", tokens_from(1, 1));
    expect_parked(UINT64_C(3) * 3600000, 1);
    reject(0);
    retry();
    expect_parked(COUNTED_MS, 0);
    expect_taken("2", 1, 1);
}

enum { FEW_RECEIPTS = 1024 };

static void lower_limits(struct runtime_config *config)
{
    config->backlog.bytes_max = 20 << 10;
    config->backlog.receipts_max = FEW_RECEIPTS;
}

static void past_the_limit_sending_fails(void **state)
{
    (void)state;
    enum { ALL = 56 }; /* more than half of the backlog */
    single.tune = lower_limits;
    restart();
    reject(ALL);
    plan_and_wait("1", "send", tokens_from(0, ALL));
    pass_ms(5000);
    restart();
    struct ask *a = plan("1", "send", tokens_from(ALL, ALL));
    expect_parked(COUNTED_MS, ALL);
    assert_status(a, TROUPE_RESOURCE_EXHAUSTED);
    retry();
    pass_ms(500);
    plan_and_wait("1", "send", tokens_from(ALL, 1));
    expect_parked(60000, 0);
    expect_taken("2", 0, ALL + 1);
}

/* Each parked send would otherwise hold one of the receiver's receipts. */
static void many_senders_are_counted_and_do_not_fill_the_receiver(void **state)
{
    (void)state;
    char id[16];
    single.tune = lower_limits;
    restart();
    reject(UINT32_MAX);
    for (int i = 0; i < FEW_RECEIPTS + 10; i++) {
        snprintf(id, sizeof id, "s%d", i);
        plan_and_wait(id, "send", tokens_from(1, 1));
        arena_close(&stage.asks[--stage.n].arena);
        memset(&stage.asks[stage.n], 0, sizeof stage.asks[0]);
    }
    expect_parked(MISSED_MS, FEW_RECEIPTS + 10);
}

/* The crash makes the sender forget that the first sends were executed. */
static void a_rollback_parks_only_what_has_not_run(void **state)
{
    (void)state;
    t.nodes[NODE].rt->self.config.backlog.window = 4;
    plan_and_wait("1", "send", tokens_from(1, 60));
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_UNAVAILABLE};
    size_t executed_n = read_diary("2").n;
    assert_in_range(executed_n, 1, 58);
    restart_with_method("renamed");
    expect_parked(MISSED_MS, 60 - executed_n);
    reject(0);
    restart_with_method("take");
    retry();
    expect_parked(MISSED_MS, 0);
    expect_taken("2", 1, 60);
}

static void unimplemented_is_parked_even_with_a_handler(void **state)
{
    (void)state;
    code.info = diary_kind.info;
    restart();
    diary_script = (struct diary_script){.times = SEND_MISSES_MAX, .refuse = TROUPE_UNIMPLEMENTED};
    plan_and_wait("1", "send", tokens_from(1, 2));
    expect_parked(MISSED_MS, 1);
    expect_taken("2", 2, 1);
    struct entries told = read_diary("1");
    assert_true(told.n == 1 && told.all[0].a == TROUPE_UNIMPLEMENTED);
}

static void an_unverified_send_keeps_its_number_until_overtaken(void **state)
{
    (void)state;
    struct plans *p = plans_new();
    const struct troupe_bytes name = troupe_bytes_of("a");
    const struct plan_message m = {.kind = name, .id = name, .method = name};
    assert_int_equal(plans_send(p, &m, 0, 0), 0);
    assert_int_equal(plans_send(p, &m, 0, 0), 0);
    struct plan_send *first = plans_find_send(p, 1), *second = plans_find_send(p, 2);
    first->parked = first->unverified = true;
    plans_send_changed(p, first);
    plans_retry_send(p, first, 0, 1);
    assert_true(first->sequence == 1 && first->again && !plans_overtake(p, second));
    first->parked = first->unverified = true;
    plans_send_changed(p, first);
    assert_true(plans_overtake(p, second) && first->status == TROUPE_UNKNOWN);
    plans_retry_send(p, first, 0, 2);
    assert_int_equal(first->sequence, 3);
    plans_free(p);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_without_info, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_rejected_send_is_kept_and_blocks_nothing),
        TEST(a_send_shows_its_error_before_it_is_parked),
        TEST(a_crash_before_the_parking_is_saved_loses_nothing),
        TEST(a_deleted_sender_keeps_its_rejected_send),
        TEST(a_handler_that_crashes_loses_nothing),
        TEST(past_the_limit_sending_fails),
        TEST(many_senders_are_counted_and_do_not_fill_the_receiver),
        TEST(a_rollback_parks_only_what_has_not_run),
        TEST(unimplemented_is_parked_even_with_a_handler),
        cmocka_unit_test(an_unverified_send_keeps_its_number_until_overtaken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
