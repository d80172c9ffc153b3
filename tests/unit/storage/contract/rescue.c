/* The contract of a save with `rescue`, by a store that has never registered. Kinds with a map are
 * in keeper.c. */
#include <string.h>

#include "tests/unit/storage/contract/parts.h"

enum { PARTITION_ID = 5, SECRET = 77 };

/* The run "a" of the store `own` has PID. */
static struct contract_store own, other;
static struct contract_request q;
static uint64_t epoch;

static void start(void **state)
{
    bed_open(&own, *state);
    bed_open(&other, *state);
    contract_must_register(&own, "a", 1);
    epoch = contract_must_claim(&own, "a", 1, PARTITION_ID);
    contract_init(&q, STORE_OWNERS);
}

static void finish(void)
{
    contract_free(&q);
    contract_close(&own);
    contract_close(&other);
}

static struct store_request *begin(enum store_op op)
{
    contract_free(&q);
    contract_init(&q, op);
    return &q.r;
}

static void must_run(struct contract_store *s)
{
    if (contract_do(s, &q) != 0)
        fail_msg("%s", q.r.errmsg);
}

static const struct store_save *rescue_rows(struct store_row *rows, size_t n, bool around)
{
    begin(STORE_SAVE)->u.save = (struct store_save){.name = "a",
                                                    .generation = 1,
                                                    .rescue = true,
                                                    .around = around,
                                                    .mark_secret = SECRET,
                                                    .rows = rows,
                                                    .rows_n = n};
    must_run(&other);
    return &q.r.u.save;
}

/* Returns 1: applied; 0: skipped; -1: fenced. */
static int rescue(uint64_t version)
{
    struct store_row row = contract_row(PARTITION_ID, "x", epoch, version, "rescued");
    const struct store_save *save = rescue_rows(&row, 1, false);
    assert_int_equal(save->applied + save->skipped + save->fenced_n, 1);
    return save->fenced_n == 1 ? -1 : (int)save->applied;
}

static uint64_t saved_version(void)
{
    contract_free(&q);
    return contract_must_load(&own, &q, PARTITION_ID, "x") ? q.r.u.load.rows[0].version : 0;
}

static void purge(uint64_t version)
{
    begin(STORE_PURGE)->u.purge =
        (struct store_purge){.name = "a",
                             .generation = 1,
                             .epoch = epoch,
                             .key = contract_row(PARTITION_ID, "x", 0, 0, "").key,
                             .mark_secret = SECRET,
                             .version = version};
    must_run(&own);
    assert_false(q.r.u.purge.fenced);
}

static void a_dead_run_is_written_for_until_a_claim(void **state)
{
    start(state);
    assert_int_equal(rescue(1), 1);
    assert_int_equal(
        contract_must_save(&own, "a", 1, contract_row(PARTITION_ID, "x", epoch, 3, "own")), 1);
    assert_int_equal(rescue(2), 0);
    begin(STORE_LEAVE)->u.leave = (struct store_leave){.name = "a", .generation = 1, .dead = true};
    must_run(&other);
    assert_true(rescue(4) == 1 && rescue(4) == 1);
    contract_must_claim(&own, "a", contract_must_register(&own, "a", 2), PARTITION_ID);
    assert_int_equal(rescue(5), -1);
    assert_int_equal(saved_version(), 4);
    assert_true(troupe_bytes_equal(q.r.u.load.rows[0].state, troupe_bytes_of("rescued")));
    finish();
}

static void a_purged_entity_stays_away(void **state)
{
    start(state);
    assert_int_equal(rescue(2), 1);
    purge(5);
    purge(0); /* lowers no mark */
    assert_true(rescue(2) == 0 && rescue(5) == 0);
    assert_int_equal(saved_version(), 0);
    assert_int_equal(rescue(6), 1);
    purge(0);
    assert_int_equal(rescue(6), 0);
    contract_must_register(&own, "b", 2);
    for (int back = 0; back < 2; back++) {
        contract_free(&q);
        assert_int_equal(contract_transfer(&own, &q, back ? "b" : "a", 1, back ? "a" : "b", 1,
                                           &(struct store_move){PARTITION_ID, epoch}, 1),
                         0);
        epoch = q.r.u.transfer.moved[0].epoch;
    }
    assert_int_equal(rescue(1), 1);
    finish();
}

static size_t wakes_n(void)
{
    static const store_partition_id partition_id = PARTITION_ID;
    begin(STORE_WAKES)->u.wakes = (struct store_wakes){
        .partition_ids = &partition_id, .partition_ids_n = 1, .until_ms = 9000, .rows_max = 10};
    must_run(&own);
    return q.r.u.wakes.rows_n;
}

static void each_row_has_its_own_end_and_wake(void **state)
{
    start(state);
    purge(3);
    for (int around = 0; around < 2; around++) {
        struct store_row rows[] = {
            contract_row(PARTITION_ID - 1, "v", epoch, 1, "fenced"),
            contract_row(PARTITION_ID, "w", epoch, 1 + (uint64_t)around, "new"),
            contract_row(PARTITION_ID, "x", epoch, 1, "purged")};
        for (size_t i = 0; i < 3 && !around; i++) {
            rows[i].plans = troupe_bytes_of("plans");
            rows[i].wake = (struct store_wake){.due_ms = 100, .sends_n = 1};
        }
        const struct store_save *save = rescue_rows(rows, 3, around);
        assert_true(save->applied == 1 && save->skipped == 1 && save->locked_n == 0);
        assert_true(save->fenced_n == 1 && save->fenced[0] == PARTITION_ID - 1);
        assert_int_equal(wakes_n(), !around);
    }
    assert_int_equal(rescue_rows(NULL, 0, false)->applied, 0);
    struct store_row row = contract_row(PARTITION_ID, "y", epoch, 1, "with tables");
    row.tables = STORE_TABLES_STATE;
    q.r.u.save.rows = &row;
    q.r.u.save.rows_n = 1;
    assert_int_equal(contract_do(&other, &q), TROUPE_EINVAL);
    finish();
}

static void another_store_learns_the_cluster_and_renews(void **state)
{
    char uid[STORE_UID_BYTES + 1];
    bed_open(&own, *state);
    bed_open(&other, *state);
    assert_int_equal(contract_owners(&other, &q), 0);
    assert_string_equal(q.r.u.owners.cluster_uid, "");
    contract_free(&q);
    assert_int_equal(contract_register(&own, &q, "a", 1), 0);
    memcpy(uid, q.r.u.reg.cluster_uid, sizeof uid);
    for (int i = 0; i < 16; i++) { /* often enough to reuse a connection */
        begin(STORE_OWNERS);
        must_run(&other);
        assert_string_equal(q.r.u.owners.cluster_uid, uid);
    }
    uint64_t renew_seq = q.r.u.owners.nodes[0].renew_seq;
    begin(STORE_RENEW)->u.renew = (struct store_renew){
        .name = "a", .generation = 1, .ttl_ms = CONTRACT_TTL_MS, .adopts = true};
    must_run(&other);
    assert_int_equal(q.r.u.renew.renew_seq, renew_seq + 1);
    finish();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_dead_run_is_written_for_until_a_claim),
    cmocka_unit_test(a_purged_entity_stays_away),
    cmocka_unit_test(each_row_has_its_own_end_and_wake),
    cmocka_unit_test(another_store_learns_the_cluster_and_renews),
};
CONTRACT_PART(rescue, tests);
