/* The list of the rows that the store has confirmed last. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/entities/persist/confirmed.h"

static struct confirmed list;
static struct arena arena;

static int set_up(void **state)
{
    confirmed_init(&list);
    arena_init(&arena, 0, 0);
    return 0;
}

static int tear_down(void **state)
{
    confirmed_close(&list);
    arena_close(&arena);
    return 0;
}

static void add(uint8_t kind, struct troupe_bytes id, uint64_t version)
{
    assert_true(
        confirmed_add(&list, &(struct confirmed_row){.kind = kind, .version = version}, id));
}

static void an_empty_list_is_no_error(void **state)
{
    size_t n = 1;
    assert_non_null(confirmed_newest(&list, &arena, &n));
    assert_int_equal(n, 0);
}

/* The newest row need not have the highest version, as after a purge. */
static void each_entity_has_its_newest_row(void **state)
{
    static const struct {
        uint8_t kind;
        const char *id;
        uint64_t version;
    } newest[] = {{0, "a", 1}, {0, "b", 2}, {0, "ab", 3}, {1, "a", 4}};
    enum { N = sizeof newest / sizeof newest[0] };
    size_t n;
    for (size_t i = 0; i < CONFIRMED_ROWS - 2; i++) /* the newest rows span both generations */
        add(newest[i % N].kind, troupe_bytes_of(newest[i % N].id), 100 + i);
    for (size_t i = 0; i < N; i++)
        add(newest[i].kind, troupe_bytes_of(newest[i].id), newest[i].version);
    const struct confirmed_row **rows = confirmed_newest(&list, &arena, &n);
    assert_int_equal(n, N);
    for (size_t i = 0; i < N; i++) {
        assert_int_equal(rows[i]->kind, newest[i].kind);
        assert_true(troupe_bytes_equal(troupe_bytes(rows[i]->id, rows[i]->id_len),
                                       troupe_bytes_of(newest[i].id)));
        assert_int_equal(rows[i]->version, newest[i].version);
    }
}

static void the_list_keeps_a_bounded_number_of_the_last_rows(void **state)
{
    for (uint64_t added = 1; added <= 4 * CONFIRMED_ROWS + 1; added++) {
        size_t n;
        add(0, troupe_bytes(&added, sizeof added), added);
        if (added < CONFIRMED_ROWS || added % CONFIRMED_ROWS > 1)
            continue;
        const struct confirmed_row **rows = confirmed_newest(&list, &arena, &n);
        assert_in_range(n, CONFIRMED_ROWS, 2 * CONFIRMED_ROWS);
        for (size_t i = 0; i < n; i++)
            assert_in_range(rows[i]->version, added - n + 1, added);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_empty_list_is_no_error),
        TEST(each_entity_has_its_newest_row),
        TEST(the_list_keeps_a_bounded_number_of_the_last_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
