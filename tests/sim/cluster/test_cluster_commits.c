/* The checks of lost commits (tools/sim/commits.h) catch each of their mutants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/sim/world.h"

#define ENTRIES GROUP_BIT(GROUP_COLLECTIONS)
#define TRAIL   GROUP_BIT(GROUP_TRAIL)

enum { SEEDS_MAX = 2000 };

/* The search begins at `seed`, which has caught the mutant before. */
static const struct planted {
    enum mutant mutant;
    uint64_t seed, groups;
    const char *failure;
} all[] = {
    {MUTANT_SAVE_NO_BASE, 1, ENTRIES, "writes a lost commit again"},
    {MUTANT_BASE_TOO_LOW, 8, ENTRIES, "forgets what was committed"},
    {MUTANT_RECORD_NO_BASE, 12, ENTRIES | TRAIL, "writes a lost commit again"},
    {MUTANT_RECORD_OLD_BASE, 37, ENTRIES | TRAIL, "writes a lost commit again"},
    {MUTANT_NO_CHECK, 1, ENTRIES, "has not reported"},
    {MUTANT_LOADED_UNCHECKED, 189, ENTRIES, "answers on top of a lost commit"},
    {MUTANT_CHECK_SAVES, 2, ENTRIES, "saves a clean entity"},
    {MUTANT_REVERT_UNREPORTED, 1, ENTRIES, "has not reported"},
};

static struct world w;

static bool passes(const struct planted *p, uint64_t seed, enum mutant mutant)
{
    struct world_options options = {.seed = seed,
                                    .nodes = 3,
                                    .seconds = 6,
                                    .store_faults = true,
                                    .store_failovers = true,
                                    .groups_on = p->groups,
                                    .groups_off = ~p->groups,
                                    .mutant = mutant};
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
