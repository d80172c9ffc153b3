/* Exactly once: what a retry gets, for how long, and what the clocks of clients have to do with it.
 */
#include "node/entities/dedup/dedup.h"
#include "proto/rpc.h"
#include "tests/sim/fixtures/stage.h"

static void a_retry_gets_the_first_reply(void **state)
{
    (void)state;
    struct ask *asks[3];
    for (size_t i = 0; i < 3; i++) {
        asks[i] = prepare("bag", "1", "put", 7);
        asks[i]->rpc.client = 5;
        asks[i]->call.sequence = 100;
        send_off(asks[i]);
        if (i == 1)
            pass_ms(100);
    }
    pass_ms(100);
    for (size_t i = 0; i < 3; i++) {
        assert_status(asks[i], TROUPE_OK);
        assert_int_equal(result(asks[i])->payload.len, 8);
        assert_int_equal(result(asks[i])->ack, TROUPE_ACK_DURABLE);
    }
    assert_int_equal(tokens("1"), 1);
    restart(); /* the window is in the row */
    struct ask *a = prepare("bag", "1", "put", 7);
    a->rpc.client = 5;
    a->call.sequence = 100;
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    assert_int_equal(tokens("1"), 1);
}

static struct ask *swap(const char *method, uint64_t sequence, uint64_t tokens_expected)
{
    struct ask *a = prepare("bag", "1", method, 7);
    a->payload[1] = tokens_expected;
    a->rpc.client = 5;
    a->rpc.acked = 1; /* no clock decides about clients that ack nothing */
    a->call.sequence = sequence;
    send_off(a);
    pass_ms(50);
    return a;
}

static void a_rejected_id_never_takes_effect(void **state)
{
    (void)state;
    assert_status(swap("swap", 100, 1), TROUPE_FAILED_PRECONDITION);
    assert_status(swap("swap_kept", 101, 1), TROUPE_FAILED_PRECONDITION);
    call("1", "put", 1);
    pass_ms(50);
    restart();
    struct ask *again = swap("swap_kept", 101, 1);
    assert_status(again, TROUPE_FAILED_PRECONDITION);
    assert_true(says(again, "there are 0 tokens"));
    assert_status(swap("swap", 100, 1), TROUPE_FAILED_PRECONDITION);
    assert_status(swap("swap", 102, 1), TROUPE_OK);
    assert_int_equal(tokens("1"), 2);
}

static void a_retry_does_not_repeat_the_call_of_an_unchanged_entity(void **state)
{
    (void)state;
    enum { CALLEE = 2 };
    struct ask *first = swap("ask", 100, CALLEE), *retry = swap("ask", 100, CALLEE);
    pass_ms(100);
    assert_status(first, TROUPE_OK);
    assert_status(retry, TROUPE_OK);
    assert_int_equal(tokens("2"), 1);
    assert_status(swap("ask", 101, CALLEE), TROUPE_OK);
    assert_int_equal(tokens("2"), 2);
}

static uint64_t drawn_now(uint64_t counter)
{
    return t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS | counter;
}

static struct ask *ask_with_id(const char *method, uint64_t sequence)
{
    struct ask *a = swap(method, sequence, 0);
    pass_ms(100);
    return a;
}

static void a_retry_after_a_delete_is_not_executed_again(void **state)
{
    (void)state;
    uint64_t put = drawn_now(1), erase = drawn_now(2);
    assert_status(ask_with_id("put", put), TROUPE_OK);
    assert_status(ask_with_id("erase", erase), TROUPE_OK);
    restart(); /* only the row knows */
    assert_status(ask_with_id("put", put), TROUPE_OK);
    assert_status(ask_with_id("erase", erase), TROUPE_OK);
    assert_int_equal(tokens("1"), 0);
    assert_status(ask_with_id("put", drawn_now(3)), TROUPE_OK); /* there is another one now */
    assert_status(ask_with_id("erase", erase), TROUPE_OK);
    assert_int_equal(tokens("1"), 1);
    assert_status(ask_with_id("erase", drawn_now(4)), TROUPE_OK);
    pass_ms(DEDUP_TOMBSTONE_MS * 3 / 4);
    assert_status(ask_with_id("put", put), TROUPE_OK);
    pass_ms(DEDUP_TOMBSTONE_MS);
    struct ask *late = ask_with_id("put", put);
    assert_status(late, TROUPE_OUT_OF_RANGE);
    assert_true(says(late, "may have been executed"));
    assert_int_equal(tokens("1"), 0);
}

static void a_clock_that_is_ahead_is_refused(void **state)
{
    (void)state;
    uint64_t day = UINT64_C(86400000) << RPC_SEQUENCE_COUNTER_BITS;
    struct ask *ahead = ask_with_id("put", drawn_now(1) + day);
    assert_status(ahead, TROUPE_OUT_OF_RANGE);
    assert_true(
        says(ahead, "not executed: the request id shows that the client's clock is 86399.9") ||
        says(ahead, "not executed: the request id shows that the client's clock is 86400.0"));
    assert_status(ask_with_id("put", result(ahead)->sequence_from + 1), TROUPE_OK);
    assert_status(ask_with_id("put", drawn_now(2)), TROUPE_OK);
    assert_int_equal(tokens("1"), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_retry_gets_the_first_reply),
        SCENARIO(a_rejected_id_never_takes_effect),
        SCENARIO(a_retry_does_not_repeat_the_call_of_an_unchanged_entity),
        SCENARIO(a_retry_after_a_delete_is_not_executed_again),
        SCENARIO(a_clock_that_is_ahead_is_refused),
    };
    return cmocka_run_group_tests_name("request_ids", tests, NULL, NULL);
}
