/* Which part of a body a request's Range and If-Range select. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/http/range.h"

static struct http_range ask(const char *method, const char *range, const char *condition,
                             size_t size)
{
    const struct http_field fields[] = {
        {troupe_bytes_of("range"), troupe_bytes_of(range)},
        {troupe_bytes_of("if-range"), troupe_bytes_of(condition != NULL ? condition : "")}};
    const struct http_request request = {
        .method = troupe_bytes_of(method), .fields = fields, .fields_n = condition != NULL ? 2 : 1};
    return http_range_of(&request, size, troupe_bytes_of("\"a\""));
}

static void one_range_is_served(void **state)
{
    static const struct {
        const char *range;
        struct http_range answer;
    } cases[] = {
        {"bytes=0-0", {206, 0, 1, "bytes 0-0/10"}},
        {"Bytes=2-5", {206, 2, 4, "bytes 2-5/10"}},
        {"bytes=9-", {206, 9, 1, "bytes 9-9/10"}},
        {"bytes=4-10", {206, 4, 6, "bytes 4-9/10"}},
        {"bytes=0-18446744073709551617", {206, 0, 10, "bytes 0-9/10"}},
        {"bytes=-3", {206, 7, 3, "bytes 7-9/10"}},
        {"bytes=-11", {206, 0, 10, "bytes 0-9/10"}},
        {"bytes=10-", {416, 0, 0, "bytes */10"}},
        {"bytes=18446744073709551617-", {416, 0, 0, "bytes */10"}},
        {"bytes=-0", {416, 0, 0, "bytes */10"}},
        {"bytes=5-2", {200, 0, 10, ""}},
        {"bytes=0-1,4-5", {200, 0, 10, ""}},
        {"bytes=-", {200, 0, 10, ""}},
        {"bytes=3", {200, 0, 10, ""}},
        {"lines=0-1", {200, 0, 10, ""}},
        {"", {200, 0, 10, ""}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct http_range got = ask("GET", cases[i].range, NULL, 10);
        assert_string_equal(got.content_range, cases[i].answer.content_range);
        assert_int_equal(got.status, cases[i].answer.status);
        assert_int_equal(got.first, cases[i].answer.first);
        assert_int_equal(got.len, cases[i].answer.len);
    }
}

static void a_range_needs_get_and_the_same_body(void **state)
{
    assert_int_equal(ask("GET", "bytes=1-", "\"a\"", 10).status, 206);
    assert_int_equal(ask("GET", "bytes=1-", "\"b\"", 10).status, 200);
    assert_int_equal(ask("GET", "bytes=1-", "W/\"a\"", 10).status, 200);
    assert_int_equal(ask("HEAD", "bytes=1-", NULL, 10).status, 200);
    assert_int_equal(ask("GET", "bytes=0-", NULL, 0).status, 200);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_range_is_served),
        cmocka_unit_test(a_range_needs_get_and_the_same_body),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
