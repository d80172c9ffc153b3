/* A repeating reminder outlasts turns that crash its entity, and a missing time zone. */
#include "common/os/zones.h"
#include "node/runtime/runtime_impl.h"

static const struct troupe_kind bell_kind;
#define STORIES_KINDS &bell_kind
#include "tests/sim/fixtures/stories.h"

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)

static struct zones zones;
static bool crashes, has_tzdata;
static uint64_t rung_n, missed_n;

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    assert_int_equal(troupe_remind_cron(ctx, "ring", "0 */2 * * *", "Europe/London",
                                        TROUPE_CATCH_UP_ONCE, troupe_bytes(NULL, 0)),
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

/* Sets the schedule a minute before its first turn. */
static void begin(void)
{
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
    begin();
    crashes = true;
    testcluster_run(&t, 100 * MINUTE_MS);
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

static void a_schedule_resumes_when_its_zone_returns(void **state)
{
    begin();
    has_tzdata = false;
    testcluster_run(&t, HOUR_MS);
    has_tzdata = true;
    testcluster_run(&t, 6 * MINUTE_MS);
    assert_int_equal(rung_n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(the_turn_after_a_crashing_one_runs),
        STORY(a_schedule_resumes_when_its_zone_returns),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    zones_close(&zones);
    return failed;
}
