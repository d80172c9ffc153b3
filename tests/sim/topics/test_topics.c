/* Scenarios of topics: watched from the node that owns them and from others, in quiet times and
 * when partitions move, nodes die and the store is slow. */
#include "tests/sim/fixtures/topic_scenarios.h"

/* On the owner, and on another node. */
static void watchers_hear_what_is_published(void **state)
{
    (void)state;
    char id[16], topic[32];
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher here = watcher_of(topic), there = watcher_of(topic);
    assert_sees(&here, 1, "!");
    assert_sees(&there, 0, "!");
    put(0, id, "a");
    put(1, id, "b");
    assert_sees(&here, 1, "!ab");
    assert_sees(&there, 0, "!ab");
    watch_end(&here);
    watch_end(&there);
}

/* Between two polls nothing is known of a watcher. What happens meanwhile comes with the next one.
 */
static void who_comes_back_has_missed_nothing(void **state)
{
    (void)state;
    char id[16], topic[32], expected[200] = "!";
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher here = watcher_of(topic), there = watcher_of(topic);
    assert_sees(&here, 1, "!");
    assert_sees(&there, 0, "!");
    watch_end(&here);
    watch_end(&there);
    for (int i = 0; i < 60; i++) {
        char text[2] = {(char)('A' + i), '\0'};
        put(0, id, text);
        expected[i + 1] = text[0];
    }
    assert_sees(&there, 0, expected);
    assert_sees(&here, 1, expected);
    assert_int_equal(here.missed + there.missed, 0);
}

/* The time counts from the end of a poll, however long that was. */
static void who_comes_back_soon_after_a_long_poll_has_missed_nothing(void **state)
{
    (void)state;
    char id[16], topic[32];
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher here = watcher_of(topic), there = watcher_of(topic);
    assert_sees(&here, 1, "!");
    assert_sees(&there, 0, "!");
    watch_end(&here);
    watch_end(&there);
    watch_begin(&here, 1, 30000);
    watch_begin(&there, 0, 30000);
    watch_end(&here);
    watch_end(&there);
    testcluster_run(&t, 11000);
    put(0, id, "a");
    assert_sees(&here, 1, "!a");
    assert_sees(&there, 0, "!a");
}

/* After a second, the ring has only 64 events. A watcher that missed more gets the view. */
static void who_was_away_for_long_gets_the_view(void **state)
{
    (void)state;
    char id[16], topic[32], expected[200] = "!!";
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher here = watcher_of(topic), there = watcher_of(topic), latest = watcher_of(topic),
                   strict = watcher_of(topic);
    latest.lag = TROUPE__RPC__LAG__LATEST;
    strict.lag = TROUPE__RPC__LAG__CLOSE;
    struct watcher *all[] = {&here, &there, &latest, &strict};
    for (uint32_t i = 0; i < 4; i++) {
        assert_sees(all[i], i % 2, "!");
        watch_end(all[i]);
    }
    for (int i = 0; i < 70; i++)
        put(0, id, "x");
    testcluster_run(&t, 1100);
    put(0, id, "y");
    testcluster_run(&t, 10);
    snprintf(expected, sizeof expected, "!![%.*sy]", 70,
             "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx");
    assert_sees(&here, 0, expected);
    assert_sees(&there, 1, expected);
    assert_sees(&latest, 0, "!!y");
    assert_int_equal(latest.missed, 70);
    assert_sees(&strict, 1, "!!");
    assert_int_equal(strict.missed, 71);
    put(0, id, "z");
    assert_sees(&strict, 1, "!!z");
}

/* Any name is a topic. Entities and callers publish on it, on any node. */
static void a_topic_need_not_be_an_entitys(void **state)
{
    (void)state;
    start_calm(3);
    for (uint32_t n = 0; n < 3; n++) {
        struct watcher w = watcher_of("news");
        assert_sees(&w, n, "!");
        assert_int_equal(tell_board((n + 1) % 3, "b1", "call_out", "a").status, TROUPE_OK);
        testcluster_run(&t, 10);
        Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
        uint8_t packed[32], text = 'b';
        request.payload = (ProtobufCBinaryData){1, &text};
        size_t len = troupe__rpc__publish_request__pack(&request, packed);
        struct testcluster_answer a = testcluster_call(&t, n, "$topic", "news", "publish",
                                                       troupe_bytes(packed, len), 0, 1000);
        assert_int_equal(a.status, TROUPE_OK);
        assert_string_equal(a.owner, ""); /* it would be taken for an entity's */
        Troupe__Rpc__PublishReply *reply =
            troupe__rpc__publish_reply__unpack(NULL, a.payload.len, a.payload.data);
        assert_true(strlen(reply->token) > 0);
        assert_sees(&w, n, "!ab");
        assert_string_equal(w.token, reply->token);
        troupe__rpc__publish_reply__free_unpacked(reply, NULL);
        watch_end(&w);
    }
}

/* A poll ends shortly before its deadline, with nothing in it, and is no failure. */
static void a_poll_without_news_ends_in_time(void **state)
{
    (void)state;
    start_calm(1);
    struct watcher w = watcher_of("silence");
    assert_sees(&w, 0, "!");
    uint64_t begun_ns = t.now.mono_ns;
    watch_begin(&w, 0, 2000);
    watch_end(&w);
    uint64_t took_ms = (t.now.mono_ns - begun_ns) / TESTCLUSTER_MS;
    assert_int_equal(w.status, TROUPE_OK);
    assert_in_range(took_ms, 1850, 1999);
    assert_string_equal(w.seen, "!");
}

/* Nobody sees what may be undone. */
static void an_event_waits_for_the_commit(void **state)
{
    (void)state;
    char id[16], topic[32];
    start_calm(2);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher here = watcher_of(topic), there = watcher_of(topic);
    assert_sees(&here, 1, "!");
    assert_sees(&there, 0, "!");
    t.nodes[1].saves_cut = true;
    struct rpc_call call = {.kind = troupe_bytes_of("board"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of("put_safe"),
                            .payload = troupe_bytes_of("a")};
    struct testcluster_peer *durable = testcluster_begin(&t, 1, &call, 1, 30000);
    assert_false(watch_until(&here, 1, "!a", 300));
    assert_false(watch_until(&there, 0, "!a", 300));
    assert_null(testcluster_answered(durable));
    t.nodes[1].saves_cut = false;
    assert_sees(&here, 1, "!a");
    assert_sees(&there, 0, "!a");
    while (testcluster_answered(durable) == NULL)
        testcluster_run(&t, 1);
    testcluster_end(durable);

    /* One that is lost with its entity was never there. */
    assert_int_equal(tell_board(0, id, "fall", "b").status, TROUPE_INTERNAL);
    put(0, id, "c");
    assert_sees(&here, 1, "!ac");
    assert_sees(&there, 0, "!ac");
    watch_end(&here);
    watch_end(&there);
}

/* ---- entities that listen ---- */

static bool has_heard(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return tell_board(n, "ear", "heard", "").payload.len > 0;
}

static void assert_heard(uint32_t n, const char *expected)
{
    struct testcluster_answer a;
    uint64_t end_ns = t.now.mono_ns + 5000 * TESTCLUSTER_MS;
    do {
        testcluster_run(&t, 5);
        a = tell_board(n, "ear", "heard", "");
        if (a.status == TROUPE_OK && troupe_bytes_equal(a.payload, troupe_bytes_of(expected)))
            return;
    } while (t.now.mono_ns < end_ns);
    fail_msg("heard: %.*s; expected: %s", (int)a.payload.len, (const char *)a.payload.data,
             expected);
}

static void entities_subscribe(void **state)
{
    (void)state;
    char id[16], topic[32], expected[200];
    start_calm(2);
    bool on_1 = strcmp(tell_board(0, "ear", "heard", "").owner, "n1") == 0;
    board_on(on_1 ? 1 : 0, on_1 ? "n0" : "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher here = watcher_of(topic); /* so that the events of before are kept */
    assert_sees(&here, on_1 ? 0 : 1, "!");
    put(0, id, "before");
    assert_int_equal(tell_board(0, "ear", "follow", topic).status, TROUPE_OK);
    assert_int_equal(tell_board(0, "ear", "follow", topic).status, TROUPE_OK);
    assert_int_equal(tell_board(0, "ear", "follow", "news").status, TROUPE_OK);
    testcluster_run(&t, 200);
    put(0, id, "a");
    assert_true(testcluster_until(&t, has_heard, 1, 1000));
    put(1, id, "b");
    snprintf(expected, sizeof expected, "%s=a;%s=b;", topic, topic);
    assert_heard(0, expected);
    assert_int_equal(tell_board(1, "x", "call_out", "c").status, TROUPE_OK);
    snprintf(expected, sizeof expected, "%s=a;%s=b;news=c;", topic, topic);
    assert_heard(0, expected);
    assert_int_equal(tell_board(0, "ear", "leave", topic).status, TROUPE_OK);
    testcluster_run(&t, 100);
    put(0, id, "d");
    assert_int_equal(tell_board(1, "x", "call_out", "e").status, TROUPE_OK);
    snprintf(expected, sizeof expected, "%s=a;%s=b;news=c;news=e;", topic, topic);
    assert_heard(0, expected);
    watch_end(&here);
    /* It is not stopped for being idle, though nobody calls it. */
    assert_int_equal(tell_board(0, "y", "heard", "").status, TROUPE_OK);
    testcluster_run(&t, 60000);
    assert_int_equal(stats_of(0).entities_resident + stats_of(1).entities_resident, 2);
}

/* The numbers of a topic go on behind those of others when nobody has watched it for a while. Who
 * comes back after that is told that events may be missing, and no number that is not true. */
static void how_many_are_missing_is_told_if_it_is_known(void **state)
{
    (void)state;
    start_calm(2);
    for (uint32_t n = 0; n < 2; n++) {
        char id[16], topic[32];
        board_on(0, "n1", id);
        snprintf(topic, sizeof topic, "board:%s", id);
        struct watcher away = watcher_of(topic), other = watcher_of("news");
        away.lag = TROUPE__RPC__LAG__CLOSE;
        assert_sees(&away, n, "!");
        watch_end(&away);
        put(0, id, "a");
        for (int i = 0; i < 60; i++) { /* "news", and all boards, live somewhere */
            char text[2] = {'x', '\0'};
            struct watcher busy = watcher_of("board:busy");
            watch_until(&busy, n, "!", 1000);
            watch_end(&busy);
            for (int k = 0; k < 20; k++)
                put(0, "busy", text);
            watch_until(&other, n, "!", 500);
            watch_end(&other);
        }
        assert_sees(&away, n, "!!");
        assert_int_equal(away.missed, 0);
        watch_end(&away);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOARDS(watchers_hear_what_is_published),
        BOARDS(who_comes_back_has_missed_nothing),
        BOARDS(who_comes_back_soon_after_a_long_poll_has_missed_nothing),
        BOARDS(who_was_away_for_long_gets_the_view),
        BOARDS(a_topic_need_not_be_an_entitys),
        BOARDS(a_poll_without_news_ends_in_time),
        BOARDS(an_event_waits_for_the_commit),
        BOARDS(entities_subscribe),
        BOARDS(how_many_are_missing_is_told_if_it_is_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
