/* The input of `troupe transaction`, and transactions in the lines of `troupe load`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "proto/transaction.h"
#include "tools/cli/entity/call_text.h"
#include "tools/cli/load/line.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static bool is(struct troupe_bytes bytes, const char *text)
{
    return troupe_bytes_equal(bytes, troupe_bytes_of(text));
}

static void calls_are_read_as_people_type_them(void **state)
{
    (void)state;
    static const struct {
        const char *text, *id, *payload;
    } cases[] = {
        {"venue/42 book", "42", ""},
        {"  venue/42 \t book   {\"a\": \"b  c\"} \r\n", "42", "{\"a\": \"b  c\"}"},
        {"venue/42\nbook\n{\n}", "42", "{\n}"},
        {"venue/42\xC2\xA0"
         "book @file.json",
         "42", "@file.json"},
        {"venue/42 book '{\"a\": 1}'", "42", "{\"a\": 1}"},
        {"venue/42 'book' \"text\"", "42", "\"text\""},
        {"\"venue/main hall/2\" book {}", "main hall/2", "{}"},
        {"'venue/o'brien hall' book", "o'brien hall", ""},
        {"venue/o'brien book", "o'brien", ""},
        {"\xE2\x80\x9Cvenue/a b\xE2\x80\x9D book", "a b", ""},
        {"'venue/\"a\"' book", "\"a\"", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[100];
        struct call_text call;
        snprintf(text, sizeof text, "%s", cases[i].text);
        assert_null(call_text_split(text, &call));
        assert_true(is(call.kind, "venue") && is(call.id, cases[i].id) && is(call.method, "book"));
        assert_string_equal(call.payload, cases[i].payload);
    }
}

static void mistakes_in_calls_are_explained(void **state)
{
    (void)state;
    static const struct {
        const char *text, *words;
    } cases[] = {
        {"", "the method is missing"},
        {"venue/42", "one argument"},
        {"venue/42 {\"seat\": 7}", "the method is missing"},
        {"\"venue/main hall book", "not closed"},
        {"venue/\"main hall\" book", "around all of KIND/ID"},
        {"venue book", "/"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[100];
        struct call_text call;
        snprintf(text, sizeof text, "%s", cases[i].text);
        const char *why = call_text_split(text, &call);
        assert_non_null(why);
        assert_non_null(strstr(why, cases[i].words));
    }
}

#define BOOK "{\"entity\":\"venue/42\",\"method\":\"book\"}"

static void a_load_line_becomes_one_call(void **state)
{
    (void)state;
    static const char text[] = "{\"ack\":\"durable\",\"transaction\":[" BOOK
                               ", {\"entity\":\"wallet/ann\",\"method\":\"take\","
                               "\"payload\":{\"cents\":18446744073709551615}}]}";
    char why[LOAD_WHY_BYTES];
    struct load_line line;
    struct rpc_transaction t;
    assert_true(load_line_parse(&line, troupe_bytes_of(text), TROUPE_ACK_MEMORY, why));
    const struct rpc_call call = {
        .kind = line.kind, .id = line.id, .method = line.method, .payload = line.payload};
    assert_true(rpc_call_is_transaction(&call));
    assert_null(rpc_transaction_open(&call, &t));
    assert_int_equal(line.ack, TROUPE_ACK_DURABLE);
    assert_int_equal(t.calls_n, 2);
    assert_true(is(t.calls[0].payload, "") && is(t.calls[1].id, "ann"));
    assert_true(is(t.calls[1].payload, "{\"cents\":18446744073709551615}"));
    load_line_close(&line);
}

static void mistakes_in_load_lines_are_explained(void **state)
{
    (void)state;
#define FOUR BOOK "," BOOK "," BOOK "," BOOK ","
    static const struct {
        const char *text, *words;
    } cases[] = {
        {"{\"transaction\":[]}", "1 to 16 calls"},
        {"{\"transaction\":" BOOK "}", "1 to 16 calls"},
        {"{\"transaction\":[" FOUR FOUR FOUR FOUR BOOK "]}", "1 to 16 calls"},
        {"{\"transactions\":[" BOOK "]}", "did you mean \"transaction\""},
        {"{\"transaction\":[" BOOK "],\"entity\":\"a/b\"}", "unknown key \"entity\""},
        {"{\"transaction\":[" BOOK ",7]}", "call 2 of the transaction: expected an object"},
        {"{\"transaction\":[{\"request\":{}}]}", "expected entity, method or payload"},
        {"{\"transaction\":[{\"entity\":\"a/b\"}]}", "\"method\" is missing"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char why[LOAD_WHY_BYTES];
        struct load_line line;
        assert_false(
            load_line_parse(&line, troupe_bytes_of(cases[i].text), TROUPE_ACK_MEMORY, why));
        assert_non_null(strstr(why, cases[i].words));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_are_read_as_people_type_them),
        cmocka_unit_test(mistakes_in_calls_are_explained),
        cmocka_unit_test(a_load_line_becomes_one_call),
        cmocka_unit_test(mistakes_in_load_lines_are_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
