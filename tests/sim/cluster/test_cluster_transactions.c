/* Runs of the simulator's transactions. test_cluster_sim.c has more seeds, and their mutants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/sim/world.h"

#define RELATED                                                                                    \
    (GROUP_BIT(GROUP_TRANSACTIONS) | GROUP_BIT(GROUP_TRAIL) | GROUP_BIT(GROUP_LINK_BREAKS) |       \
     GROUP_BIT(GROUP_STORE_DOUBTS) | GROUP_BIT(GROUP_DEPOSED))

static struct world w;

/* Runs the kind in a worker for odd seeds, and in C for even ones. Returns the trace hash. */
static uint64_t run(uint64_t seed)
{
    uint64_t groups = RELATED | (seed % 2 == 1 ? GROUP_BIT(GROUP_WORKERS) : 0);
    struct world_options options = {.seed = seed,
                                    .nodes = 3,
                                    .seconds = 6,
                                    .store_faults = true,
                                    .store_failovers = true,
                                    .groups_on = groups,
                                    .groups_off = ~groups};
    bool passed = scenario_tell(&w, &options);
    world_close(&w);
    if (!passed)
        fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
    return w.hash;
}

static void transactions_are_atomic_under_faults(void **state)
{
    (void)state;
    enum { SEEDS_MIN = 3, SEEDS_MAX = 100 };
    struct world_stats sum = {0};
    for (uint64_t seed = 1; seed <= SEEDS_MIN || sum.found == 0 || sum.found == sum.resolved;
         seed++) {
        assert_true(seed <= SEEDS_MAX);
        run(seed);
        sum.transactions += w.stats.transactions;
        sum.transactions_refused += w.stats.transactions_refused;
        sum.sequels += w.stats.sequels;
        sum.audits += w.stats.audits;
        sum.resolved += w.stats.resolved;
        sum.found += w.stats.found;
    }
    assert_true(sum.transactions > 200 && sum.transactions_refused > 20);
    assert_true(sum.sequels > 10 && sum.audits > 10);
}

static void a_seed_repeats_its_run(void **state)
{
    (void)state;
    uint64_t first = run(1);
    assert_true(first == run(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(transactions_are_atomic_under_faults),
        cmocka_unit_test(a_seed_repeats_its_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
