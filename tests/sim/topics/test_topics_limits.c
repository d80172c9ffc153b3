/* Scenarios of topics that are used as nobody should: news that fill many frames, names and tokens
 * that make no sense. */
#include <stdlib.h>

#include "tests/sim/fixtures/topic_scenarios.h"

/* ---- large news ---- */

enum { LOUD_N = 60, LOUD_EVENTS = 5 /* per topic */, LOUD_BYTES = 12000 };

/* The events are lists of empty messages: 2 bytes each, and 40 as JSON. */
static int open_loud(void **state)
{
    static struct troupe_kind loud;
    static const struct troupe_kind *const kinds[] = {&loud};
    (void)state;
    loud = board_kind;
    loud.events = &troupe__rpc__poll_request__descriptor;
    testcluster_open(&t, kinds, 1);
    return 0;
}

/* Polls all of them; returns the number of events and resyncs. */
static size_t poll_loud(char tokens[LOUD_N][64])
{
    static uint8_t packed[LOUD_N * 100];
    static char topics[LOUD_N][24];
    Troupe__Rpc__Watch all[LOUD_N], *watches[LOUD_N];
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    for (int i = 0; i < LOUD_N; i++) {
        troupe__rpc__watch__init(watches[i] = &all[i]);
        snprintf(topics[i], sizeof topics[i], "board:%02d", i);
        all[i].topic = topics[i];
        all[i].token = tokens[i];
        all[i].lag = TROUPE__RPC__LAG__CLOSE;
    }
    request.watches = watches;
    request.n_watches = LOUD_N;
    request.json = true;
    size_t len = troupe__rpc__poll_request__pack(&request, packed);
    struct rpc_call call = {.kind = troupe_bytes_of("$topic"),
                            .id = troupe_bytes_of("self"),
                            .method = troupe_bytes_of("poll"),
                            .payload = troupe_bytes(packed, len)};
    struct testcluster_peer *poll = testcluster_begin(&t, 0, &call, 1, 1000);
    while (testcluster_answered(poll) == NULL)
        testcluster_run(&t, 1);
    const struct rpc_reply *reply = testcluster_answered(poll);
    assert_int_equal(reply->results[0].status, TROUPE_OK);
    assert_in_range(reply->results[0].payload.len, 0, RPC_FRAME_BYTES_MAX / 2);
    Troupe__Rpc__PollReply *news = troupe__rpc__poll_reply__unpack(
        NULL, reply->results[0].payload.len, reply->results[0].payload.data);
    assert_non_null(news);
    size_t n = 0;
    for (size_t i = 0; i < news->n_news; i++) {
        const Troupe__Rpc__News *of = news->news[i];
        n += of->resync ? 1 : of->n_events;
        snprintf(tokens[strtoul(of->topic + 6, NULL, 10)], 64, "%s", of->token);
    }
    troupe__rpc__poll_reply__free_unpacked(news, NULL);
    testcluster_end(poll);
    return n;
}

/* No frame would hold all of it. What does not fit comes with the next answer, even if an answer
 * ends between two events of one topic. */
static void large_news_come_in_parts(void **state)
{
    (void)state;
    static char tokens[LOUD_N][64];
    static uint8_t event[LOUD_BYTES], packed[LOUD_BYTES + 16];
    start_calm(1);
    assert_int_equal(poll_loud(tokens), LOUD_N);
    for (int i = 0; i < LOUD_BYTES; i += 2)
        event[i] = 0x0A;
    Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    request.payload = (ProtobufCBinaryData){sizeof event, event};
    size_t len = troupe__rpc__publish_request__pack(&request, packed);
    for (int i = 0; i < LOUD_N * LOUD_EVENTS; i++) {
        char topic[24];
        snprintf(topic, sizeof topic, "board:%02d", i % LOUD_N);
        struct testcluster_answer a =
            testcluster_call(&t, 0, "$topic", topic, "publish", troupe_bytes(packed, len), 0, 1000);
        assert_int_equal(a.status, TROUPE_OK);
    }
    size_t told = 0, n;
    while ((n = poll_loud(tokens)) > 0)
        told += n;
    assert_int_equal(told, LOUD_N * LOUD_EVENTS);
}

/* ---- bad input ---- */

static void assert_refused(struct watcher w, enum troupe_status status, const char *why)
{
    watch_begin(&w, 0, 1000);
    watch_end(&w);
    assert_int_equal(w.status, status);
    if (strstr(w.message, why) == NULL)
        fail_msg("told: %s; expected: %s", w.message, why);
}

static void what_makes_no_sense_is_refused_with_a_reason(void **state)
{
    (void)state;
    char longest[257];
    memset(longest, 'a', sizeof longest);
    longest[256] = '\0';
    start_calm(1);
    assert_refused(watcher_of(""), TROUPE_INVALID_ARGUMENT, "1 to 255 bytes");
    struct watcher w = watcher_of("x");
    memcpy(w.topic, longest, sizeof longest);
    assert_refused(w, TROUPE_INVALID_ARGUMENT, "1 to 255 bytes");
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$topic", longest, "publish", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_INVALID_ARGUMENT);
    assert_non_null(strstr(a.message, "1 to 255 bytes"));
    assert_refused(watcher_of("\xff"), TROUPE_INVALID_ARGUMENT, "UTF-8");
    struct troupe_bytes zero = troupe_bytes("\x0a\5\x0a\3a\0b", 7);
    struct testcluster_answer cut =
        testcluster_call(&t, 0, "$topic", "self", "poll", zero, 0, 1000);
    assert_int_equal(cut.status, TROUPE_INVALID_ARGUMENT);
    assert_non_null(strstr(cut.message, "zero byte"));
    static const char *const garbage[] = {
        "1", "1.", ".1", "0.1", "1.1.1", "x", "1.1 ", "-1.2", "99999999999999999999999.1"};
    for (size_t i = 0; i < sizeof garbage / sizeof garbage[0]; i++) {
        w = watcher_of("x");
        snprintf(w.token, sizeof w.token, "%s", garbage[i]);
        assert_refused(w, TROUPE_INVALID_ARGUMENT, "invalid token");
    }
    w = watcher_of("x");
    w.lag = 7;
    assert_refused(w, TROUPE_INVALID_ARGUMENT, "lag");
    a = testcluster_call(&t, 0, "$topic", "x", "sing", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_UNIMPLEMENTED);
    static uint8_t large[TROUPE_EVENT_BYTES_MAX + 1], packed[TROUPE_EVENT_BYTES_MAX + 16];
    Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    request.payload = (ProtobufCBinaryData){sizeof large, large};
    size_t len = troupe__rpc__publish_request__pack(&request, packed);
    a = testcluster_call(&t, 0, "$topic", "x", "publish", troupe_bytes(packed, len), 0, 1000);
    assert_int_equal(a.status, TROUPE_INVALID_ARGUMENT);
    assert_non_null(strstr(a.message, "65537 bytes, and the limit is 65536"));
    a = testcluster_call(&t, 0, "$topic", "x", "poll", troupe_bytes_of("\xff"), 0, 1000);
    assert_int_equal(a.status, TROUPE_INVALID_ARGUMENT);
    a = testcluster_call(&t, 0, "$topic", "x", "poll", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_INVALID_ARGUMENT);
}

/* Of another epoch, or of the future: it is well formed, and nothing follows it. */
static void a_token_that_cannot_be_leads_to_the_view(void **state)
{
    (void)state;
    static const char *const tokens[] = {"1.77", "4611686018427387904.5", "1.4611686018427387904"};
    start_calm(2);
    put(0, "b1", "a");
    for (uint32_t i = 0; i < 6; i++) {
        struct watcher w = watcher_of("board:b1");
        snprintf(w.token, sizeof w.token, "%s", tokens[i / 2]);
        assert_sees(&w, i % 2, "![a]");
        put(0, "b2", "x");
        watch_end(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(large_news_come_in_parts, open_loud, close_scenario),
        BOARDS(what_makes_no_sense_is_refused_with_a_reason),
        BOARDS(a_token_that_cannot_be_leads_to_the_view),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
