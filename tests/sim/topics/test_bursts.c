/* Bursts of events, and task events, on their way to watchers and subscribed entities. */
#include "node/runtime/runtime_impl.h"
#include "proto/json/type.h"
#include "tests/sim/fixtures/topic_scenarios.h"

#define TASK      "{\"$task\":{}}"
#define IMITATION "{\"a\":1,\"$task\":{\"key\":\"k\",\"items\":[]}}"

static uint32_t warnings_n;

/* Publishes the payload `times` times. The entity's id is "TIMES" or "TIMES-anything". */
static enum troupe_outcome feed_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    for (long times = strtol(troupe_self_id_text(ctx), NULL, 10); times > 0; times--)
        TROUPE_ENSURE(ctx, troupe_publish(ctx, NULL, payload) == 0);
    return TROUPE_DURABLE;
}

static const struct troupe_method methods[] = {{.name = "emit"}};
static const struct troupe_kind feed_kind = {
    .name = "feed",
    .methods = methods,
    .methods_n = 1,
    .state = &troupe__rpc__view_request__descriptor,
    .state_is_message = true,
    .events = &troupe__rpc__view_request__descriptor,
    .call = feed_call,
};

/* Like a kind in a worker, whose events are JSON. */
static const struct troupe_kind memo_kind = {
    .name = "memo",
    .methods = methods,
    .methods_n = 1,
    .state = &troupe__rpc__view_request__descriptor,
    .state_is_message = true,
    .events = (const ProtobufCMessageDescriptor *)&json_type_any,
    .call = feed_call,
};

static void count_warnings(struct testcluster *tc, uint32_t n)
{
    for (size_t i = 0; i < tc->fx.logs_n; i++)
        warnings_n += strstr(tc->fx.logs[i].message, "a burst of events") != NULL;
}

static int open_feeds(void **state)
{
    static const struct troupe_kind *const kinds[] = {&board_kind, &feed_kind, &memo_kind};
    testcluster_open(&t, kinds, 3);
    t.collected = count_warnings;
    warnings_n = 0;
    return 0;
}

static void emit(const char *id, const char *event)
{
    assert_int_equal(
        testcluster_call(&t, 0, "feed", id, "emit", troupe_bytes_of(event), 0, 5000).status,
        TROUPE_OK);
}

/* Publishes without a check, as a task does. */
static void inject(const char *topic, const char *event)
{
    struct calls *calls = &t.nodes[0].rt->calls;
    struct troupe_bytes name = troupe_bytes_of(topic);
    calls_post(calls,
               &letter_new(calls, MESSAGE_CAST, KIND_TOPIC, TOPIC_PUBLISH, name_topic_hash(name),
                           name, troupe_bytes_of(event), troupe_bytes(NULL, 0))
                    ->m);
    put(0, "any", "x"); /* makes the node deliver its letters */
}

static struct watcher watch(const char *topic, uint32_t n, Troupe__Rpc__Lag lag)
{
    struct watcher w = watcher_of(topic);
    w.lag = lag;
    assert_sees(&w, n, "!");
    w.seen[0] = '\0';
    return w;
}

static void a_burst_reaches_all_watchers_and_subscribers(void **state)
{
    char boards[2][16], expected[TOPIC_BURST_EVENTS_MAX + 1] = "";
    struct watcher watchers[2];
    start_calm(2);
    for (uint32_t n = 0; n < 2; n++) {
        board_on(1 - n, t.nodes[n].name, boards[n]);
        tell_board(n, boards[n], "follow", "feed:1000");
        watchers[n] = watch("feed:1000", n, TROUPE__RPC__LAG__CLOSE);
    }
    emit("1000", "x");
    memset(expected, 'x', TOPIC_BURST_EVENTS_MAX);
    for (uint32_t n = 0; n < 2; n++) {
        assert_sees(&watchers[n], n, expected);
        assert_int_equal(tell_board(n, boards[n], "heard", "").payload.len,
                         1000 * strlen("feed:1000=x;"));
    }
    assert_int_equal(warnings_n, 0);
}

static void many_watchers_get_a_burst_in_parts(void **state)
{
    enum { WATCHERS = 300 };
    static struct watcher watchers[WATCHERS];
    char expected[TOPIC_BURST_EVENTS_MAX + 1] = "";
    start_calm(1);
    struct watcher first = watch("feed:1000", 0, TROUPE__RPC__LAG__CLOSE);
    for (size_t i = 0; i < WATCHERS; i++) {
        watchers[i] = first;
        watch_begin(&watchers[i], 0, 1000);
    }
    emit("1000", "x");
    for (size_t i = 0; i < WATCHERS; i++) {
        watch_end(&watchers[i]);
        assert_in_range(strlen(watchers[i].seen), TOPIC_EVENTS_MAX, 999);
    }
    assert_sees(&watchers[0], 0, memset(expected, 'x', TOPIC_BURST_EVENTS_MAX));
}

static void a_larger_burst_is_a_gap_and_is_logged(void **state)
{
    start_calm(1);
    struct watcher w = watch("feed:1001", 0, TROUPE__RPC__LAG__CLOSE);
    watch_begin(&w, 0, 1000);
    emit("1001", "x");
    assert_sees(&w, 0, "!");
    assert_int_equal(w.missed, 1001);
    assert_int_equal(warnings_n, 1);
}

static void bursts_are_bounded_and_spare_quiet_topics(void **state)
{
    static char large[60000];
    char topic[32];
    memset(large, 'x', sizeof large - 1);
    start_calm(1);
    const struct topics *ts = &t.nodes[0].rt->topics;
    struct watcher quiet = watch("feed:1", 0, TROUPE__RPC__LAG__CLOSE);
    emit("1", "a");
    for (size_t i = 1; i <= 80; i++) {
        snprintf(topic, sizeof topic, "feed:20-%zu", i);
        watch(topic, 0, TROUPE__RPC__LAG__CLOSE);
        emit(topic + strlen("feed:"), large);
        assert_true(ts->burst_bytes <= i * TOPIC_BURST_BYTES);
    }
    assert_in_range(ts->burst_bytes, TOPICS_BURST_BYTES_MAX / 2, TOPICS_BURST_BYTES_MAX);
    assert_sees(&quiet, 0, "a");
    testcluster_run(&t, 5200);
    assert_int_equal(ts->burst_bytes, 0);
}

static void task_events_hide_no_other_events(void **state)
{
    static const char heard[] = "feed:1=a;feed:1=b;";
    start_calm(1);
    tell_board(0, "b", "follow", "feed:1");
    struct watcher w = watch("feed:1", 0, TROUPE__RPC__LAG__LATEST);
    emit("1", "a");
    inject("feed:1", TASK);
    emit("1", "b");
    inject("feed:1", TASK);
    assert_sees(&w, 0, TASK "b" TASK);
    assert_int_equal(w.missed, 1);
    assert_true(
        troupe_bytes_equal(tell_board(0, "b", "heard", "").payload, troupe_bytes_of(heard)));
}

/* Checks the JSON of a task event and of a malformed one behind it. */
static void assert_json(struct watcher *w)
{
    Troupe__Rpc__Watch one = TROUPE__RPC__WATCH__INIT, *all[] = {&one};
    Troupe__Rpc__PollRequest request = TROUPE__RPC__POLL_REQUEST__INIT;
    one.topic = w->topic;
    one.token = w->token;
    request.watches = all;
    request.n_watches = 1;
    request.json = true;
    size_t len = troupe__rpc__poll_request__pack(&request, w->packed);
    struct troupe_bytes packed =
        testcluster_call(&t, 0, "$topic", "self", "poll", troupe_bytes(w->packed, len), 0, 1000)
            .payload;
    Troupe__Rpc__PollReply *reply = troupe__rpc__poll_reply__unpack(NULL, packed.len, packed.data);
    assert_int_equal(reply->news[0]->n_events, 2);
    assert_string_equal(reply->news[0]->events[0]->json, TASK);
    assert_string_equal(reply->news[0]->events[1]->json, "");
    troupe__rpc__poll_reply__free_unpacked(reply, NULL);
}

static void task_events_are_json_for_typed_and_opaque_kinds(void **state)
{
    start_calm(1);
    struct watcher typed = watch("feed:1", 0, TROUPE__RPC__LAG__CLOSE);
    struct watcher opaque = watch("board:b", 0, TROUPE__RPC__LAG__CLOSE);
    inject("feed:1", TASK);
    inject("feed:1", TASK ",");
    inject("board:b", TASK);
    inject("board:b", TASK ",");
    assert_json(&typed);
    assert_json(&opaque);
}

static enum troupe_status publish(const char *topic, const char *json, const char *bytes)
{
    uint8_t packed[256];
    Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    request.json = pack_text(json);
    request.payload = pack_binary(troupe_bytes_of(bytes));
    size_t len = troupe__rpc__publish_request__pack(&request, packed);
    return testcluster_call(&t, 0, "$topic", topic, "publish", troupe_bytes(packed, len), 0, 5000)
        .status;
}

static void no_caller_publishes_an_imitation(void **state)
{
    start_calm(1);
    assert_int_equal(publish("memo:1", IMITATION, ""), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(publish("memo:1", "", TASK), TROUPE_INVALID_ARGUMENT);
    struct testcluster_answer a =
        testcluster_call(&t, 0, "memo", "1", "emit", troupe_bytes_of(IMITATION), 0, 5000);
    assert_non_null(strstr(a.message, "troupe_publish"));
    testcluster_run(&t, 100);
    struct watcher w = watch("memo:1", 0, TROUPE__RPC__LAG__CLOSE);
    assert_int_equal(publish("memo:1", "{\"a\":1,\"$task\":2}", ""), TROUPE_OK);
    assert_sees(&w, 0, "{\"a\":1,\"$task\":2}");
}

/* The gateway would copy the first text into its message, and so let it set the message's type. */
static void only_valid_events_of_the_application_are_json(void **state)
{
    start_calm(1);
    struct watcher w = watch("memo:1", 0, TROUPE__RPC__LAG__CLOSE);
    inject("memo:1", TASK);
    inject("memo:1", "1,\"type\":\"view\",\"view\":2");
    assert_json(&w);
}

#define FEEDS(name) cmocka_unit_test_setup_teardown(name, open_feeds, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        FEEDS(a_burst_reaches_all_watchers_and_subscribers),
        FEEDS(no_caller_publishes_an_imitation),
        FEEDS(only_valid_events_of_the_application_are_json),
        FEEDS(many_watchers_get_a_burst_in_parts),
        FEEDS(a_larger_burst_is_a_gap_and_is_logged),
        FEEDS(bursts_are_bounded_and_spare_quiet_topics),
        FEEDS(task_events_hide_no_other_events),
        FEEDS(task_events_are_json_for_typed_and_opaque_kinds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
