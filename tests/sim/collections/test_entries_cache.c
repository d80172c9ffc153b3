/* Entries that were read stay in memory, within limits. The tests count requests to the store. */
#include "tests/sim/collections/journal.h"

enum { VALUE_BYTES = 20, MEMORY_BYTES = 2 << 20, LARGE_BYTES = 750 << 10 };

static uint32_t trips_n, tags_n, wanted, found_n;
static const char *journal_id;
static uint8_t large[LARGE_BYTES];

static void count_trips(struct testcluster *cluster, uint32_t n, const struct store_request *r,
                        struct testcluster_fate *fate)
{
    (void)cluster, (void)n, (void)fate;
    trips_n += r->op == STORE_ENTRIES;
    if (r->op == STORE_ENTRIES)
        assert_in_range(r->u.entries.ranges_n, 1, STORE_RANGES_MAX);
}

/* Consecutive numbers get keys that are far apart, like random IDs. */
static struct troupe_bytes key_of(uint32_t i, char room[16])
{
    snprintf(room, 16, "%08x", i * 2654435761U);
    return troupe_bytes_of(room);
}

static enum troupe_outcome adds_tags(struct troupe_ctx *ctx)
{
    static const char value[VALUE_BYTES] = "v";
    char room[16];
    for (uint32_t i = 0; i < tags_n; i++)
        assert_int_equal(
            troupe_entry_put(ctx, "tags", key_of(i, room), troupe_bytes(value, sizeof value)), 0);
    return TROUPE_DURABLE;
}

static enum troupe_outcome gets_tag(struct troupe_ctx *ctx)
{
    char room[16];
    assert_int_equal(troupe_entry_get(ctx, "tags", key_of(wanted, room), troupe_reply_later(ctx)),
                     0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome counts(struct troupe_ctx *ctx, const struct troupe_info *info)
{
    assert_int_equal(info->status, TROUPE_OK);
    found_n = (uint32_t)info->entries_n;
    if (info->tag != 0)
        troupe_reply_to(ctx, info->tag, troupe_bytes_of(""));
    return TROUPE_UNCHANGED;
}

static void run_at(enum troupe_outcome (*body)(struct troupe_ctx *ctx))
{
    journal_body = body;
    assert_int_equal(testcluster_call(&t, 0, "journal", journal_id, "run", troupe_bytes_of(""), 0,
                                      JOURNAL_CALL_MS)
                         .status,
                     TROUPE_OK);
}

static void store_tags(const char *id, uint32_t n)
{
    journal_id = id;
    tags_n = n;
    journal_reader = counts;
    t.on_store = count_trips;
    run_at(adds_tags);
    run_at(stops);
    testcluster_run(&t, 100);
}

/* Reads the keys from `first` on, and returns the number of requests to the store. */
static uint32_t trips_for(uint32_t first, uint32_t n)
{
    trips_n = 0;
    for (wanted = first; wanted < first + n; wanted++) {
        run_at(gets_tag);
        assert_int_equal(found_n, wanted < tags_n);
        testcluster_run(&t, 1);
    }
    return trips_n;
}

static void a_page_is_read_once_and_follows_later_writes(void **state)
{
    (void)state;
    journal_reader = NULL;
    say("a");
    unload();
    for (int i = 0; i < 3; i++)
        assert_string_equal(list("lines"), "1:a");
    say("b");
    testcluster_run(&t, (ENTRIES_RETAIN_S + 10) * 1000);
    assert_string_equal(list("lines"), "2:ab");
    assert_int_equal(figures().store_reads, 1);
    t.store_down = true;
    assert_string_equal(list("lines"), "2:ab");
    t.store_down = false;
    unload();
    assert_int_equal(figures().cached_bytes, 0);
}

/* The SDKs end each range of a log at `next`. */
static enum troupe_outcome reads_last_page(struct troupe_ctx *ctx)
{
    const struct troupe_range range = {.before =
                                           troupe_seq_key(ctx, troupe_entries_next(ctx, "lines")),
                                       .limit = 20,
                                       .reverse = true};
    assert_int_equal(troupe_entries_read(ctx, "lines", &range, troupe_reply_later(ctx)), 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome trims(struct troupe_ctx *ctx)
{
    assert_int_equal(troupe_entries_trim(ctx, "lines", 10), 0);
    return TROUPE_DURABLE;
}

static void the_last_page_outlasts_a_push_but_not_a_trim(void **state)
{
    (void)state;
    journal_reader = counts;
    for (int i = 0; i < 10; i++)
        say("a");
    unload();
    assert_int_equal(run(reads_last_page), TROUPE_OK);
    say("b");
    assert_int_equal(run(reads_last_page), TROUPE_OK);
    assert_int_equal(found_n, 11);
    uint64_t bytes = figures().cached_bytes;
    assert_int_equal(run(trims), TROUPE_OK);
    assert_true(figures().cached_bytes < bytes / 4);
    assert_int_equal(run(reads_last_page), TROUPE_OK);
    assert_int_equal(found_n, 2);
    assert_int_equal(figures().store_reads, 1);
}

static enum troupe_outcome reads_first_tags(struct troupe_ctx *ctx)
{
    const struct troupe_range range = {.limit = 5};
    assert_int_equal(troupe_entries_read(ctx, "tags", &range, troupe_reply_later(ctx)), 0);
    return TROUPE_UNCHANGED;
}

static void a_small_table_is_whole_after_one_read(void **state)
{
    (void)state;
    store_tags("a", 30);
    assert_int_equal(trips_for(0, 100), 1);
    store_tags("b", 30);
    run_at(reads_first_tags);
    assert_int_equal(trips_for(0, 100), 0);
}

static void a_large_table_becomes_whole_with_use(void **state)
{
    (void)state;
    store_tags("a", 20000);
    assert_int_equal(trips_for(tags_n, 1), 1);
    assert_true(figures().cached_bytes < 8 << 10);
    assert_in_range(trips_for(tags_n + 1, 3000), 20, 120);
    assert_in_range(trips_for(tags_n - 500, 1000), 0, 10);
}

static enum troupe_outcome gets_many_tags(struct troupe_ctx *ctx)
{
    char room[16];
    for (uint32_t i = 0; i < 40; i++)
        assert_int_equal(troupe_entry_get(ctx, "tags", key_of(i, room), 0), 0);
    return gets_tag(ctx);
}

static void concurrent_misses_read_ahead_once(void **state)
{
    (void)state;
    store_tags("a", 2000);
    run_at(gets_many_tags);
    assert_in_range(figures().store_reads, 30, 41 + 2);
}

static enum troupe_outcome fills_a_batch(struct troupe_ctx *ctx)
{
    for (int i = 0; i < STORE_RANGES_MAX - 1; i++)
        assert_int_equal(troupe_entry_get(ctx, "lines", troupe_seq_key(ctx, 1), 0), 0);
    return gets_tag(ctx);
}

static void a_read_ahead_does_not_overfill_a_batch(void **state)
{
    (void)state;
    say("a");
    store_tags("a", 30);
    trips_n = wanted = 0;
    run_at(fills_a_batch);
    assert_int_equal(trips_n, 2);
    assert_int_equal(figures().store_reads, STORE_RANGES_MAX + 1);
}

static void refuse_reads_ahead(struct testcluster *cluster, uint32_t n,
                               const struct store_request *r, struct testcluster_fate *fate)
{
    count_trips(cluster, n, r, fate);
    if (r->op == STORE_ENTRIES && r->u.entries.ranges_n > 1)
        *fate =
            (struct testcluster_fate){.lost = true, .refused = true, .error = TROUPE_EUNAVAILABLE};
}

static void a_refused_read_ahead_does_not_fail_the_read(void **state)
{
    (void)state;
    store_tags("a", 30);
    t.on_store = refuse_reads_ahead;
    assert_int_equal(trips_for(0, 1), 2);
}

static struct runtime_stats node_stats(void)
{
    struct runtime_stats stats;
    testcluster_stats(&t, 0, &stats);
    return stats;
}

static void the_caches_of_all_collections_count_as_memory(void **state)
{
    (void)state;
    say("a");
    store_tags("a", 30);
    trips_for(0, 1);
    struct runtime_stats before = node_stats();
    run_at(reads_last_page);
    uint64_t added = figures().cached_bytes - before.entries.cached_bytes;
    assert_in_range(added, 1, 1 << 10);
    assert_int_equal(node_stats().memory_bytes - before.memory_bytes, added);
}

static enum troupe_outcome appends_large_lines(struct troupe_ctx *ctx)
{
    for (int i = 0; i < 3; i++)
        assert_int_equal(troupe_entry_append(ctx, "lines", troupe_bytes(large, sizeof large), NULL),
                         0);
    return TROUPE_DIRTY;
}

static enum troupe_outcome gets_line(struct troupe_ctx *ctx)
{
    assert_int_equal(
        troupe_entry_get(ctx, "lines", troupe_seq_key(ctx, wanted), troupe_reply_later(ctx)), 0);
    return TROUPE_UNCHANGED;
}

static void a_log_caches_at_most_four_mebibytes(void **state)
{
    (void)state;
    journal_reader = counts;
    assert_int_equal(run(appends_large_lines), TROUPE_OK);
    assert_int_equal(run(appends_large_lines), TROUPE_OK);
    unload();
    for (wanted = 1; wanted <= 6; wanted++)
        assert_int_equal(run(gets_line), TROUPE_OK);
    assert_in_range(figures().cached_bytes, 5 * LARGE_BYTES, 4 << 20);
}

static void a_table_that_is_only_written_is_not_cached(void **state)
{
    (void)state;
    journal_id = "a";
    tags_n = 100;
    run_at(adds_tags);
    testcluster_run(&t, (ENTRIES_RETAIN_S + 10) * 1000);
    assert_int_equal(call("$entries", "{\"name\":\"tags\"}").status, TROUPE_OK);
    assert_int_equal(figures().store_reads, 1);
    assert_int_equal(figures().cached_bytes, 0);
}

static void a_new_table_that_is_read_never_needs_the_store(void **state)
{
    (void)state;
    store_tags("a", 0);
    tags_n = 100;
    run_at(adds_tags);
    assert_int_equal(trips_for(0, 1), 0);
    testcluster_run(&t, (ENTRIES_RETAIN_S + 10) * 1000);
    assert_int_equal(trips_for(0, 200), 0);
}

static void limit_memory(struct testcluster *cluster, uint32_t n, struct runtime_config *config)
{
    (void)cluster, (void)n;
    config->memory_bytes_max = MEMORY_BYTES;
}

static void restart_with_little_memory(void)
{
    testcluster_stop(&t, 0);
    testcluster_run(&t, 15000);
    t.tune = limit_memory;
    testcluster_start(&t, 0);
    testcluster_run(&t, 15000);
}

static void a_table_above_the_limit_is_not_read_ahead(void **state)
{
    (void)state;
    store_tags("a", 20000);
    restart_with_little_memory();
    trips_for(tags_n, 200);
    assert_in_range(figures().cached_bytes, MEMORY_BYTES / 16, MEMORY_BYTES / 8);
    uint64_t ranges = figures().store_reads;
    uint32_t trips = trips_for(tags_n + 200, 200);
    assert_true(trips > 100);
    assert_int_equal(figures().store_reads - ranges, trips);
    assert_int_equal(trips_for(tags_n + 390, 10), 0);
}

static void the_least_recently_read_entity_loses_its_cache(void **state)
{
    static const char *const ids[] = {"a", "b", "c", "d"};
    (void)state;
    for (size_t i = 0; i < 4; i++)
        store_tags(ids[i], 2000);
    restart_with_little_memory();
    for (size_t i = 0; i < 4; i++) {
        journal_id = ids[i];
        trips_for(0, tags_n);
        assert_true(figures().cached_bytes <= MEMORY_BYTES / 4);
        journal_id = ids[0];
        assert_int_equal(trips_for(0, tags_n), 0);
    }
    journal_id = ids[1];
    assert_true(trips_for(0, 10) > 0);
}

static void caches_shrink_when_no_entity_can_be_unloaded(void **state)
{
    (void)state;
    store_tags("a", 30);
    restart_with_little_memory();
    trips_for(0, 1);
    assert_true(figures().cached_bytes > 0);
    t.store_down = true;
    run_at(appends_large_lines);
    testcluster_run(&t, 100);
    assert_true(node_stats().memory_bytes > MEMORY_BYTES);
    assert_int_equal(figures().cached_bytes, 0);
    t.store_down = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_page_is_read_once_and_follows_later_writes),
        TEST(the_last_page_outlasts_a_push_but_not_a_trim),
        TEST(a_small_table_is_whole_after_one_read),
        TEST(a_large_table_becomes_whole_with_use),
        TEST(concurrent_misses_read_ahead_once),
        TEST(a_read_ahead_does_not_overfill_a_batch),
        TEST(a_refused_read_ahead_does_not_fail_the_read),
        TEST(the_caches_of_all_collections_count_as_memory),
        TEST(a_log_caches_at_most_four_mebibytes),
        TEST(a_table_that_is_only_written_is_not_cached),
        TEST(a_new_table_that_is_read_never_needs_the_store),
        TEST(a_table_above_the_limit_is_not_read_ahead),
        TEST(the_least_recently_read_entity_loses_its_cache),
        TEST(caches_shrink_when_no_entity_can_be_unloaded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
