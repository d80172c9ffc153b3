/* Runs of the simulator's task workload. test_cluster_sim.c has its mutants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/sim/world.h"

/* Workloads that take long and do not affect tasks. */
#define UNRELATED                                                                                  \
    (GROUP_BIT(GROUP_TOPICS) | GROUP_BIT(GROUP_PLANS) | GROUP_BIT(GROUP_LETTERS) |                 \
     GROUP_BIT(GROUP_BATCHES) | GROUP_BIT(GROUP_LASTING_CUTS) | GROUP_BIT(GROUP_RELEASES) |        \
     GROUP_BIT(GROUP_COLLECTIONS) | GROUP_BIT(GROUP_COMBINED))

static struct world w;

/* Runs the kind in a worker for odd seeds, and in C for even ones. Returns the trace hash. */
static uint64_t run(uint64_t seed, uint32_t seconds, bool faults)
{
    uint64_t workers = GROUP_BIT(GROUP_WORKERS);
    struct world_options options = {.seed = seed,
                                    .nodes = 3,
                                    .seconds = seconds,
                                    .no_faults = !faults,
                                    .store_faults = true,
                                    .store_failovers = true,
                                    .groups_on = GROUP_BIT(GROUP_TASKS) | workers,
                                    .groups_off = UNRELATED | (seed % 2 == 0 ? workers : 0)};
    bool passed = scenario_tell(&w, &options);
    world_close(&w);
    if (!passed)
        fail_msg("seed %llu: %s", (unsigned long long)seed, w.failure);
    return w.hash;
}

static void tasks_keep_their_guarantees_under_faults(void **state)
{
    (void)state;
    uint64_t results = 0, resumes = 0, crashes = 0;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        run(seed, 15, true);
        results += w.stats.task_results;
        resumes += w.stats.task_resumes;
        crashes += w.stats.crashes;
    }
    assert_true(results > 30 && resumes > 0 && crashes > 0);
}

static void deploys_restart_no_task(void **state)
{
    (void)state;
    uint64_t restarts = 0, turns = 0;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        run(seed, 30, false);
        assert_true(w.stats.task_results > 20 && w.stats.task_items > 50);
        assert_true(w.stats.task_calls > 0 && w.stats.presence_lists > 0);
        restarts += w.stats.starts - 3;
        turns += w.stats.schedule_turns;
    }
    assert_true(restarts > 0 && turns > 0);
}

static void a_seed_repeats_its_run(void **state)
{
    (void)state;
    uint64_t first = run(7, 5, true);
    assert_true(first == run(7, 5, true));
}

static void replay(uint64_t seed, uint32_t nodes)
{
    struct world_options options = {.seed = seed,
                                    .nodes = nodes,
                                    .seconds = 15,
                                    .store_faults = true,
                                    .store_failovers = true,
                                    .groups_on = GROUP_BIT(GROUP_TASKS),
                                    .groups_off = UNRELATED};
    bool passed = scenario_tell(&w, &options);
    world_close(&w);
    if (!passed)
        fail_msg("%s", w.failure);
}

/* In these runs, a project is purged while its task is being watched. */
static void a_purge_always_resets_watchers(void **state)
{
    (void)state;
    replay(63004975, 1); /* the store reports an error */
    replay(64006236, 2); /* the partition moves */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks_keep_their_guarantees_under_faults),
        cmocka_unit_test(deploys_restart_no_task),
        cmocka_unit_test(a_seed_repeats_its_run),
        cmocka_unit_test(a_purge_always_resets_watchers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
