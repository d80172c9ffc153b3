/* Compares marks with an oracle that copies all collections at each mark, under random writes,
 * trims, drops, reveals, saves, gaps and retention. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/collections/collections.h"
#include "tools/sim/random.h"

enum { KEYS_N = 12, SEEDS_N = 200, STEPS_N = 300, PLACES_N = 4 };

static struct {
    struct dice dice;
    struct arena arena;
    struct collections cs;
    struct collections copies[COLLECTIONS_MARKS_MAX];
    struct section saving;
    bool is_saving;
    uint32_t now_s;
} w;
static uint32_t restored_applied_n, forgotten_n, revived_n;

static uint32_t below(uint64_t n)
{
    return (uint32_t)dice_below(&w.dice, n);
}

/* A table and a log, each visible and hidden. */
static struct troupe_bytes name_at(uint32_t place)
{
    return troupe_bytes_of(place % 2 == 0 ? "table" : "log");
}

static struct collection *find(const struct collections *cs, uint32_t place)
{
    return collections_find(cs, name_at(place), place >= 2);
}

static void write_one(void)
{
    uint8_t room[ENTRY_SEQ_BYTES];
    uint32_t place = below(PLACES_N), what = below(100);
    struct collection *c = find(&w.cs, place);
    if (c == NULL)
        assert_int_equal(collections_add(&w.cs, name_at(place), place >= 2, place % 2 == 1,
                                         dice_throw(&w.dice), &c),
                         0);
    uint64_t i = collection_is_log(c) ? c->low + below(c->next - c->low + 1) : below(KEYS_N);
    if (what == 0) {
        collections_reveal(&w.cs);
    } else if (what < 3) {
        collections_drop(&w.cs, c);
    } else if (what < 10 && collection_is_log(c)) {
        collection_set_bounds(c, i, c->next);
    } else {
        const struct section_change change = {.key = entry_seq_key(i, room),
                                              .removed = what < 30,
                                              .version = what,
                                              .value = troupe_bytes("12345678", below(9))};
        assert_int_equal(collections_write(&w.cs, c, &change), 0);
    }
}

static void run_callback(void)
{
    for (uint32_t n = 1 + below(5); n > 0; n--)
        write_one();
    if (below(4) > 0)
        collections_keep(&w.cs);
    else
        collections_undo(&w.cs);
}

static void copy_collection(struct collections *to, const struct collection *from)
{
    struct collection *c;
    assert_int_equal(collections_add(to, troupe_bytes_of(from->name), from->hidden, from->next != 0,
                                     from->number, &c),
                     0);
    c->floor = from->floor;
    c->base = from->base;
    c->head = from->head;
    c->low = from->low;
    c->next = from->next;
    for (const struct list *l = from->changes.next; l != &from->changes; l = l->next) {
        const struct entry_change *original = collections__change_at(l);
        if (original->displaced)
            continue;
        const struct section_change change = {.version = original->version,
                                              .removed = original->removed,
                                              .key = entry_change_key(original),
                                              .value = entry_change_value(original)};
        struct entry_change *copy = collections__append(c, &change, original->number);
        assert_non_null(copy);
        copy->applied_s = original->applied_s;
        collections__enter(c, copy);
    }
}

static void copy_all(struct collections *to)
{
    collections_init(to);
    for (const struct list *l = w.cs.all.next; l != &w.cs.all; l = l->next)
        copy_collection(to, collection_at(l));
    collections_keep(to);
    assert_int_equal(collections_memory(to), collections_memory(&w.cs));
    assert_int_equal(collections_pending_bytes(to), collections_pending_bytes(&w.cs));
}

static void assert_same_changes(const struct collection *got, const struct collection *want)
{
    const struct list *g = got->changes.next;
    for (const struct list *l = want->changes.next; l != &want->changes; l = l->next, g = g->next) {
        while (g != &got->changes && collections__change_at(g)->displaced)
            g = g->next;
        assert_ptr_not_equal(g, &got->changes);
        const struct entry_change *a = collections__change_at(g), *b = collections__change_at(l);
        assert_ptr_equal(collection_change(got, entry_change_key(b)), a);
        assert_true(a->number == b->number && a->version == b->version && a->removed == b->removed);
        assert_true(troupe_bytes_equal(entry_change_value(a), entry_change_value(b)));
        if (a->number <= got->base)
            assert_int_equal(a->applied_s, b->applied_s);
    }
    assert_int_equal(got->bytes, want->bytes);
    assert_int_equal(got->pending_bytes, want->pending_bytes);
}

static void assert_same(const struct collections *oracle)
{
    for (uint32_t place = 0; place < PLACES_N; place++) {
        const struct collection *got = find(&w.cs, place), *want = find(oracle, place);
        assert_int_equal(got == NULL, want == NULL);
        if (got == NULL || want == NULL)
            continue;
        assert_true(got->number == want->number && got->head == want->head);
        assert_true(got->floor == want->floor && got->base == want->base);
        assert_true(got->low == want->low && got->next == want->next);
        assert_same_changes(got, want);
    }
}

static void count_cases(void)
{
    revived_n += !list_is_empty(&w.cs.retired[w.cs.marks_n - 1]);
    for (const struct list *l = w.cs.all.next; l != &w.cs.all; l = l->next) {
        const struct collection *c = collection_at(l);
        const struct entry_change *change = c->marks[w.cs.marks_n - 1].displaced;
        for (; change != NULL; change = change->child[0]) {
            forgotten_n += change->number <= c->floor;
            restored_applied_n += change->number > c->floor && change->number <= c->base;
        }
    }
}

static void mark(void)
{
    copy_all(&w.copies[w.cs.marks_n]);
    collections_mark(&w.cs);
}

static void roll_back(void)
{
    count_cases();
    collections_roll_back(&w.cs);
    assert_same(&w.copies[w.cs.marks_n]);
    collections_close(&w.copies[w.cs.marks_n]);
}

static void unmark(void)
{
    struct collections before;
    copy_all(&before);
    collections_unmark(&w.cs);
    assert_same(&before);
    collections_close(&before);
    collections_close(&w.copies[w.cs.marks_n]);
}

/* A save begins without marks, and may end under them. */
static void step_save(void)
{
    if (!w.is_saving && w.cs.marks_n == 0) {
        assert_true(section_read(collections_section(&w.cs, &w.arena), &w.saving));
        w.is_saving = true;
    } else if (w.is_saving) {
        bool has_failed = below(6) == 0;
        for (size_t i = 0; i <= w.cs.marks_n && !has_failed; i++)
            collections_applied(i < w.cs.marks_n ? &w.copies[i] : &w.cs, &w.saving, w.now_s);
        w.now_s++;
        w.is_saving = false;
    }
}

/* Makes a copy forget what its original has forgotten, which must have been due. */
static void follow_floor(struct collection *copy, const struct collection *c, uint32_t before_s)
{
    for (struct list *l = copy->changes.next, *next; l != &copy->changes; l = next) {
        struct entry_change *change = collections__change_at(l);
        next = l->next;
        if (change->number > c->floor)
            break;
        assert_true(change->number <= copy->base && change->applied_s < before_s);
        collections__discard(copy, change);
    }
    copy->floor = c->floor;
}

static void forget(void)
{
    uint32_t before_s = w.now_s - below(4);
    collections_forget(&w.cs, before_s);
    for (size_t i = 0; i < w.cs.marks_n * PLACES_N; i++) {
        struct collection *copy = find(&w.copies[i / PLACES_N], i % PLACES_N);
        for (const struct list *l = w.cs.all.next; copy != NULL && l != &w.cs.all; l = l->next) {
            if (collection_at(l)->number == copy->number)
                follow_floor(copy, collection_at(l), before_s);
        }
    }
}

static void assert_nothing_is_retained_for_marks(void)
{
    for (size_t i = 0; i < COLLECTIONS_MARKS_MAX; i++)
        assert_true(list_is_empty(&w.cs.retired[i]));
    for (const struct list *l = w.cs.all.next; l != &w.cs.all; l = l->next) {
        const struct collection *c = collection_at(l);
        for (const struct list *k = c->changes.next; k != &c->changes; k = k->next)
            assert_false(collections__change_at(k)->displaced);
    }
}

static void step(void)
{
    uint32_t what = below(20);
    if (what < 8)
        run_callback();
    else if (what < 13)
        step_save();
    else if (what < 15)
        forget();
    else if (what < 17 && w.cs.marks_n < COLLECTIONS_MARKS_MAX)
        mark();
    else if (what < 19 && w.cs.marks_n > 0)
        roll_back();
    else if (w.cs.marks_n > 0)
        unmark();
    if (w.cs.marks_n == 0)
        assert_nothing_is_retained_for_marks();
}

static void rollbacks_match_a_copy(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS_N; seed++) {
        memset(&w, 0, sizeof w);
        w.dice = (struct dice){seed};
        w.now_s = 10;
        arena_init(&w.arena, 0, 0);
        collections_init(&w.cs);
        for (int i = 0; i < STEPS_N; i++)
            step();
        for (size_t i = 0; i < w.cs.marks_n; i++)
            collections_close(&w.copies[i]);
        collections_close(&w.cs); /* often with marks */
        arena_close(&w.arena);
    }
    assert_true(restored_applied_n > 100 && forgotten_n > 20 && revived_n > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rollbacks_match_a_copy)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
