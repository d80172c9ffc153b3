/* Cases that test_collections_model.c does not reach: limits, several collections, and damage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/collections/page.h"

static uint8_t zeros[ENTRY_VALUE_BYTES_MAX];
static struct collections cs;
static struct collection *table;
static struct section section;
static struct arena arena;
static struct page page;

static int add_table(uint8_t letter, bool hidden, struct collection **added)
{
    return collections_add(&cs, troupe_bytes(&letter, 1), hidden, false, letter, added);
}

static int put(struct collection *c, uint8_t key, size_t len)
{
    struct section_change change = {.key = troupe_bytes(&key, 1),
                                    .value = troupe_bytes(zeros, len)};
    return collections_write(&cs, c, &change);
}

static void make_section(void)
{
    collections_keep(&cs);
    assert_true(section_read(collections_section(&cs, &arena), &section));
}

static void save(uint32_t now_s)
{
    make_section();
    collections_applied(&cs, &section, now_s);
}

/* Starts with one table, whose key "a" was saved at second 10. */
static int set_up(void **state)
{
    (void)state;
    collections_init(&cs);
    arena_init(&arena, 0, 0);
    page_init(&page, troupe_bytes_of(""), ENTRY_KEYS_END, 2, false);
    assert_int_equal(add_table('A', false, &table), 0);
    assert_int_equal(put(table, 'a', 1), 0);
    save(10);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    page_close(&page);
    arena_close(&arena);
    collections_close(&cs);
    return 0;
}

static void hidden_collections_have_their_own_limit(void **state)
{
    struct collection *c;
    (void)state;
    for (int i = 1; i <= COLLECTIONS_MAX; i++)
        assert_int_equal(add_table((uint8_t)('A' + i), false, &c),
                         i < COLLECTIONS_MAX ? 0 : TROUPE_ELIMIT);
    assert_int_equal(add_table('z', true, &c), 0);
    make_section();
}

static void a_pending_value_can_be_replaced_at_the_limit(void **state)
{
    (void)state;
    for (uint8_t key = 0; key < 8; key++)
        assert_int_equal(put(table, key, sizeof zeros), key < 7 ? 0 : TROUPE_ELIMIT);
    assert_int_equal(put(table, 0, sizeof zeros), 0);
}

static void the_oldest_change_of_any_collection_is_forgotten_first(void **state)
{
    struct collection *other;
    (void)state;
    assert_int_equal(add_table('B', false, &other), 0);
    assert_int_equal(put(other, 'a', 1), 0);
    save(20);
    assert_int_equal(put(table, 'a', 1), 0);
    save(30);
    assert_true(collections_forget(&cs, 25));
    assert_int_equal(other->floor, other->head);
    assert_int_equal(table->floor, 0);
}

/* Answers the page's next request with one large entry. */
static int answer(const char *key, uint64_t applied)
{
    struct store_entry entry = {.key = troupe_bytes_of(key),
                                .value = troupe_bytes(zeros, sizeof zeros)};
    struct store_range range = page_wanted(&page, table);
    range.applied = applied;
    range.entries = &entry;
    range.entries_n = 1;
    return page_add(&page, table, &range);
}

static void an_answer_from_a_longer_history_is_refused(void **state)
{
    (void)state;
    assert_int_equal(answer("a", table->head + 1), TROUPE_EVERSION);
}

static void a_page_is_read_again_when_its_oldest_answer_is_outdated(void **state)
{
    struct page_result result;
    (void)state;
    assert_false(collections_forget(&cs, 11));
    assert_int_equal(answer("a", table->head), 0);
    assert_int_equal(page_merge(&page, table, &arena, &result), TROUPE_EBUSY);
    assert_int_equal(put(table, 'a', 1), 0);
    save(20);
    assert_int_equal(answer("b", table->head), 0);
    assert_int_equal(page_merge(&page, table, &arena, &result), 0);
    assert_false(collections_forget(&cs, 21));
    assert_int_equal(page_merge(&page, table, &arena, &result), TROUPE_EBUSY);
}

static void a_rollback_uncovers_the_stored_entry_of_an_earlier_answer(void **state)
{
    struct page_result result;
    (void)state;
    assert_false(collections_forget(&cs, 11));
    collections_mark(&cs);
    assert_int_equal(put(table, 'a', 1), 0);
    collections_keep(&cs);
    assert_int_equal(answer("a", table->base), 0);
    assert_int_equal(answer("b", table->base), 0);
    collections_roll_back(&cs);
    assert_int_equal(page_merge(&page, table, &arena, &result), 0);
    assert_true(troupe_bytes_equal(result.entries[0].key, troupe_bytes_of("a")));
    assert_int_equal(result.entries[0].value.len, sizeof zeros);
}

static bool recalls(struct store_entry stored, uint64_t applied)
{
    struct page_result result;
    struct store_range range = page_wanted(&page, table);
    range.applied = applied;
    range.entries = &stored;
    range.entries_n = 1;
    page_remember(table, &range);
    bool is_known = page_recall(&page, table, &arena, &result) == 0;
    page_restart(&page);
    return is_known;
}

static void only_answers_that_stay_true_are_cached(void **state)
{
    const struct store_entry stored = {.key = troupe_bytes_of("a")};
    (void)state;
    assert_false(collections_forget(&cs, 11));
    assert_false(recalls(stored, table->floor - 1));
    assert_false(recalls(stored, table->head + 1));
    collections_mark(&cs);
    assert_int_equal(put(table, 'a', 1), 0);
    collections_keep(&cs);
    assert_false(recalls(stored, table->head)); /* a failover can lose the transaction */
    assert_false(recalls((struct store_entry){.key = troupe_bytes(zeros, 600)}, table->base));
    assert_true(recalls(stored, table->base));
}

static struct store_range range_of(struct troupe_bytes from, struct troupe_bytes to)
{
    return (struct store_range){.from = from, .to = to, .limit = 10, .bytes_max = 1000};
}

static void a_value_that_reaches_the_byte_limit_ends_an_answer(void **state)
{
    struct store_range range = range_of(troupe_bytes_of("a"), ENTRY_KEYS_END);
    struct store_range rest = range_of(troupe_bytes_of("b"), ENTRY_KEYS_END);
    struct store_entry entry = {.key = range.from, .value = troupe_bytes(zeros, range.bytes_max)};
    (void)state;
    range.entries = &entry;
    range.entries_n = 1;
    cache_add(&table->cache, &range);
    assert_false(cache_read(&table->cache, &rest, &arena));
    assert_true(cache_read(&table->cache, &range, &arena));
    assert_int_equal(range.entries_n, 1);
}

static void a_cache_counts_its_keys_and_values(void **state)
{
    struct store_range range = range_of(troupe_bytes_of(""), ENTRY_KEYS_END);
    struct store_entry entry = {.key = troupe_bytes(zeros, 500), .value = troupe_bytes(zeros, 500)};
    (void)state;
    range.entries = &entry;
    range.entries_n = 1;
    cache_add(&table->cache, &range);
    assert_in_range(table->cache.bytes, 1000, 1400);
    cache_clear(&table->cache);
    assert_int_equal(table->cache.bytes, 0);
}

static void the_key_between_two_cached_ranges_is_unknown(void **state)
{
    struct store_range below = range_of(troupe_bytes_of("a"), troupe_bytes_of("c"));
    struct store_range above = range_of(troupe_bytes("c", 2), troupe_bytes_of("e"));
    struct store_range range = range_of(below.to, above.to);
    (void)state;
    cache_add(&table->cache, &below);
    cache_add(&table->cache, &above);
    assert_false(cache_read(&table->cache, &range, &arena));
    range.reverse = above.reverse = true;
    assert_false(cache_read(&table->cache, &range, &arena));
    assert_true(cache_read(&table->cache, &above, &arena));
}

static void a_read_ahead_does_not_extend_the_longest_bound(void **state)
{
    struct store_range range =
        range_of(troupe_bytes(zeros, ENTRY_KEY_BYTES_MAX + 1), ENTRY_KEYS_END);
    struct store_range missed = range_of(troupe_bytes_of("a"), troupe_bytes_of("b")), ahead;
    (void)state;
    range.reverse = true;
    cache_add(&table->cache, &range);
    assert_true(cache_read(&table->cache, &range, &arena));
    cache_trim(&table->cache, table->cache.bytes - 1); /* evicts the upper bound */
    table->cache.misses = 0;
    assert_true(cache_plan_ahead(&table->cache, &missed, &arena, &ahead));
    assert_true(troupe_bytes_equal(ahead.from, range.from));
}

/* Caches n entries, deletes them, and reads the first page. */
static int recall_after_deleting(uint32_t n)
{
    struct page_result result;
    struct store_range range = {.to = ENTRY_KEYS_END, .limit = n + 1, .bytes_max = 1};
    range.entries = arena_calloc(&arena, n, sizeof *range.entries);
    for (; range.entries_n < n; range.entries_n++) {
        struct troupe_bytes key =
            entry_seq_key(range.entries_n, arena_alloc(&arena, ENTRY_SEQ_BYTES));
        range.entries[range.entries_n].key = key;
        assert_int_equal(
            collections_write(&cs, table, &(struct section_change){.key = key, .removed = true}),
            0);
    }
    collections_keep(&cs);
    cache_add(&table->cache, &range);
    page_restart(&page);
    return page_recall(&page, table, &arena, &result);
}

static void one_step_passes_a_limited_number_of_deleted_keys(void **state)
{
    (void)state;
    assert_false(collections_forget(&cs, 11));
    assert_int_equal(recall_after_deleting(2 * ENTRIES_READ_MAX), 0);
    assert_int_equal(recall_after_deleting(8 * ENTRIES_READ_MAX), TROUPE_EBUSY);
}

static void damaged_changes_are_refused(void **state)
{
    struct section_change change;
    (void)state;
    assert_int_equal(put(table, 'a', 1), 0);
    make_section();
    struct troupe_bytes cut = section.all[0].changes;
    cut.len--;
    assert_false(section_next_change(&cut, &change));
    collection_change(table, troupe_bytes_of("a"))->number = table->head + 1;
    assert_false(section_read(collections_section(&cs, &arena), &section));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(hidden_collections_have_their_own_limit),
        TEST(a_pending_value_can_be_replaced_at_the_limit),
        TEST(the_oldest_change_of_any_collection_is_forgotten_first),
        TEST(an_answer_from_a_longer_history_is_refused),
        TEST(a_page_is_read_again_when_its_oldest_answer_is_outdated),
        TEST(a_rollback_uncovers_the_stored_entry_of_an_earlier_answer),
        TEST(only_answers_that_stay_true_are_cached),
        TEST(a_value_that_reaches_the_byte_limit_ends_an_answer),
        TEST(a_cache_counts_its_keys_and_values),
        TEST(the_key_between_two_cached_ranges_is_unknown),
        TEST(a_read_ahead_does_not_extend_the_longest_bound),
        TEST(one_step_passes_a_limited_number_of_deleted_keys),
        TEST(damaged_changes_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
