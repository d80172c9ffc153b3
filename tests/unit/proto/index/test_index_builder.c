/* Declarations, rows at their limits, and their way through an envelope. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/section.h"
#include "proto/index/builder.h"

static const struct troupe_index indexes[] = {{.name = "by_city", .by = "city", .order = "starts"},
                                              {.name = "a"},
                                              {.name = "b"},
                                              {.name = "c"},
                                              {.name = "d"}};
static struct troupe_kind kind = {.name = "gig", .indexes = indexes};
static struct arena arena;
static struct index_builder b;

static const char *read_rows(size_t indexes_n, const char *json)
{
    kind.indexes_n = indexes_n;
    index_builder_init(&b, &kind, &arena);
    index_builder_read_json(&b, troupe_bytes_of(json));
    return b.why == NULL ? "" : b.why;
}

#define READ(n, ...) read_rows(n, arena_printf(&arena, __VA_ARGS__))

static const char *groups(int n)
{
    const char *all = "\"\",\"1\"";
    for (int i = 1; i <= n; i++)
        all = arena_printf(&arena, "%s,\"%d\"", all, i);
    return all;
}

static void stored_hashes_never_change(void **state)
{
    assert_int_equal(index_number(&kind, &indexes[0]), 0x2619d6007364380b);
    assert_int_equal(index_revision(&kind, &indexes[0]), 0xf7000a9d);
    assert_int_equal(index_worker_version(1, "open", "title"), 0x3ce0ed1d);
    assert_int_equal(index_tag(1, troupe_bytes("a\0\1\3", 4)), 0x44603d11);
}

static void each_limit_is_exact(void **state)
{
    for (int over = 0; over < 2; over++) {
        const char *large = arena_printf(&arena, "[[\"\"],[],{%4092s}]", "");
        const char *found[] = {
            READ(1, "[[[%s],[1],{%4000s}]]", groups(128 + over), ""),
            READ(1, "[[[\"%*s\"],[1],{}]]", 255 + over, ""),
            READ(1, "[[[\"a\"],[\"%*s\"],{}]]", 506 + over, ""),
            READ(1, "[[[\"a\"],[1],{%*s}]]", 4094 + over, ""),
            READ(1, "[[[\"a\"],[-900719925474099%d],{}]]", 1 + over),
            READ(5, "[null,%s,%s,%s,[[\"\"],[],{%*s}]]", large, large, large, 4092 + over, ""),
        };
        const char *expected[] = {"128 index rows", "255 bytes", "512 bytes",
                                  "4 KiB",          "2^53",      "16 KiB"};
        for (size_t i = 0; i < sizeof found / sizeof found[0]; i++)
            assert_true(over ? strstr(found[i], expected[i]) != NULL : found[i][0] == '\0');
    }
}

static void a_wrong_item_fails_only_its_own_index(void **state)
{
    static const char *const items[] = {"\"threw\"",
                                        "1",
                                        "{}",
                                        "[]",
                                        "[[1],[1],{}]",
                                        "[\"a\",[1],{}]",
                                        "[[\"a\",1],[1],{}]",
                                        "[[\"a\"],[],{}]",
                                        "[[\"a\"],[1,2],{}]",
                                        "[[\"a\"],[[1]],{}]",
                                        "[[\"a\"],[1],3]",
                                        "[[\"a\"],[1e999],{}]"};
    for (size_t i = 0; i < sizeof items / sizeof items[0]; i++) {
        assert_non_null(strstr(READ(2, "[%s,[[\"\"],[],{}]]", items[i]), "index by_city: "));
        assert_true(b.parts[0].has_failed && !b.parts[1].has_failed);
        assert_int_equal(b.rows_n, 1);
    }
}

static void a_set_survives_its_envelope_and_no_cut(void **state)
{
    static uint8_t set[INDEX_SET_BYTES_MAX];
    struct envelope out;
    struct index_part part;
    assert_string_equal(READ(1, "[[[%s],[1],{\"a\":1}]]", groups(12)), "");
    size_t len = (size_t)(index_set_put(set, 7, 9, b.rows, b.rows_n) - set);
    for (size_t cut = 1; cut <= len; cut++)
        assert_int_equal(index_set_is_valid(troupe_bytes(set, cut)), cut == len);
    const struct envelope in = {.section = troupe_bytes("\1", 1),
                                .index_set = {set, len},
                                .window = troupe_bytes_of("ids")};
    assert_true(envelope_read(section_strip(envelope_write(&in, &arena), &arena), &out));
    assert_true(troupe_bytes_equal(out.window, in.window) &&
                index_set_find(out.index_set, 7, &part));
    for (size_t i = 0; i < 12; i++) {
        assert_true(index_part_next(&part) && troupe_bytes_equal(part.row.key, b.rows[i].key));
        assert_true(troupe_bytes_equal(part.row.value, troupe_bytes_of("{\"a\":1}")));
    }
    assert_false(index_part_next(&part));
}

static void wrong_declarations_are_explained(void **state)
{
    static const struct {
        struct troupe_index index;
        const char *why;
    } cases[] = {{{0}, "its name"},
                 {{.name = "by.city"}, "its name"},
                 {{.name = "a", .by = ""}, "`by`"},
                 {{.name = "a", .roles = "@self"}, "has a policy"},
                 {{.name = "a", .order = "a, b c d"}, "three"},
                 {{.name = "a", .order = " a, b, c "}, "`rows`"}};
    char why[256];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct troupe_kind def = {.name = "gig", .indexes = &cases[i].index, .indexes_n = 1};
        assert_false(indexes_are_valid(&def, why, sizeof why));
        assert_non_null(strstr(why, cases[i].why));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stored_hashes_never_change),
        cmocka_unit_test(each_limit_is_exact),
        cmocka_unit_test(a_wrong_item_fails_only_its_own_index),
        cmocka_unit_test(a_set_survives_its_envelope_and_no_cut),
        cmocka_unit_test(wrong_declarations_are_explained),
    };
    arena_init(&arena, 0, 0);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}
