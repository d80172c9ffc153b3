/* The life of an entity whose kind runs in a worker: it starts, is upgraded, plans, listens, owes
 * answers, is purged and held back; and workers come and go meanwhile. */
#include "tests/sim/workers/test_workers.h"

#include "status.pb-c.h"

static const enum troupe_status ALL_OK[CALLS_MAX];

/* ---- start and upgrade ---- */

static void start_comes_before_all_else(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.starts = true}, 1);
    expect_in("a", "[]"); /* has subscribed by then */
    testcluster_run(&t, 100);
    expect(call("b", "tell", "{\"topic\":\"news\",\"n\":4}"), TROUPE_OK, "1");
    testcluster_run(&t, 100);
    expect_in("a", "[4]");
    assert_int_equal(fakes.missed, 0);
    expect(call("a", "put", "{\"n\":5}"), TROUPE_OK, "2");
    testcluster_crash(&t, N1);
    start(1);
    expect_in("a", "[4,5]");
    testcluster_run(&t, 100);
    expect(call("b", "tell", "{\"topic\":\"news\",\"n\":6}"), TROUPE_OK, NULL);
    testcluster_run(&t, 100);
    expect_in("a", "[4,5,6]");
    assert_int_equal(fakes.missed, -1); /* nobody knows what came in between */
}

static void who_cannot_start_is_left_alone(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.starts = true}, 1);
    fakes.fails_n = 1;
    expect_in("a", "[]"); /* once may be chance */
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    testcluster_crash(&t, N1);
    start(1);
    fakes.fails_n = 1000;
    struct testcluster_answer a = call("a", "list", "");
    expect(a, TROUPE_DATA_LOSS, NULL);
    assert_non_null(strstr(a.message, "start failed: ZeroDivisionError"));
    assert_int_equal(fakes.fails_n, 1000 - 4);
    fakes.fails_n = 0;
    testcluster_run(&t, 2000);
    expect_in("a", "[1]");
}

/* A start that ends its worker is tried no more often than a call that does. */
static void a_deadly_start_is_found_out(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.starts = true}, 1);
    expect_in("good", "[]");
    fakes.deadly_n = 1000;
    struct testcluster_answer a = call("bad", "list", "");
    assert_int_not_equal(a.status, TROUPE_OK);
    testcluster_run(&t, 500);
    assert_int_equal(fakes.deaths_n, 3);
    expect(call("bad", "list", ""), TROUPE_UNAVAILABLE, NULL);
    expect_in("good", "[]");
    fakes.deadly_n = 0;
    testcluster_run(&t, 2000);
    expect_in("bad", "[]");
}

/* The lease is in doubt when the worker answers. */
static void a_start_that_did_not_count_comes_again(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.starts = true}, 1);
    expect_in("b", "[]");
    fakes.answer_ns = 14000 * TESTCLUSTER_MS;
    testcluster_send(&t, N1, "jar", "a", "list", 0, 1000);
    testcluster_run(&t, 100);
    t.store_down = true;
    testcluster_run(&t, 13000);
    assert_false(serves(&t, N1));
    testcluster_run(&t, 2000);
    t.store_down = false;
    fakes.answer_ns = 1000;
    assert_true(testcluster_until(&t, serves, N1, 10000));
    testcluster_run(&t, 1000);
    expect(call("b", "tell", "{\"topic\":\"news\",\"n\":4}"), TROUPE_OK, NULL);
    testcluster_run(&t, 100);
    expect_in("a", "[4]");
}

static void begin_version_1(void)
{
    testcluster_crash(&t, N1);
    fake_workers_close(&fakes);
    fakes.upgrades = true;
    fakes.starts = true;
    fakes.state_version = 1;
    fake_workers_init(&fakes, &t);
    start(1);
}

static void old_states_are_upgraded(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    begin_version_1();
    expect(call("a", "$get", ""), TROUPE_OK, "{\"n\":[1],\"upgraded\":true}");
    expect(call("b", "put", "{\"n\":1}"), TROUPE_OK, "1");
    expect(call("b", "$get", ""), TROUPE_OK, "{\"n\":[1]}");
    uint64_t ran_n = fakes.ran_n;
    testcluster_crash(&t, N1); /* the upgrade was not saved, and comes again */
    start(1);
    expect(call("a", "put", "{\"n\":2}"), TROUPE_OK, "2");
    assert_int_equal(fakes.ran_n - ran_n, 3); /* upgrade, start, put */
    testcluster_crash(&t, N1);
    start(1);
    ran_n = fakes.ran_n;
    expect_in("a", "[1,2]");
    assert_int_equal(fakes.ran_n - ran_n, 2); /* start, list */
}

static void who_cannot_be_upgraded_is_not_overwritten(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    begin_version_1();
    fakes.fails_n = 1000;
    struct testcluster_answer a = call("a", "put", "{\"n\":2}");
    expect(a, TROUPE_DATA_LOSS, NULL);
    assert_non_null(strstr(a.message, "upgrade failed"));
    fakes.fails_n = 0;
    testcluster_run(&t, 2000);
    expect(call("a", "$get", ""), TROUPE_OK, "{\"n\":[1],\"upgraded\":true}");
}

/* ---- plans ---- */

static void a_reminder_that_fails_is_tried_again(void **state)
{
    (void)state;
    expect(call("a", "remind", "{\"ms\":10,\"n\":1}"), TROUPE_OK, NULL);
    fakes.fails_n = 2;
    testcluster_run(&t, 900);
    assert_int_equal(fakes.fails_n, 1);
    expect_in("a", "[]");
    testcluster_run(&t, 1000); /* after 1 s, and 2 s */
    assert_int_equal(fakes.fails_n, 0);
    expect_in("a", "[]");
    testcluster_run(&t, 1500);
    expect_in("a", "[1]");
    testcluster_run(&t, 20000);
    expect_in("a", "[1]");
}

/* The handler may have run, and is to know that, for its effects outside. */
static void a_timer_without_a_result_comes_again(void **state)
{
    (void)state;
    expect(call("a", "tick", "{\"ms\":10,\"n\":1}"), TROUPE_OK, NULL);
    fakes.empty_n = 1;
    testcluster_run(&t, 500);
    assert_int_equal(fakes.empty_n, 0);
    assert_int_equal(fakes.again_n, 1);
    expect_in("a", "[1]");
}

/* The callback works, and wants what cannot be. */
static void a_reminder_that_cannot_take_effect_is_tried_again(void **state)
{
    (void)state;
    uint64_t ran_n = fakes.ran_n;
    expect(call("a", "remind", "{\"ms\":10,\"n\":1,\"bad\":true}"), TROUPE_OK, NULL);
    expect(call("b", "remind", "{\"ms\":10,\"period\":60000,\"n\":1,\"bad\":true}"), TROUPE_OK,
           NULL);
    testcluster_run(&t, 500);
    assert_int_equal(fakes.ran_n - ran_n, 4);
    testcluster_run(&t, 1000);
    assert_int_equal(fakes.ran_n - ran_n, 6);
    testcluster_run(&t, 2000);
    assert_int_equal(fakes.ran_n - ran_n, 8);
    testcluster_crash(&t, N1); /* the reminders are still planned */
    start(1);
    testcluster_run(&t, 6000);
    assert_int_equal(fakes.ran_n - ran_n, 10);
    expect_in("a", "[]");
    expect_in("b", "[]");
    ran_n = fakes.ran_n;
    testcluster_run(&t, 120000); /* the repeating one keeps trying each occurrence */
    expect(call("b", "gone", "{}"), TROUPE_OK, NULL);
    assert_true(fakes.ran_n - ran_n > 12);
    testcluster_run(&t, 3600000);
    ran_n = fakes.ran_n;
    testcluster_run(&t, 3600000);
    assert_int_equal(fakes.ran_n, ran_n); /* the one-time reminder is parked */
}

static void a_send_that_is_refused_is_told(void **state)
{
    (void)state;
    expect(call("a", "pass", "{\"to\":\"b\",\"method\":\"refuse\"}"), TROUPE_OK, NULL);
    testcluster_run(&t, 1000);
    expect_in("a", "[-1]");
    fakes.fails_n = 1; /* the handler fails, so the message is parked */
    expect(call("a", "pass", "{\"to\":\"b\",\"method\":\"refuse\"}"), TROUPE_OK, NULL);
    testcluster_run(&t, 1000);
    expect_in("a", "[-1]");
    testcluster_crash(&t, N1);
    start(1);
    testcluster_run(&t, 5000);
    expect_in("a", "[-1]");
    expect(call("a", "$plans", "\x18\x01"), TROUPE_OK, NULL); /* retry */
    testcluster_run(&t, 1000);
    expect_in("a", "[-1,-1]");
}

/* Word that a send was executed comes as a message, and is none for the worker. */
static void settled_sends_are_no_calls(void **state)
{
    (void)state;
    fakes.answer_ns = 3 * TESTCLUSTER_MS;
    for (int i = 0; i < 30; i++) {
        expect(call("a", "pass", "{\"to\":\"b\",\"n\":1}"), TROUPE_OK, NULL);
        end(begin((told[]){{"b", "soon", "{\"n\":1}"},
                           {"b", "soon", "{\"n\":1}"},
                           {"a", "soon", "{\"n\":1}"},
                           {NULL}},
                  5000),
            ALL_OK);
    }
    assert_int_equal(fakes.strange_n, 0);
}

/* ---- answers that come later ---- */

static void an_answer_can_come_at_once(void **state)
{
    (void)state;
    expect(call("a", "at_once", "{\"n\":1}"), TROUPE_OK, "\"at once\"");
    expect_in("a", "[1]");
}

/* A client that asks again while the answer is owed gets it, too. */
static void a_retry_waits_for_the_same_answer(void **state)
{
    (void)state;
    struct testcluster_peer *first = begin((told[]){{"a", "later", "{\"n\":3}"}, {NULL}}, 1000);
    testcluster_run(&t, 100);
    sequence = 0;
    struct testcluster_peer *again = begin((told[]){{"a", "later", "{\"n\":3}"}, {NULL}}, 5000);
    end(first, (enum troupe_status[]){TROUPE_DEADLINE_EXCEEDED});
    expect(call("a", "answer", ""), TROUPE_OK, "null");
    t.data = again;
    assert_true(testcluster_until(&t, is_answered, N1, 1000));
    assert_true(troupe_bytes_equal(testcluster_answered(again)->results[0].payload,
                                   troupe_bytes_of("\"at last\"")));
    testcluster_end(again);
    sequence = 0;
    expect(call("a", "later", "{\"n\":3}"), TROUPE_OK, "\"at last\"");
    expect_in("a", "[3]");
}

/* ---- with an invocation out ---- */

static void a_purged_entity_begins_anew(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\":1}"), TROUPE_OK, "1");
    expect(call("a", "tick", "{\"ms\":500,\"n\":66}"), TROUPE_OK, NULL);
    fakes.answer_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *p = begin((told[]){{"a", "put", "{\"n\":2}"}, {NULL}}, 5000);
    testcluster_run(&t, 50);
    expect(call("a", "$purge", ""), TROUPE_OK, NULL);
    end(p, (enum troupe_status[]){TROUPE_OUT_OF_RANGE}); /* the call is older than the purge */
    sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    expect(call("a", "put", "{\"n\":3}"), TROUPE_OK, "1");
    testcluster_run(&t, 1000);
    expect_in("a", "[3]");
}

static bool release(const char *id)
{
    uint8_t packed[64];
    Troupe__Rpc__ReleaseRequest request = TROUPE__RPC__RELEASE_REQUEST__INIT;
    request.kind = (char *)(uintptr_t) "jar";
    request.id = (ProtobufCBinaryData){.len = strlen(id), .data = (uint8_t *)(uintptr_t)id};
    size_t len = troupe__rpc__release_request__pack(&request, packed);
    struct testcluster_answer a =
        testcluster_call(&t, N1, "$node", "self", "release", troupe_bytes(packed, len), 0, 1000);
    expect(a, TROUPE_OK, NULL);
    Troupe__Rpc__Release *out = troupe__rpc__release__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(out);
    bool released = out->released;
    troupe__rpc__release__free_unpacked(out, NULL);
    return released;
}

static void a_deadly_entity_can_be_released(void **state)
{
    (void)state;
    expect(call("a", "soon", "{\"n\":1}"), TROUPE_OK, "1");
    expect(call("a", "die", ""), TROUPE_INTERNAL, NULL);
    expect(call("a", "soon", "{\"n\":2}"), TROUPE_UNAVAILABLE, NULL);
    assert_true(release("a"));
    expect(call("a", "soon", "{\"n\":3}"), TROUPE_OK, "2"); /* the first number was saved before */
    expect_in("a", "[1,3]");
}

/* A call behind a deadly one takes no effect, but a worker has seen it. */
static void who_waits_behind_a_deadly_call_is_told(void **state)
{
    (void)state;
    expect(call("a", "soon", "{\"n\":1}"), TROUPE_OK, "1");
    end(begin((told[]){{"a", "soon", "{\"n\":2}"},
                       {"a", "die", ""},
                       {"a", "soon", "{\"n\":3}"},
                       {"b", "soon", "{\"n\":4}"},
                       {NULL}},
              5000),
        (enum troupe_status[]){TROUPE_OK, TROUPE_INTERNAL, TROUPE_UNKNOWN, TROUPE_OK});
    testcluster_run(&t, 2000);
    expect_in("a", "[1,2]");
}

static bool is_down(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt == NULL;
}

/* Messages of entities are still run, unless that takes too long. */
static void a_node_that_stops_waits_for_workers(void **state)
{
    static const uint64_t answer_ms[] = {200, 3000};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        expect_in("b", i == 0 ? "[]" : "[2,3]");
        fakes.answer_ns = answer_ms[i] * TESTCLUSTER_MS;
        end(begin((told[]){{"a", "toss", "{\"to\":\"b\",\"n\":1}"}, {NULL}}, 5000), ALL_OK);
        testcluster_stop(&t, N1);
        assert_true(testcluster_until(&t, is_down, N1, 4000));
        fakes.answer_ns = 1000;
        start(1);
    }
    expect_in("a", "[1,1]");
    expect_in("b", "[2,3]");
}

/* Nor does it look for them without end while the store is away. */
static void a_node_that_cannot_stop_is_at_rest(void **state)
{
    (void)state;
    expect(call("a", "soon", "{\"n\":1}"), TROUPE_OK, NULL);
    fakes.answer_ns = 30000 * TESTCLUSTER_MS;
    testcluster_send(&t, N1, "jar", "a", "list", 0, 1000);
    testcluster_run(&t, 10);
    t.store_down = true;
    testcluster_stop(&t, N1);
    testcluster_run(&t, 10000); /* a node that wakes without end ends the test */
    assert_false(is_down(&t, N1));
    t.store_down = false;
    assert_true(testcluster_until(&t, is_down, N1, 10000));
    fakes.answer_ns = 1000;
    start(1);
    expect_in("a", "[1]");
}

/* ---- workers come and go ---- */

static void two_workers_share_the_invocations(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.answer_ns = 20 * TESTCLUSTER_MS}, 2);
    for (int i = 0; i < 10; i++) {
        struct testcluster_peer *a = begin((told[]){{"a", "soon", "{\"n\":1}"}, {NULL}}, 5000);
        testcluster_run(&t, 2);
        struct testcluster_peer *b = begin((told[]){{"b", "soon", "{\"n\":1}"}, {NULL}}, 5000);
        end(a, ALL_OK);
        end(b, ALL_OK);
    }
    assert_true(fakes.all[N1][0].frames_n >= 9 && fakes.all[N1][1].frames_n >= 9);
    fake_workers_kill(&fakes, &t, N1, 0);
    expect_in("a", "[1,1,1,1,1,1,1,1,1,1]");
    expect_in("b", "[1,1,1,1,1,1,1,1,1,1]");
}

/* Two have an invocation each: one of them dies, and the other one leaves when it has answered. */
static void who_leaves_gets_no_more_invocations(void **state)
{
    (void)state;
    begin_anew((struct fake_workers){.answer_ns = 20 * TESTCLUSTER_MS}, 2);
    expect_in("a", "[]");
    expect_in("b", "[]");
    struct testcluster_peer *p = begin((told[]){{"a", "put", "{\"n\":1}"}, {NULL}}, 5000);
    testcluster_run(&t, 2);
    fakes.dies_n = 1;
    struct testcluster_peer *q = begin((told[]){{"b", "put", "{\"n\":1}"}, {NULL}}, 5000);
    testcluster_run(&t, 2);
    assert_int_equal(fakes.deaths_n, 1);
    fake_workers_leave(&fakes, &t, N1, 0);
    end(p, ALL_OK);
    testcluster_run(&t, 50);
    assert_null(testcluster_answered(q)); /* there is nobody to do it */
    end(q, ALL_OK);
    assert_int_equal(fakes.unwanted_n, 0);
    expect_in("a", "[1]");
    expect_in("b", "[1]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(start_comes_before_all_else),
        TEST(who_cannot_start_is_left_alone),
        TEST(a_deadly_start_is_found_out),
        TEST(a_start_that_did_not_count_comes_again),
        TEST(old_states_are_upgraded),
        TEST(who_cannot_be_upgraded_is_not_overwritten),
        TEST(a_reminder_that_fails_is_tried_again),
        TEST(a_timer_without_a_result_comes_again),
        TEST(a_reminder_that_cannot_take_effect_is_tried_again),
        TEST(a_send_that_is_refused_is_told),
        TEST(settled_sends_are_no_calls),
        TEST(an_answer_can_come_at_once),
        TEST(a_retry_waits_for_the_same_answer),
        TEST(a_purged_entity_begins_anew),
        TEST(a_deadly_entity_can_be_released),
        TEST(who_waits_behind_a_deadly_call_is_told),
        TEST(a_node_that_stops_waits_for_workers),
        TEST(a_node_that_cannot_stop_is_at_rest),
        TEST(two_workers_share_the_invocations),
        TEST(who_leaves_gets_no_more_invocations),
    };
    return cmocka_run_group_tests_name("workers_life", tests, NULL, NULL);
}
