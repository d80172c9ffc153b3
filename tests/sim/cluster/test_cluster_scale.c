/* Scale runs of the simulator: see tools/sim/scale/README.md. The slow group builds this file
 * with the largest cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/sim/scale/scale.h"

#ifdef LARGEST
enum { NODES = NODES_MAX - 1, IDLE_NODES = NODES };
#else
enum { NODES = 16, IDLE_NODES = 32 };
#endif

enum { FEW_NODES = 8, MUTANT_SEEDS = 10 };

static struct world w;

static struct scale_report run(uint32_t nodes, uint32_t steps)
{
    struct scale_report report;
    bool passed = scale_run(&w, &(struct world_options){.seed = 1, .nodes = nodes}, steps, &report);
    world_close(&w);
    if (!passed)
        fail_msg("%u nodes: %s", nodes, w.failure);
    return report;
}

static void every_step_settles(void **state)
{
    (void)state;
    struct scale_report report = run(NODES, SCALE_ALL_STEPS);
    for (int step = 0; step < SCALE_STEPS; step++)
        assert_true(report.steps[step].done && report.steps[step].ms > 0);
    assert_true(w.stats.durable > 100 && w.stats.keys > KEYS_N);
    assert_true(w.stats.evictions > NODES / 3 && w.stats.starts > 2 * NODES);
    assert_true(w.stats.partial_renewals > 0 && w.stats.roster_resets > 0);
    assert_false(excuse_too_many_undecided(w.stats.undecided, w.stats.keys));
}

static void assert_constant(const char *what, uint64_t of_few, uint64_t of_many)
{
    double few = (double)of_few / FEW_NODES, many = (double)of_many / IDLE_NODES;
    if (few == 0 || many > 1.5 * few)
        fail_msg("%s per idle node: %.1f among %d nodes, but %.1f among %d", what, few, FEW_NODES,
                 many, IDLE_NODES);
}

static void an_idle_node_costs_the_same_at_any_size(void **state)
{
    (void)state;
    struct traffic few = run(FEW_NODES, 1U << SCALE_IDLE).steps[SCALE_IDLE].traffic;
    struct traffic many = run(IDLE_NODES, 1U << SCALE_IDLE).steps[SCALE_IDLE].traffic;
    assert_constant("store requests", traffic_requests(&few), traffic_requests(&many));
    assert_constant("lease rows", few.lease_rows, many.lease_rows);
    assert_constant("peer requests", few.peer_requests, many.peer_requests);
    assert_constant("gossip frames", few.frames, many.frames);
    assert_int_equal(many.requests[STORE_OWNERS], 0);
}

/* The limit is the longest takeover when every renewal returned all rows. */
static void a_proven_crash_is_taken_over_quickly(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct scale_report report;
        struct world_options options = {.seed = seed, .nodes = 16};
        bool passed = scale_run(&w, &options, 1U << SCALE_CRASH, &report);
        world_close(&w);
        assert_true(passed);
        assert_in_range(report.steps[SCALE_CRASH].ms, 1, 1700);
    }
}

static void mutants_of_the_roster_are_caught(void **state)
{
    (void)state;
    static const struct {
        enum mutant mutant;
        enum scale_step step;
        const char *failure;
    } cases[] = {
        {MUTANT_OMITTED_IS_SILENT, SCALE_IDLE, "its last renewal has omitted"},
        {MUTANT_EVICTION_UNSTAMPED, SCALE_POWER_OFF, "digest without a failover"},
        {MUTANT_DIGEST_IGNORED, SCALE_FAILOVER, "other active runs than the store"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct world_options options = {.nodes = FEW_NODES, .mutant = cases[i].mutant};
        struct scale_report report;
        /* A failover loses a changed row with only two seeds in three. */
        for (bool passed = true; passed && ++options.seed <= MUTANT_SEEDS; world_close(&w))
            passed = scale_run(&w, &options, 1U << cases[i].step, &report);
        if (strstr(w.failure, cases[i].failure) == NULL)
            fail_msg("%s is not caught: '%s'", mutant_names[cases[i].mutant], w.failure);
    }
}

static void unknown_steps_are_refused(void **state)
{
    (void)state;
    static const char *const bad[] = {"", "idle,", ",idle", "id", "idler", "idle crash"};
    uint32_t steps;
    assert_true(scale_parse_steps("crash,idle", &steps));
    assert_int_equal(steps, 1U << SCALE_IDLE | 1U << SCALE_CRASH);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(scale_parse_steps(bad[i], &steps));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_step_settles),
        cmocka_unit_test(an_idle_node_costs_the_same_at_any_size),
        cmocka_unit_test(a_proven_crash_is_taken_over_quickly),
        cmocka_unit_test(mutants_of_the_roster_are_caught),
        cmocka_unit_test(unknown_steps_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
