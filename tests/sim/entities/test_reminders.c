/* Reminders on one node: on time, once, and after whatever comes in between. */
#include "node/plans/entity/plans.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/diary_stage.h"
#include "tests/sim/fixtures/stored.h"

enum { MINUTE_MS = 60000, HOUR_MS = 3600000 };

static void expect_reminded(const char *id, size_t i, uint64_t due_ms, uint64_t missed,
                            uint64_t late_ms_max)
{
    struct entries e = read_diary(id);
    assert_true(e.n > i);
    assert_int_equal(e.all[i].what, DIARY_REMINDED);
    assert_int_equal(e.all[i].a, due_ms);
    assert_int_equal(e.all[i].b, missed);
    assert_in_range(e.all[i].at_ms, due_ms, due_ms + late_ms_max);
}

static void a_reminder_is_on_time(void **state)
{
    (void)state;
    uint64_t soon_ms = now_ms() + 5000, later_ms = now_ms() + 3 * HOUR_MS;
    plan_and_wait("1", "remind", (struct diary_plan){.name = "a", .due_ms = soon_ms});
    plan_and_wait("1", "remind", (struct diary_plan){.name = "b", .due_ms = later_ms});
    plan_and_wait("1", "remind", (struct diary_plan){.name = "past", .due_ms = 17});
    pass_ms(100);
    assert_int_equal(read_diary("1").n, 1);
    pass_ms(2 * HOUR_MS);
    assert_int_equal(stats().entities_resident, 0); /* it sleeps meanwhile */
    pass_ms(2 * HOUR_MS);
    assert_int_equal(stats().entities_resident, 0); /* and again */
    assert_int_equal(read_diary("1").n, 3);
    expect_reminded("1", 1, soon_ms, 0, 5);
    expect_reminded("1", 2, later_ms, 0, 50);
    assert_int_equal(stored_wakes_n(&t), 0);
}

static void a_period_goes_on_for_ever(void **state)
{
    (void)state;
    uint64_t due_ms = now_ms() + 1000;
    plan_and_wait("1", "remind",
                  (struct diary_plan){.name = "r", .due_ms = due_ms, .period_ms = 10 * MINUTE_MS});
    pass_ms(24 * HOUR_MS);
    struct entries e = read_diary("1");
    assert_int_equal(e.n, 24 * 6);
    for (size_t i = 0; i < e.n; i++) {
        assert_int_equal(e.all[i].a, due_ms + i * 10 * MINUTE_MS);
        assert_in_range(e.all[i].at_ms - e.all[i].a, 0, 50);
    }
    plan_and_wait("1", "cancel", (struct diary_plan){.name = "r"});
    pass_ms(HOUR_MS);
    assert_int_equal(read_diary("1").n, 24 * 6);
    assert_int_equal(stored_wakes_n(&t), 0);
}

static void a_refusal_plans_nothing(void **state)
{
    (void)state;
    struct diary_plan p = {.name = "r", .due_ms = now_ms() + 1000, .refuse = 1};
    struct ask *a = plan("1", "remind", p);
    pass_ms(50);
    assert_status(a, TROUPE_FAILED_PRECONDITION);
    assert_int_equal(stats().rows_saved, 0);
    p.refuse = 0;
    plan_and_wait("1", "remind", p);
    p.refuse = 1;
    plan("1", "cancel", p);
    pass_ms(5000);
    assert_int_equal(read_diary("1").n, 1);
    a = plan("1", "remind", (struct diary_plan){.name = ""});
    struct ask *often =
        plan("1", "remind", (struct diary_plan){.name = "r", .due_ms = 1, .period_ms = 999});
    pass_ms(50);
    assert_status(a, TROUPE_RESOURCE_EXHAUSTED);
    assert_status(often, TROUPE_RESOURCE_EXHAUSTED);
}

static void a_crash_of_the_node_loses_none(void **state)
{
    (void)state;
    char id[24];
    uint64_t due_ms = now_ms() + MINUTE_MS;
    for (int i = 0; i < 100; i++) {
        snprintf(id, sizeof id, "%d", i);
        plan(id, "remind", (struct diary_plan){.name = "r", .due_ms = due_ms});
    }
    pass_ms(100);
    testcluster_crash(&t, NODE);
    pass_ms(5 * MINUTE_MS);
    start();
    pass_ms(5000);
    assert_int_equal(stored_wakes_n(&t), 0);
    for (int i = 0; i < 100; i++) {
        snprintf(id, sizeof id, "%d", i);
        assert_int_equal(read_diary(id).n, 1);
    }
}

/* The second save leaves the wake row out, as its time is unchanged. The new server lacks it. */
static void no_reminder_is_stored_without_its_wake_row(void **state)
{
    (void)state;
    struct diary_plan reminder = {.name = "r", .due_ms = now_ms() + MINUTE_MS};
    assert_true(store_memory_keep(t.store));
    plan_and_wait("1", "remind", reminder);
    store_memory_fail_over(t.store);
    struct ask *a = plan("1", "remind", reminder);
    pass_ms(5000);
    assert_int_not_equal(result(a)->status, TROUPE_OK);
    assert_int_equal(stored_version(&t, NODE, "diary", "1"), 0);
    plan_and_wait("1", "remind", reminder);
    assert_int_equal(stored_wakes_n(&t), 1);
}

/* The answer takes so long that the node notices the failover first. */
static void reject_a_batch_and_fail_over(struct testcluster *cluster, uint32_t n,
                                         const struct store_request *request,
                                         struct testcluster_fate *fate)
{
    if (request->op != STORE_SAVE || request->u.save.rows_n < 2)
        return;
    store_memory_fail_over(cluster->store);
    *fate = (struct testcluster_fate){
        .lost = true, .error = TROUPE_EREJECTED, .back_ns = 4000 * TESTCLUSTER_MS};
    cluster->on_store = NULL;
}

static void a_halved_batch_keeps_its_bases(void **state)
{
    (void)state;
    static const char *const ids[] = {"0", "1", "2"};
    struct diary_plan reminder = {.name = "r", .due_ms = now_ms() + MINUTE_MS};
    assert_true(store_memory_keep(t.store));
    for (size_t i = 0; i < 3; i++)
        plan_and_wait(ids[i], "remind", reminder);
    t.on_store = reject_a_batch_and_fail_over;
    for (size_t i = 0; i < 3; i++)
        plan(ids[i], "remind", reminder);
    pass_ms(10000);
    assert_null(t.on_store);
    assert_int_equal(stats().changes_lost, 3);
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(stored_version(&t, NODE, "diary", ids[i]), 0);
}

static void a_crash_in_the_middle_does_none_twice(void **state)
{
    (void)state;
    char id[24];
    uint64_t due_ms = now_ms() + 2000;
    for (int i = 0; i < 60; i++) {
        snprintf(id, sizeof id, "%d", i);
        plan(
            id, "remind",
            (struct diary_plan){.name = "r", .due_ms = due_ms + (uint64_t)i, .period_ms = HOUR_MS});
    }
    pass_ms(2030); /* some are done and saved, some are not saved, some not done */
    testcluster_crash(&t, NODE);
    start();
    pass_ms(30 * MINUTE_MS);
    for (int i = 0; i < 60; i++) {
        snprintf(id, sizeof id, "%d", i);
        struct entries e = read_diary(id);
        assert_int_equal(e.n, 1);
        assert_int_equal(e.all[0].a, due_ms + (uint64_t)i);
    }
    assert_int_equal(stored_wakes_n(&t), 60);
}

static void what_was_missed_is_caught_up_by_policy(void **state)
{
    (void)state;
    uint64_t due_ms = now_ms() + MINUTE_MS;
    struct diary_plan p = {.name = "r", .due_ms = due_ms, .period_ms = MINUTE_MS};
    plan_and_wait("once", "remind", p);
    p.catch_up = TROUPE_CATCH_UP_EACH;
    plan_and_wait("each", "remind", p);
    p.catch_up = TROUPE_CATCH_UP_SKIP;
    plan_and_wait("skip", "remind", p);
    testcluster_crash(&t, NODE);
    pass_ms(10 * MINUTE_MS + 30000);
    start();
    pass_ms(10000);
    expect_reminded("once", 0, due_ms + 9 * MINUTE_MS, 9, 2 * MINUTE_MS);
    assert_int_equal(read_diary("once").n, 1);
    struct entries e = read_diary("each");
    assert_int_equal(e.n, 10);
    for (size_t i = 0; i < e.n; i++)
        assert_true(e.all[i].a == due_ms + i * MINUTE_MS && e.all[i].b == 0);
    assert_int_equal(read_diary("skip").n, 0);
    pass_ms(MINUTE_MS);
    expect_reminded("skip", 0, due_ms + 10 * MINUTE_MS, 0, 50);
    assert_int_equal(read_diary("once").n, 2);
}

static void a_clock_that_is_set_forward_is_followed(void **state)
{
    (void)state;
    char id[24];
    uint64_t due_ms = now_ms() + 30 * MINUTE_MS;
    for (int i = 0; i < 4; i++) {
        snprintf(id, sizeof id, "%d", i);
        plan_and_wait(id, "remind", (struct diary_plan){.name = "r", .due_ms = due_ms});
    }
    t.now.wall_ms += 30 * MINUTE_MS;
    pass_ms(2 * MINUTE_MS);
    for (int i = 0; i < 4; i++) {
        snprintf(id, sizeof id, "%d", i);
        expect_reminded(id, 0, due_ms, 0, 2 * MINUTE_MS);
    }
}

static void an_outage_of_the_store_makes_them_late_at_most(void **state)
{
    (void)state;
    uint64_t due_ms = now_ms() + 20000;
    plan_and_wait("awake", "remind", (struct diary_plan){.name = "r", .due_ms = due_ms});
    plan_and_wait("asleep", "remind",
                  (struct diary_plan){.name = "r", .due_ms = due_ms + 2 * HOUR_MS});
    pass_without_store_ms(30 * MINUTE_MS);
    pass_ms(10 * MINUTE_MS);
    assert_int_equal(read_diary("awake").n, 1);
    pass_ms(HOUR_MS);
    pass_without_store_ms(HOUR_MS);
    pass_ms(MINUTE_MS);
    expect_reminded("asleep", 0, due_ms + 2 * HOUR_MS, 0, HOUR_MS);
    assert_int_equal(read_diary("asleep").n, 1);
}

static void one_that_crashes_backs_off_and_is_parked(void **state)
{
    (void)state;
    plan_and_wait("1", "remind", (struct diary_plan){.name = "r", .due_ms = now_ms() + 1000});
    plan_and_wait("1", "remind", (struct diary_plan){.name = "good", .due_ms = now_ms() + 90000});
    diary_script = (struct diary_script){.times = 3, .crash = true};
    pass_ms(3000);
    assert_int_equal(diary_script.times, 1); /* at once, and after 1 s */
    pass_ms(20000);
    expect_reminded("1", 0, result(&stage.asks[0])->version == 0 ? 0 : read_diary("1").all[0].a, 0,
                    10000);
    pass_ms(HOUR_MS);
    assert_int_equal(read_diary("1").n, 2);
    diary_script = (struct diary_script){.times = 1000, .crash = true};
    plan_and_wait("1", "remind", (struct diary_plan){.name = "bad", .due_ms = now_ms() + 1000});
    pass_ms(24 * HOUR_MS);
    assert_int_equal(1000 - diary_script.times, 16);
    diary_script.times = 0;
    assert_int_equal(read_diary("1").n, 2);
    assert_int_equal(stored_wakes_n(&t), 0); /* none that must wake: it is parked */
}

static void a_quarantine_holds_for_reminders(void **state)
{
    (void)state;
    uint64_t token = 1, due_ms = now_ms() + 500;
    plan_and_wait("1", "remind", (struct diary_plan){.name = "r", .due_ms = due_ms});
    diary_script = (struct diary_script){.times = 4, .crash = true};
    for (int i = 0; i < 4; i++) {
        ask_diary("1", "take", &token, 8);
        pass_ms(50);
    }
    assert_int_equal(stats().entities_quarantined, 1);
    pass_ms(500);
    assert_int_equal(stats().entities_quarantined, 1);
    assert_int_equal(stats().reminders, 0);
    pass_ms(MINUTE_MS);
    expect_reminded("1", 0, due_ms, 0, 10000);
}

/* The store is told of it, though there is one reminder as before. */
static void one_that_is_set_to_an_earlier_time_outlives_the_node(void **state)
{
    (void)state;
    uint64_t due_ms = now_ms() + 3 * HOUR_MS;
    plan_and_wait("1", "remind", (struct diary_plan){.name = "r", .due_ms = due_ms + HOUR_MS});
    plan_and_wait("1", "remind", (struct diary_plan){.name = "r", .due_ms = due_ms});
    testcluster_crash(&t, NODE);
    pass_ms(2 * HOUR_MS);
    start();
    pass_ms(HOUR_MS);
    expect_reminded("1", 0, due_ms, 0, 50);
}

static void keep_little(struct runtime_config *config)
{
    config->state_bytes_max = 8 * sizeof(struct diary_entry);
}

/* Its callback succeeds, and what it has made of the entity cannot be saved. */
static void one_that_cannot_be_saved_is_parked(void **state)
{
    (void)state;
    diary_script = (struct diary_script){0};
    open_with(keep_little);
    for (uint64_t i = 0; i < 8; i++)
        ask_diary("1", "take", &i, 8);
    plan_and_wait("1", "remind", (struct diary_plan){.name = "r", .due_ms = now_ms() + 1000});
    uint64_t before = stats().reminders;
    pass_ms(24 * HOUR_MS);
    assert_int_equal(stats().reminders - before, PLAN_ATTEMPTS_MAX);
    assert_int_equal(read_diary("1").n, 8);
}

/* The commit that takes the reminder away is under way when the entity crashes. */
static void one_that_is_set_again_after_a_crash_is_told_again(void **state)
{
    (void)state;
    struct diary_plan p = {.name = "r", .due_ms = now_ms() + HOUR_MS};
    uint64_t token = 1;
    plan_and_wait("1", "remind", p);
    struct ask *gone = plan("1", "cancel", p);
    assert_false(gone->answered);
    diary_script = (struct diary_script){.times = 1, .crash = true};
    ask_diary("1", "take", &token, 8);
    pass_ms(100);
    assert_int_equal(diary_script.times, 0);
    assert_int_equal(stored_wakes_n(&t), 0);
    plan_and_wait("1", "remind", p);
    assert_int_equal(stored_wakes_n(&t), 1);
    testcluster_crash(&t, NODE);
    start();
    pass_ms(HOUR_MS);
    expect_reminded("1", 0, p.due_ms, 0, 1000);
}

static void deleting_the_entity_deletes_them(void **state)
{
    (void)state;
    plan_and_wait("1", "remind", (struct diary_plan){.name = "r", .due_ms = now_ms() + 5000});
    ask_diary("1", "erase", NULL, 0);
    pass_ms(10000);
    assert_int_equal(read_diary("1").n, 0);
    assert_int_equal(stored_wakes_n(&t), 0);
}

/* Each look at the store tells of them again. */
static void those_of_a_kind_that_is_gone_do_not_pile_up(void **state)
{
    (void)state;
    enum { GONE = 10, HOURS = 6 };
    struct store_row rows[GONE];
    char ids[GONE][24];
    for (int i = 0; i < GONE; i++) {
        snprintf(ids[i], sizeof ids[i], "%d", i);
        struct troupe_bytes kind = troupe_bytes_of("gone"), id = troupe_bytes_of(ids[i]);
        rows[i] = (struct store_row){.key = {name_partition(name_hash(kind, id), 8), kind, id},
                                     .epoch = 1,
                                     .version = 1,
                                     .wake = {.changed = true, .due_ms = 1, .reminders_n = 1}};
    }
    store_sort_rows(rows, GONE);
    struct store_request request = {
        .u.save = {.name = "n1", .generation = stats().generation, .rows = rows, .rows_n = GONE}};
    ask_store(STORE_SAVE, &request);
    assert_int_equal(request.u.save.applied, GONE);
    plan_and_wait("1", "remind",
                  (struct diary_plan){.name = "r", .due_ms = now_ms() + HOURS * HOUR_MS});
    pass_ms(HOURS * HOUR_MS + 1000);
    assert_int_equal(read_diary("1").n, 1);
    assert_in_range(t.nodes[NODE].rt->reminders.refused_n, 1, GONE * HOURS * 3600 / 5 * 2);
    assert_int_equal(stored_wakes_n(&t), GONE);
}

/* More than there is room for at once; each is woken, done, saved and put to sleep again. */
static void very_many_at_once_are_all_done(void **state)
{
    (void)state;
    enum { MANY = 20000 };
    static struct store_row rows[100];
    static char ids[100][8];
    struct arena a;
    struct plans *p = plans_new();
    arena_init(&a, 0, 0);
    uint64_t due_ms = now_ms() + 10000;
    plans_remind(p, troupe_bytes_of("r"), due_ms, troupe_bytes_of("do it"), troupe_bytes(NULL, 0));
    struct troupe_bytes bytes = plans_write(p, &a);
    for (int i = 0; i < MANY; i += 100) {
        struct store_request request = {0};
        for (int k = 0; k < 100; k++) {
            snprintf(ids[k], sizeof ids[k], "m%d", i + k);
            struct troupe_bytes kind = troupe_bytes_of("diary"), id = troupe_bytes_of(ids[k]);
            rows[k] = (struct store_row){
                .key = {name_partition(name_hash(kind, id), 8), kind, id},
                .epoch = 1,
                .version = 1,
                .plans = bytes,
                .wake = {.changed = true, .due_ms = due_ms, .reminders_n = 1},
            };
        }
        store_sort_rows(rows, 100);
        request.u.save = (struct store_save){
            .name = "n1", .generation = stats().generation, .rows = rows, .rows_n = 100};
        ask_store(STORE_SAVE, &request);
        assert_int_equal(request.u.save.applied, 100);
    }
    plans_free(p);
    arena_close(&a);
    uint64_t most = 0;
    testcluster_crash(&t, NODE);
    pass_ms(20000);
    start();
    for (int i = 0; i < 20 && stats().wakes < MANY; i++) {
        pass_ms(1000);
        most = stats().entities_resident > most ? stats().entities_resident : most;
    }
    pass_ms(2000);
    assert_int_equal(stored_wakes_n(&t), 0);
    assert_true(most < 2000);
    assert_int_equal(read_diary("m0").n, 1);
    assert_int_equal(read_diary("m19999").n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        DIARY_SCENARIO(a_reminder_is_on_time),
        DIARY_SCENARIO(a_period_goes_on_for_ever),
        DIARY_SCENARIO(a_refusal_plans_nothing),
        DIARY_SCENARIO(a_crash_of_the_node_loses_none),
        DIARY_SCENARIO(no_reminder_is_stored_without_its_wake_row),
        DIARY_SCENARIO(a_halved_batch_keeps_its_bases),
        DIARY_SCENARIO(a_crash_in_the_middle_does_none_twice),
        DIARY_SCENARIO(what_was_missed_is_caught_up_by_policy),
        DIARY_SCENARIO(a_clock_that_is_set_forward_is_followed),
        DIARY_SCENARIO(an_outage_of_the_store_makes_them_late_at_most),
        DIARY_SCENARIO(one_that_crashes_backs_off_and_is_parked),
        DIARY_SCENARIO(a_quarantine_holds_for_reminders),
        DIARY_SCENARIO(one_that_is_set_to_an_earlier_time_outlives_the_node),
        SCENARIO_OPENED(one_that_cannot_be_saved_is_parked),
        DIARY_SCENARIO(one_that_is_set_again_after_a_crash_is_told_again),
        DIARY_SCENARIO(deleting_the_entity_deletes_them),
        DIARY_SCENARIO(those_of_a_kind_that_is_gone_do_not_pile_up),
        DIARY_SCENARIO(very_many_at_once_are_all_done),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
