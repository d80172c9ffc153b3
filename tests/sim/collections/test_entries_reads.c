/* Concurrent reads: their batches and their limit. */
#include "node/collections/entity/entries_read.h"
#include "tests/sim/collections/journal.h"

enum { LINES_N = 5 * STORE_RANGES_MAX }; /* more than the node's batches hold */

static uint32_t found_n, failed_n;

static enum troupe_outcome appends(struct troupe_ctx *ctx)
{
    for (uint64_t seq = 1; seq <= LINES_N; seq++)
        assert_int_equal(troupe_entry_append(ctx, "lines", troupe_seq_key(ctx, seq), NULL), 0);
    return TROUPE_DURABLE;
}

static enum troupe_outcome gets_each_line(struct troupe_ctx *ctx)
{
    for (uint64_t seq = 1; seq <= LINES_N; seq++)
        assert_int_equal(troupe_entry_get(ctx, "lines", troupe_seq_key(ctx, seq), seq), 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome counts(struct troupe_ctx *ctx, const struct troupe_info *info)
{
    (void)ctx;
    failed_n += info->status != TROUPE_OK;
    found_n += info->entries_n == 1 && entry_key_seq(info->entries[0].value) == info->tag;
    return TROUPE_UNCHANGED;
}

static void expect_reads(enum troupe_outcome (*body)(struct troupe_ctx *ctx), uint32_t found,
                         uint32_t failed)
{
    found_n = failed_n = 0;
    assert_int_equal(run(body), TROUPE_OK);
    testcluster_run(&t, 5000);
    assert_int_equal(found_n, found);
    assert_int_equal(failed_n, failed);
}

static void refuse_line_one(struct testcluster *cluster, uint32_t n, const struct store_request *r,
                            struct testcluster_fate *fate)
{
    (void)cluster, (void)n;
    for (size_t i = 0; r->op == STORE_ENTRIES && i < r->u.entries.ranges_n; i++) {
        if (entry_key_seq(r->u.entries.ranges[i].from) == 1)
            *fate = (struct testcluster_fate){
                .lost = true, .refused = true, .error = TROUPE_EUNAVAILABLE};
    }
}

static void reads_in_a_batch_succeed_and_fail_separately(void **state)
{
    (void)state;
    journal_reader = counts;
    assert_int_equal(run(appends), TROUPE_OK);
    unload();
    expect_reads(gets_each_line, LINES_N, 0);
    unload();
    t.on_store = refuse_line_one;
    expect_reads(gets_each_line, LINES_N - 1, 1);
}

static enum troupe_outcome reads_too_much(struct troupe_ctx *ctx)
{
    struct troupe_bytes key = troupe_seq_key(ctx, 1);
    for (int i = 0; i < ENTRY_READS_MAX; i++)
        assert_int_equal(troupe_entry_get(ctx, "lines", key, 1), 0);
    assert_int_equal(troupe_entry_get(ctx, "lines", key, 1), TROUPE_ELIMIT);
    return TROUPE_UNCHANGED;
}

static void only_reads_in_progress_count_toward_the_limit(void **state)
{
    (void)state;
    journal_reader = counts;
    assert_int_equal(run(appends), TROUPE_OK);
    expect_reads(reads_too_much, ENTRY_READS_MAX, 0);
    expect_reads(gets_each_line, LINES_N, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(reads_in_a_batch_succeed_and_fail_separately),
        TEST(only_reads_in_progress_count_toward_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
