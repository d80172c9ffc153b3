/* The contract: what is saved is listed, page by page, and removed when it is to be, and only then.
 */
#include <stdio.h>
#include <string.h>

#include "tests/unit/storage/contract/parts.h"

enum { PAGES_MAX = 2000, TEXT_BYTES = 4096, DAY_MS = 86400000 };

/* A handle on which run 1 of "a" owns partitions 0, 1 and 255, all at the epoch that is returned.
 */
static uint64_t open_with_some(struct contract_store *s, void **state)
{
    static const store_partition_id partition_ids[] = {0, 1, 255};
    struct contract_request q;
    bed_open(s, *state);
    contract_must_register(s, "a", 7);
    assert_int_equal(contract_claim(s, &q, "a", 1, partition_ids, 3), 0);
    uint64_t epoch = q.r.u.claim.claimed[0].epoch;
    contract_free(&q);
    return epoch;
}

static int list(struct contract_store *s, struct contract_request *q,
                const struct store_list *question)
{
    contract_init(q, STORE_LIST);
    q->r.u.list = *question;
    return contract_do(s, q);
}

/* "partition/kind/id:version=bytes" */
static void add_text(char text[TEXT_BYTES], const struct store_listed *row)
{
    size_t len = strlen(text);
    snprintf(text + len, TEXT_BYTES - len, "%s%u/%.*s/%.*s:%llu=%u", len == 0 ? "" : " ",
             row->key.partition_id, (int)row->key.kind.len, (const char *)row->key.kind.data,
             (int)row->key.id.len, (const char *)row->key.id.data, (unsigned long long)row->version,
             row->state_bytes);
}

/* All that is listed, in pages of so many rows. */
static void find(struct contract_store *s, struct store_list question, char text[TEXT_BYTES])
{
    struct contract_request pages[2];
    text[0] = '\0';
    for (int n = 0;; n++) { /* where to go on lies in the answer before */
        struct contract_request *q = &pages[n % 2];
        assert_true(n < PAGES_MAX);
        assert_int_equal(list(s, q, &question), 0);
        if (n > 0)
            contract_free(&pages[(n + 1) % 2]);
        const struct store_list *answer = &q->r.u.list;
        assert_true(answer->rows_n <= question.rows_max);
        for (size_t i = 0; i < answer->rows_n; i++)
            add_text(text, &answer->rows[i]);
        if (!answer->more) {
            contract_free(q);
            return;
        }
        question.after = answer->next;
    }
}

static void assert_listed(struct contract_store *s, struct store_list question, const char *wanted)
{
    static const uint32_t pages[] = {1, 2, 3, STORE_LIST_MAX};
    char text[TEXT_BYTES];
    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        question.rows_max = pages[i];
        find(s, question, text);
        assert_string_equal(text, wanted);
    }
}

static struct store_row row_of(const char *kind, store_partition_id partition_id, const char *id,
                               uint64_t epoch, uint64_t version, const char *state)
{
    struct store_row row = contract_row(partition_id, id, epoch, version, state);
    row.key.kind = troupe_bytes_of(kind);
    return row;
}

static void must_save(struct contract_store *s, struct store_row row)
{
    assert_int_equal(contract_must_save(s, "a", 1, row), 1);
}

static void must_delete(struct contract_store *s, struct store_row row, const char *plans)
{
    row.deleted = true;
    row.state = troupe_bytes(NULL, 0);
    row.plans = troupe_bytes_of(plans);
    row.version++;
    must_save(s, row);
}

static void what_is_saved_is_listed(void **state)
{
    struct contract_store s;
    const struct store_list k = {.kind = troupe_bytes_of("k")};
    uint64_t epoch = open_with_some(&s, state);
    assert_listed(&s, k, "");
    must_save(&s, row_of("k", 255, "b", epoch, 3, "four"));
    must_save(&s, row_of("k", 1, "b", epoch, 1, ""));
    must_save(&s, row_of("k", 1, "a", epoch, 2, "x"));
    must_save(&s, row_of("kk", 1, "a", epoch, 2, "x"));
    must_save(&s, row_of("j", 0, "z", epoch, 2, "x"));
    must_save(&s, row_of("k", 1, "gone", epoch, 2, "x"));
    must_delete(&s, row_of("k", 1, "gone", epoch, 2, ""), "");
    assert_listed(&s, k, "1/k/a:2=1 1/k/b:1=0 255/k/b:3=4");
    assert_listed(&s, (struct store_list){0},
                  "0/j/z:2=1 1/k/a:2=1 1/k/b:1=0 1/kk/a:2=1 255/k/b:3=4");
    assert_listed(&s, (struct store_list){.kind = troupe_bytes_of("l")}, "");
    struct store_list behind = k;
    behind.after = (struct store_key){1, troupe_bytes_of("k"), troupe_bytes_of("a1")};
    assert_listed(&s, behind, "1/k/b:1=0 255/k/b:3=4");
    behind.after = (struct store_key){.partition_id = 2};
    assert_listed(&s, behind, "255/k/b:3=4");
    behind.after.partition_id = 4000000;
    assert_listed(&s, behind, "");
    contract_close(&s);
}

static void a_row_tells_its_age(void **state)
{
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    must_save(&s, row_of("k", 1, "a", epoch, 1, "x"));
    /* A slow scan can end its page at an earlier partition, so start at the row's own. */
    assert_int_equal(
        list(&s, &q, &(struct store_list){.after = {.partition_id = 1}, .rows_max = 5}), 0);
    assert_int_equal(q.r.u.list.rows_n, 1);
    assert_true(q.r.u.list.rows[0].age_ms < DAY_MS);
    assert_true(q.r.u.list.rows[0].saved_ms > 0);
    assert_true(q.r.u.list.rows[0].epoch == epoch);
    contract_free(&q);
    contract_close(&s);
}

/* ---- purge ---- */

static int purge(struct contract_store *s, struct contract_request *q, uint64_t epoch,
                 store_partition_id partition_id, const char *id)
{
    contract_init(q, STORE_PURGE);
    q->r.u.purge = (struct store_purge){.name = "a",
                                        .generation = 1,
                                        .epoch = epoch,
                                        .key = {.partition_id = partition_id,
                                                .kind = troupe_bytes_of("k"),
                                                .id = troupe_bytes_of(id)}};
    return contract_do(s, q);
}

static void an_entity_is_purged_with_all_there_is(void **state)
{
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    struct store_row row = row_of("k", 1, "a", epoch, 6, "state");
    row.wake = (struct store_wake){.changed = true, .due_ms = 9, .reminders_n = 1, .parked_n = 2};
    row.plans = troupe_bytes_of("plans");
    must_save(&s, row);
    must_save(&s, row_of("k", 1, "b", epoch, 1, "x"));
    assert_int_equal(purge(&s, &q, epoch, 1, "a"), 0);
    const struct store_purge *done = &q.r.u.purge;
    assert_true(done->found && !done->fenced && !done->deleted && !done->blamed);
    assert_int_equal(done->was.version, 6);
    assert_int_equal(done->was.state_bytes, 5);
    assert_int_equal(done->was.plans_bytes, 5);
    assert_int_equal(done->wake.due_ms, 9);
    assert_int_equal(done->wake.reminders_n, 1);
    assert_int_equal(done->wake.parked_n, 2);
    contract_free(&q);
    assert_listed(&s, (struct store_list){0}, "1/k/b:1=1");
    assert_false(contract_must_load(&s, &q, 1, "a"));
    contract_free(&q);
    assert_int_equal(purge(&s, &q, epoch, 1, "a"), 0); /* again */
    assert_false(q.r.u.purge.found || q.r.u.purge.fenced || q.r.u.purge.wake.due_ms != 0);
    contract_free(&q);
    must_save(&s, row_of("k", 1, "a", epoch, 1, "anew")); /* nothing is older than it */
    assert_listed(&s, (struct store_list){0}, "1/k/a:1=4 1/k/b:1=1");
    contract_close(&s);
}

/* Returns the version in the mark of k/ID, which is asked for behind another key; -1: there is
 * none. */
static int64_t marked_version(struct contract_store *s, uint64_t secret, const char *id)
{
    struct contract_request q;
    const struct store_key keys[] = {{1, troupe_bytes_of("j"), troupe_bytes_of(id)},
                                     {1, troupe_bytes_of("k"), troupe_bytes_of(id)}};
    contract_init(&q, STORE_LOAD);
    q.r.u.load = (struct store_load){.keys = keys, .keys_n = 2, .mark_secret = secret};
    assert_int_equal(contract_do(s, &q), 0);
    const struct store_mark **marks = q.r.u.load.marks;
    assert_true(marks == NULL || (marks[0] == NULL && marks[1]->epoch > 0));
    int64_t version = marks == NULL ? -1 : (int64_t)marks[1]->version;
    contract_free(&q);
    return version;
}

static void a_purge_leaves_a_mark(void **state)
{
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    must_save(&s, row_of("k", 1, "a", epoch, 6, "x"));
    assert_int_equal(purge(&s, &q, epoch + 1, 1, "a"), 0);
    contract_free(&q);
    assert_int_equal(marked_version(&s, 0, "a"), -1); /* fenced */
    assert_int_equal(purge(&s, &q, epoch, 1, "a"), 0);
    contract_free(&q);
    assert_int_equal(purge(&s, &q, epoch, 1, "never"), 0);
    contract_free(&q);
    assert_int_equal(marked_version(&s, 0, "a"), 6);
    assert_int_equal(marked_version(&s, 0, "never"), 0);
    assert_int_equal(marked_version(&s, 0, "b"), -1);
    assert_int_equal(marked_version(&s, 1, "a"), -1); /* of another cluster's secret */
    contract_close(&s);
}

static void a_tombstone_is_purged_as_well(void **state)
{
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    must_delete(&s, row_of("k", 1, "a", epoch, 1, ""), "");
    assert_int_equal(purge(&s, &q, epoch, 1, "a"), 0);
    assert_true(q.r.u.purge.found && q.r.u.purge.deleted);
    contract_free(&q);
    contract_close(&s);
}

static void who_does_not_own_it_purges_nothing(void **state)
{
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    must_save(&s, row_of("k", 1, "a", epoch, 1, "x"));
    assert_int_equal(purge(&s, &q, epoch + 1, 1, "a"), 0);
    assert_true(q.r.u.purge.fenced && !q.r.u.purge.found);
    contract_free(&q);
    assert_int_equal(purge(&s, &q, epoch, 2, "a"), 0); /* nobody's */
    assert_true(q.r.u.purge.fenced);
    contract_free(&q);
    assert_int_equal(contract_leave(&s, &q, "a", 1), 0);
    contract_free(&q);
    uint64_t generation = contract_must_register(&s, "a", 8);
    contract_must_claim(&s, "a", generation, 1);
    assert_int_equal(purge(&s, &q, epoch, 1, "a"), 0); /* by the run before */
    assert_true(q.r.u.purge.fenced);
    contract_free(&q);
    assert_listed(&s, (struct store_list){0}, "1/k/a:1=1");
    contract_close(&s);
}

/* ---- tombstones ---- */

static size_t sweep(struct contract_store *s, const struct store_key *keys, size_t n,
                    uint64_t older_ms)
{
    struct contract_request q;
    contract_init(&q, STORE_SWEEP);
    q.r.u.sweep = (struct store_sweep){.keys = keys, .keys_n = n, .older_ms = older_ms};
    assert_int_equal(contract_do(s, &q), 0);
    size_t removed = q.r.u.sweep.removed_n;
    contract_free(&q);
    return removed;
}

static void old_tombstones_are_swept(void **state)
{
    struct contract_store s;
    struct contract_request q;
    struct store_key keys[4];
    const char *const ids[] = {"lives", "plans", "gone", "never"};
    uint64_t epoch = open_with_some(&s, state);
    for (size_t i = 0; i < 4; i++)
        keys[i] = (struct store_key){1, troupe_bytes_of("k"), troupe_bytes_of(ids[i])};
    must_save(&s, row_of("k", 1, "lives", epoch, 1, "x"));
    must_delete(&s, row_of("k", 1, "plans", epoch, 1, ""), "something to send");
    must_delete(&s, row_of("k", 1, "gone", epoch, 1, ""), "");
    assert_listed(&s, (struct store_list){.deleted = true}, "1/k/gone:2=0");
    assert_listed(&s, (struct store_list){.with_tombstones = true},
                  "1/k/gone:2=0 1/k/lives:1=1 1/k/plans:2=0");
    assert_listed(&s, (struct store_list){.deleted = true, .older_ms = DAY_MS}, "");
    assert_int_equal(sweep(&s, keys, 4, DAY_MS), 0);
    assert_int_equal(sweep(&s, keys, 4, 0), 1);
    assert_int_equal(sweep(&s, keys, 4, 0), 0);
    assert_int_equal(sweep(&s, NULL, 0, 0), 0);
    assert_listed(&s, (struct store_list){.deleted = true}, "");
    assert_listed(&s, (struct store_list){0}, "1/k/lives:1=1");
    assert_true(contract_must_load(&s, &q, 1, "plans"));
    contract_free(&q);
    contract_close(&s);
}

/* ---- what breaks the specification ---- */

static void wrong_questions_are_refused(void **state)
{
    const struct store_list lists[] = {
        {.rows_max = 0},
        {.rows_max = STORE_LIST_MAX + 1},
        {.rows_max = 1, .older_ms = UINT64_C(1) << 42},
        {.rows_max = 1, .kind = {(const uint8_t *)"\xFF", 1}},
        {.rows_max = 1, .after = {.id = troupe_bytes_of("a")}},
        {.rows_max = 1,
         .kind = troupe_bytes_of("k"),
         .after = {.kind = troupe_bytes_of("l"), .id = troupe_bytes_of("a")}},
    };
    struct contract_store s;
    struct contract_request q;
    uint64_t epoch = open_with_some(&s, state);
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        assert_int_equal(list(&s, &q, &lists[i]), TROUPE_EINVAL);
        contract_free(&q);
    }
    assert_int_equal(purge(&s, &q, epoch, 1, ""), TROUPE_EINVAL);
    contract_free(&q);
    contract_init(&q, STORE_SWEEP);
    q.r.u.sweep.keys_n = STORE_LIST_MAX + 1;
    assert_int_equal(contract_do(&s, &q), TROUPE_EINVAL);
    contract_free(&q);
    contract_close(&s);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(what_is_saved_is_listed),
    cmocka_unit_test(a_row_tells_its_age),
    cmocka_unit_test(an_entity_is_purged_with_all_there_is),
    cmocka_unit_test(a_purge_leaves_a_mark),
    cmocka_unit_test(a_tombstone_is_purged_as_well),
    cmocka_unit_test(who_does_not_own_it_purges_nothing),
    cmocka_unit_test(old_tombstones_are_swept),
    cmocka_unit_test(wrong_questions_are_refused),
};
CONTRACT_PART(inventory, tests);
