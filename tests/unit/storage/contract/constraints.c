/* See constraints.h. */
#include "tests/unit/storage/contract/constraints.h"

#include <stdio.h>

#include "tests/unit/storage/contract/tables_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

static const struct store_constraints_fixture *fixture;
static struct commit c;

/* All rows are in one partition, so that they are sorted by kind and id. */
static void add(uint16_t group, const char *kind, const char *id, uint64_t version,
                const char *json)
{
    struct store_row row = rig_row_of(id, version, json);
    row.key.partition_id = 0;
    row.key.kind = troupe_bytes_of(kind);
    commit_add(&c, group, RUN_A, row);
}

static long count(const char *condition)
{
    return fixture->count(rig.bed.url, condition);
}

static void expect_refusal(uint16_t group, enum store_group_outcome outcome, const char *culprit,
                           const char *reason)
{
    commit_expect(&c, group, outcome, culprit);
    const char *why = c.groups[group].why;
    if (strstr(why, "child: ") == NULL || strstr(why, reason) == NULL || strchr(why, '@') != NULL)
        fail_msg("expected the table and '%s', and no value: %s", reason, why);
    for (size_t i = 0; i < c.rows_n; i++) {
        if (c.rows[i].group == group)
            assert_int_equal(commit_stored_version(&rig.s, c.rows[i].key), 0);
    }
}

static void each_constraint_refuses_its_group_by_name(void **state)
{
    (void)state;
    static const char *const beside[][2] = {
        {"a0", "z0"}, {"a1", "z1"}, {"a2", "z2"}, {"a3", "z3"}, {"a4", "z4"}};
    fixture->use_maps(rig.bed.url);
    add(0, "k", "first", 1, "{\"email\":\"ann@example.com\"}");
    add(1, "k", "second", 1, "{\"email\":\"ann@example.com\"}");
    add(2, "k", "check", 1, "{\"n\":13}");
    add(3, "k", "orphan", 1, "{\"parent\":\"nobody\"}");
    add(4, "k", "lonely", 1, "{\"friend\":\"nobody\"}");
    for (uint16_t group = 0; group < 5; group++) {
        add(group, "k", beside[group][0], 1, "{}");
        add(group, "k", beside[group][1], 1, "{}");
    }
    for (int repeat = 0; repeat < 2; repeat++) {
        commit_run(&rig.s, &c);
        commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
        expect_refusal(1, STORE_GROUP_DUPLICATE, "second", fixture->unique);
        expect_refusal(2, STORE_GROUP_REFUSED, "check", "not_13");
        expect_refusal(3, STORE_GROUP_REFUSED, "orphan", fixture->immediate);
        expect_refusal(4, STORE_GROUP_REFUSED, "lonely", fixture->deferred);
        assert_true(count("true") == 3 && count("id IN ('a0', 'first', 'z0')") == 3);
    }
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->kinds_n, 0);
    commit_reset(&c);
}

static void the_order_of_a_groups_rows_does_not_matter(void **state)
{
    (void)state;
    fixture->use_maps(rig.bed.url);
    add(0, "k", "giver", 1, "{\"email\":\"ann@example.com\"}");
    commit_run(&rig.s, &c);
    commit_reset(&c);
    /* The child comes before its parent, the taker before the giver, and the friends need each
     * other. */
    add(0, "k", "a taker", 1, "{\"email\":\"ann@example.com\",\"friend\":\"child\"}");
    add(0, "k", "child", 1, "{\"parent\":\"parent\",\"friend\":\"a taker\"}");
    add(0, "k", "giver", 2, "{}");
    add(0, "p", "parent", 1, "{}");
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
    assert_true(count("id = 'a taker' AND email IS NOT NULL") == 1 && count("true") == 3);

    /* A group that is not written cannot satisfy the constraints of another one. */
    commit_reset(&c);
    add(0, "k", "needs", 1, "{\"friend\":\"needed\"}");
    add(1, "k", "needed", 1, "{}");
    add(1, "k", "check", 1, "{\"n\":13}");
    commit_run(&rig.s, &c);
    expect_refusal(0, STORE_GROUP_REFUSED, "needs", fixture->deferred);
    expect_refusal(1, STORE_GROUP_REFUSED, "check", "not_13");
    commit_reset(&c);
}

static void a_trigger_refuses_only_its_group(void **state)
{
    (void)state;
    fixture->use_maps(rig.bed.url);
    add(0, "k", "before", 1, "{}");
    add(1, "k", "a", 1, "{}");
    add(1, "k", "barred", 1, "{}");
    add(2, "k", "later", 1, "{}");
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
    expect_refusal(1, STORE_GROUP_REFUSED, "barred", "is barred");
    commit_expect(&c, 2, STORE_GROUP_WRITTEN, NULL);
    assert_true(count("true") == 2 && count("id IN ('before', 'later')") == 2);
    commit_reset(&c);
}

static void entry_keys_are_reported_again_by_a_repeat(void **state)
{
    (void)state;
    char keys[128] = "";
    fixture->use_maps(rig.bed.url);
    add(0, "k", "a", 1, "{\"lines\":[{}]}");
    add(0, "k", "check", 1, "{\"n\":13}");
    add(1, "k", "b", 1, "{\"lines\":[{}]}");
    for (int repeat = 0; repeat < 2; repeat++) {
        commit_run(&rig.s, &c);
        commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
        assert_null(commit_row(&c, "a")->entry_keys);
        const char *told = commit_row(&c, "b")->entry_keys;
        assert_true(told != NULL && strstr(told, "\"lines\"") != NULL);
        if (repeat == 0)
            snprintf(keys, sizeof keys, "%s", told);
        assert_string_equal(told, keys);
    }
    commit_reset(&c);
}

int store_contract_constraints_run(const struct store_constraints_fixture *constraints)
{
    static const struct CMUnitTest tests[] = {
        RIG_TEST(each_constraint_refuses_its_group_by_name),
        RIG_TEST(the_order_of_a_groups_rows_does_not_matter),
        RIG_TEST(a_trigger_refuses_only_its_group),
        RIG_TEST(entry_keys_are_reported_again_by_a_repeat),
    };
    static struct store_tables_fixture tables;
    tables.store = constraints->store;
    rig.tables = &tables;
    fixture = constraints;
    return cmocka_run_group_tests_name("constraints", tests, NULL, NULL);
}
