/* See tables.h. */
#include <string.h>

#include "tests/unit/storage/contract/tables_rig.h"

/* ---- in ---- */

static void without_a_map_nothing_happens(void **state)
{
    (void)state;
    struct store_key key = rig_key_of("x");
    assert_int_equal(rig_read_keys(&key, 1), 0);
    assert_int_equal(rig.q.r.u.tables_read.revision, 0);
    assert_false(rig.q.r.u.tables_read.reads || rig.q.r.u.tables_read.states[0].kept_by_tables);
    rig_save_one(rig_row_of("x", 1, "{\"n\":1}"));
    assert_int_equal(rig.q.r.u.save.applied, 1);
    assert_int_equal(rig_changes(0, 10)->notes_n, 0);
    assert_int_equal(rig_behind(rig.partition_ids, CONTRACT_PARTITIONS)->kinds_n, 0);
}

static void the_tables_keep_what_the_store_lacks(void **state)
{
    (void)state;
    const struct store_key keys[] = {rig_key_of("it's \"a\\b\", {c}"), rig_key_of("none"),
                                     rig_key_of("ours"), rig_key_of("deleted"), rig_key_of("é")};
    rig_save_one(rig_row_of("ours", 1, "{\"n\":1}"));
    rig_save_one(rig_row_of("deleted", 2, NULL));
    rig_use_map(true);
    assert_true(rig_set("é", 5) && rig_set("it's \"a\\b\", {c}", 4) && rig_set("deleted", 3));
    assert_false(rig_set("ours", 2));
    assert_int_equal(rig_read_keys(keys, 5), 0);
    assert_true(rig.q.r.u.tables_read.reads && rig.q.r.u.tables_read.revision > 0);
    assert_int_equal(rig_n_read(0), 4);
    assert_int_equal(rig_n_read(1), TABLES_NO_ROW);
    assert_false(rig.q.r.u.tables_read.states[2].kept_by_tables);
    assert_int_equal(rig_n_read(3), 3);
    assert_int_equal(rig_n_read(4), 5);
}

static void without_in_troupe_keeps_all(void **state)
{
    (void)state;
    struct store_key key = rig_key_of("x");
    rig_use_map(false);
    assert_int_equal(rig_read_keys(&key, 1), 0);
    assert_true(rig.q.r.u.tables_read.revision > 0);
    assert_false(rig.q.r.u.tables_read.reads || rig.q.r.u.tables_read.states[0].kept_by_tables);
}

static void a_row_that_fails_the_query_is_refused(void **state)
{
    (void)state;
    const struct store_key keys[] = {rig_key_of("good"), rig_key_of("bad")};
    rig_use_map(true);
    assert_true(rig_set("good", 1) && rig_set("bad", TABLES_POISON));
    assert_int_not_equal(rig_read_keys(keys, 2), 0);
    assert_true(rig.q.r.refused && rig.q.r.errmsg[0] != '\0');
    assert_int_equal(rig_read_keys(NULL, 0), 0);
    assert_true(rig.q.r.u.tables_read.reads);
    assert_int_equal(rig_read_keys(keys, 1), 0);
    assert_int_equal(rig_n_read(0), 1);
}

static void changes_leave_notes_until_they_are_dropped(void **state)
{
    (void)state;
    rig_use_map(true);
    rig_drop_all();
    assert_true(rig_set("x", 1) && rig_set("y", 2) && rig_set("x", TABLES_NO_ROW));
    const struct store_changes *c = rig_changes(0, 2);
    assert_true(c->more && c->notes_n == 2 && c->notes[0].number < c->notes[1].number);
    assert_true(troupe_bytes_equal(c->notes[0].kind, troupe_bytes_of("k")));
    assert_true(troupe_bytes_equal(c->notes[1].id, troupe_bytes_of("y")));
    const uint64_t numbers[] = {c->notes[1].number, c->notes[0].number, INT64_MAX};
    c = rig_changes(numbers[0], 2);
    assert_true(!c->more && c->notes_n == 1);
    rig_drop(numbers, 3);
    rig_drop(numbers, 3);
    c = rig_changes(0, 10);
    assert_int_equal(c->notes_n, 1);
    assert_true(troupe_bytes_equal(c->notes[0].id, troupe_bytes_of("x")));
}

/* ---- out ---- */

static void a_save_writes_rows_and_never_older_ones(void **state)
{
    (void)state;
    struct store_key key = rig_key_of("x");
    rig_use_map(true);
    rig_drop_all();
    rig_save_one(rig_row_of("x", 2, "{\"n\":2}"));
    assert_int_equal(rig_get("x"), 2);
    rig_save_one(rig_row_of("x", 1, "{\"n\":1}"));
    rig_write_one(rig_row_of("x", 1, "{\"n\":1}"));
    rig_write_one(rig_row_of("x", 3, "{\"n\":3}")); /* not saved */
    rig_write_one(rig_row_of("x", 0, NULL));
    assert_int_equal(rig_get("x"), 2);
    struct store_row fenced = rig_row_of("x", 4, "{\"n\":4}"),
                     same = rig_row_of("x", 5, "{\"n\":5}");
    fenced.epoch++;
    rig_save_one(fenced);
    same.tables = STORE_TABLES_NOTHING;
    rig_save_one(same);
    assert_int_equal(rig_get("x"), 2);
    rig_write_one(rig_row_of("x", 5, "{\"n\":5}"));
    assert_int_equal(rig_get("x"), 5);
    rig_save_one(rig_row_of("x", 6, NULL));
    assert_int_equal(rig_get("x"), TABLES_NO_ROW);
    assert_int_equal(rig_changes(0, 10)->notes_n, 0);
    assert_false(rig_set("x", 7)); /* Troupe stays its keeper */
    assert_int_equal(rig_read_keys(&key, 1), 0);
    assert_false(rig.q.r.u.tables_read.states[0].kept_by_tables);
}

static void a_refused_row_is_behind_and_fails_no_save(void **state)
{
    (void)state;
    struct store_row rows[] = {rig_row_of("good", 1, "{\"n\":1}"),
                               rig_row_of("bad", 1, "{\"n\":13}")};
    store_partition_id other = (rig_key_of("bad").partition_id + 1) % CONTRACT_PARTITIONS;
    rig_use_map(false);
    rig_save(rows, 2);
    assert_int_equal(rig.q.r.u.save.applied, 2);
    assert_int_equal(rig_get("good"), 1);
    assert_int_equal(rig_get("bad"), TABLES_NO_ROW);
    const struct store_behind *b = rig_behind(&other, 1);
    assert_true(b->kinds_n == 1 && b->kinds[0].entities_n == 1 && b->kinds[0].refused_n == 1);
    assert_string_equal(b->kinds[0].kind, "k");
    assert_true(troupe_bytes_equal(b->kinds[0].id, troupe_bytes_of("bad")));
    assert_string_not_equal(b->kinds[0].why, "");
    uint64_t until_ns = uv_hrtime() + CONTRACT_DEADLINE_MS * UINT64_C(1000000);
    while ((b = rig_behind(rig.partition_ids, CONTRACT_PARTITIONS))->rows_n == 0 &&
           uv_hrtime() < until_ns)
        uv_sleep(50);
    assert_true(b->rows_n == 1 && b->rows[0].epoch == rig.epoch && b->rows[0].version == 1);
    assert_true(troupe_bytes_equal(b->rows[0].key.id, troupe_bytes_of("bad")));
    assert_int_equal(b->rows[0].key.partition_id, rig_key_of("bad").partition_id);
    assert_true(troupe_bytes_equal(b->rows[0].state, troupe_bytes_of("state")));
    assert_int_equal(rig_behind(&other, 1)->rows_n, 0);
}

static void a_success_ends_being_behind(void **state)
{
    (void)state;
    struct store_row row = rig_row_of("x", 1, "it is no JSON");
    row.tables = STORE_TABLES_BEHIND;
    rig_use_map(false);
    rig_save_one(row);
    const struct store_behind *b = rig_behind(NULL, 0);
    assert_int_equal(b->kinds_n, 1);
    assert_non_null(strstr(b->kinds[0].why, "it is no JSON"));
    rig_write_one(rig_row_of("x", 1, "{\"n\":1}"));
    assert_int_equal(rig_get("x"), 1);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 0);
}

static void a_purged_entity_is_behind_until_it_is_gone(void **state)
{
    (void)state;
    rig_use_map(false);
    rig_save_one(rig_row_of("x", 1, "{\"n\":1}"));
    rig_begin(STORE_PURGE)->u.purge = (struct store_purge){
        .name = "a", .generation = 1, .epoch = rig.epoch, .key = rig_key_of("x")};
    rig_must_run();
    const struct store_behind *b = rig_behind(rig.partition_ids, CONTRACT_PARTITIONS);
    assert_true(b->rows_n == 1 && b->rows[0].deleted && b->rows[0].version == 0);
    struct store_row gone = rig_row_of("x", 0, NULL);
    gone.epoch = b->rows[0].epoch;
    rig_write_one(gone);
    assert_int_equal(rig_get("x"), TABLES_NO_ROW);
    assert_int_equal(rig_behind(NULL, 0)->kinds_n, 0);
}

static void maps_are_listed(void **state)
{
    (void)state;
    const struct store_maps *all = &rig_begin(STORE_MAPS)->u.maps;
    rig_must_run();
    assert_int_equal(all->maps_n, 0);
    rig_use_map(false);
    assert_int_equal(rig_read_keys(NULL, 0), 0);
    uint32_t revision = rig.q.r.u.tables_read.revision;
    all = &rig_begin(STORE_MAPS)->u.maps;
    rig_must_run();
    assert_true(all->maps_n == 1 && all->maps[0].revision == revision &&
                all->maps[0].source.data != NULL);
    assert_true(troupe_bytes_equal(all->maps[0].kind, troupe_bytes_of("k")));
}

static void what_breaks_the_specification_is_refused(void **state)
{
    (void)state;
    struct store_key key = rig_key_of("x");
    const uint64_t number = UINT64_MAX;
    const store_partition_id partition_ids[] = {2, 1};
    struct store_row row = rig_row_of("", 1, "{}");
    key.kind = troupe_bytes_of("other");
    assert_int_equal(rig_read_keys(&key, 1), TROUPE_EINVAL);
    assert_int_equal(rig_read_keys(&key, STORE_KEYS_MAX + 1), TROUPE_EINVAL);
    rig_begin(STORE_CHANGES);
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    rig_begin(STORE_CHANGES_DROP)->u.changes_drop = (struct store_changes_drop){&number, 1};
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    rig_begin(STORE_TABLES_WRITE)->u.tables_write = (struct store_tables_write){&row, 1};
    assert_int_equal(rig_run(), TROUPE_EINVAL);
    rig_begin(STORE_BEHIND)->u.behind =
        (struct store_behind){.partition_ids = partition_ids, .partition_ids_n = 2, .rows_max = 1};
    assert_int_equal(rig_run(), TROUPE_EINVAL);
}

int store_contract_tables_run(const struct store_tables_fixture *tables)
{
    static const struct CMUnitTest tests[] = {
        RIG_TEST(without_a_map_nothing_happens),
        RIG_TEST(the_tables_keep_what_the_store_lacks),
        RIG_TEST(without_in_troupe_keeps_all),
        RIG_TEST(a_row_that_fails_the_query_is_refused),
        RIG_TEST(changes_leave_notes_until_they_are_dropped),
        RIG_TEST(a_save_writes_rows_and_never_older_ones),
        RIG_TEST(a_refused_row_is_behind_and_fails_no_save),
        RIG_TEST(a_success_ends_being_behind),
        RIG_TEST(a_purged_entity_is_behind_until_it_is_gone),
        RIG_TEST(maps_are_listed),
        RIG_TEST(what_breaks_the_specification_is_refused),
    };
    rig.tables = tables;
    int failed = cmocka_run_group_tests_name("tables", tests, NULL, NULL);
    return failed + store_contract_keeper_run() + store_contract_transactions_tables_run();
}
