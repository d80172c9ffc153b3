/* The file of calls: what its ranges give, and what is told of a line that is wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "status.pb-c.h"
#include "tools/chaos/clients/call_file.h"

static const struct troupe_method typed[] = {
    {.name = "read"},
    {.name = "book", .request = &troupe__rpc__release_request__descriptor},
};
static const struct troupe_method opaque[] = {{.name = "take"}, {.name = "give"}};
static const struct troupe_kind venue = {.name = "venue", .methods = typed, .methods_n = 2};
static const struct troupe_kind bucket = {.name = "bucket", .methods = opaque, .methods_n = 2};
static const struct troupe_kind *const kinds[] = {&venue, &bucket};

enum { KINDS_N = 2, DRAWS_N = 2000 };

static int parse(struct call_file *f, const char *text, char errmsg[CALL_ERRMSG_BYTES])
{
    return call_file_parse(f, "my.calls", text, kinds, KINDS_N, errmsg);
}

static void check_wrong(const char *text, const char *expected)
{
    struct call_file f;
    char errmsg[CALL_ERRMSG_BYTES] = "";
    assert_int_not_equal(parse(&f, text, errmsg), 0);
    if (strstr(errmsg, expected) == NULL)
        fail_msg("'%s' gives '%s', not '%s'", text, errmsg, expected);
    call_file_close(&f);
}

static void test_wrong_lines(void **state)
{
    (void)state;
    check_wrong("", "my.calls: the file has no calls; expected: WEIGHT KIND/ID METHOD");
    check_wrong("# nothing\n\n", "the file has no calls");
    check_wrong("\nvenue/1 book", "my.calls:2: 'venue/1' is not a weight from 1 to 1000000; exp");
    check_wrong("0 venue/1 book", "'0' is not a weight");
    check_wrong("1000001 venue/1 book", "is not a weight");
    check_wrong("1 venue book", "'venue' is not an entity name, such as counter/{1..50}");
    check_wrong("1", "is not an entity name");
    check_wrong("1 veneu/1 book", "there is no kind 'veneu'; did you mean 'venue'?");
    check_wrong("1 entirely/1 book", "there is no kind 'entirely'; available: venue, bucket");
    check_wrong("1 venue/1", "the method is missing; expected");
    check_wrong("1 venue/1 bok", "kind venue has no method 'bok'; did you mean 'book'?");
    check_wrong("1 venue/{1-5} book", "'{1-5}' is not a range: use {1..50}");
    check_wrong("1 venue/{5..1} book", "'{5..1}' is not a range");
    check_wrong("1 venue/ book", "the id '': ");
    check_wrong("1 venue/1 book {\"knid\": \"x\"}", "did you mean 'kind'?");
    check_wrong("1 venue/1 book {\"kind\": 7}",
                "the request is not a valid troupe.rpc.ReleaseRequest: kind: ");
    check_wrong("1 venue/1 book {\"kind\": \"x\"",
                "the request is not a valid troupe.rpc.ReleaseRequest");
    check_wrong("1 venue/1 book safely", "the request is not a valid troupe.rpc.ReleaseRequest");
}

/* As editors of Windows and old ones save it, and with blanks out of a web page. */
static void test_saved_files(void **state)
{
    static const char *const texts[] = {
        "\xEF\xBB\xBF"
        "10 venue/1 book {\"kind\": \"x\"} durable\r\n\r\n2 bucket/a take\r\n",
        "# mine\r10 venue/1 book\xC2\xA0{\"kind\": \"x\"}\xC2\xA0"
        "durable\r2\xC2\xA0"
        "bucket/a take",
    };
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct call_file f;
        char errmsg[CALL_ERRMSG_BYTES] = "", path[] = "/tmp/calls-XXXXXX";
        int fd = mkstemp(path);
        assert_int_equal(write(fd, texts[i], strlen(texts[i])), strlen(texts[i]));
        close(fd);
        if (call_file_open(&f, path, kinds, KINDS_N, errmsg) != 0)
            fail_msg("%s", errmsg);
        assert_int_equal(f.n, 2);
        assert_int_equal(f.weights, 12);
        assert_int_equal(f.all[0].ack, TROUPE_ACK_DURABLE);
        assert_string_equal(f.all[0].request, "{\"kind\": \"x\"}");
        assert_string_equal(f.all[1].id, "a");
        call_file_close(&f);
        unlink(path);
    }
}

static void test_files(void **state)
{
    struct call_file f;
    char errmsg[CALL_ERRMSG_BYTES], path[] = "/tmp/calls-XXXXXX";
    (void)state;
    assert_int_not_equal(call_file_open(&f, "/nowhere/calls", kinds, KINDS_N, errmsg), 0);
    assert_string_equal(errmsg, "/nowhere/calls: No such file or directory");
    call_file_close(&f);
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, "1 bucket/a\0 take", 16), 16);
    assert_int_not_equal(call_file_open(&f, path, kinds, KINDS_N, errmsg), 0);
    assert_non_null(strstr(errmsg, ": line 1: found a zero byte"));
    call_file_close(&f);
    close(fd);
    unlink(path);
}

static void test_draws(void **state)
{
    struct call_file f;
    char errmsg[CALL_ERRMSG_BYTES], why[CALL_WHY_BYTES];
    uint64_t dice = 1;
    struct arena arena;
    struct call_drawn call;
    struct call_state given = {.fresh = 0};
    uint64_t by_line[3] = {0}, ids[4] = {0};
    (void)state;
    arena_init(&arena, 0, 0);
    assert_int_equal(parse(&f,
                           "# all is well\r\n"
                           "3\tbucket/{-1..2}  take   {red|green} {new}   durable\n"
                           "  1 bucket/x give\n",
                           errmsg),
                     0);
    assert_int_equal(f.n, 2);
    for (int i = 0; i < DRAWS_N; i++) {
        assert_true(call_file_draw(&f, &dice, &given, &arena, &call, why));
        by_line[call.from->line - 1]++;
        if (call.from->line == 3) {
            assert_int_equal(call.request.len, 0);
            assert_int_equal(call.from->ack, TROUPE_ACK_MEMORY);
            continue;
        }
        long id = strtol((const char *)call.id.data, NULL, 10);
        assert_true(id >= -1 && id <= 2);
        ids[id + 1]++;
        char expected[2][32];
        snprintf(expected[0], 32, "red %llu", (unsigned long long)given.fresh);
        snprintf(expected[1], 32, "green %llu", (unsigned long long)given.fresh);
        assert_true(strcmp((const char *)call.request.data, expected[0]) == 0 ||
                    strcmp((const char *)call.request.data, expected[1]) == 0);
        assert_int_equal(call.from->ack, TROUPE_ACK_DURABLE);
    }
    assert_int_equal(given.fresh, by_line[1]);
    assert_true(by_line[1] > 2 * by_line[2] && by_line[2] > DRAWS_N / 8);
    for (int i = 0; i < 4; i++)
        assert_true(ids[i] > DRAWS_N / 8);
    arena_close(&arena);
    call_file_close(&f);
}

static void test_times(void **state)
{
    struct call_file f;
    char errmsg[CALL_ERRMSG_BYTES], why[CALL_WHY_BYTES];
    struct call_state given = {.now_ms = 1800000000500};
    struct arena arena;
    struct call_drawn call;
    uint64_t dice = 1;
    (void)state;
    arena_init(&arena, 0, 0);
    assert_int_equal(parse(&f, "1 bucket/a take {now} {now+10000} {now-500}\n", errmsg), 0);
    assert_true(call_file_draw(&f, &dice, &given, &arena, &call, why));
    assert_string_equal((const char *)call.request.data,
                        "1800000000500 1800000010500 1800000000000");
    arena_close(&arena);
    call_file_close(&f);
    check_wrong("1 bucket/a take {now+}", "'{now+}' is not a range");
    check_wrong("1 bucket/a take {now+-1}", "'{now+-1}' is not a range");
    check_wrong("1 bucket/a take {now + 1}", "'{now + 1}' is not a range");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_wrong_lines), cmocka_unit_test(test_times),
        cmocka_unit_test(test_saved_files), cmocka_unit_test(test_files),
        cmocka_unit_test(test_draws),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
