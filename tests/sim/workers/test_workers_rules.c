/* Which results of a worker count, and what becomes of the calls whose results do not: they are
 * asked again, and have taken no effect. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/workers/test_workers.h"

#include "common/base/utf8.h"

static const enum troupe_status ALL_OK[CALLS_MAX];

/* ---- results behind one that has not taken effect ---- */

/* The worker goes on from a state that the node has not taken over. */
static void results_behind_a_refused_one_are_dropped(void **state)
{
    (void)state;
    expect_in("a", "[]");
    end(begin(
            (told[]){
                {"a", "soon", "{\"n\":1}"}, {"a", "two", ""}, {"a", "soon", "{\"n\":2}"}, {NULL}},
            5000),
        (enum troupe_status[]){TROUPE_OK, TROUPE_INTERNAL, TROUPE_OK});
    expect_in("a", "[1,2]");
    assert_int_equal(fakes.again_n, 1); /* the last one */
}

static void a_state_that_is_too_large_is_not_taken(void **state)
{
    (void)state;
    expect_in("a", "[]");
    end(begin((told[]){{"a", "soon", "{\"n\":1}"},
                       {"a", "fill", "{\"bytes\":700000}"},
                       {"a", "soon", "{\"n\":2}"},
                       {NULL}},
              5000),
        (enum troupe_status[]){TROUPE_OK, TROUPE_RESOURCE_EXHAUSTED, TROUPE_OK});
    expect(call("a", "$get", ""), TROUPE_OK, "{\"n\":[1,2]}");
}

/* A call that is a retry has its answer already. */
static void results_behind_a_retry_are_dropped(void **state)
{
    (void)state;
    sequence = 1;
    expect(call("a", "put", "{\"n\":2}"), TROUPE_OK, "1");
    sequence = 0;
    end(begin((told[]){{"a", "put", "{\"n\":1}"},
                       {"a", "put", "{\"n\":2}"},
                       {"a", "put", "{\"n\":3}"},
                       {NULL}},
              5000),
        ALL_OK);
    expect_in("a", "[2,1,3]");
}

/* The entity knows the second id as rejected. Its handler could have side effects. */
static void a_duplicate_behind_another_call_reaches_no_worker(void **state)
{
    (void)state;
    sequence = 1;
    enum troupe_status rejection = call("a", "refuse", "{}").status;
    uint64_t ran_n = fakes.ran_n;
    sequence = 0;
    end(begin((told[]){{"a", "put", "{\"n\":1}"}, {"a", "refuse", "{}"}, {NULL}}, 5000),
        (enum troupe_status[]){TROUPE_OK, rejection});
    assert_int_equal(fakes.ran_n, ran_n + 1);
}

/* The second of an invocation's three calls is given up. */
static void a_call_finishes_after_its_caller_gave_up(void **state)
{
    (void)state;
    expect_in("a", "[]");
    fakes.answer_ns = 300 * TESTCLUSTER_MS;
    struct testcluster_peer *before = begin((told[]){{"a", "put", "{\"n\":0}"}, {NULL}}, 5000);
    struct testcluster_peer *first = begin((told[]){{"a", "put", "{\"n\":1}"}, {NULL}}, 5000);
    struct testcluster_peer *short_one = begin((told[]){{"a", "put", "{\"n\":2}"}, {NULL}}, 400);
    struct testcluster_peer *last = begin((told[]){{"a", "put", "{\"n\":3}"}, {NULL}}, 5000);
    end(before, ALL_OK);
    end(short_one, (enum troupe_status[]){TROUPE_UNKNOWN});
    end(first, ALL_OK);
    end(last, ALL_OK);
    fakes.answer_ns = 1000;
    expect_in("a", "[0,1,2,3]");
}

/* ---- limits ---- */

/* The worker would get them all before it can answer the first one. */
static void large_calls_come_one_by_one(void **state)
{
    static char large[300000];
    (void)state;
    expect_in("a", "[]");
    uint64_t frames_n = fakes.all[N1][0].frames_n;
    snprintf(large, sizeof large, "{\"n\":1,\"text\":\"%0*d\"}", (int)sizeof large - 100, 0);
    end(begin((told[]){{"a", "put", large}, {"a", "put", large}, {"a", "put", large}, {NULL}},
              5000),
        ALL_OK);
    assert_int_equal(fakes.all[N1][0].frames_n - frames_n, 3);
    expect_in("a", "[1,1,1]");
}

struct excess {
    const char *effect; /* %s: a text of `bytes` bytes */
    int bytes, times;
    const char *why;
};

static void expect_refusals(const struct excess *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        static char filling[400000], effect[sizeof filling + 100], text[sizeof effect + 100];
        memset(filling, 'x', (size_t)all[i].bytes);
        filling[all[i].bytes] = '\0';
        snprintf(effect, sizeof effect, all[i].effect, filling);
        snprintf(text, sizeof text, "{\"times\":%d,\"effect\":%s}", all[i].times, effect);
        struct testcluster_answer a = call("a", "do", text);
        if (strstr(a.message, all[i].why) == NULL)
            fail_msg("%s: '%s' instead of '%s'", all[i].effect, a.message, all[i].why);
    }
    expect_in("a", "[]");
}

/* The caller is told which limit an effect exceeds. */
static void an_effect_says_which_limit_it_exceeds(void **state)
{
    static const struct excess all[] = {
        {"[\"send\",\"jar\",\"b\",\"put\",\"%s\",0]", 300000, 1,
         "the message to jar/b has 300009 bytes; 262144 is the limit"},
        {"[\"send\",\"jar\",\"b\",\"put\",\"%s\",0]", 100000, 100,
         "a message does not fit: a call can add 8 MiB"},
        {"[\"send\",\"jar\",\"%s\",\"put\",null,0]", 256, 1, "an id is 1 to 255 bytes of UTF-8"},
        {"[\"send\",\"jar\",\"b\",\"put\",\"%s\",1e300]", 1, 1,
         "the message to jar/b has a delay above 2^53 ms"},
        {"[\"cast\",\"jar\",\"%s\",\"put\",null]", 256, 1, "an id is 1 to 255 bytes of UTF-8"},
        {"[\"cast\",\"jar\",\"b\",\"volatile\",\"%s\"]", 1, 10001,
         "the message to jar/b would be number 10001 sent by this call; 10000 is the limit"},
        {"[\"remind\",\"r\",1,0,\"once\",\"%s\"]", 4095, 1,
         "the reminder 'r' has 4097 bytes; 4096 is the limit"},
        {"[\"remind\",\"%s\",1,0,\"once\",null]", 321, 1,
         "the name of a reminder has 321 bytes; expected 1 to 320"},
        {"[\"remind\",\"r\",1,999,\"once\",\"%s\"]", 1, 1,
         "the reminder 'r' has a period of 999 ms; 1000 is the minimum"},
        {"[\"remind\",\"r\",1e300,0,\"once\",\"%s\"]", 1, 1,
         "the reminder 'r' has a time above 2^53 ms"},
        {"[\"timer\",\"t\",1,\"%s\"]", 4095, 1, "the timer 't' has 4097 bytes; 4096 is the limit"},
        {"[\"timer\",\"%s\",1,null]", 0, 1, "the name of a timer has 0 bytes; expected 1 to 320"},
        {"[\"timer\",null,1e9,\"%s\"]", 1, 1001,
         "the timer '1000' would be number 1001 of this entity; 1000 is the limit"},
        {"[\"publish\",\"x\",\"%s\"]", 65535, 1, "the event has 65537 bytes; 65536 is the limit"},
        {"[\"publish\",\"%s\",1]", 256, 1, "a topic is 1 to 255 bytes of UTF-8"},
        {"[\"publish\",\"x\",\"%s\"]", 1, 10001,
         "the event would be number 10001 sent by this call; 10000 is the limit"},
        {"[\"subscribe\",\"%s\"]", 256, 1, "a topic is 1 to 255 bytes of UTF-8"},
        {"[\"subscribe\",null,\"%s\"]", 1, 101,
         "the subscription would be number 101 of this entity; 100 is the limit"},
    };
    (void)state;
    expect_refusals(all, sizeof all / sizeof all[0]);
}

static void an_effect_says_that_it_exceeds_the_backlog(void **state)
{
    static const struct excess all[] = {
        {"[\"send\",\"jar\",\"b\",\"put\",\"%s\",0]", 100000, 1,
         "a message does not fit: this call alone would exceed `backlog-max`"},
        {"[\"remind\",null,1e15,0,\"once\",\"%s\"]", 1, 65,
         "a reminder does not fit: this call alone would exceed `backlog-max`"},
    };
    (void)state;
    t.nodes[N1].rt->self.config.backlog.bytes_max = 16 << 10;
    expect_refusals(all, sizeof all / sizeof all[0]);
}

/* ---- fewer results than calls, and more ---- */

static void what_has_no_result_is_asked_again(void **state)
{
    (void)state;
    fakes.empty_n = 3;
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    expect(call("a", "tick", "{\"ms\":10,\"n\":2}"), TROUPE_OK, NULL);
    fakes.empty_n = 1;
    testcluster_run(&t, 100);
    expect(call("a", "remind", "{\"ms\":10,\"n\":3}"), TROUPE_OK, NULL);
    fakes.empty_n = 1;
    testcluster_run(&t, 100);
    expect(call("a", "hear", "{\"topic\":\"x\"}"), TROUPE_OK, NULL);
    testcluster_run(&t, 100);
    fakes.empty_n = 2; /* of the call, and of the event */
    expect(call("b", "tell", "{\"topic\":\"x\",\"n\":4}"), TROUPE_OK, NULL);
    testcluster_run(&t, 100);
    assert_int_equal(fakes.empty_n, 0);
    expect_in("a", "[1,2,3,4]");
}

/* Two timers are due, and the worker says of the first one what it comes to, three times. */
static void a_second_result_is_for_nobody(void **state)
{
    (void)state;
    expect(call("a", "tick", "{\"name\":\"x\",\"ms\":50,\"n\":1}"), TROUPE_OK, NULL);
    expect(call("a", "tick", "{\"name\":\"y\",\"ms\":30,\"n\":2}"), TROUPE_OK, NULL);
    fake_workers_kill(&fakes, &t, N1, 0);
    testcluster_run(&t, 100); /* both are due */
    fakes.extra_n = 2;
    fake_workers_start(&fakes, &t, N1, 0);
    testcluster_run(&t, 1000);
    expect_in("a", "[2,1]");
}

static void what_is_no_result_ends_its_call(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    fakes.odd_n = 1000;
    struct testcluster_answer a = call("a", "put", "{\"n\":2}");
    expect(a, TROUPE_INTERNAL, NULL);
    assert_non_null(strstr(a.message, "invalid result; this entity is unchanged"));
    fakes.odd_n = 0;
    expect(call("b", "put", "{\"n\":1}"), TROUPE_OK, "1");
    expect_in("a", "[1]");
}

/* ---- while nobody answers ---- */

/* A reminder becomes due while the callback of a timer, or that of its own first turn, waits for a
 * worker, and its periods pass: one call stands for them. */
static void plans_keep_their_turns_while_there_is_no_worker(void **state)
{
    (void)state;
    expect(call("a", "tick", "{\"ms\":1000,\"n\":1}"), TROUPE_OK, NULL);
    expect(call("a", "remind", "{\"ms\":1500,\"period\":1000,\"n\":2}"), TROUPE_OK, NULL);
    expect(call("b", "remind", "{\"ms\":1000,\"period\":1000,\"n\":3}"), TROUPE_OK, NULL);
    fake_workers_kill(&fakes, &t, N1, 0);
    testcluster_run(&t, 5200);
    fake_workers_start(&fakes, &t, N1, 0);
    testcluster_run(&t, 150);
    expect_in("a", "[1,2]");
    expect_in("b", "[3,3]");
    testcluster_run(&t, 1000);
    expect_in("a", "[1,2,2]");
    expect_in("b", "[3,3,3]");
}

/* While the lease is in doubt no result counts. */
static void nothing_is_forgotten_while_the_store_is_away(void **state)
{
    (void)state;
    expect(call("a", "tick", "{\"ms\":20000,\"n\":1}"), TROUPE_OK, NULL);
    expect(call("b", "remind", "{\"ms\":20000,\"n\":2}"), TROUPE_OK, NULL);
    testcluster_run(&t, 10000);
    t.store_down = true;
    testcluster_run(&t, 9000);
    fakes.answer_ns = 6000 * TESTCLUSTER_MS;
    testcluster_run(&t, 5000); /* both are with the worker */
    assert_false(serves(&t, N1));
    testcluster_run(&t, 4000);
    t.store_down = false;
    fakes.answer_ns = 1000;
    assert_true(testcluster_until(&t, serves, N1, 10000));
    testcluster_run(&t, 1000);
    expect_in("a", "[1]");
    expect_in("b", "[2]");
}

/* ---- what a worker could not read ---- */

static void a_request_that_is_no_json_is_refused(void **state)
{
    static const char *const strange[] = {"no json", "\"\xff\"", "{\"n\":1} {}", "\xff"};
    (void)state;
    for (size_t i = 0; i < sizeof strange / sizeof strange[0]; i++) {
        struct testcluster_answer a = call("a", "put", strange[i]);
        expect(a, TROUPE_INVALID_ARGUMENT, NULL);
        assert_true(a.took_ns < 100 * TESTCLUSTER_MS);
    }
    t.traceparent = "00-\xff\xff\xff";
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    t.traceparent = NULL;
    assert_int_equal(fakes.deaths_n, 0);
}

/* A text that is too long is cut, and not in the middle of a character. */
static void long_texts_are_cut_between_characters(void **state)
{
    (void)state;
    for (size_t shift = 0; shift < 3; shift++) {
        char request[1200];
        int at = snprintf(request, sizeof request,
                          "{\"to\":\"b\",\"method\":\"refuse\",\"text\":\"%.*s", (int)shift, "xx");
        for (; at < 1100; at += 3)
            memcpy(request + at, "\xe2\x82\xac", 3);
        strcpy(request + at, "\"}");
        struct testcluster_answer a = call("b", "refuse", request);
        expect(a, TROUPE_NOT_FOUND, NULL);
        assert_true(strlen(a.message) > 400);
        assert_true(utf8_is_valid(troupe_bytes_of(a.message)));
        expect(call("a", "pass", request), TROUPE_OK, NULL);
        testcluster_run(&t, 1000);
    }
    expect_in("a", "[-1,-1,-1]"); /* the sender is told each time */
}

static void a_large_state_can_be_worked_on(void **state)
{
    (void)state;
    expect(call("a", "fill", "{\"bytes\":500000}"), TROUPE_OK, NULL);
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    end(begin((told[]){{"a", "soon", "{\"n\":2}"}, {"a", "soon", "{\"n\":3}"}, {NULL}}, 5000),
        ALL_OK);
    expect_in("a", "[1,2,3]");
}

/* ---- the number of a call ---- */

static void no_two_calls_have_the_same_number(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.looks_at_random = true}, 1);
    char request[80];
    for (int n = 0; n < 80; n++) { /* a volatile change leaves the version as it is */
        static const char *const methods[] = {"tick",     "tick", "remind", "pass",
                                              "volatile", "toss", "put",    "put"};
        snprintf(request, sizeof request,
                 "{\"name\":\"%d\",\"keep\":\"volatile\",\"ms\":200,\"to\":\"b\",\"n\":%d}", n, n);
        expect(call("a", methods[n % 8], request), TROUPE_OK, NULL);
    }
    testcluster_run(&t, 1000);
    expect(call("a", "hear", "{\"topic\":\"x\"}"), TROUPE_OK, NULL);
    for (int n = 100; n < 110; n++) {
        snprintf(request, sizeof request, "{\"topic\":\"x\",\"n\":%d}", n);
        expect(call("c", "tell", request), TROUPE_OK, NULL);
    }
    testcluster_run(&t, 1000);
    assert_int_equal(fakes.shared_n, 0);
    assert_int_equal(fakes.changed_n, 0);
}

/* By it other entities know what they have done. */
static void a_call_that_comes_again_has_its_number(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.looks_at_random = true}, 1);
    expect(call("a", "tick", "{\"ms\":10,\"n\":1}"), TROUPE_OK, NULL);
    expect(call("a", "remind", "{\"ms\":100,\"n\":2}"), TROUPE_OK, NULL);
    expect(call("a", "pass", "{\"to\":\"b\",\"n\":3}"), TROUPE_OK, NULL);
    fakes.fails_n = 2; /* a timer does not come again, a reminder does */
    testcluster_run(&t, 200);
    expect(call("a", "soon", "{\"n\":4}"), TROUPE_OK, NULL); /* is lost */
    fakes.answer_ns = 1000 * TESTCLUSTER_MS;
    testcluster_run(&t, 1000);
    testcluster_crash(&t, N1); /* the reminder is with the worker */
    fakes.answer_ns = 1000;
    start(1);
    testcluster_run(&t, 5000);
    expect_in("a", "[2]");
    expect_in("b", "[3]");
    assert_int_equal(fakes.changed_n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(results_behind_a_refused_one_are_dropped),
        TEST(a_state_that_is_too_large_is_not_taken),
        TEST(results_behind_a_retry_are_dropped),
        TEST(a_duplicate_behind_another_call_reaches_no_worker),
        TEST(large_calls_come_one_by_one),
        TEST(an_effect_says_which_limit_it_exceeds),
        TEST(an_effect_says_that_it_exceeds_the_backlog),
        TEST(a_call_finishes_after_its_caller_gave_up),
        TEST(what_has_no_result_is_asked_again),
        TEST(a_second_result_is_for_nobody),
        TEST(what_is_no_result_ends_its_call),
        TEST(plans_keep_their_turns_while_there_is_no_worker),
        TEST(nothing_is_forgotten_while_the_store_is_away),
        TEST(a_request_that_is_no_json_is_refused),
        TEST(long_texts_are_cut_between_characters),
        TEST(a_large_state_can_be_worked_on),
        TEST(no_two_calls_have_the_same_number),
        TEST(a_call_that_comes_again_has_its_number),
    };
    return cmocka_run_group_tests_name("workers_rules", tests, NULL, NULL);
}
