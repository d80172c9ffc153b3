/* Compares a collection with a plain array, under random writes, undos, rollbacks, saves, handoffs,
 * evictions and reads. Saves and reads take several steps, so that they overlap with everything
 * else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "node/collections/page.h"
#include "tools/sim/random.h"

enum { KEYS_N = 48, SEEDS_N = 900, STEPS_N = 600 };

struct model {
    uint32_t values[KEYS_N]; /* 0: no entry */
    uint64_t number, applied;
};

static uint8_t keys[KEYS_N][ENTRY_SEQ_BYTES];
static uint32_t from_memory_n, from_store_n, from_cache_n;
static struct {
    struct dice dice;
    struct arena arena;
    struct collections cs;
    bool is_log, uses_cache, reads_ahead;
    uint32_t now_s, last_value;
    struct model truth, marked, store;
    struct section saving;
    int save_step, read_step;
    struct page page;
    struct store_range range, ahead;
} w;

static uint32_t below(uint64_t n)
{
    return (uint32_t)dice_below(&w.dice, n);
}

static struct troupe_bytes key_of(uint64_t i)
{
    return entry_seq_key(i, keys[i]);
}

static struct collection *find(void)
{
    return collections_find(&w.cs, troupe_bytes_of("c"), false);
}

static void write_one(void)
{
    struct collection *c = find();
    if (c == NULL)
        assert_int_equal(
            collections_add(&w.cs, troupe_bytes_of("c"), false, w.is_log, dice_throw(&w.dice), &c),
            0);
    uint64_t i = w.is_log ? c->low + below(c->next - c->low + 1) : below(KEYS_N);
    uint32_t what = below(200), value = what < 70 ? 0 : ++w.last_value;
    if (w.is_log && what > 140)
        i = c->next;
    if (what == 0 || i == KEYS_N) {
        collections_drop(&w.cs, c);
        w.truth = (struct model){0};
    } else if (what < 5 && w.is_log) {
        collection_set_bounds(c, i, c->next);
        memset(w.truth.values, 0, i * sizeof value);
    } else {
        const struct section_change change = {.key = key_of(i),
                                              .removed = value == 0,
                                              .version = value,
                                              .value = troupe_bytes(&value, sizeof value)};
        assert_int_equal(collections_write(&w.cs, c, &change), 0);
        w.truth.values[i] = value;
    }
}

static void run_callback(void)
{
    struct model before = w.truth;
    size_t memory = collections_memory(&w.cs), pending = collections_pending_bytes(&w.cs);
    for (uint32_t n = 1 + below(4); n > 0; n--)
        write_one();
    if (below(4) > 0) {
        collections_keep(&w.cs);
        return;
    }
    collections_undo(&w.cs);
    w.truth = before;
    assert_int_equal(collections_memory(&w.cs), memory);
    assert_int_equal(collections_pending_bytes(&w.cs), pending);
}

static void apply(const struct section_collection *c)
{
    struct section_change change;
    if (c->number != w.store.number)
        w.store = (struct model){.number = c->number};
    assert_in_range(w.store.applied, c->base, c->head);
    for (struct troupe_bytes rest = c->changes; section_next_change(&rest, &change);)
        w.store.values[entry_key_seq(change.key)] = change.removed ? 0 : change.version;
    w.store.applied = c->head;
}

static void step_save(void)
{
    if (w.save_step == 0 && w.cs.marks_n > 0)
        return;
    if (w.save_step == 0)
        assert_true(section_read(collections_section(&w.cs, &w.arena), &w.saving));
    else if (w.save_step == 1 && w.saving.n > 0)
        apply(&w.saving.all[0]);
    else if (w.save_step == 2 && below(8) != 0) /* else the answer is lost */
        collections_applied(&w.cs, &w.saving, w.now_s++);
    w.save_step = (w.save_step + 1) % 3;
}

static void step_transaction(void)
{
    if (w.cs.marks_n == 0) {
        w.marked = w.truth;
        collections_mark(&w.cs);
    } else if (below(2) == 0) {
        w.truth = w.marked;
        collections_roll_back(&w.cs);
    } else {
        collections_unmark(&w.cs);
    }
}

static void hand_off(void)
{
    struct section image;
    size_t pending = collections_pending_bytes(&w.cs);
    assert_true(section_read(collections_section(&w.cs, &w.arena), &image));
    collections_close(&w.cs);
    assert_int_equal(collections_load(&w.cs, &image, w.now_s - 1), 0);
    assert_int_equal(collections_pending_bytes(&w.cs), pending);
}

static void select_range(const struct model *m, struct store_range *r)
{
    r->entries = arena_calloc(&w.arena, KEYS_N, sizeof *r->entries);
    for (uint32_t k = 0; k < KEYS_N && r->entries_n < r->limit; k++) {
        uint32_t i = r->reverse ? KEYS_N - 1 - k : k, value = m->values[i];
        if (value != 0 && entry_key_compare(r->from, key_of(i)) <= 0 &&
            entry_key_compare(key_of(i), r->to) < 0)
            r->entries[r->entries_n++] = (struct store_entry){
                key_of(i), arena_copy(&w.arena, troupe_bytes(&value, sizeof value)), value};
    }
    r->applied = m->applied;
}

static struct troupe_bytes after(uint32_t i)
{
    return troupe_bytes(arena_copy(&w.arena, key_of(i)).data, ENTRY_SEQ_BYTES + 1);
}

static void begin_read(void)
{
    uint32_t i = below(KEYS_N);
    struct troupe_bytes from = below(2) == 0 ? troupe_bytes("", 0) : after(i);
    struct troupe_bytes to = below(2) == 0 ? ENTRY_KEYS_END : key_of(below(KEYS_N));
    uint32_t limit = below(below(2) == 0 ? 4 : KEYS_N);
    if (below(4) == 0)
        page_init(&w.page, key_of(i), after(i), 1, false);
    else
        page_init(&w.page, from, to, limit, below(2) == 0);
}

static void check_result(const struct page_result *got)
{
    struct store_range want = {
        .from = w.page.from, .to = w.page.to, .limit = w.page.limit, .reverse = w.page.reverse};
    select_range(&w.truth, &want);
    assert_int_equal(got->n, want.entries_n);
    for (size_t i = 0; i < got->n; i++) {
        assert_true(troupe_bytes_equal(got->entries[i].key, want.entries[i].key));
        assert_true(troupe_bytes_equal(got->entries[i].value, want.entries[i].value));
        assert_int_equal(got->entries[i].version, want.entries[i].version);
    }
    from_store_n += w.page.answers_n > 1;
    from_memory_n += got->n > 1 && w.page.answers_n == 0 && find()->floor > 0;
}

static int merge(struct page_result *got)
{
    if (!w.uses_cache)
        return page_merge(&w.page, find(), &w.arena, got);
    bool is_new = w.page.answers_n == 0;
    int rc = page_recall(&w.page, find(), &w.arena, got);
    from_cache_n += rc == 0 && is_new && w.page.answers_n > 0;
    return rc;
}

static void take_answer(void)
{
    struct collection *c = find();
    if (w.uses_cache && c != NULL) {
        if (w.reads_ahead)
            page_remember(c, &w.ahead);
        page_remember(c, &w.range);
    }
    page_add(&w.page, c, &w.range);
}

static void step_read(void)
{
    struct page_result got;
    if (w.read_step == 0 && merge(&got) == 0) {
        check_result(&got);
        page_close(&w.page);
        begin_read();
        return;
    }
    if (w.read_step == 0) {
        w.range = page_wanted(&w.page, find());
        w.reads_ahead =
            cache_plan_ahead(&find()->cache, &w.range, &w.arena, &w.ahead) && below(4) == 0;
        w.ahead.limit = 1 + below(8);
    } else if (w.read_step == 1 && w.range.number == w.store.number) {
        select_range(&w.store, &w.range);
        if (w.reads_ahead)
            select_range(&w.store, &w.ahead);
    } else if (w.read_step == 2) {
        take_answer();
    }
    w.read_step = (w.read_step + 1) % 3;
}

static void step(void)
{
    uint32_t what = below(22);
    if (what < 4)
        run_callback();
    else if (what < 10)
        step_save();
    else if (what < 12)
        collections_forget(&w.cs, w.now_s - below(3));
    else if (what == 12 && w.cs.marks_n == 0 && (!w.uses_cache || below(8) == 0))
        hand_off();
    else if (what == 13 && (w.cs.marks_n > 0 || below(3) == 0))
        step_transaction();
    else if (what == 14 && find() != NULL && below(3) == 0)
        cache_trim(&find()->cache, below(find()->cache.bytes + 1));
    else if (what == 15 && find() != NULL && w.is_log)
        cache_drop_before(&find()->cache, key_of(find()->low % KEYS_N));
    else
        step_read();
}

static void reads_match_the_model(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS_N; seed++) {
        memset(&w, 0, sizeof w);
        w.dice = (struct dice){seed};
        w.is_log = seed % 2 == 0;
        w.uses_cache = seed % 3 != 0;
        w.now_s = 10;
        arena_init(&w.arena, 0, 0);
        collections_init(&w.cs);
        begin_read();
        for (int i = 0; i < STEPS_N; i++)
            step();
        page_close(&w.page);
        collections_close(&w.cs);
        arena_close(&w.arena);
    }
    assert_true(from_memory_n > 100 && from_store_n > 100 && from_cache_n > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(reads_match_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
