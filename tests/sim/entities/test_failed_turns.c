/* A repeating reminder outlasts turns that crash its entity, and a missing time zone. */
#include "common/os/zones.h"
#include "node/plans/entity/schedule.h"
#include "node/runtime/runtime_impl.h"

static const struct troupe_kind bell_kind;
#define SCENARIOS_KINDS &bell_kind
#include "tests/sim/fixtures/scenarios.h"

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)

static struct zones zones;
static bool crashes, has_tzdata;
static const char *bell_cron;
static enum troupe_catch_up bell_catch_up;
static uint64_t rung_n, missed_n;

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    assert_int_equal(troupe_remind_cron(ctx, "ring", bell_cron, "Europe/London", bell_catch_up,
                                        troupe_bytes(NULL, 0)),
                     0);
    return TROUPE_DURABLE;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    if (crashes)
        return TROUPE_CRASH;
    rung_n++;
    missed_n += i->missed;
    return TROUPE_DURABLE;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
}

static const struct troupe_method methods[] = {{.name = "set"}};
static const struct troupe_kind bell_kind = {.name = "bell",
                                             .methods = methods,
                                             .methods_n = 1,
                                             .start = start,
                                             .save = save,
                                             .stop = stop,
                                             .call = call,
                                             .info = info};

static struct troupe_bytes find_zone(void *data, const char *name)
{
    return has_tzdata ? zones_find(&zones, name) : troupe_bytes(NULL, 0);
}

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->find_zone = find_zone;
}

static Troupe__Rpc__Plans *ask(const char *method)
{
    struct testcluster_answer a =
        testcluster_call(&t, 0, "bell", "a", method, troupe_bytes(NULL, 0), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    return troupe__rpc__plans__unpack(NULL, a.payload.len, a.payload.data);
}

static void expect_failed(uint32_t n)
{
    Troupe__Rpc__Plans *plans = ask("$plans");
    assert_false(plans->reminders[0]->parked);
    assert_int_equal(plans->reminders[0]->failed_occurrences, n);
    troupe__rpc__plans__free_unpacked(plans, NULL);
}

static bool status_notes_failure(void)
{
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "status", troupe_bytes(NULL, 0), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    Troupe__Rpc__NodeStatus *s =
        troupe__rpc__node_status__unpack(NULL, a.payload.len, a.payload.data);
    bool notes = false;
    for (size_t i = 0; i < s->n_troubles; i++)
        notes |= strcmp(s->troubles[i]->cause, "schedule_fails") == 0 &&
                 strstr(s->troubles[i]->text, "bell/a") != NULL;
    troupe__rpc__node_status__free_unpacked(s, NULL);
    return notes;
}

/* Sets the schedule a minute before its first turn. */
static void begin(const char *cron, enum troupe_catch_up catch_up)
{
    bell_cron = cron;
    bell_catch_up = catch_up;
    has_tzdata = true;
    crashes = false;
    rung_n = missed_n = 0;
    t.tune = tune;
    t.now.wall_ms = UINT64_C(1798761600000) - MINUTE_MS; /* 2027-01-01 */
    start_calm(1);
    troupe__rpc__plans__free_unpacked(ask("set"), NULL);
}

static void the_turn_after_a_crashing_one_runs(void **state)
{
    begin("0 */2 * * *", TROUPE_CATCH_UP_ONCE);
    crashes = true;
    assert_false(status_notes_failure());
    testcluster_run(&t, 100 * MINUTE_MS);
    assert_true(status_notes_failure());
    assert_int_equal(stats_of(0).occurrences_failed, 1);
    crashes = false;
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 60000));
    start_node(0);
    testcluster_run(&t, MINUTE_MS);
    expect_failed(1);
    testcluster_run(&t, 25 * MINUTE_MS);
    assert_int_equal(rung_n, 1);
    assert_int_equal(missed_n, 1);
    expect_failed(0);
}

static void a_reminder_that_asks_for_each_turn_loses_none(void **state)
{
    begin("*/2 * * * *", TROUPE_CATCH_UP_EACH);
    crashes = true;
    testcluster_run(&t, 6 * MINUTE_MS);
    crashes = false;
    testcluster_run(&t, 14 * MINUTE_MS);
    assert_int_equal(stats_of(0).occurrences_failed, 0);
    assert_int_equal(rung_n, 10);
    assert_int_equal(missed_n, 0);
}

static void a_schedule_resumes_when_its_zone_returns(void **state)
{
    begin("0 */2 * * *", TROUPE_CATCH_UP_ONCE);
    has_tzdata = false;
    testcluster_run(&t, HOUR_MS);
    assert_int_not_equal(stats_of(0).occurrences_failed, 0);
    has_tzdata = true;
    testcluster_run(&t, 6 * MINUTE_MS);
    assert_int_equal(rung_n, 1);
}

static void ignore(struct store_request *request)
{
}

/* Stores a bell as in data of 0.4, after 16 failures, five hours before the next full hour. */
static void store_parked(const char *id, const char *cron)
{
    struct arena arena;
    struct plans *p = plans_new();
    struct troupe_bytes name = troupe_bytes_of("ring"), none = {0};
    struct plan_reminder *r =
        plans_remind(p, name, (t.now.wall_ms / HOUR_MS - 4) * HOUR_MS, none, none);
    r->period_ms = cron == NULL ? HOUR_MS : 0;
    r->catch_up = TROUPE_CATCH_UP_EACH;
    if (cron != NULL)
        schedule_read(&r->schedule, troupe_bytes_of(cron), troupe_bytes_of("UTC"));
    r->attempts = PLAN_ATTEMPTS_MAX;
    r->parked = true;
    plans_reminder_changed(p, r);
    arena_init(&arena, 0, 0);
    struct store_row row = {
        .key = {entity_partition_id("bell", id), troupe_bytes_of("bell"), troupe_bytes_of(id)},
        .epoch = 1,
        .version = 1,
        .plans = plans_write(p, &arena),
        .wake = {.changed = true, .due_ms = STORE_WAKE_NEVER, .parked_n = 1}};
    struct store_request request = {.op = STORE_SAVE, .arena = &arena, .done = ignore};
    request.u.save = (struct store_save){
        .name = t.nodes[0].name, .generation = stats_of(0).generation, .rows = &row, .rows_n = 1};
    store_submit(t.store, &request);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(request.u.save.applied, 1);
    plans_free(p);
    arena_close(&arena);
}

static void a_schedule_that_an_earlier_release_parked_resumes(void **state)
{
    crashes = false;
    rung_n = missed_n = 0;
    t.now.wall_ms = UINT64_C(1798761600000) - 10 * MINUTE_MS;
    start_calm(1);
    store_parked("a", "0 * * * *");
    store_parked("b", NULL);
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 60000));
    start_node(0);
    testcluster_run(&t, 2 * MINUTE_MS);
    assert_int_equal(stats_of(0).parked, 0);
    assert_int_equal(rung_n, 0);
    testcluster_run(&t, 10 * MINUTE_MS);
    assert_int_equal(rung_n, 2);
    assert_int_equal(missed_n, 2 * 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(the_turn_after_a_crashing_one_runs),
        SCENARIO(a_reminder_that_asks_for_each_turn_loses_none),
        SCENARIO(a_schedule_resumes_when_its_zone_returns),
        SCENARIO(a_schedule_that_an_earlier_release_parked_resumes),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    zones_close(&zones);
    return failed;
}
