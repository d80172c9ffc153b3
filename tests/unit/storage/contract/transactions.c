/* The contract of storage/store_transactions.h. Kinds with a map are in transactions_tables.c. */
#include <stdio.h>

#include "tests/unit/storage/contract/entries_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

/* The run "a" owns the partitions OURS and ALSO_OURS, and "b" owns THEIRS. */
enum { OURS = 5, THEIRS = 6, ALSO_OURS = 7 };

static struct contract_store s;
static struct contract_request q;
static struct commit c;
static uint64_t epoch;

static void start(void **state)
{
    bed_open(&s, *state);
    contract_must_register(&s, "a", 1);
    contract_must_register(&s, "b", 2);
    epoch = contract_must_claim(&s, "a", 1, OURS);
    assert_int_equal(contract_must_claim(&s, "b", 1, THEIRS), epoch);
    assert_int_equal(contract_must_claim(&s, "a", 1, ALSO_OURS), epoch);
    contract_renew(&s, &q, "a", 1);
}

static void finish(void)
{
    commit_reset(&c);
    contract_free(&q);
    contract_close(&s);
}

static struct store_request *begin(enum store_op op)
{
    contract_free(&q);
    contract_init(&q, op);
    return &q.r;
}

static struct store_row row(store_partition_id partition_id, const char *id, uint64_t version)
{
    struct store_row made = contract_row(partition_id, id, epoch, version, "state");
    made.stored = version > 1;
    return made;
}

static uint16_t owner_of(store_partition_id partition_id)
{
    return partition_id == THEIRS ? RUN_B : RUN_A;
}

static void add(uint16_t group, store_partition_id partition_id, const char *id, uint64_t version)
{
    commit_add(&c, group, owner_of(partition_id), row(partition_id, id, version));
}

static void save(store_partition_id partition_id, const char *id, uint64_t version)
{
    assert_int_equal(contract_must_save(&s, partition_id == THEIRS ? "b" : "a", 1,
                                        row(partition_id, id, version)),
                     1);
}

static uint64_t version_of(store_partition_id partition_id, const char *id)
{
    return commit_stored_version(&s, row(partition_id, id, 0).key);
}

static void rows_of_several_runs_are_written_and_repeated(void **state)
{
    start(state);
    save(OURS, "old", 1);
    struct store_row full = row(THEIRS, "full", 2), gone = row(ALSO_OURS, "gone", 3);
    full.envelope = troupe_bytes_of("window");
    full.plans = troupe_bytes_of("plans");
    gone.deleted = true;
    gone.state.len = 0;
    add(0, OURS, "new", 1);
    commit_add(&c, 0, RUN_B, full);
    add(1, OURS, "old", 2);
    commit_add(&c, 1, RUN_A, gone);
    for (int repeat = 0; repeat < 2; repeat++) {
        c.groups[0] = (struct store_group){.outcome = STORE_GROUP_LOCKED, .why = "stale"};
        commit_run(&s, &c);
        commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
        commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
    }
    assert_true(version_of(OURS, "new") == 1 && version_of(OURS, "old") == 2);
    contract_free(&q);
    assert_true(contract_must_load(&s, &q, THEIRS, "full"));
    const struct store_row *got = q.r.u.load.rows;
    assert_true(got->epoch == epoch && got->version == 2 && !got->deleted);
    assert_true(troupe_bytes_equal(got->state, full.state) &&
                troupe_bytes_equal(got->envelope, full.envelope) &&
                troupe_bytes_equal(got->plans, full.plans));
    contract_free(&q);
    assert_true(contract_must_load(&s, &q, ALSO_OURS, "gone") && q.r.u.load.rows[0].deleted);
    commit_reset(&c);
    commit_run(&s, &c); /* without groups */
    finish();
}

static void a_fenced_row_stops_only_its_group(void **state)
{
    start(state);
    struct store_row late = row(OURS, "epoch", 1);
    late.epoch++;
    commit_add(&c, 0, RUN_A, late);
    commit_add(&c, 1, RUN_A, row(THEIRS, "name", 1));
    commit_add(&c, 2, RUN_LATER_A, row(OURS, "generation", 1));
    commit_add(&c, 3, RUN_C, row(OURS, "unknown", 1));
    commit_add(&c, 4, RUN_A, row(CONTRACT_PARTITIONS, "nowhere", 1));
    static const char *const culprits[] = {"epoch", "name", "generation", "unknown", "nowhere"};
    static const char *const others[] = {"0", "1", "2", "3", "4", "5"};
    for (uint16_t i = 0; i < 6; i++)
        add(i, i % 2 == 0 ? OURS : THEIRS, others[i], 1);
    commit_run(&s, &c);
    for (uint16_t i = 0; i < 5; i++)
        commit_expect(&c, i, STORE_GROUP_FENCED, culprits[i]);
    commit_expect(&c, 5, STORE_GROUP_WRITTEN, NULL);
    for (size_t i = 0; i < c.rows_n; i++)
        assert_int_equal(commit_stored_version(&s, c.rows[i].key), c.rows[i].group == 5);

    /* A run that has left keeps its partitions until they are claimed. */
    contract_free(&q);
    assert_int_equal(contract_leave(&s, &q, "b", 1), 0);
    for (uint64_t version = 1; version <= 2; version++) {
        commit_reset(&c);
        add(0, OURS, "x", version);
        add(0, THEIRS, "y", version);
        commit_run(&s, &c);
        commit_expect(&c, 0, version == 1 ? STORE_GROUP_WRITTEN : STORE_GROUP_FENCED, NULL);
        assert_true(version_of(OURS, "x") == 1 && version_of(THEIRS, "y") == 1);
        contract_must_claim(&s, "a", 1, THEIRS);
    }
    finish();
}

static void a_transfer_fences_the_callers_own_rows(void **state)
{
    start(state);
    struct store_move move = {.partition_id = ALSO_OURS, .epoch = epoch};
    for (uint64_t version = 1; version <= 3; version++) {
        commit_reset(&c);
        add(0, OURS, "x", version);
        add(0, ALSO_OURS, "y", version);
        commit_run(&s, &c);
        commit_expect(&c, 0, version < 3 ? STORE_GROUP_WRITTEN : STORE_GROUP_FENCED, NULL);
        contract_free(&q);
        assert_int_equal(contract_transfer(&s, &q, "a", 1, "b", 1, &move, version == 2), 0);
        contract_free(&q);
        assert_int_equal(contract_renew(&s, &q, "a", 1), 0);
    }
    assert_true(version_of(OURS, "x") == 2 && version_of(ALSO_OURS, "y") == 2);
    finish();
}

static void a_newer_row_or_a_purge_mark_stops_a_group(void **state)
{
    start(state);
    for (store_partition_id partition_id = OURS; partition_id <= THEIRS; partition_id++) {
        const char *id = partition_id == OURS ? "beside ours" : "beside theirs";
        save(partition_id, "newer", 5);
        save(OURS, id, 1);
        save(OURS, "free", partition_id);
        commit_reset(&c);
        add(0, OURS, id, 2);
        add(0, partition_id, "newer", 4);
        add(1, OURS, "free", partition_id + 1);
        commit_run(&s, &c);
        commit_expect(&c, 0, STORE_GROUP_OUTDATED, "newer");
        commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
        assert_true(version_of(OURS, id) == 1 && version_of(partition_id, "newer") == 5);
        assert_int_equal(version_of(OURS, "free"), partition_id + 1);
    }
    begin(STORE_PURGE)->u.purge = (struct store_purge){.name = "a",
                                                       .generation = 1,
                                                       .epoch = epoch,
                                                       .key = row(OURS, "newer", 0).key,
                                                       .mark_secret = COMMIT_MARK_SECRET};
    assert_int_equal(contract_do(&s, &q), 0);
    for (uint64_t version = 4; version <= 6; version++) {
        commit_reset(&c);
        add(0, OURS, "newer", version);
        add(0, OURS, "beside ours", version);
        commit_run(&s, &c);
        commit_expect(&c, 0, version < 6 ? STORE_GROUP_OUTDATED : STORE_GROUP_WRITTEN, NULL);
        assert_int_equal(version_of(OURS, "newer"), version < 6 ? 0 : 6);
        assert_int_equal(version_of(OURS, "beside ours"), version < 6 ? 1 : 6);
    }
    /* A mark does not count against an entity that has a row. */
    begin(STORE_PURGE)->u.purge = (struct store_purge){.name = "a",
                                                       .generation = 1,
                                                       .epoch = epoch,
                                                       .key = row(OURS, "again", 0).key,
                                                       .mark_secret = COMMIT_MARK_SECRET,
                                                       .version = 9};
    assert_int_equal(contract_do(&s, &q), 0);
    save(OURS, "again", 1);
    commit_reset(&c);
    add(0, OURS, "again", 2);
    add(0, THEIRS, "other", 1);
    commit_run(&s, &c);
    commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
    finish();
}

/* Returns a row that must wake at `version`, and whose collection `number` gets one more entry. */
static struct store_row busy_row(struct arena *a, store_partition_id partition_id, const char *id,
                                 uint64_t number, uint64_t version)
{
    struct section_collection log = {.name = troupe_bytes_of("log"),
                                     .number = number,
                                     .base = version - 1,
                                     .head = version - 1,
                                     .low = 1,
                                     .next = version};
    struct store_row made = row(partition_id, id, version);
    contract_push(a, &log, "entry");
    made.envelope = contract_section(a, &log, 1);
    made.plans = troupe_bytes_of("plans");
    made.wake = (struct store_wake){.changed = true, .due_ms = version, .reminders_n = 1};
    return made;
}

static size_t count_entries(store_partition_id partition_id, uint64_t number)
{
    struct store_range range = {
        .partition_id = partition_id, .number = number, .limit = 10, .bytes_max = 1000};
    begin(STORE_ENTRIES)->u.entries = (struct store_entries){&range, 1};
    assert_int_equal(contract_do(&s, &q), 0);
    return range.entries_n;
}

static size_t count_wakes(uint64_t until_ms)
{
    static const store_partition_id partition_ids[] = {OURS, THEIRS};
    begin(STORE_WAKES)->u.wakes = (struct store_wakes){
        .partition_ids = partition_ids, .partition_ids_n = 2, .until_ms = until_ms, .rows_max = 10};
    assert_int_equal(contract_do(&s, &q), 0);
    return q.r.u.wakes.rows_n;
}

static void collections_and_wakes_follow_their_group(void **state)
{
    struct arena a;
    start(state);
    arena_init(&a, 0, 0);
    commit_add(&c, 0, RUN_A, busy_row(&a, OURS, "x", 1, 1));
    commit_add(&c, 0, RUN_B, busy_row(&a, THEIRS, "y", 2, 1));
    commit_run(&s, &c);
    commit_expect(&c, 0, STORE_GROUP_WRITTEN, NULL);
    assert_true(count_entries(OURS, 1) == 1 && count_entries(THEIRS, 2) == 1);
    assert_int_equal(count_wakes(1), 2);

    commit_reset(&c);
    commit_add(&c, 0, RUN_A, busy_row(&a, OURS, "x", 1, 2));
    commit_add(&c, 0, RUN_A, busy_row(&a, OURS, "gap", 3, 2));
    commit_add(&c, 1, RUN_B, busy_row(&a, THEIRS, "y", 2, 2));
    for (int repeat = 0; repeat < 2; repeat++) {
        commit_run(&s, &c);
        commit_expect(&c, 0, STORE_GROUP_GAP, "gap");
        commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
    }
    assert_true(version_of(OURS, "x") == 1 && version_of(OURS, "gap") == 0);
    assert_true(count_entries(OURS, 1) == 1 && count_entries(OURS, 3) == 0);
    assert_int_equal(count_entries(THEIRS, 2), 2);
    assert_true(count_wakes(1) == 1 && count_wakes(2) == 2);
    contract_free(&q);
    assert_true(contract_must_load(&s, &q, THEIRS, "y"));
    assert_true(troupe_bytes_equal(q.r.u.load.rows[0].envelope,
                                   section_strip(commit_row(&c, "y")->envelope, &a)));

    struct store_row idle = row(OURS, "x", 3);
    idle.envelope = contract_section(&a, NULL, 0);
    idle.wake.changed = true;
    commit_reset(&c);
    commit_add(&c, 0, RUN_A, idle);
    add(0, THEIRS, "y", 3); /* keeps the wake row */
    commit_run(&s, &c);
    assert_true(count_entries(OURS, 1) == 0 && count_wakes(1) == 0 && count_wakes(2) == 1);
    arena_close(&a);
    finish();
}

static void a_resolve_finds_the_commit_or_prevents_it(void **state)
{
    start(state);
    save(OURS, "found", 2);
    save(OURS, "older", 1);
    save(OURS, "newer", 9);
    save(OURS, "epoch", 2);
    save(THEIRS, "fenced", 2);
    static const char *const ids[] = {"found", "older", "none", "newer", "epoch"};
    for (size_t i = 0; i < 5; i++)
        commit_add_resolve(&c, RUN_A, row(OURS, ids[i], 3), 2);
    c.groups[4].unless_epoch--;
    commit_add_resolve(&c, RUN_A, row(THEIRS, "fenced", 3), 2);
    save(OURS, "first", 4);
    commit_add_resolve(&c, RUN_A, row(OURS, "first", 3), 4); /* FOUND comes before OUTDATED */
    static const uint8_t outcomes[] = {
        STORE_GROUP_FOUND,   STORE_GROUP_WRITTEN, STORE_GROUP_WRITTEN, STORE_GROUP_OUTDATED,
        STORE_GROUP_WRITTEN, STORE_GROUP_FENCED,  STORE_GROUP_FOUND};
    static const uint64_t versions[] = {2, 3, 3, 9, 3, 2, 4};
    for (int repeat = 0; repeat < 2; repeat++) {
        commit_run(&s, &c);
        for (size_t i = 0; i < c.rows_n; i++) {
            uint16_t group = c.rows[i].group;
            commit_expect(&c, group, outcomes[group], NULL);
            assert_int_equal(commit_stored_version(&s, c.rows[i].key), versions[group]);
        }
    }
    commit_reset(&c);
    add(0, OURS, "none", 2);
    add(0, THEIRS, "partner", 1);
    commit_run(&s, &c);
    commit_expect(&c, 0, STORE_GROUP_OUTDATED, "none");
    assert_int_equal(version_of(THEIRS, "partner"), 0);
    finish();
}

static void the_largest_request_is_written(void **state)
{
    static const struct store_run runs[] = {{"a", 1}, {"b", 1}};
    static struct store_row rows[STORE_ROWS_MAX];
    static struct store_group groups[STORE_ROWS_MAX / 2];
    static char ids[STORE_ROWS_MAX / 2][12];
    start(state);
    save(THEIRS, "7", 5);
    for (int i = 0; i < STORE_ROWS_MAX; i++) {
        snprintf(ids[i / 2], sizeof ids[0], "%d", i / 2);
        rows[i] = row(i % 2 == 0 ? OURS : THEIRS, ids[i / 2], 1);
        rows[i].group = (uint16_t)(i / 2);
        rows[i].run = (uint16_t)(i % 2);
    }
    store_sort_rows(rows, STORE_ROWS_MAX);
    begin(STORE_TRANSACT)->u.transact = (struct store_transact){.runs = runs,
                                                                .runs_n = 2,
                                                                .rows = rows,
                                                                .rows_n = STORE_ROWS_MAX,
                                                                .groups = groups,
                                                                .groups_n = STORE_ROWS_MAX / 2};
    assert_int_equal(contract_do(&s, &q), 0);
    for (size_t i = 0; i < STORE_ROWS_MAX / 2; i++)
        assert_int_equal(groups[i].outcome, i == 7 ? STORE_GROUP_OUTDATED : STORE_GROUP_WRITTEN);
    assert_true(version_of(OURS, "7") == 0 && version_of(THEIRS, "2047") == 1);
    finish();
}

static void what_breaks_the_specification_is_refused(void **state)
{
    static const struct store_run unnamed = {"", 1};
    start(state);
    for (int mistake = 0; mistake < 12; mistake++) {
        commit_reset(&c);
        add(0, OURS, "x", 1);
        add(1, OURS, "y", 1);
        struct store_transact *t = commit_prepare(&c);
        t->runs_n = mistake == 0 ? 0 : 1;
        t->runs = mistake == 1 ? &unnamed : t->runs;
        c.rows[1].run = mistake == 2;
        c.rows[1].group = mistake == 3 ? 2 : mistake == 4 || mistake == 5 ? 0 : 1;
        t->groups_n = mistake == 5 ? 1 : 2;
        t->resolves = mistake == 5 || mistake == 6;
        c.groups[1].unless_version = UINT64_MAX;
        c.rows[1].key.id = troupe_bytes_of(mistake == 7 ? "x" : mistake == 8 ? "w" : "y");
        c.rows[1].tables = mistake == 9 ? STORE_TABLES_BEHIND : mistake == 10 ? 3 : 0;
        c.rows[1].deleted = mistake == 11;
        assert_int_equal(contract_do(&s, &c.q), TROUPE_EINVAL);
    }
    assert_int_equal(version_of(OURS, "x"), 0);
    finish();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(rows_of_several_runs_are_written_and_repeated),
    cmocka_unit_test(a_fenced_row_stops_only_its_group),
    cmocka_unit_test(a_transfer_fences_the_callers_own_rows),
    cmocka_unit_test(a_newer_row_or_a_purge_mark_stops_a_group),
    cmocka_unit_test(collections_and_wakes_follow_their_group),
    cmocka_unit_test(a_resolve_finds_the_commit_or_prevents_it),
    cmocka_unit_test(the_largest_request_is_written),
    cmocka_unit_test(what_breaks_the_specification_is_refused),
};

CONTRACT_PART(transactions, tests);
