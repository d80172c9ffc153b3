/* Chunked bodies, in pieces of every size. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/http/body.h"
#include "troupe/bytes.h"

struct result {
    bool good, done;
    size_t used;
    struct troupe_bytes body;
};

static struct result read_in_pieces(const char *text, size_t piece)
{
    static uint8_t copy[1024];
    struct http_chunks c;
    http_chunks_begin(&c);
    size_t len = strlen(text);
    uint8_t *to = copy;
    const uint8_t *raw = copy;
    struct result r = {.good = true};
    memcpy(copy, text, len);
    while (r.good && !c.done && raw < copy + len) {
        size_t left = (size_t)(copy + len - raw);
        r.good = http_chunks_read(&c, &raw, left < piece ? left : piece, &to);
    }
    r.done = c.done;
    r.used = (size_t)(raw - copy);
    r.body = troupe_bytes(copy, (size_t)(to - copy));
    return r;
}

static void chunks_are_put_together(void **state)
{
    static const char text[] = "4\r\nWiki\r\n5;name=value\r\npedia\r\n00E\r\n in\r\n\r\nchunks.\r\n"
                               "0\r\nTrailer: x\r\n\r\nGET";
    (void)state;
    for (size_t piece = 1; piece < sizeof text; piece++) {
        struct result r = read_in_pieces(text, piece);
        assert_true(r.good && r.done);
        assert_int_equal(r.used, sizeof text - 1 - 3);
        assert_true(troupe_bytes_equal(r.body, troupe_bytes_of("Wikipedia in\r\n\r\nchunks.")));
    }
}

static void other_things_are_no_chunks(void **state)
{
    static const char *const bad[] = {
        "x\r\n",          "\r\n",           "4\nWiki\r\n",
        "4\r\nWikiX\r\n", " 4\r\nWiki\r\n", "4\r\nWiki\n0",
        "-1\r\n",         "0x4\r\nWiki",    "12345678901234567\r\n",
        "4;a\nb\r\nWiki", "0\r\nA: b\n\n",  "0\r\n\rx",
        "4\r\rWiki\r\n",  "0\r\n\nGET",     "0\r\nA: b\r\n\nGET",
    };
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        for (size_t piece = 1; piece <= 100; piece++)
            if (read_in_pieces(bad[i], piece).good)
                fail_msg("%zu was taken: %s", i, bad[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chunks_are_put_together),
        cmocka_unit_test(other_things_are_no_chunks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
