/* The contract: plans are kept with the row, and who must wake is found, in order, page by page. */
#include <stdio.h>
#include <string.h>

#include "tests/unit/storage/contract/parts.h"

enum { PAGES_MAX = 1000, TEXT_BYTES = 4096 };

/* A handle on which run 1 of "a" owns partitions 1 to 3, all at the epoch that is returned. */
static uint64_t open_with_some(struct contract_store *s, void **state)
{
    static const store_partition_id partition_ids[] = {1, 2, 3};
    struct contract_request q;
    bed_open(s, *state);
    contract_must_register(s, "a", 7);
    assert_int_equal(contract_claim(s, &q, "a", 1, partition_ids, 3), 0);
    uint64_t epoch = q.r.u.claim.claimed[0].epoch;
    contract_free(&q);
    return epoch;
}

static struct store_row planned_row(store_partition_id partition_id, const char *id, uint64_t epoch,
                                    uint64_t version, struct store_wake wake)
{
    struct store_row row = contract_row(partition_id, id, epoch, version, "x");
    row.wake = wake;
    row.wake.changed = true;
    return row;
}

static void must_plan(struct contract_store *s, store_partition_id partition_id, const char *id,
                      uint64_t epoch, uint64_t version, struct store_wake wake)
{
    assert_int_equal(
        contract_must_save(s, "a", 1, planned_row(partition_id, id, epoch, version, wake)), 1);
}

static int look(struct contract_store *s, struct contract_request *q,
                const struct store_wakes *question)
{
    contract_init(q, STORE_WAKES);
    q->r.u.wakes = *question;
    return contract_do(s, q);
}

static void add_wake(char text[TEXT_BYTES], const struct store_wake_row *row)
{
    size_t len = strlen(text);
    assert_false(row->wake.changed);
    snprintf(text + len, TEXT_BYTES - len, "%s%u/%.*s/%.*s@%llu", len == 0 ? "" : " ",
             row->key.partition_id, (int)row->key.kind.len, (const char *)row->key.kind.data,
             (int)row->key.id.len, (const char *)row->key.id.data,
             (unsigned long long)row->wake.due_ms);
}

/* All that must wake until then, "partition/kind/id@due …", in pages of so many rows. */
static void find(struct contract_store *s, const store_partition_id *partition_ids,
                 size_t partition_ids_n, uint64_t until_ms, uint32_t rows_max,
                 char text[TEXT_BYTES])
{
    struct store_wakes question = {.partition_ids = partition_ids,
                                   .partition_ids_n = partition_ids_n,
                                   .until_ms = until_ms,
                                   .rows_max = rows_max};
    struct contract_request pages[2];
    text[0] = '\0';
    for (int n = 0;; n++) { /* where to go on lies in the answer before */
        struct contract_request *q = &pages[n % 2];
        assert_true(n < PAGES_MAX);
        assert_int_equal(look(s, q, &question), 0);
        if (n > 0)
            contract_free(&pages[(n + 1) % 2]);
        const struct store_wakes *answer = &q->r.u.wakes;
        assert_true(answer->more ? answer->rows_n == rows_max : answer->rows_n <= rows_max);
        for (size_t i = 0; i < answer->rows_n; i++)
            add_wake(text, &answer->rows[i]);
        if (!answer->more) {
            contract_free(q);
            return;
        }
        question.after = answer->rows[answer->rows_n - 1];
        while (question.partition_ids[0] != question.after.key.partition_id) {
            question.partition_ids++;
            question.partition_ids_n--;
        }
    }
}

static void assert_wakes(struct contract_store *s, const store_partition_id *partition_ids,
                         size_t partition_ids_n, uint64_t until_ms, const char *wanted)
{
    static const uint32_t pages[] = {1, 2, 3, STORE_WAKES_MAX};
    char text[TEXT_BYTES];
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        find(s, partition_ids, partition_ids_n, until_ms, pages[i], text);
        assert_string_equal(text, wanted);
    }
}

static const store_partition_id ALL[] = {1, 2, 3};

static void who_must_wake_is_found(void **state)
{
    static const store_partition_id two[] = {2, 3}, far[] = {4000000};
    static const struct {
        store_partition_id partition_id;
        const char *id;
        uint64_t due_ms;
    } rows[] = {{3, "b", 5},
                {1, "a", 900},
                {1, "aa", 20},
                {2, "x", 7},
                {1, "B", 20},
                {3, "a", 5},
                {2, "p", STORE_WAKE_NEVER}};
    struct contract_store s;
    uint64_t epoch = open_with_some(&s, state);
    assert_wakes(&s, ALL, 3, STORE_WAKE_NEVER - 1, "");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        must_plan(&s, rows[i].partition_id, rows[i].id, epoch, 1,
                  (struct store_wake){.due_ms = rows[i].due_ms, .reminders_n = 1});
    assert_wakes(&s, ALL, 3, STORE_WAKE_NEVER - 1,
                 "1/k/B@20 1/k/aa@20 1/k/a@900 2/k/x@7 3/k/a@5 3/k/b@5");
    assert_wakes(&s, ALL, 3, 20, "1/k/B@20 1/k/aa@20 2/k/x@7 3/k/a@5 3/k/b@5");
    assert_wakes(&s, ALL, 3, 19, "2/k/x@7 3/k/a@5 3/k/b@5");
    assert_wakes(&s, two, 2, 900, "2/k/x@7 3/k/a@5 3/k/b@5");
    assert_wakes(&s, ALL, 3, 4, "");
    assert_wakes(&s, ALL, 0, 900, "");
    assert_wakes(&s, far, 1, 900, "");
    contract_close(&s);
}

/* It goes with the plans, and changes only when it is told. */
static void a_wake_is_as_it_was_last_told(void **state)
{
    struct contract_store s;
    uint64_t epoch = open_with_some(&s, state);
    assert_int_equal(contract_must_save(&s, "a", 1, contract_row(1, "a", epoch, 1, "x")), 1);
    assert_wakes(&s, ALL, 3, 100, "");
    must_plan(&s, 1, "a", epoch, 2, (struct store_wake){.due_ms = 10});
    assert_wakes(&s, ALL, 3, 100, "1/k/a@10");
    struct store_row row = contract_row(1, "a", epoch, 3, "x");
    row.wake.due_ms = 77; /* not told */
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_wakes(&s, ALL, 3, 100, "1/k/a@10");
    must_plan(&s, 1, "a", epoch, 4, (struct store_wake){.due_ms = 30});
    must_plan(&s, 1, "a", epoch, 4, (struct store_wake){.due_ms = 30}); /* a retry */
    assert_wakes(&s, ALL, 3, 100, "1/k/a@30");
    row = contract_row(1, "a", epoch, 5, "");
    row.deleted = true;
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_wakes(&s, ALL, 3, 100, "1/k/a@30"); /* the tombstone still has something to send */
    row.version = 6;
    row.wake = (struct store_wake){.changed = true};
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_wakes(&s, ALL, 3, 100, "");
    contract_close(&s);
}

/* A batch in which some rows are fenced, some are skipped, and some tell nothing. */
static void what_is_not_applied_wakes_nobody(void **state)
{
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    must_plan(&s, 1, "gone", epoch, 1, (struct store_wake){.due_ms = 9});
    must_plan(&s, 1, "kept", epoch, 5, (struct store_wake){.due_ms = 9});
    struct store_row rows[] = {
        planned_row(6, "fenced", epoch, 1, (struct store_wake){.due_ms = 1}),
        planned_row(1, "new", epoch, 1, (struct store_wake){.due_ms = 2}),
        planned_row(1, "kept", epoch, 4, (struct store_wake){.due_ms = 3}),
        planned_row(1, "gone", epoch, 2, (struct store_wake){0}),
        contract_row(2, "plain", epoch, 1, "x"),
        planned_row(3, "other", epoch, 1, (struct store_wake){.due_ms = 4}),
    };
    assert_int_equal(contract_save(&s, &q, "a", 1, rows, 6), 0);
    assert_int_equal(q.r.u.save.applied, 4);
    assert_int_equal(q.r.u.save.skipped, 1);
    assert_int_equal(q.r.u.save.fenced_n, 1);
    contract_free(&q);
    rows[0] = planned_row(1, "kept", epoch, 4, (struct store_wake){0});
    assert_int_equal(contract_must_save(&s, "a", 1, rows[0]), 0);
    static const store_partition_id partition_ids[] = {1, 2, 3, 6};
    assert_wakes(&s, partition_ids, 4, 100, "1/k/new@2 1/k/kept@9 3/k/other@4");
    contract_close(&s);
}

static void assert_plans(struct contract_store *s, const char *id, const char *wanted)
{
    struct contract_request q;
    assert_true(contract_must_load(s, &q, 1, id));
    struct troupe_bytes plans = q.r.u.load.rows[0].plans;
    assert_int_equal(plans.len, strlen(wanted));
    assert_memory_equal(plans.data, wanted, plans.len);
    contract_free(&q);
}

/* With and without anything else that is planned in the same batch. */
static void plans_are_kept_with_the_row(void **state)
{
    struct contract_store s;
    uint64_t epoch = open_with_some(&s, state);
    struct store_row row = contract_row(1, "a", epoch, 1, "x");
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_plans(&s, "a", "");
    row.version++;
    row.plans = troupe_bytes_of("receipts");
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_plans(&s, "a", "receipts");
    row.version++;
    row.plans = troupe_bytes(NULL, 0);
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_plans(&s, "a", "");
    row.version++;
    row.plans = troupe_bytes_of("sends");
    row.deleted = true;
    row.state = troupe_bytes(NULL, 0);
    row.wake = (struct store_wake){.changed = true, .due_ms = 1, .sends_n = 1};
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    assert_plans(&s, "a", "sends");
    row.version--;
    row.plans = troupe_bytes_of("old");
    assert_int_equal(contract_must_save(&s, "a", 1, row), 0);
    assert_plans(&s, "a", "sends");
    contract_close(&s);
}

/* The kind comes before the id, and any id can wake. */
static void wakes_of_one_moment_are_in_order(void **state)
{
    static const struct {
        const char *kind;
        struct troupe_bytes id;
    } rows[] = {
        {"kb", {(const uint8_t *)"a", 1}},       {"k", {(const uint8_t *)"z", 1}},
        {"k", {(const uint8_t *)"a\0b", 3}},     {"k", {(const uint8_t *)"a", 1}},
        {"k", {(const uint8_t *)"\xC3\xA4", 2}}, {"k_b", {(const uint8_t *)"a", 1}},
    };
    struct contract_store s;
    uint64_t epoch = open_with_some(&s, state);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct store_row row = planned_row(1, "", epoch, 1, (struct store_wake){.due_ms = 8});
        row.key.kind = troupe_bytes_of(rows[i].kind);
        row.key.id = rows[i].id;
        assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    }
    assert_wakes(&s, ALL, 3, 8, /* "%.*s" ends at the U+0000 */
                 "1/k/a@8 1/k/a@8 1/k/z@8 1/k/\xC3\xA4@8 1/k_b/a@8 1/kb/a@8");
    contract_close(&s);
}

/* ---- what is to be sent ---- */

static void assert_planned(struct contract_store *s, struct store_planned question,
                           const char *wanted, bool more)
{
    struct contract_request q;
    char text[TEXT_BYTES] = "";
    contract_init(&q, STORE_PLANNED);
    q.r.u.planned = question;
    assert_int_equal(contract_do(s, &q), 0);
    const struct store_planned *answer = &q.r.u.planned;
    for (size_t i = 0; i < answer->rows_n; i++) {
        const struct store_wake *wake = &answer->rows[i].wake;
        size_t len;
        add_wake(text, &answer->rows[i]);
        len = strlen(text);
        snprintf(text + len, sizeof text - len, ":%u,%u,%u", wake->reminders_n, wake->sends_n,
                 wake->parked_n);
    }
    assert_string_equal(text, wanted);
    assert_int_equal(answer->more, more);
    contract_free(&q);
}

static void what_is_to_be_sent_is_listed(void **state)
{
    struct contract_store s;
    uint64_t epoch = open_with_some(&s, state);
    assert_planned(&s, (struct store_planned){.rows_max = 10}, "", false);
    must_plan(&s, 1, "reminded", epoch, 1, (struct store_wake){.due_ms = 5, .reminders_n = 9});
    must_plan(&s, 3, "a", epoch, 1, (struct store_wake){.due_ms = 6, .sends_n = 2});
    must_plan(&s, 1, "c", epoch, 1, (struct store_wake){.due_ms = STORE_WAKE_NEVER, .parked_n = 1});
    struct store_row row = planned_row(
        2, "b", epoch, 1, (struct store_wake){.due_ms = 7, .reminders_n = 1, .sends_n = 64});
    row.key.kind = troupe_bytes_of("j");
    assert_int_equal(contract_must_save(&s, "a", 1, row), 1);
    struct store_planned q = {.rows_max = 10};
    assert_planned(&s, q, "2/j/b@7:1,64,0 3/k/a@6:0,2,0 1/k/c@9223372036854775807:0,0,1", false);
    q.rows_max = 2;
    assert_planned(&s, q, "2/j/b@7:1,64,0 3/k/a@6:0,2,0", true);
    q.after = row.key;
    assert_planned(&s, q, "3/k/a@6:0,2,0 1/k/c@9223372036854775807:0,0,1", false);
    q.after = (struct store_key){.kind = troupe_bytes_of("k"), .id = troupe_bytes_of("a")};
    assert_planned(&s, q, "1/k/c@9223372036854775807:0,0,1", false);
    q.after = (struct store_key){0};
    q.parked = true;
    assert_planned(&s, q, "1/k/c@9223372036854775807:0,0,1", false);
    q = (struct store_planned){.kind = troupe_bytes_of("k"), .rows_max = 1};
    assert_planned(&s, q, "3/k/a@6:0,2,0", true);
    q.id = troupe_bytes_of("a");
    assert_planned(&s, q, "3/k/a@6:0,2,0", false);
    q.parked = true;
    assert_planned(&s, q, "", false);
    q = (struct store_planned){
        .kind = troupe_bytes_of("k"), .id = troupe_bytes_of("reminded"), .rows_max = 1};
    assert_planned(&s, q, "", false);
    contract_close(&s);
}

/* ---- what breaks the specification ---- */

static void assert_wakes_refused(struct contract_store *s, const struct store_wakes *question)
{
    struct contract_request q;
    assert_int_equal(look(s, &q, question), TROUPE_EINVAL);
    contract_free(&q);
}

static void wrong_questions_are_refused(void **state)
{
    static const store_partition_id twice[] = {1, 1}, one[] = {1};
    struct store_wakes good = {
        .partition_ids = one, .partition_ids_n = 1, .until_ms = 5, .rows_max = 10};
    struct contract_store s;
    open_with_some(&s, state);
    struct store_wakes q = good;
    q.partition_ids = twice;
    q.partition_ids_n = 2;
    assert_wakes_refused(&s, &q);
    q = good;
    q.rows_max = STORE_WAKES_MAX + 1;
    assert_wakes_refused(&s, &q);
    q.rows_max = 0;
    assert_wakes_refused(&s, &q);
    q = good;
    q.until_ms = STORE_WAKE_NEVER;
    assert_wakes_refused(&s, &q);
    q = good;
    q.after.key = (struct store_key){
        .partition_id = 2, .kind = troupe_bytes_of("k"), .id = troupe_bytes_of("a")};
    assert_wakes_refused(&s, &q);
    static const struct store_planned lists[] = {
        {.rows_max = 0},
        {.rows_max = STORE_PLANNED_MAX + 1},
        {.id = {(const uint8_t *)"a", 1}, .rows_max = 1},
        {.kind = {(const uint8_t *)"\xFF", 1}, .rows_max = 1},
    };
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        struct contract_request list;
        contract_init(&list, STORE_PLANNED);
        list.r.u.planned = lists[i];
        assert_int_equal(contract_do(&s, &list), TROUPE_EINVAL);
        contract_free(&list);
    }
    contract_close(&s);
}

static void wrong_wakes_are_refused(void **state)
{
    static const struct store_wake wakes[] = {
        {.due_ms = (uint64_t)STORE_WAKE_NEVER + 1},
        {.due_ms = 0, .parked_n = 1},
        {.due_ms = 1, .sends_n = UINT32_MAX},
    };
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    for (size_t i = 0; i < sizeof wakes / sizeof wakes[0]; i++) {
        struct store_row row = planned_row(1, "a", epoch, 1, wakes[i]);
        assert_int_equal(contract_save(&s, &q, "a", 1, &row, 1), TROUPE_EINVAL);
        contract_free(&q);
    }
    contract_close(&s);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(who_must_wake_is_found),
    cmocka_unit_test(a_wake_is_as_it_was_last_told),
    cmocka_unit_test(what_is_not_applied_wakes_nobody),
    cmocka_unit_test(plans_are_kept_with_the_row),
    cmocka_unit_test(wakes_of_one_moment_are_in_order),
    cmocka_unit_test(what_is_to_be_sent_is_listed),
    cmocka_unit_test(wrong_questions_are_refused),
    cmocka_unit_test(wrong_wakes_are_refused),
};
CONTRACT_PART(wakes, tests);
