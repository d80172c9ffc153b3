/* The contract of storage/store_transactions.h for kinds with a map, with the table of tables.h. */
#include "tests/unit/storage/contract/tables_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

static struct commit c;

static void add(uint16_t group, const char *id, uint64_t version, const char *json)
{
    commit_add(&c, group, RUN_A, rig_row_of(id, version, json));
}

static uint64_t version_of(const char *id)
{
    return commit_stored_version(&rig.s, rig_key_of(id));
}

static uint64_t count_behind(void)
{
    const struct store_behind *behind = rig_behind(rig.partition_ids, CONTRACT_PARTITIONS);
    return behind->kinds_n == 0 ? 0 : behind->kinds[0].entities_n;
}

static void a_refusal_stops_its_group_and_leaves_nothing_behind(void **state)
{
    (void)state;
    rig_use_map(false);
    rig_save_one(rig_row_of("gone", 1, "{\"n\":1}"));
    struct store_row plain = rig_row_of("plain", 1, "{\"n\":1}");
    plain.tables = STORE_TABLES_NOTHING;
    add(0, "beside", 1, "{\"n\":1}");
    add(0, "bad", 1, "{\"n\":13}");
    commit_add(&c, 0, RUN_A, plain);
    add(1, "good", 1, "{\"n\":2}");
    add(1, "gone", 2, NULL);
    for (int repeat = 0; repeat < 2; repeat++) {
        commit_run(&rig.s, &c);
        commit_expect(&c, 0, STORE_GROUP_REFUSED, "bad");
        commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
        assert_true(c.groups[0].why[0] != '\0' && commit_row(&c, "good")->behind == NULL);
    }
    assert_true(version_of("beside") + version_of("bad") + version_of("plain") == 0);
    assert_true(rig_get("beside") == TABLES_NO_ROW && rig_get("bad") == TABLES_NO_ROW);
    assert_true(version_of("good") == 1 && rig_get("good") == 2);
    assert_true(version_of("gone") == 2 && rig_get("gone") == TABLES_NO_ROW);
    assert_int_equal(count_behind(), 0);
    commit_reset(&c);
}

static void a_commit_ends_being_behind(void **state)
{
    (void)state;
    rig_use_map(false);
    struct store_row unsaid = rig_row_of("x", 1, "no JSON");
    unsaid.tables = STORE_TABLES_BEHIND;
    rig_save_one(unsaid);
    add(0, "x", 2, "{\"n\":1}");
    add(0, "bad", 1, "{\"n\":13}");
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_REFUSED, "bad");
    assert_int_equal(count_behind(), 1);
    commit_reset(&c);
    add(0, "x", 2, "{\"n\":1}");
    commit_run(&rig.s, &c);
    assert_true(count_behind() == 0 && rig_get("x") == 1);
    commit_reset(&c);
}

static void the_tables_cannot_refuse_a_resolve_or_a_stored_row(void **state)
{
    (void)state;
    rig_use_map(false);
    rig_save_one(rig_row_of("found", 2, "{\"n\":2}"));
    struct store_row unsaid = rig_row_of("unsaid", 3, "no JSON");
    unsaid.tables = STORE_TABLES_BEHIND;
    commit_add_resolve(&c, RUN_A, rig_row_of("found", 3, "{\"n\":3}"), 2);
    commit_add_resolve(&c, RUN_A, rig_row_of("good", 3, "{\"n\":3}"), 2);
    commit_add_resolve(&c, RUN_A, rig_row_of("bad", 3, "{\"n\":13}"), 2);
    commit_add_resolve(&c, RUN_A, unsaid, 2);
    commit_run(&rig.s, &c);
    for (uint16_t group = 0; group < 4; group++)
        commit_expect(&c, group, group == 0 ? STORE_GROUP_FOUND : STORE_GROUP_WRITTEN, NULL);
    assert_true(rig_get("found") == 2 && rig_get("good") == 3 && version_of("bad") == 3);
    assert_true(commit_row(&c, "good")->behind == NULL && commit_row(&c, "bad")->behind != NULL);
    assert_string_equal(commit_row(&c, "unsaid")->behind, "no JSON");
    assert_int_equal(count_behind(), 2);

    commit_reset(&c);
    add(0, "good", 3, "{\"n\":3}");
    add(0, "bad", 3, "{\"n\":13}");
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
    assert_non_null(commit_row(&c, "bad")->behind);
    commit_reset(&c);
}

static void a_row_that_the_tables_keep_stops_its_group(void **state)
{
    (void)state;
    rig_use_map(true);
    assert_true(rig_set("theirs", 5) && rig_set("untouched", 6));
    add(0, "theirs", 1, "{\"n\":1}");
    add(0, "beside", 1, "{\"n\":1}");
    add(1, "new", 1, "{\"n\":1}");
    add(1, "untouched", 1, NULL);
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_OUTDATED, "theirs");
    commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
    assert_true(version_of("theirs") == 0 && version_of("beside") == 0 && rig_get("theirs") == 5);
    assert_true(rig_get("new") == 1 && rig_get("untouched") == 6);
    assert_true(rig_set("beside", 2) && !rig_set("new", 2));
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->kinds_n, 0);

    commit_reset(&c);
    commit_add_resolve(&c, RUN_A, rig_row_of("theirs", 2, "{\"n\":1}"), 1);
    commit_run(&rig.s, &c);
    commit_expect(&c, 0, STORE_GROUP_OUTDATED, "theirs");
    assert_int_equal(rig_get("theirs"), 5);
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->kinds[0].conflicts_n, 1);
    commit_reset(&c);
}

int store_contract_transactions_tables_run(void)
{
    static const struct CMUnitTest tests[] = {
        RIG_TEST(a_refusal_stops_its_group_and_leaves_nothing_behind),
        RIG_TEST(a_commit_ends_being_behind),
        RIG_TEST(the_tables_cannot_refuse_a_resolve_or_a_stored_row),
        RIG_TEST(a_row_that_the_tables_keep_stops_its_group),
    };
    return cmocka_run_group_tests_name("transactions with tables", tests, NULL, NULL);
}
