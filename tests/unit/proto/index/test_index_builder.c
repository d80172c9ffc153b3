/* Declarations, rows at their limits, and their way through an envelope. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/section.h"
#include "common/base/utf8.h"
#include "proto/index/builder.h"
#include "proto/index/shorten.h"
#include "proto/json/scan.h"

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
    index_builder_init(&b, &kind, 0, &arena);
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
    assert_int_equal(index_revision(&kind, &indexes[0], 0), 0xf7000a9d);
    assert_int_not_equal(index_revision(&kind, &indexes[0], 1), 0xf7000a9d);
    assert_int_equal(index_worker_version(1, "open", "title"), 0x3ce0ed1d);
    assert_int_equal(index_tag(1, troupe_bytes("a\0\1\3", 4)), 0x44603d11);
}

static void a_long_group_gives_no_row_and_a_long_order_is_cut(void **state)
{
    assert_string_equal(READ(1, "[[[\"%255s\",\"%256s\"],[\"%600s\"],{}]]", "", "", ""), "");
    assert_int_equal(b.rows_n, 1);
    assert_int_equal(b.rows[0].key.len, INDEX_KEY_BYTES_MAX);
}

static void too_many_groups_leave_room_for_other_indexes(void **state)
{
    const char *large = arena_printf(&arena, "[[\"\"],[],{\"t\":\"%5000s\"}]", "");
    assert_string_equal(READ(1, "[[[%s],[1],{%4000s}]]", groups(128), ""), "");
    assert_non_null(strstr(READ(2, "[[[%s],[1],{}],%s]", groups(200), large), "128 index rows"));
    assert_true(b.parts[0].n == 127 && b.parts[1].n == 1 && !b.parts[1].has_failed);
    assert_non_null(strstr(
        READ(5, "[[[%s],[\"%500s\"],{}],%s,%s,%s,%s]", groups(100), "", large, large, large, large),
        "16 KiB"));
    assert_in_range(b.bytes, 15000, INDEX_ROWS_BYTES_MAX);
    assert_in_range(b.parts[0].n, 20, 30);
    for (size_t i = 1; i < 5; i++)
        assert_true(b.parts[i].n == 1 && !b.parts[i].has_failed);
}

static const char *repeated(const char *text, int n)
{
    size_t len = strlen(text);
    char *all = arena_calloc(&arena, (size_t)n + 1, len);
    for (int i = 0; i < n; i++)
        memcpy(all + (size_t)i * len, text, len);
    return all;
}

static void a_large_value_is_shortened(void **state)
{
    static const struct {
        const char *before, *piece, *after, *end;
    } cases[] = {
        {"\"", "\u9577", "\"", "\u9577\u2026\""},
        {"\"x", "\\ud83c\\udf89", "\"", "\\udf89\u2026\""},
        {"[{\"a\": \"", "\\\"", "\"}]", "\\\"\u2026\"}]"},
        {"{\"$set\":[", "12345, ", "0]}", ",12345]}"},
        {"{", "\"key\":true,", "\"z\":1}", ":true}"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(READ(1, "[[[\"a\"],[1],{\"t\":%s%s%s,\"n\":\"kept\"}]]",
                                 cases[i].before, repeated(cases[i].piece, 3000), cases[i].after),
                            "");
        struct troupe_bytes value = b.rows[0].value, json;
        const char *end = arena_printf(&arena, "%s,\"n\":\"kept\"} ", cases[i].end);
        assert_true(index_value_is_shortened(value) && utf8_is_valid(value) &&
                    json_is_value(value, &json));
        assert_in_range(value.len, 1000, INDEX_VALUE_BYTES_MAX);
        assert_memory_equal(value.data + value.len - strlen(end), end, strlen(end));
    }
    assert_string_equal(READ(1, "[[[\"a\"],[1],{\"t\":\"%4088s\"}]]", ""), "");
    assert_false(index_value_is_shortened(b.rows[0].value));
    assert_non_null(
        strstr(READ(1, "[[[\"a\"],[1],{\"t\":{\"$uint8array\":\"%5000s\"}}]]", ""), "too large"));
}

static struct troupe_bytes key_of(const char *order)
{
    assert_string_equal(READ(1, "[[[\"a\"],[%s],{}]]", order), "");
    return b.rows[0].key;
}

static void numbers_and_dates_keep_all_their_digits(void **state)
{
    const char *huge = repeated("9", 400);
    const char *const ascending[] = {arena_printf(&arena, "-%s", huge),
                                     "-1e300",
                                     "-100000000000000000001",
                                     "-100000000000000000000",
                                     "-99999999999999999999",
                                     "-9007199254740993",
                                     "-9007199254740992",
                                     "{\"$date\":\"0001-01-01T00:00:00.000001Z\"}",
                                     "{\"$date\":\"0001-01-01T00:00:00.000002Z\"}",
                                     "-1",
                                     "{\"$date\":\"1969-12-31T23:59:59.999999Z\"}",
                                     "0",
                                     "{\"$date\":\"2030-01-07T09:00:00.000100+00:00\"}",
                                     "{\"$date\":\"2030-01-07T10:00:00.000101+01:00\"}",
                                     "{\"$date\":\"9999-12-31T23:59:59.99999Z\"}",
                                     "{\"$date\":\"9999-12-31T23:59:59.999991Z\"}",
                                     "9007199254740992",
                                     "9007199254740993",
                                     "9007199254740994",
                                     "9007199254740995",
                                     "99999999999999999999",
                                     "1e20",
                                     "100000000000000000001",
                                     "1e300",
                                     huge,
                                     "1e999",
                                     "\"\""};
    for (size_t i = 1; i < sizeof ascending / sizeof ascending[0]; i++) {
        if (entry_key_compare(key_of(ascending[i - 1]), key_of(ascending[i])) >= 0)
            fail_msg("%s is not below %s", ascending[i - 1], ascending[i]);
    }
    assert_true(troupe_bytes_equal(key_of("1e20"), key_of("100000000000000000000.0")));
    assert_true(
        troupe_bytes_equal(key_of("-0.25"), key_of("{\"$date\":\"1969-12-31T23:59:59.99975Z\"}")));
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
                                        "[[\"a\"],[{\"$date\":1}],{}]"};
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
        cmocka_unit_test(a_long_group_gives_no_row_and_a_long_order_is_cut),
        cmocka_unit_test(too_many_groups_leave_room_for_other_indexes),
        cmocka_unit_test(a_large_value_is_shortened),
        cmocka_unit_test(numbers_and_dates_keep_all_their_digits),
        cmocka_unit_test(a_wrong_item_fails_only_its_own_index),
        cmocka_unit_test(a_set_survives_its_envelope_and_no_cut),
        cmocka_unit_test(wrong_declarations_are_explained),
    };
    arena_init(&arena, 0, 0);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}
