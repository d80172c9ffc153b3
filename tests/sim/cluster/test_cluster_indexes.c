/* Each mutant of indexes, traces and history fails the check that is meant for it.
 * test_cluster_sim.c has the runs without mutants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/sim/world.h"

#define WORKERS GROUP_BIT(GROUP_WORKERS)
#define TRAIL   GROUP_BIT(GROUP_TRAIL)

enum { SEEDS_MAX = 1000 };

/* The search begins at `seed`, which has caught the mutant before. */
static const struct planted {
    enum mutant mutant;
    uint64_t seed, groups;
    const char *failure;
} all[] = {
    {MUTANT_SKIPPED_SET, 4, GROUP_BIT(GROUP_STORE_DOUBTS), "the table differs"},
    {MUTANT_RESCUE_UNLOGGED, 327, TRAIL, "has not logged"},
    {MUTANT_PURGE_UNLOGGED, 1, 0, "has not logged"},
    {MUTANT_OLD_GROUP_UNLOGGED, 1, 0, "has not logged"},
    {MUTANT_ROLLBACK_KEEPS_SET, 1, WORKERS, "its set does not match"},
    {MUTANT_CURSOR_SKIPS_OPEN, 2, 0, "has an outdated page"},
    {MUTANT_TAG_DURING_READ, 1, 0, "has an outdated page"},
    {MUTANT_BACKFILL_STORED_ONLY, 140, WORKERS, "counts as built"},
    {MUTANT_NO_PLACEHOLDER, 4, WORKERS, "its set does not match"},
    {MUTANT_FIRST_TRACE, 3, WORKERS, "its trace is \"00-"},
    {MUTANT_TRACE_NOT_LOADED, 1, WORKERS, "its trace is \"\""},
    {MUTANT_ROLLBACK_KEEPS_RECORD, 1, WORKERS, "not that of a stored step"},
    {MUTANT_DUPLICATE_RECORDED, 1, WORKERS, "without effect has a record"},
    {MUTANT_UPGRADE_UNRECORDED, 1, WORKERS, "did not have"},
    {MUTANT_BEFORE_UNREDACTED, 1, WORKERS, "has a secret"},
    {MUTANT_IDLE_UNEXPIRED, 1, WORKERS, "expired records remain"},
};

static struct world w;

static bool passes(const struct planted *p, uint64_t seed, enum mutant mutant)
{
    uint64_t groups = GROUP_BIT(GROUP_COMBINED) | p->groups;
    struct world_options options = {.seed = seed,
                                    .nodes = 2,
                                    .seconds = 10,
                                    .store_faults = true,
                                    .store_failovers = true,
                                    .groups_on = groups,
                                    .groups_off = ~groups,
                                    .mutant = mutant};
    if (p->mutant == MUTANT_BACKFILL_STORED_ONLY) /* so that the last deploy is the first */
        options.seconds = 3;
    bool passed = scenario_tell(&w, &options);
    world_close(&w);
    return passed;
}

static void every_mutant_is_caught(void **state)
{
    (void)state;
    for (const struct planted *p = all; p < all + sizeof all / sizeof all[0]; p++) {
        const char *name = mutant_names[p->mutant];
        uint64_t seed = p->seed;
        while (passes(p, seed, p->mutant) || strstr(w.failure, p->failure) == NULL) {
            if (++seed > p->seed + SEEDS_MAX)
                fail_msg("%s: not caught in %d seeds", name, SEEDS_MAX);
        }
        print_message("%s: caught with seed %llu\n", name, (unsigned long long)seed);
        if (!passes(p, seed, MUTANT_NONE))
            fail_msg("the seed also fails without %s: %s", name, w.failure);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_mutant_is_caught)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
