/* The node's groups of failures, and the bounds of the statistics of background runs. */
#include "node/kinds/failures.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/utf8.h"
#include "node/kinds/tally.h"

static struct arena arena;
static struct failures all;

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    all = (struct failures){.arena = &arena};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    return 0;
}

static void add(bool is_refusal, int line, const char *id, uint64_t now_ms)
{
    char frame[32];
    snprintf(frame, sizeof frame, "app.ts:%d", line);
    const struct failure f = {.is_refusal = is_refusal,
                              .kind = troupe_bytes_of("order"),
                              .frame = troupe_bytes_of(frame),
                              .status = TROUPE_INTERNAL,
                              .id = troupe_bytes_of(id)};
    failures_add(&all, &f, now_ms);
}

static void each_part_of_the_cause_makes_a_group(void **state)
{
    (void)state;
    const struct troupe_bytes x = troupe_bytes_of("x");
    const struct failure cases[] = {{.kind = x},  {.method = x}, {.error_class = x},
                                    {.frame = x}, {.text = x},   {.id = x}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        failures_add(&all, &cases[i], 1);
    assert_int_equal(all.failed.n, 5);
    assert_int_equal(all.failed.groups[4]->count, 2);
}

static void examples_are_the_latest_entities(void **state)
{
    (void)state;
    const char *const ids[] = {"a", "b", "c", "d", "e", "f", "d", "d", "b"};
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++)
        add(false, 1, ids[i], 10 + i);
    const struct failure_group *g = all.failed.groups[0];
    assert_string_equal(g->error_class, "INTERNAL");
    assert_true(g->count == 9 && g->first_ms == 10 && g->last_ms == 18 && g->examples_n == 5);
    for (size_t i = 0; i < g->examples_n; i++)
        assert_int_equal(g->examples[i].id[0], "bdfec"[i]);
}

static void a_full_table_replaces_its_quietest_group(void **state)
{
    (void)state;
    for (int i = 0; i < FAILURE_GROUPS_MAX; i++)
        add(false, i, "a", 1);
    add(false, 0, "a", 1);
    add(false, 999, "b", 2);
    const struct failure_group *g = all.failed.groups[1];
    assert_true(all.failed.n == FAILURE_GROUPS_MAX && all.failed.replaced_n == 1);
    assert_int_equal(all.failed.groups[0]->count, 2);
    assert_string_equal(g->frame, "app.ts:999");
    assert_true(g->count == 1 && g->examples_n == 1 && g->first_ms == 2);
}

static void refusals_are_sampled_and_replace_no_failure(void **state)
{
    (void)state;
    add(false, 0, "a", 1);
    for (uint64_t ms = 0; ms < 1500; ms++)
        add(true, 0, "a", ms);
    assert_int_equal(all.refused.groups[0]->count, 1500);
    assert_int_equal(all.refused.groups[0]->examples[0].at_ms, 1004);
    assert_int_not_equal(all.refused.keys[0], all.failed.keys[0]);
    for (int i = 0; i < 3 * FAILURE_GROUPS_MAX; i++)
        add(true, i, "a", 2000);
    assert_true(all.failed.n == 1 && all.failed.groups[0]->count == 1);
}

static void texts_become_valid_utf8(void **state)
{
    (void)state;
    static uint8_t accents[2 * FAILURE_STACK_BYTES];
    for (size_t i = 0; i < sizeof accents; i++)
        accents[i] = i % 2 == 0 ? 0xc3 : 0xa9;
    const struct failure f = {.text = troupe_bytes("x\xff\0y", 4),
                              .stack = troupe_bytes(accents, sizeof accents),
                              .traceparent = troupe_bytes_of("00-short")};
    failures_add(&all, &f, 1);
    const struct failure_group *g = all.failed.groups[0];
    assert_string_equal(g->examples[0].text, "x??y");
    assert_string_equal(g->examples[0].trace_id, "");
    assert_int_equal(strlen(g->stack), FAILURE_STACK_BYTES - 2);
    assert_true(utf8_is_valid(troupe_bytes_of(g->stack)));
}

static void further_names_of_runs_share_a_row(void **state)
{
    (void)state;
    struct tally t = {0};
    const struct self self = {.arena = &arena};
    const struct kind kind = {.tally = &t};
    struct kinds kinds = {.self = &self};
    for (int i = 0; i < TALLY_NAMES_MAX + 7; i++) {
        char name[16];
        snprintf(name, sizeof name, "%d", i);
        tally_run(&kinds, &kind, name, TROUPE_INTERNAL);
    }
    assert_string_equal(t.background->name, "(other)");
    assert_int_equal(t.background->runs[TROUPE_INTERNAL], 7);
    assert_int_equal(tally_run(&kinds, &kind, "1", TROUPE_INTERNAL)->runs[TROUPE_INTERNAL], 2);
}

static void forgetting_erases_only_the_examples_and_stack_of_the_entity(void **state)
{
    (void)state;
    const struct troupe_bytes order = troupe_bytes_of("order"), user = troupe_bytes_of("user");
    const struct troupe_bytes a = troupe_bytes_of("a"), b = troupe_bytes_of("b");
    const struct failure cases[] = {
        {.kind = user, .id = a, .stack = a},
        {.kind = user, .id = b, .stack = b},
        {.kind = order, .id = a, .sender = troupe_bytes_of("user/ab")},
        {.kind = order, .id = b, .sender = troupe_bytes_of("user/a"), .stack = a},
        {.kind = user, .id = a, .is_refusal = true}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        failures_add(&all, &cases[i], 1);
    failures_forget(&all, user, a);
    const struct failure_group *users = all.failed.groups[0], *orders = all.failed.groups[1];
    assert_true(users->count == 2 && users->examples_n == 1 && users->examples[0].id[0] == 'b');
    assert_string_equal(users->stack, "b");
    assert_true(orders->examples_n == 1 && orders->examples[0].id[0] == 'a');
    assert_string_equal(orders->stack, "");
    assert_int_equal(all.refused.groups[0]->examples_n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_part_of_the_cause_makes_a_group, set_up, tear_down),
        cmocka_unit_test_setup_teardown(examples_are_the_latest_entities, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_table_replaces_its_quietest_group, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(refusals_are_sampled_and_replace_no_failure, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(texts_become_valid_utf8, set_up, tear_down),
        cmocka_unit_test_setup_teardown(further_names_of_runs_share_a_row, set_up, tear_down),
        cmocka_unit_test_setup_teardown(forgetting_erases_only_the_examples_and_stack_of_the_entity,
                                        set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
