/* Durable sends of very many entities to one, which has to remember all of them. */
#include "node/plans/entity/plans.h"
#include "tests/sim/fixtures/diary_stage.h"

enum { SENDERS = 2000, MINUTE_MS = 60000 };

static void forget_asks(void)
{
    for (size_t i = 0; i < stage.n; i++)
        arena_close(&stage.asks[i].arena);
    memset(stage.asks, 0, sizeof stage.asks);
    stage.n = 0;
}

static void expect_each_once(size_t n)
{
    static bool taken[SENDERS];
    struct entries e = read_diary("hub");
    memset(taken, 0, sizeof taken);
    assert_int_equal(e.n, n);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(e.all[i].what, DIARY_TAKEN);
        assert_true(e.all[i].a < SENDERS && !taken[e.all[i].a]);
        taken[e.all[i].a] = true;
    }
}

static void send_all(void)
{
    char id[8];
    for (uint32_t i = 0; i < SENDERS; i++) {
        struct diary_plan p = {.name = "hub", .token = i, .count = 1};
        snprintf(id, sizeof id, "%u", i);
        plan(id, "send", p);
        if (i % 100 != 99)
            continue;
        pass_ms(100);
        forget_asks();
    }
}

static void one_entity_hears_of_very_many(void **state)
{
    (void)state;
    send_all();
    pass_ms(3000);
    expect_each_once(SENDERS);
}

/* Their senders have left memory meanwhile, and do not know whether they have sent before. */
static void it_hears_of_all_after_an_hour_in_which_it_could_not(void **state)
{
    (void)state;
    diary_script = (struct diary_script){.times = UINT32_MAX, .refuse = TROUPE_UNAVAILABLE};
    send_all();
    pass_ms(2 * 60 * MINUTE_MS);
    diary_script.times = 0;
    pass_ms(6 * MINUTE_MS); /* the longest pause, and a little */
    expect_each_once(SENDERS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        DIARY_SCENARIO(one_entity_hears_of_very_many),
        DIARY_SCENARIO(it_hears_of_all_after_an_hour_in_which_it_could_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
