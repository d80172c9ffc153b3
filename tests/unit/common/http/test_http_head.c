/* Heads of requests: what is taken, and above all what is not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/http/head.h"

static unsigned read_head(const char *text, struct http_head *head)
{
    static char copy[HTTP_HEAD_BYTES_MAX];
    const char *why;
    size_t len = strlen(text);
    memcpy(copy, text, len);
    unsigned status = http_head_read(copy, len, head, &why);
    assert_int_equal(status == 0, why[0] == '\0');
    return status;
}

#define IS(bytes, text) assert_true(troupe_bytes_equal((bytes), troupe_bytes_of(text)))

static void a_request_is_split_and_stays_encoded(void **state)
{
    struct http_head h;
    (void)state;
    assert_int_equal(
        read_head("POST /v1/call/venue/a%2Fb%00/x?ack=durable&a?b HTTP/1.1\r\nHost: x\r\n"
                  "Content-Length: 12\r\nX-Some-THING:  two words \t\r\nEmpty:\r\n\r\n",
                  &h),
        0);
    IS(h.method, "POST");
    IS(h.path, "/v1/call/venue/a%2Fb%00/x");
    IS(h.query, "ack=durable&a?b");
    assert_int_equal(h.fields_n, 4);
    IS(h.fields[2].name, "x-some-thing");
    IS(h.fields[2].value, "two words");
    IS(h.fields[3].value, "");
    assert_non_null(h.fields[3].value.data);
    assert_int_equal(h.length, 12);
    assert_true(h.keeps && !h.chunked && !h.continues && !h.upgrades);
}

static void what_a_proxy_sends_is_understood(void **state)
{
    struct http_head h;
    (void)state;
    assert_int_equal(read_head("GET http://a.example:80/x?y HTTP/1.1\r\nHost: a\r\n\r\n", &h), 0);
    IS(h.path, "/x");
    assert_int_equal(
        read_head("OPTIONS * HTTP/1.1\r\nHost: a\r\nConnection: TE, Close\r\n\r\n", &h), 0);
    IS(h.path, "*");
    assert_false(h.keeps);
    assert_int_equal(read_head("GET / HTTP/1.0\r\n\r\n", &h), 0);
    assert_false(h.keeps);
    assert_int_equal(read_head("PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: Chunked\r\n"
                               "Expect: 100-continue\r\nUpgrade: WebSocket\r\n\r\n",
                               &h),
                     0);
    assert_true(h.chunked && h.continues && h.upgrades);
}

/* Each could be understood in two ways, or is none at all. */
static void what_is_not_clear_is_refused(void **state)
{
    static const struct {
        unsigned status;
        const char *text;
    } bad[] = {
        {400, "GET / HTTP/1.1\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 1\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1, 1\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 0x1\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length:\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 99999999999999999999\r\n\r\n"},
        {400,
         "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n"},
        {400, "GET / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n"},
        {501, "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n"},
        {501, "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n"
              "Transfer-Encoding: identity\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost : a\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\n folded\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding:\r\n chunked\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nContent-Length:\r\n\t1\r\n\r\n"},
        {400, "GET / HTTP/1.1\nHost: a\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\nX: b\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\rX: b\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\nno colon\r\n\r\n"},
        {400, "GET / HTTP/1.1\r\nHost: a\r\n: no name\r\n\r\n"},
        {400, "GET  / HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET / x HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /\x01 HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /\xc3\xa9 HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET /a#b HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "GET a HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "CONNECT a:80 HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "G(T / HTTP/1.1\r\nHost: a\r\n\r\n"},
        {400, "PRI * HTTP/2.0\r\n\r\n"},
        {505, "GET / HTTP/2.0\r\nHost: a\r\n\r\n"},
        {400, "\x16\x03\x01\r\n\r\n"},
        {400, "\r\n\r\n"},
    };
    struct http_head h;
    (void)state;
    int wrong = 0;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        unsigned status = read_head(bad[i].text, &h);
        if (status != bad[i].status) {
            print_error("%u, not %u: %s\n", status, bad[i].status, bad[i].text);
            wrong++;
        }
    }
    assert_int_equal(wrong, 0);
}

static void there_may_be_64_headers(void **state)
{
    struct http_head h;
    char text[4096] = "GET / HTTP/1.1\r\nHost: a\r\n";
    (void)state;
    for (int i = 1; i < HTTP_FIELDS_MAX; i++)
        strcat(text, "a: b\r\n");
    char *end = text + strlen(text);
    strcpy(end, "\r\n");
    assert_int_equal(read_head(text, &h), 0);
    strcpy(end, "a: b\r\n\r\n");
    assert_int_equal(read_head(text, &h), 431);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_is_split_and_stays_encoded),
        cmocka_unit_test(what_a_proxy_sends_is_understood),
        cmocka_unit_test(what_is_not_clear_is_refused),
        cmocka_unit_test(there_may_be_64_headers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
