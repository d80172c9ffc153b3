/* Runs of the simulator's tables and logs. test_cluster_sim.c has their mutants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/sim/world.h"

#define RELATED                                                                                    \
    (GROUP_BIT(GROUP_COLLECTIONS) | GROUP_BIT(GROUP_TRAIL) | GROUP_BIT(GROUP_SLOW_LOADS) |         \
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

static void entries_match_the_state_under_faults(void **state)
{
    (void)state;
    enum { SEEDS_MIN = 8, SEEDS_MAX = 200 };
    struct world_stats sum = {0};
    for (uint64_t seed = 1; seed <= SEEDS_MIN || sum.rescued_sections == 0; seed++) {
        assert_true(seed <= SEEDS_MAX);
        run(seed);
        sum.journal_writes += w.stats.journal_writes;
        sum.entry_reads += w.stats.entry_reads;
        sum.store_reads += w.stats.store_reads;
        sum.cache_hits += w.stats.cache_hits;
        sum.journal_imports += w.stats.journal_imports;
        sum.rescued_sections += w.stats.rescued_sections;
        sum.reaped += w.stats.reaped;
    }
    assert_true(sum.journal_writes > 200 && sum.entry_reads > 200);
    assert_true(sum.store_reads > 50 && sum.reaped > 50);
    assert_true(sum.cache_hits > 50 && sum.journal_imports > 2);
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
        cmocka_unit_test(entries_match_the_state_under_faults),
        cmocka_unit_test(a_seed_repeats_its_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
