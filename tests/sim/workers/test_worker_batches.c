/* Results that share one state: the node applies all of them or none. */
#include "tests/sim/workers/manual_worker.h"

#include "node/collections/entity/overflow.h"
#include "node/plans/entity/planning.h"
#include "node/runtime/runtime_impl.h"
#include "node/workers/results.h"

#define FROM "'repeatable':true,'batch_bytes':"
#define HELLO                                                                                      \
    TILL_HELLO("{'name':'add'," FROM "10},{'name':'note','keep':'soon'," FROM "10},"               \
               "{'name':'huge'," FROM "11},{'name':'take','ids':false," FROM "10},")
#define FIRST "['batched',8,[]],"
#define LAST  "['durable',9,{'paid':9},[]]"
#define SAME  "['durable',7,null,[]]"
#define SEND  "['send','till','b','pay',null,0]"

static uint64_t sequence;

static int set_up(void **state)
{
    (void)state;
    open_cluster(NULL);
    start_worker(0, HELLO);
    struct testcluster_peer *p = begin(0, "pay", sequence = 1, LONG_MS);
    finish(next_invocation(), PAID); /* a state of 10 bytes */
    expect(p, TROUPE_OK, "7");
    return 0;
}

static struct testcluster_peer *begin_two(const char *first, const char *second,
                                          uint32_t timeout_ms)
{
    struct rpc_call calls[] = {till_call("a", first, sequence + 1),
                               till_call("a", second, sequence + 2)};
    sequence += 2;
    return testcluster_begin(&t, 0, calls, 2, timeout_ms);
}

static void expect_state(const char *state)
{
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_OK, state);
}

/* Checks that the two calls come again without batching, and that nothing of the batch is left. */
static void expect_rejection(struct testcluster_peer *p)
{
    struct seen_invocation i = next_invocation();
    assert_true(i.again && i.joins == 0 && i.calls_n == 2);
    finish(i, "['read',1,null,[]],['read',2,null,[]]");
    expect(p, TROUPE_OK, "2");
    expect_state("\"paid\":7");
    expect_no_invocation();
}

static void each_call_keeps_its_reply_and_its_effects(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin_two("add", "add", LONG_MS);
    finish(next_invocation(), "['batched',8,[" SEND "]]," LAST);
    expect(p, TROUPE_OK, "9");
    finish(next_invocation(), PAID);
    expect_state("\"paid\":9");
    expect(begin(0, "add", sequence - 1, LONG_MS), TROUPE_OK, "8");
    expect(begin(0, "add", sequence, LONG_MS), TROUPE_OK, "9");
    expect_no_invocation();
}

static void only_similar_calls_join(void **state)
{
    (void)state;
    static const char *const methods[] = {"add", "get", "add",  "pay",  "add", "huge",
                                          "add", "add", "note", "note", "note"};
    struct rpc_call calls[sizeof methods / sizeof methods[0]];
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++)
        calls[i] = till_call("a", methods[i], ++sequence);
    calls[10].ack = TROUPE_ACK_DURABLE;
    struct testcluster_peer *p =
        testcluster_begin(&t, 0, calls, sizeof calls / sizeof calls[0], 500);
    assert_int_equal(next_invocation().joins, 1 << 7 | 1 << 9);
    expect(p, TROUPE_UNKNOWN, "still running");
}

/* The deferred reply makes the node reject the batch, which the worker cannot foresee. */
static void a_rejected_batch_repeats_no_other_method(void **state)
{
    (void)state;
    static const char *const methods[] = {"pay", "add", "add", "pay"};
    struct rpc_call calls[4];
    for (size_t i = 0; i < 4; i++)
        calls[i] = till_call("a", methods[i], ++sequence);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 4, 500);
    struct seen_invocation i = next_invocation();
    assert_int_equal(i.calls_n, 3);
    finish(i, "['durable',7,null,[['later']]]," FIRST LAST);
    i = next_invocation();
    assert_true(i.again && i.joins == 0);
    expect(p, TROUPE_DEADLINE_EXCEEDED, "not executed"); /* the last call */
}

static void a_batch_with_a_flaw_leaves_nothing(void **state)
{
    static const char *const ends[] = {
        "",
        ",['batched',9,[]]",
        ",['refused','NOT_FOUND','no']",
        ",['failed','boom']",
        ",['durable',9,null,[]]",
        ",['volatile',9,{},[]]",
        ",['delete',9,{},[]]",
        ",['durable',9,{},[['cast','no_such_kind','1','pay',null]]]",
        ",['durable',9,{},[['later']]]",
        ",['durable',9,{},[['stop']]]",
        ",['durable',9,{'larger':'than the limit of forty bytes, by far'},[]]",
        (",['batched',9,[]]," LAST),
    };
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
        char results[TEXT_BYTES / 2];
        tear_down(state);
        set_up(state);
        t.nodes[0].rt->self.config.state_bytes_max = 40;
        snprintf(results, sizeof results,
                 "['batched',8,[" SEND ",['cast','till','c','pay',null],"
                 "['timer','t',1,null],['remind','r',1,0,'once',null]]]%s",
                 ends[i]);
        struct testcluster_peer *p = begin_two("add", "add", LONG_MS);
        finish(next_invocation(), results);
        expect_rejection(p);
    }
}

static void limits_count_over_the_whole_batch(void **state)
{
    (void)state;
    t.nodes[0].rt->self.config.backlog.bytes_max = 400; /* has room for one message */
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), PAID);
    expect(p, TROUPE_OK, "7");
    p = begin_two("add", "add", LONG_MS);
    finish(next_invocation(), "['batched',8,[" SEND "]],['durable',9,{},[" SEND "]]");
    expect_rejection(p);
}

static void a_repeated_request_id_counts_once(void **state)
{
    (void)state;
    struct rpc_call calls[] = {till_call("a", "add", 2), till_call("a", "add", 2)};
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    finish(next_invocation(), FIRST LAST);
    finish(next_invocation(), "['durable',8,{'paid':8},[]]");
    expect(p, TROUPE_OK, "8");
    expect_state("\"paid\":8");
}

static void a_batch_outlives_its_callers(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin_two("add", "add", 500);
    struct seen_invocation i = next_invocation();
    expect(p, TROUPE_UNKNOWN, "still running");
    p = begin(0, "add", sequence, LONG_MS);
    finish(i, FIRST LAST);
    expect(p, TROUPE_OK, "9");
    expect_state("\"paid\":9");
    expect_no_invocation();
}

static void a_batch_that_was_not_offered_fails_its_call(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "add", 2, LONG_MS);
    finish(next_invocation(), FIRST LAST);
    expect(p, TROUPE_INTERNAL, "lacks `joins`");
    expect_state("\"paid\":7");
}

static void batches_resume_after_4096_good_calls(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "add", 0, LONG_MS);
    finish(next_invocation(), "['refused','NOT_FOUND','no']");
    expect(p, TROUPE_NOT_FOUND, "no");
    for (int n = 0; n <= 4096; n += 2) {
        p = begin_two("add", "add", LONG_MS);
        struct seen_invocation i = next_invocation();
        assert_int_equal(i.joins != 0, n == 4096);
        finish(i, PAID "," PAID);
        expect(p, TROUPE_OK, "7");
    }
}

static void a_refused_read_does_not_pause_batches(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "get", 0, LONG_MS);
    finish(next_invocation(), "['refused','NOT_FOUND','no']");
    expect(p, TROUPE_NOT_FOUND, "no");
    p = begin_two("add", "add", LONG_MS);
    finish(next_invocation(), FIRST LAST);
    expect(p, TROUPE_OK, "9");
}

static void a_batch_ends_where_its_offer_ends(void **state)
{
    (void)state;
    struct rpc_call calls[] = {till_call("a", "add", 2), till_call("a", "add", 3),
                               till_call("a", "pay", 4)};
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 3, LONG_MS);
    finish(next_invocation(), FIRST FIRST LAST);
    finish(next_invocation(), PAID "," PAID "," PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_retry_with_another_ack_level_rejects_the_batch(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin_two("note", "note", 500);
    struct seen_invocation i = next_invocation();
    expect(p, TROUPE_UNKNOWN, "still running");
    struct rpc_call retry = till_call("a", "note", sequence);
    retry.ack = TROUPE_ACK_DURABLE;
    p = testcluster_begin(&t, 0, &retry, 1, LONG_MS);
    finish(i, FIRST "['soon',9,{},[]]");
    finish(next_invocation(), PAID);
    expect(p, TROUPE_OK, "7");
}

static struct entity *till(void)
{
    struct entities *es = &t.nodes[0].rt->entities;
    struct troupe_bytes id = troupe_bytes_of("a");
    uint64_t hash = name_hash(troupe_bytes_of("till"), id);
    return table_find(&es->partitions[name_partition(hash, es->self->partition_bits)], hash, 0, id);
}

/* Only the second call needs a commit, for its reminder. */
static void the_view_leaves_after_the_commit_and_before_the_events(void **state)
{
    (void)state;
    t.save_ns = 500 * TESTCLUSTER_MS;
    struct testcluster_peer *p = begin_two("note", "note", LONG_MS);
    finish(next_invocation(), "['batched',8,[['publish',null,8]]],"
                              "['soon',9,{},[['remind','r',9e12,0,'once',null],['view',9]]]");
    assert_false(list_is_empty(&till()->gate));
    assert_true(message_is_view(LIST_ENTRY(till()->gate.next, struct message, link)));
    expect(begin(0, "$view", 0, 100), TROUPE_UNAVAILABLE, "not executed");
    assert_null(testcluster_answered(p));
    expect(p, TROUPE_OK, "9");
    expect(begin(0, "$view", 0, LONG_MS), TROUPE_OK, "9");
}

static void a_rejected_batch_keeps_the_view_and_the_timers(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), "['durable',7,null,[['view',7],['timer','t',9000,null]]]");
    expect(p, TROUPE_OK, "7");
    p = begin_two("add", "add", LONG_MS);
    finish(next_invocation(),
           "['batched',8,[['timer','t',null,null]]],['durable',9,{},[['view',9],['stop']]]");
    expect_rejection(p);
    expect(begin(0, "$view", 0, LONG_MS), TROUPE_OK, "7");
    finish(next_invocation(), PAID); /* the timer */
}

/* Delivers two durable sends with the number n, as another node does. The method ignores
 * request ids, because the test cluster adds one. */
static struct testcluster_peer *begin_sends(uint64_t first_sender, uint64_t second_sender,
                                            uint64_t n)
{
    struct rpc_call calls[] = {till_call("a", "take", n), till_call("a", "take", n)};
    calls[0].sender = first_sender;
    calls[1].sender = second_sender;
    calls[0].again = first_sender != second_sender;
    memcpy(t.cluster_uid, t.nodes[0].rt->self.cluster_uid, sizeof t.cluster_uid);
    t.as_node = true;
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    t.as_node = false;
    return p;
}

static void deliver_batch(uint64_t first_sender, uint64_t second_sender, uint64_t n)
{
    struct testcluster_peer *p = begin_sends(first_sender, second_sender, n);
    finish(next_invocation(), FIRST LAST);
    expect(p, TROUPE_OK, "");
}

static void each_durable_send_counts_once(void **state)
{
    (void)state;
    deliver_batch(1, 2, 1);
    expect(begin_sends(1, 2, 1), TROUPE_OK, "");
    expect_no_invocation();
    struct testcluster_peer *p = begin_sends(3, 3, 1);
    finish(next_invocation(), FIRST LAST);
    finish(next_invocation(), PAID);
    expect(p, TROUPE_OK, "");
    expect_state("\"paid\":7");
}

static void a_batch_needs_room_for_all_its_receipts(void **state)
{
    (void)state;
    enum { LIMIT = 1024 };
    t.nodes[0].rt->self.config.backlog.receipts_max = LIMIT;
    for (uint64_t sender = 1; sender < LIMIT - 2; sender += 2)
        deliver_batch(sender, sender + 1, 1);
    deliver_batch(1, LIMIT, 2); /* leaves room for one */
    struct testcluster_peer *p = begin_sends(LIMIT + 1, LIMIT + 2, 1);
    finish(next_invocation(), FIRST LAST);
    finish(next_invocation(), PAID);
    expect(p, TROUPE_RESOURCE_EXHAUSTED, "too many senders");
    expect_state("\"paid\":7");
}

static void a_receipt_that_expires_rejects_the_batch(void **state)
{
    (void)state;
    deliver_batch(1, 2, 1);
    deliver_batch(2, 3, 5);
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), "['volatile',7,'lost in a crash',[]]");
    expect(p, TROUPE_OK, "7");
    p = begin_sends(1, 4, 2);
    struct seen_invocation i = next_invocation();
    struct plans *plans = entity__plans(till());
    for (uint64_t sender = 1; sender <= 3; sender++) {
        struct plan_receipt *r = plans_find_receipt(plans, sender);
        r->at_s -= RECEIPT_S + 1;
        plans__receipt_changed(plans, r);
    }
    finish(i, FIRST LAST);
    finish(next_invocation(), SAME);
    expect(p, TROUPE_OK, "");
    expect_state("lost in a crash");
}

static void only_joining_calls_share_an_invocation_with_a_large_state(void **state)
{
    (void)state;
    static char text[300000];
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    snprintf(text, sizeof text, "{'done':[[%lld,[['durable',7,'%*s',[]]]]]}", i.number, 290000, "");
    testcluster_hear_worker(&t, 0, worker_frame_new(i.worker, WORKER_FRAME, requote(text)),
                            t.now.mono_ns + 1000);
    expect(p, TROUPE_OK, "7");
    struct rpc_call calls[] = {till_call("a", "add", 2), till_call("a", "add", 3),
                               till_call("a", "add", 4), till_call("a", "pay", 5)};
    calls[2].payload = troupe_bytes_of(text); /* too large to join */
    p = testcluster_begin(&t, 0, calls, 4, LONG_MS);
    i = next_invocation();
    assert_true(i.calls_n == 2 && i.joins == 2);
    finish(i, SAME "," SAME);
    finish(next_invocation(), SAME);
    finish(next_invocation(), SAME);
    expect(p, TROUPE_OK, "7");
    sequence = 5;
    p = begin_two("add", "pay", 500);
    assert_int_equal(next_invocation().calls_n, 1);
    expect(p, TROUPE_DEADLINE_EXCEEDED, "not executed");
}

static void a_full_batch_is_applied_and_surplus_results_are_ignored(void **state)
{
    (void)state;
    struct rpc_call calls[INVOCATION_CALLS_MAX];
    char results[TEXT_BYTES - 100];
    size_t len = 0;
    for (int i = 0; i < INVOCATION_CALLS_MAX; i++) {
        calls[i] = till_call("a", "add", ++sequence);
        len += (size_t)snprintf(results + len, sizeof results - len, "%s",
                                i + 1 < INVOCATION_CALLS_MAX ? FIRST : LAST "," FIRST FIRST PAID);
    }
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, INVOCATION_CALLS_MAX, LONG_MS);
    finish(next_invocation(), results);
    expect(p, TROUPE_OK, "9");
    expect_state("\"paid\":9");
}

static void an_acked_mark_applies_within_a_batch(void **state)
{
    (void)state;
    struct testcluster_peer *busy = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    t.acked = 4;
    struct testcluster_peer *p = begin(0, "add", 5, LONG_MS);
    t.acked = 0;
    struct testcluster_peer *late = begin(0, "add", 2, LONG_MS);
    finish(i, PAID);
    expect(busy, TROUPE_OK, "7");
    finish(next_invocation(), FIRST LAST);
    finish(next_invocation(), PAID);
    expect(p, TROUPE_OK, "7");
    expect(late, TROUPE_OUT_OF_RANGE, "acked mark");
}

static void an_entity_with_deferred_replies_gets_no_batches(void **state)
{
    (void)state;
    struct testcluster_peer *waiting = begin(0, "pay", 0, 1000);
    finish(next_invocation(), "['durable',7,null,[['later']]]");
    struct testcluster_peer *p = begin_two("add", "add", 500);
    assert_int_equal(next_invocation().joins, 0);
    expect(p, TROUPE_UNKNOWN, "still running");
    expect(waiting, TROUPE_DEADLINE_EXCEEDED, "");
}

static void each_request_id_survives_a_crash(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin_two("add", "add", LONG_MS);
    uint64_t version = till()->version;
    finish(next_invocation(), FIRST LAST);
    expect(p, TROUPE_OK, "9");
    assert_int_equal(till()->saved, version + 2);
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_GONE;
    start_node(0);
    start_worker(0, HELLO);
    expect(begin(0, "add", sequence - 1, LONG_MS), TROUPE_OK, "8");
    expect(begin(0, "add", sequence, LONG_MS), TROUPE_OK, "9");
}

static struct testcluster_peer *begin_keyed(uint64_t key)
{
    t.client = rpc_key_client(key);
    struct testcluster_peer *p = begin(0, "add", rpc_key_sequence(t.now.wall_ms), LONG_MS);
    t.client = 0;
    return p;
}

/* A change of the archive could refuse a call that has passed the trial. */
static void keys_move_to_the_archive_only_between_batches(void **state)
{
    (void)state;
    t.nodes[0].rt->self.config.backlog.row_bytes = 1;
    struct testcluster_peer *p = begin(0, "get", 0, LONG_MS);
    struct seen_invocation reading = next_invocation();
    struct testcluster_peer *first = begin_keyed(1), *second = begin_keyed(2);
    testcluster_run(&t, 10);
    finish(reading, "['read',7,null,[]]");
    expect(p, TROUPE_OK, "7");
    finish(next_invocation(), FIRST LAST);
    expect(first, TROUPE_OK, "8");
    expect(second, TROUPE_OK, "9");
    assert_false(overflow__exists(till()));
    p = begin_keyed(3);
    finish(next_invocation(), LAST);
    expect(p, TROUPE_OK, "9");
    assert_true(overflow__exists(till()));
}

static void the_depth_limit_counts_the_whole_answer(void **state)
{
    (void)state;
    for (size_t depth = JSON_SCAN_DEPTH_MAX - 4; depth <= JSON_SCAN_DEPTH_MAX - 3; depth++) {
        char reply[2 * JSON_SCAN_DEPTH_MAX] = "", text[TEXT_BYTES];
        struct invocation_answer *answer;
        memset(reply, '[', depth);
        memset(reply + depth, ']', depth);
        snprintf(text, sizeof text, "[[1,[['batched',%s,[]]]]]", reply);
        struct json_scan s = json_scan(requote(text));
        assert_int_equal(invocation_answers_read(&s, &manual.arena, &answer),
                         depth + 4 == JSON_SCAN_DEPTH_MAX);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_call_keeps_its_reply_and_its_effects),
        TEST(only_similar_calls_join),
        TEST(a_rejected_batch_repeats_no_other_method),
        TEST(a_batch_with_a_flaw_leaves_nothing),
        TEST(limits_count_over_the_whole_batch),
        TEST(a_repeated_request_id_counts_once),
        TEST(a_batch_outlives_its_callers),
        TEST(a_batch_that_was_not_offered_fails_its_call),
        TEST(batches_resume_after_4096_good_calls),
        TEST(a_refused_read_does_not_pause_batches),
        TEST(a_batch_ends_where_its_offer_ends),
        TEST(a_retry_with_another_ack_level_rejects_the_batch),
        TEST(the_view_leaves_after_the_commit_and_before_the_events),
        TEST(a_rejected_batch_keeps_the_view_and_the_timers),
        TEST(each_durable_send_counts_once),
        TEST(a_batch_needs_room_for_all_its_receipts),
        TEST(a_receipt_that_expires_rejects_the_batch),
        TEST(only_joining_calls_share_an_invocation_with_a_large_state),
        TEST(a_full_batch_is_applied_and_surplus_results_are_ignored),
        TEST(an_acked_mark_applies_within_a_batch),
        TEST(an_entity_with_deferred_replies_gets_no_batches),
        TEST(each_request_id_survives_a_crash),
        TEST(keys_move_to_the_archive_only_between_batches),
        TEST(the_depth_limit_counts_the_whole_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
