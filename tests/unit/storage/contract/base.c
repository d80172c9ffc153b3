/* The contract of struct store_base: no write brings back a lost commit. A row whose
 * base is above the stored version stands for a store that has lost that commit. */
#include "tests/unit/storage/contract/entries_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"

enum { OURS = 5, THEIRS = 6, STORED = 3, NEXT = 9 };
enum form { ALONE, IN_BATCH, AROUND, RESCUE, FORMS };

static struct contract_store s;
static struct contract_request q;
static struct commit c;
static uint64_t epoch;

static struct store_row row(store_partition_id partition_id, const char *id, uint64_t version,
                            uint64_t base)
{
    struct store_row made = contract_row(partition_id, id, epoch, version, "state");
    made.stored = true;
    made.base.version = base;
    return made;
}

static void store(store_partition_id partition_id, const char *id)
{
    const char *owner = partition_id == OURS ? "a" : "b";
    assert_int_equal(contract_must_save(&s, owner, 1, row(partition_id, id, STORED, 0)), 1);
}

static void start(void **state)
{
    bed_open(&s, *state);
    contract_must_register(&s, "a", 1);
    contract_must_register(&s, "b", 2);
    epoch = contract_must_claim(&s, "a", 1, OURS);
    assert_int_equal(contract_must_claim(&s, "b", 1, THEIRS), epoch);
    contract_renew(&s, &q, "a", 1);
}

static void finish(void)
{
    commit_reset(&c);
    contract_free(&q);
    contract_close(&s);
}

static uint64_t version_of(store_partition_id partition_id, const char *id)
{
    return commit_stored_version(&s, row(partition_id, id, 0, 0).key);
}

static struct store_request *begin(enum store_op op)
{
    contract_free(&q);
    contract_init(&q, op);
    return &q.r;
}

static const struct store_save *save(enum form form, struct store_row *rows, size_t n)
{
    begin(STORE_SAVE)->u.save = (struct store_save){.name = "a",
                                                    .generation = 1,
                                                    .around = form == AROUND,
                                                    .rescue = form == RESCUE,
                                                    .mark_secret = COMMIT_MARK_SECRET,
                                                    .rows = rows,
                                                    .rows_n = n};
    if (contract_do(&s, &q) != 0)
        fail_msg("%s", q.r.errmsg);
    return &q.r.u.save;
}

static void every_form_of_save_checks_the_base(void **state)
{
    static const struct {
        uint64_t base;
        bool is_stored, may_be_swept, is_written;
    } cases[] = {
        {STORED - 1, true, false, true},  {STORED, true, false, true},
        {STORED + 1, true, false, false}, {STORED + 1, true, true, false},
        {1, false, false, false},         {1, false, true, true},
    };
    enum { CASES = sizeof cases / sizeof cases[0] };
    start(state);
    for (unsigned i = 0; i < FORMS * CASES; i++) {
        enum form form = (enum form)(i / CASES);
        bool is_stored = cases[i % CASES].is_stored, is_written = cases[i % CASES].is_written;
        const char id[] = {'m', (char)('A' + i), '\0'};
        struct store_row rows[] = {row(OURS, id, NEXT, cases[i % CASES].base),
                                   row(OURS, "z", NEXT + i, 0)};
        size_t n = form == ALONE ? 1 : 2;
        rows[0].base.may_be_swept = cases[i % CASES].may_be_swept;
        if (is_stored)
            store(OURS, id);
        const struct store_save *saved = save(form, rows, n);
        assert_int_equal(rows[0].gap, !is_written);
        assert_int_equal(saved->gaps_n, !is_written);
        assert_int_equal(saved->applied, n - !is_written);
        assert_int_equal(saved->skipped, 0);
        assert_int_equal(version_of(OURS, id), is_written ? NEXT : is_stored ? STORED : 0);
        if (n == 2)
            assert_int_equal(version_of(OURS, "z"), NEXT + i);
    }
    finish();
}

/* Each row is missing, outdated, behind its base, or fine. Only the last writes its wake.
 */
static void only_the_rows_with_gaps_are_left_out(void **state)
{
    static const store_partition_id ours = OURS;
    start(state);
    store(OURS, "gap");
    store(OURS, "newer");
    store(OURS, "written");
    for (unsigned i = 0; i < 2 * FORMS; i++) {
        struct store_row rows[] = {row(OURS, "gap", NEXT, STORED + 1),
                                   row(OURS, "missing", NEXT, 1), row(OURS, "newer", STORED - 1, 1),
                                   row(OURS, "written", NEXT + i, STORED)};
        for (size_t k = 0; k < 4; k++) {
            rows[k].stored = i % 2 == 0;
            rows[k].plans = troupe_bytes_of("plans");
            rows[k].wake = (struct store_wake){.changed = true, .due_ms = 1 + i, .sends_n = 1};
        }
        const struct store_save *saved = save((enum form)(i / 2), rows, 4);
        assert_true(rows[0].gap && rows[1].gap && !rows[2].gap && !rows[3].gap);
        assert_true(saved->gaps_n == 2 && saved->skipped == 1 && saved->applied == 1);
        assert_int_equal(version_of(OURS, "gap"), STORED);
        assert_int_equal(version_of(OURS, "missing"), 0);
        assert_int_equal(version_of(OURS, "written"), NEXT + i);
        begin(STORE_WAKES)->u.wakes = (struct store_wakes){
            .partition_ids = &ours, .partition_ids_n = 1, .until_ms = 100, .rows_max = 10};
        assert_int_equal(contract_do(&s, &q), 0);
        assert_int_equal(q.r.u.wakes.rows_n, 1);
    }
    finish();
}

static void a_row_that_lacks_its_base_writes_no_entries(void **state)
{
    struct arena a;
    struct section_collection log = {
        .name = troupe_bytes_of("log"), .number = 1, .low = 1, .next = 1};
    struct store_range range = {.partition_id = OURS, .number = 1, .limit = 10, .bytes_max = 1000};
    start(state);
    store(OURS, "x");
    arena_init(&a, 0, 0);
    contract_push(&a, &log, "entry");
    for (uint64_t base = STORED + 1; base >= STORED; base--) {
        struct store_row made = row(OURS, "x", NEXT, base);
        made.envelope = contract_section(&a, &log, 1);
        assert_int_equal(save(ALONE, &made, 1)->gaps_n, base > STORED);
        assert_int_equal(version_of(OURS, "x"), base > STORED ? STORED : NEXT);
        begin(STORE_ENTRIES)->u.entries = (struct store_entries){&range, 1};
        assert_int_equal(contract_do(&s, &q), 0);
        assert_int_equal(range.entries_n, base == STORED);
    }
    /* A single put to a stored collection may have a statement of its own. */
    log.floor = log.base = log.head;
    log.changes = (struct troupe_bytes){0};
    contract_push(&a, &log, "second");
    struct store_row made = row(OURS, "x", NEXT + 2, NEXT + 1);
    made.envelope = contract_section(&a, &log, 1);
    assert_int_equal(save(ALONE, &made, 1)->gaps_n, 1);
    made.base.version = NEXT;
    assert_int_equal(save(ALONE, &made, 1)->applied, 1);
    arena_close(&a);
    finish();
}

static void a_fenced_or_purged_row_has_no_gap(void **state)
{
    start(state);
    store(OURS, "x");
    struct store_row fenced = row(OURS, "x", NEXT, NEXT), purged = row(OURS, "x", STORED, STORED);
    fenced.epoch++;
    assert_int_equal(save(ALONE, &fenced, 1)->fenced_n, 1);
    assert_false(fenced.gap);
    commit_add(&c, 0, RUN_A, fenced);
    commit_run(&s, &c);
    commit_expect(&c, 0, STORE_GROUP_FENCED, "x");
    begin(STORE_PURGE)->u.purge = (struct store_purge){.name = "a",
                                                       .generation = 1,
                                                       .epoch = epoch,
                                                       .key = purged.key,
                                                       .mark_secret = COMMIT_MARK_SECRET};
    assert_int_equal(contract_do(&s, &q), 0);
    assert_int_equal(save(RESCUE, &purged, 1)->skipped, 1);
    assert_false(purged.gap);
    finish();
}

static void a_lost_base_stops_only_its_group(void **state)
{
    start(state);
    for (uint64_t round = 0; round < 4; round++) { /* later rounds may use the fast statements */
        store_partition_id partition_id = round % 2 == 0 ? OURS : THEIRS;
        uint16_t run = partition_id == OURS ? RUN_A : RUN_B;
        if (round < 2) {
            store(partition_id, "lost");
            store(partition_id, "kept");
        }
        commit_reset(&c);
        commit_add(&c, 0, run, row(partition_id, "lost", NEXT, STORED + 1));
        commit_add(&c, 0, RUN_A, row(OURS, "partner", NEXT, 0));
        commit_add(&c, 1, run, row(partition_id, "kept", NEXT + round, STORED));
        commit_run(&s, &c);
        commit_expect(&c, 0, STORE_GROUP_GAP, "lost");
        commit_expect(&c, 1, STORE_GROUP_WRITTEN, NULL);
        assert_int_equal(version_of(partition_id, "lost"), STORED);
        assert_int_equal(version_of(OURS, "partner"), 0);
        assert_int_equal(version_of(partition_id, "kept"), NEXT + round);
    }
    commit_reset(&c);
    commit_add_resolve(&c, RUN_A, row(OURS, "lost", NEXT + 1, STORED + 1), NEXT);
    commit_run(&s, &c);
    commit_expect(&c, 0, STORE_GROUP_GAP, "lost");
    assert_int_equal(version_of(OURS, "lost"), STORED);
    finish();
}

/* All rows are stored, so nothing but the gap keeps the store from its fastest statement. */
static void a_gap_stops_a_group_of_stored_rows(void **state)
{
    start(state);
    store(OURS, "partner");
    store(OURS, "x");
    store(THEIRS, "x");
    for (uint64_t i = 0; i < 6; i++) { /* for each run: written twice, then with a gap */
        store_partition_id partition_id = i < 3 ? OURS : THEIRS;
        bool has_gap = i % 3 == 2;
        commit_reset(&c);
        commit_add(&c, 0, RUN_A, row(OURS, "partner", NEXT + i, STORED));
        commit_add(&c, 0, partition_id == OURS ? RUN_A : RUN_B,
                   row(partition_id, "x", NEXT + i, has_gap ? NEXT + i : STORED));
        commit_run(&s, &c);
        commit_expect(&c, 0, has_gap ? STORE_GROUP_GAP : STORE_GROUP_WRITTEN, has_gap ? "x" : NULL);
        assert_int_equal(version_of(OURS, "partner"), NEXT + i - has_gap);
        assert_int_equal(version_of(partition_id, "x"), NEXT + i - has_gap);
    }
    finish();
}

static void a_later_server_refuses_the_commit(void **state)
{
    start(state);
    uint64_t server = q.r.server;
    commit_add(&c, 0, RUN_A, row(OURS, "x", 1, 0));
    if (server != 0) { /* otherwise the store only ever has one server */
        commit_prepare(&c)->server_limit = server;
        contract_submit(&s, &c.q);
        assert_int_equal(contract_wait(&s, &c.q), TROUPE_EUNAVAILABLE);
        assert_int_equal(c.q.r.server, server);
        assert_int_equal(version_of(OURS, "x"), 0);
    }
    commit_prepare(&c)->server_limit = server + 1;
    assert_int_equal(contract_do(&s, &c.q), 0);
    assert_int_equal(version_of(OURS, "x"), 1);
    finish();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(every_form_of_save_checks_the_base),
    cmocka_unit_test(only_the_rows_with_gaps_are_left_out),
    cmocka_unit_test(a_row_that_lacks_its_base_writes_no_entries),
    cmocka_unit_test(a_fenced_or_purged_row_has_no_gap),
    cmocka_unit_test(a_lost_base_stops_only_its_group),
    cmocka_unit_test(a_gap_stops_a_group_of_stored_rows),
    cmocka_unit_test(a_later_server_refuses_the_commit),
};

CONTRACT_PART(base, tests);
