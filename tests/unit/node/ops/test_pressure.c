/* What the last seconds say of a node of which nothing fails. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/ops/pressure.h"

/* Each second has as much of everything. */
static struct pressure_sums after(unsigned seconds, uint64_t commits, uint64_t commit_us,
                                  uint64_t calls, uint64_t slow, uint64_t lag_us)
{
    struct pressure pressure = {0};
    for (unsigned i = 1; i <= seconds; i++) {
        struct runtime_stats stats = {.commits = i * commits,
                                      .commits_us = i * commits * commit_us,
                                      .rows_saved = 3 * commits * i,
                                      .calls = i * calls,
                                      .slow_calls = i * slow,
                                      .refused_memory = i,
                                      .refused_entities = 2 * i,
                                      .outside.no_memory = 3 * i,
                                      .outside.cpu_us = 250000 * (uint64_t)i,
                                      .outside.loop_lag_us = lag_us};
        pressure_note(&pressure, &stats);
    }
    return pressure_sum(&pressure, 100);
}

static void only_the_last_seconds_count(void **state)
{
    (void)state;
    struct pressure_sums sums = after(1, 5, 5000, 50, 5, 900000);
    assert_int_equal(sums.commits + sums.calls, 0); /* there is nothing to compare with */
    sums = after(4, 5, 5000, 50, 5, 900);
    assert_int_equal(sums.commits, 15);
    assert_int_equal(sums.commit_mean_us, 5000);
    sums = after(100, 5, 5000, 50, 5, 900);
    assert_int_equal(sums.commits, 50);
    assert_int_equal(sums.rows_saved, 150);
    assert_int_equal(sums.calls, 500);
    assert_int_equal(sums.slow_calls, 50);
    assert_int_equal(sums.refused[PRESSURE_MEMORY], 10);
    assert_int_equal(sums.refused[PRESSURE_ENTITIES], 20);
    assert_int_equal(sums.refused[PRESSURE_RPC_MEMORY], 30);
    assert_int_equal(sums.loop_lag_us, 900);
    assert_int_equal(sums.late_seconds, 0);
    assert_int_equal(sums.cpu_percent, 25);
}

static void sentences_say_what_is_wrong(void **state)
{
    (void)state;
    static const struct {
        struct pressure_sums sums;
        uint64_t slow_commit_ms, slow_call_ms;
        const char *part; /* of the one sentence; NULL: none */
    } cases[] = {
        {{.commits = 50, .commit_mean_us = 49000}, 50, 100, NULL},
        {{.commits = 50, .commit_mean_us = 120000}, 50, 100, "commits take 120 ms on average"},
        {{.commits = 50, .commit_mean_us = 120000}, 0, 100, NULL},
        {{.commits = 2, .commit_mean_us = 120000}, 50, 100, NULL},
        {{.late_seconds = 2, .loop_lag_us = 500000}, 50, 100, NULL},
        {{.late_seconds = 3, .loop_lag_us = 500000}, 50, 100, "loop is up to 500 ms late"},
        {{.calls = 1000, .slow_calls = 99}, 50, 100, NULL},
        {{.calls = 1000, .slow_calls = 100}, 50, 100, "100 calls took longer than 100 ms"},
        {{.calls = 9, .slow_calls = 9}, 50, 100, NULL},
        {{.calls = 1000, .slow_calls = 100}, 50, 0, NULL},
        {{.refused[PRESSURE_MEMORY] = 1}, 0, 0, "raise memory-max"},
        {{.refused[PRESSURE_ENTITIES] = 1}, 0, 0, "raise entities-max"},
        {{.refused[PRESSURE_RPC_MEMORY] = 1}, 0, 0, "raise rpc-memory-max"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct arena arena;
        struct health_conditions list = {.arena = &arena};
        arena_init(&arena, 0, 0);
        pressure_judge(&cases[i].sums, cases[i].slow_commit_ms, cases[i].slow_call_ms, &list);
        assert_int_equal(list.n, cases[i].part != NULL);
        if (list.n == 1 && strstr(list.all[0].text, cases[i].part) == NULL)
            fail_msg("'%s' does not say '%s'", list.all[0].text, cases[i].part);
        arena_close(&arena);
    }
}

/* Commits and calls are slow in each case. */
static void what_is_slow_has_one_cause(void **state)
{
    (void)state;
    static const struct {
        bool busy;
        uint32_t late_seconds, cpu_percent;
        enum cause cause;
    } cases[] = {
        {false, 0, 89, CAUSE_COMMITS_SLOW},
        {false, 0, 90, CAUSE_OVERLOADED},
        {false, 3, 10, CAUSE_OVERLOADED},
        {true, 3, 95, CAUSE_KIND_BUSY},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct arena arena;
        struct health_conditions list = {.arena = &arena};
        struct pressure_sums sums = {.commits = 50,
                                     .commit_mean_us = 120000,
                                     .calls = 100,
                                     .slow_calls = 100,
                                     .late_seconds = cases[i].late_seconds,
                                     .cpu_percent = cases[i].cpu_percent};
        arena_init(&arena, 0, 0);
        if (cases[i].busy)
            health_conditions_add(&list, CAUSE_KIND_BUSY, "venue", "busy");
        pressure_judge(&sums, 50, 100, &list);
        assert_true(list.n >= 2);
        for (size_t k = 0; k < list.n; k++) {
            assert_int_equal(list.all[k].cause, cases[i].cause);
            assert_string_equal(list.all[k].subject, cases[i].busy ? "venue" : "");
        }
        bool blames_database = strstr(list.all[list.n - 2].text, "database's disk") != NULL;
        assert_int_equal(blames_database, cases[i].cause == CAUSE_COMMITS_SLOW);
        arena_close(&arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_last_seconds_count),
        cmocka_unit_test(sentences_say_what_is_wrong),
        cmocka_unit_test(what_is_slow_has_one_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
