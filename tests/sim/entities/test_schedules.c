/* Calendar schedules across failovers, outages, clock steps and versions. */
#include "common/os/zones.h"
#include "node/runtime/runtime_impl.h"

static const struct troupe_kind alarm_kind;
#define SCENARIOS_KINDS &alarm_kind
#include "tests/sim/fixtures/scenarios.h"

#define MINUTE_MS UINT64_C(60000)
#define DAY_MS    (1440 * MINUTE_MS)
#define SPRING_MS UINT64_C(1806195600000) /* 2027-03-28, when Berlin skips from 02:00 to 03:00 */

/* ---- a kind that counts its turns ---- */

struct turns {
    uint64_t n, missed, due_ms;
};

struct setting {
    char cron[32], zone[32];
    enum troupe_catch_up catch_up;
};

static int last_error;

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    *state = calloc(1, sizeof(struct turns));
    if (saved.len == sizeof(struct turns))
        memcpy(*state, saved.data, saved.len);
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, sizeof(struct turns)), state, sizeof(struct turns));
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct setting s;
    troupe_reply(ctx, troupe_bytes(state, sizeof(struct turns)));
    if (payload.len != sizeof s)
        return TROUPE_UNCHANGED;
    memcpy(&s, payload.data, sizeof s);
    last_error = troupe_remind_cron(ctx, "ring", s.cron, s.zone, s.catch_up, troupe_bytes(NULL, 0));
    return TROUPE_DURABLE;
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *info)
{
    struct turns *turns = state;
    *turns = (struct turns){turns->n + 1, turns->missed + info->missed, info->due_ms};
    return TROUPE_DURABLE;
}

static const struct troupe_method methods[] = {{.name = "set"}, {.name = "get"}};
static const struct troupe_kind alarm_kind = {.name = "alarm",
                                              .methods = methods,
                                              .methods_n = 2,
                                              .start = start,
                                              .save = save,
                                              .stop = stop,
                                              .call = call,
                                              .info = info};

/* ---- helpers ---- */

static struct zones zones;
static bool has_tzdata;

static struct troupe_bytes find_zone(void *data, const char *name)
{
    return has_tzdata ? zones_find(&zones, name) : troupe_bytes(NULL, 0);
}

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->find_zone = find_zone;
}

static void start_before_spring(uint32_t nodes_n)
{
    has_tzdata = true;
    t.tune = tune;
    t.now.wall_ms = SPRING_MS - MINUTE_MS / 2;
    start_calm(nodes_n);
}

static int set(const char *id, struct setting s)
{
    assert_int_equal(
        testcluster_call(&t, 0, "alarm", id, "set", troupe_bytes(&s, sizeof s), 0, 5000).status,
        TROUPE_OK);
    return last_error;
}

static void expect_turns(const char *id, uint64_t n, uint64_t missed, uint64_t due_ms)
{
    struct turns turns;
    struct testcluster_answer a =
        testcluster_call(&t, 0, "alarm", id, "get", troupe_bytes(NULL, 0), 0, 5000);
    assert_int_equal(a.payload.len, sizeof turns);
    memcpy(&turns, a.payload.data, sizeof turns);
    assert_int_equal(turns.n, n);
    assert_int_equal(turns.missed, missed);
    assert_int_equal(turns.due_ms, due_ms);
}

static void restart_after(uint64_t ms)
{
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 60000));
    testcluster_run(&t, ms);
    start_node(0);
}

/* ---- tests ---- */

static void each_turn_takes_effect_once_across_a_failover(void **state)
{
    for (uint64_t crash_ms = SPRING_MS - 1; crash_ms < SPRING_MS + 4; crash_ms++) {
        begin_anew();
        start_before_spring(3);
        for (char id[] = "a"; id[0] <= 'z'; id[0]++)
            assert_int_equal(
                set(id, (struct setting){.cron = "1,30 2,3 * * *", .zone = " europe/berlin\n"}), 0);
        testcluster_run(&t, crash_ms - t.now.wall_ms);
        testcluster_crash(&t, 1);
        testcluster_run(&t, MINUTE_MS / 2);
        testcluster_stop(&t, 2);
        testcluster_run(&t, MINUTE_MS);
        for (char id[] = "a"; id[0] <= 'z'; id[0]++)
            expect_turns(id, 2, 0, SPRING_MS + MINUTE_MS);
    }
}

static void missed_turns_follow_the_catch_up_policy(void **state)
{
    uint64_t last_ms = SPRING_MS + 3 * DAY_MS - 30 * MINUTE_MS;
    start_before_spring(1);
    set("once", (struct setting){"30 2 * * *", "Europe/Berlin", TROUPE_CATCH_UP_ONCE});
    set("each", (struct setting){"30 2 * * *", "Europe/Berlin", TROUPE_CATCH_UP_EACH});
    set("skip", (struct setting){"* * * * *", "", TROUPE_CATCH_UP_SKIP});
    set("many", (struct setting){"* * * * *", "", TROUPE_CATCH_UP_EACH});
    restart_after(3 * DAY_MS);
    testcluster_run(&t, MINUTE_MS);
    expect_turns("once", 1, 3, last_ms);
    expect_turns("each", 4, 0, last_ms);
    expect_turns("skip", 1, 0, SPRING_MS + 3 * DAY_MS);
    expect_turns("many", 1002, 3 * 1440 - 1001, SPRING_MS + 3 * DAY_MS);
}

static void clock_steps_repeat_no_turn(void **state)
{
    start_before_spring(1);
    set("a", (struct setting){.cron = "*/5 * * * *"});
    testcluster_run(&t, MINUTE_MS);
    t.nodes[0].wall_offset_ms = -(int64_t)MINUTE_MS;
    testcluster_run(&t, 2 * MINUTE_MS);
    expect_turns("a", 1, 0, SPRING_MS);
    t.nodes[0].wall_offset_ms = (int64_t)(18 * MINUTE_MS);
    testcluster_run(&t, 2 * MINUTE_MS);
    expect_turns("a", 2, 3, SPRING_MS + 20 * MINUTE_MS);
}

static void an_unknown_zone_is_refused_when_set_and_retried_when_due(void **state)
{
    const struct setting daily = {.cron = "0 3 * * *", .zone = "Europe/Berlin"};
    start_before_spring(1);
    set("a", daily);
    set("b", daily);
    has_tzdata = false;
    restart_after(0);
    assert_int_equal(set("a", daily), TROUPE_EINVAL);
    assert_int_equal(set("a", (struct setting){.cron = "0 0 30 2 *"}), TROUPE_EINVAL);
    assert_int_equal(set("utc", (struct setting){.cron = "@daily"}), 0);
    testcluster_run(&t, MINUTE_MS);
    expect_turns("a", 0, 0, 0);
    has_tzdata = true;
    assert_int_equal(set("b", daily), 0); /* keeps the turn that is due */
    testcluster_run(&t, MINUTE_MS);
    expect_turns("a", 1, 0, SPRING_MS);
    expect_turns("b", 1, 0, SPRING_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(each_turn_takes_effect_once_across_a_failover),
        SCENARIO(missed_turns_follow_the_catch_up_policy),
        SCENARIO(clock_steps_repeat_no_turn),
        SCENARIO(an_unknown_zone_is_refused_when_set_and_retried_when_due),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    zones_close(&zones);
    return failed;
}
