/* The judge may excuse only what the guarantees page permits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/sim/world.h"

enum { SEEDS_MAX = 100 };

static struct world w;

static void each_excuse_has_a_row(void **state)
{
    (void)state;
    char line[1024];
    for (int i = 0; i < EXCUSES; i++) {
        FILE *page = fopen(GUARANTEES, "r");
        assert_non_null(page);
        bool found = false;
        while (fgets(line, sizeof line, page) != NULL)
            found |= line[0] == '|' && strstr(line, excuse_infos[i].row) != NULL;
        fclose(page);
        if (!found)
            fail_msg("no row contains: %s", excuse_infos[i].row);
    }
}

static void two_percent_may_be_undecided(void **state)
{
    (void)state;
    assert_false(excuse_too_many_undecided(20, 1000));
    assert_true(excuse_too_many_undecided(21, 1000));
}

#define LETTERS GROUP_BIT(GROUP_LETTERS)
#define PLANS   GROUP_BIT(GROUP_PLANS)
#define BREAKS  GROUP_BIT(GROUP_LINK_BREAKS)
#define WORKERS GROUP_BIT(GROUP_WORKERS)

/* Each failure comes from a check that runs at every step, not from a check of final states. */
static const struct detection {
    enum mutant mutant;
    uint64_t groups;
    const char *failure;
} detections[] = {
    {MUTANT_LETTERS_UNGATED, LETTERS, "which is not committed"},
    {MUTANT_NO_RECEIPT, PLANS | BREAKS, "comes, not"},
    {MUTANT_NO_RECEIPT, PLANS | BREAKS | WORKERS, "comes, not"},
    {MUTANT_ASK_NO_KEY, WORKERS, "is added twice"},
};

static bool is_detected(const struct detection *d, enum failover_kind kind, uint64_t seed)
{
    struct world_options options = {.seed = seed,
                                    .nodes = 3,
                                    .seconds = 30,
                                    .store_faults = true,
                                    .mutant = d->mutant,
                                    .mutant_after = kind,
                                    .groups_on = d->groups,
                                    .groups_off = ~d->groups};
    bool detected = !scenario_tell(&w, &options) && strstr(w.failure, d->failure) != NULL;
    world_close(&w);
    assert_int_equal(w.stats.failovers, kind == FAILOVER_LOSSY);
    assert_int_equal(w.stats.synchronous_failovers, kind == FAILOVER_SYNCHRONOUS);
    return detected;
}

static void detect_all(enum failover_kind kind)
{
    for (size_t i = 0; i < sizeof detections / sizeof detections[0]; i++) {
        const char *name = mutant_names[detections[i].mutant];
        uint64_t seed = 1;
        while (seed <= SEEDS_MAX && !is_detected(&detections[i], kind, seed))
            seed++;
        if (seed > SEEDS_MAX)
            fail_msg("%s is not detected", name);
        printf("%s, seed %u: %s\n", name, (unsigned)seed, w.failure);
    }
}

static void checks_apply_after_a_synchronous_failover(void **state)
{
    (void)state;
    detect_all(FAILOVER_SYNCHRONOUS);
}

static void checks_resume_after_a_lossy_failover(void **state)
{
    (void)state;
    detect_all(FAILOVER_LOSSY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_excuse_has_a_row),
        cmocka_unit_test(two_percent_may_be_undecided),
        cmocka_unit_test(checks_apply_after_a_synchronous_failover),
        cmocka_unit_test(checks_resume_after_a_lossy_failover),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
