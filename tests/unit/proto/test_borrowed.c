/* Random messages with one borrowed pointer, or none: both searches see what was planted, and what
 * is left can be freed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "proto/borrowed.h"
#include "proto/owned.h"
#include "sample.pb-c.h"
#include "tools/sim/random.h"

static _Alignas(16) uint8_t lent[64];

struct maker {
    struct dice dice;
    uint32_t countdown;  /* blocks until the borrowed one */
    const char *planted; /* the field of that block; NULL: there is none yet */
    bool last;           /* no later element of a list stands behind it */
};

/* Returns a zeroed block of the heap; or NULL, with a borrowed one in *to. */
static void *block(struct maker *m, void *to, size_t bytes, const char *field, bool last)
{
    bool borrowed = m->countdown-- == 0;
    void *p = borrowed ? lent + dice_below(&m->dice, sizeof lent) : calloc(1, bytes);
    memcpy(to, &p, sizeof p);
    if (!borrowed)
        return p;
    m->planted = field;
    m->last = last;
    return NULL;
}

static void make_leaf(struct maker *m, Sample__Leaf **to, const char *field, bool last)
{
    if (block(m, to, sizeof **to, field, last) == NULL)
        return;
    sample__leaf__init(*to);
    block(m, &(*to)->name, 1, "name", last);
}

static void make_choice(struct maker *m, Sample__Every *e, bool last)
{
    e->choice_case = SAMPLE__EVERY__CHOICE_TEXT + dice_below(&m->dice, 4);
    if (e->choice_case == SAMPLE__EVERY__CHOICE_TEXT)
        block(m, &e->text, 1, "text", last);
    else if (e->choice_case == SAMPLE__EVERY__CHOICE_NUMBER)
        e->number = 7; /* not to be followed */
    else if (e->choice_case == SAMPLE__EVERY__CHOICE_CHOSEN)
        make_leaf(m, &e->chosen, "chosen", last);
    else
        block(m, &e->data.data, 1, "data", last);
}

static void make(struct maker *m, Sample__Every **to, const char *field, int depth, bool last)
{
    if (block(m, to, sizeof **to, field, last) == NULL)
        return;
    Sample__Every *e = *to;
    size_t n = 1 + dice_below(&m->dice, 3);
    sample__every__init(e);
    block(m, &e->a_string, 1, "a_string", last);
    block(m, &e->a_bytes.data, 1, "a_bytes", last);
    block(m, &e->int32s, (e->n_int32s = n) * sizeof *e->int32s, "int32s", last);
    make_leaf(m, &e->leaf, "leaf", last);
    make_choice(m, e, last);
    bool own = block(m, &e->strings, (e->n_strings = n) * sizeof(void *), "strings", last);
    for (size_t i = 0; own && i < n; i++)
        block(m, &e->strings[i], 1, "strings", last && i == n - 1);
    own = block(m, &e->blobs, (e->n_blobs = n) * sizeof *e->blobs, "blobs", last);
    for (size_t i = 0; own && i < n; i++)
        block(m, &e->blobs[i].data, 1, "blobs", last && i == n - 1);
    own = depth > 0 && block(m, &e->many, (e->n_many = n) * sizeof(void *), "many", last);
    for (size_t i = 0; own && i < n; i++)
        make(m, &e->many[i], "many", depth - 1, last && i == n - 1);
}

static bool is_lent(void *data, const void *pointer)
{
    return borrowed_has(troupe_bytes(lent, sizeof lent), pointer);
}

static void what_is_planted_is_found(void **state)
{
    const struct troupe_bytes span = troupe_bytes(lent, sizeof lent);
    struct arena arena;
    size_t planted_n = 0;
    arena_init(&arena, 0, 0);
    const struct borrowed_layout *layout = borrowed_lay_out(&arena, &sample__every__descriptor);
    for (uint64_t seed = 1; seed <= 3000; seed++) {
        struct maker m = {.dice = dice_new(seed)};
        struct borrowed_search look = {.is_borrowed = is_lent};
        struct borrowed_search drop = {.is_borrowed = is_lent, .drops = true};
        Sample__Every *e;
        m.countdown = 1 + dice_below(&m.dice, 150);
        make(&m, &e, "", 2, true);
        bool planted = m.planted != NULL;
        planted_n += planted;
        assert_int_equal(borrowed_scan(layout, e, span, false), planted && m.last);
        assert_int_equal(borrowed_find(&look, &e->base), planted);
        assert_int_equal(borrowed_scan(layout, e, span, true), planted);
        assert_int_equal(borrowed_find(&drop, &e->base), planted);
        if (planted)
            assert_string_equal(drop.field->name, m.planted);
        assert_false(borrowed_scan(layout, e, span, true));
        owned_free(&e->base);
    }
    assert_in_range(planted_n, 1000, 2900);
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(what_is_planted_is_found)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
