/* Answers that come later, and what becomes of them when something goes wrong in between, or is too
 * much. */
#include "tests/sim/fixtures/clerks.h"

/* ---- when it goes wrong ---- */

static void what_was_executed_is_not_after_a_crash(void **state)
{
    (void)state;
    order_as(100, "ask", 7, TROUPE_DURABLE);
    pass_ms(50);
    uint64_t number = look("1").numbers[7];
    restart();
    assert_int_equal(look("1").calls, 1);
    struct ask *retry = order_as(100, "ask", 7, TROUPE_DURABLE);
    pass_ms(50);
    assert_status(retry, TROUPE_ALREADY_EXISTS);
    assert_true(says(retry, "was executed but never answered") && says(retry, "Read the state"));
    assert_int_equal(look("1").calls, 1);
    assert_int_equal(tell("1", "try", 0, number), TROUPE_ENOTFOUND);
}

/* "spill" answers, and crashes: then it has not answered. */
static void an_entity_that_ends_leaves_its_callers_in_doubt(void **state)
{
    (void)state;
    static const char *const ends[] = {"spill", "stop", "erase"};
    for (uint64_t i = 0; i < 3; i++) {
        struct ask *a = send_off(order("1", "ask", 7, TROUPE_DURABLE));
        struct ask *relayed = send_off(order("2", "relay", 8, 1));
        pass_ms(50);
        struct ask *end = send_off(order("1", ends[i], 7, 0));
        pass_ms(50);
        assert_status(end, i == 0 ? TROUPE_INTERNAL : TROUPE_OK);
        assert_status(a, TROUPE_UNKNOWN);
        assert_true(says(a, "Read the state"));
        assert_status(relayed, TROUPE_UNKNOWN);
        assert_true(says(relayed, "Read the state"));
    }
}

static void a_node_that_stops_tells_them_too(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DIRTY));
    pass_ms(50);
    assert_true(single_stop(&t, 5000));
    assert_status(a, TROUPE_UNKNOWN);
}

static void a_lost_partition_leaves_them_in_doubt(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DURABLE));
    pass_ms(50);
    struct store_request request = {0};
    struct store_move move = {.partition_id = name_partition(
                                  name_hash(troupe_bytes_of("clerk"), troupe_bytes_of("1")), 8),
                              .epoch = 1};
    request.u.transfer = (struct store_transfer){.name = "n1",
                                                 .generation = stats().generation,
                                                 .to = "n2",
                                                 .to_generation = register_other().generation,
                                                 .cause = STORE_CAUSE_JOIN,
                                                 .moves = &move,
                                                 .moves_n = 1};
    ask_store(STORE_TRANSFER, &request);
    assert_int_equal(request.u.transfer.moved_n, 1);
    struct ask *fenced = send_off(order("1", "answer", 7, TROUPE_DURABLE));
    pass_ms(500);
    assert_true(fenced->answered);
    assert_true(a->answered);
    assert_int_not_equal(result(a)->status, TROUPE_OK);
}

static void a_deadline_says_that_it_was_executed(void **state)
{
    (void)state;
    struct ask *a = order_as(100, "ask", 7, TROUPE_UNCHANGED);
    pass_ms(2100);
    assert_status(a, TROUPE_DEADLINE_EXCEEDED);
    assert_true(says(a, "executed, but not answered within 2000 ms"));
    struct ask *retry = order_as(100, "ask", 7, TROUPE_UNCHANGED);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(retry), 7);
}

/* What made the state too large is taken back, and the answer with it. */
static void an_answer_is_taken_back(void **state)
{
    (void)state;
    enum { TOO_MUCH = (4 << 20) + 1 }; /* for state_bytes_max */
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DIRTY));
    pass_ms(50);
    struct ask *swell = order("1", "swell", 7, TOO_MUCH);
    uint8_t *large = arena_calloc(&swell->arena, 1, TOO_MUCH);
    memcpy(large, swell->payload, sizeof swell->payload);
    swell->call.payload = troupe_bytes(large, TOO_MUCH);
    send_off(swell);
    pass_ms(50);
    assert_status(swell, TROUPE_RESOURCE_EXHAUSTED);
    assert_false(a->answered);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
}

/* ---- the gate ---- */

static void break_saves(bool broken)
{
    refuse(STORE_SAVE, broken ? TROUPE_EUNAVAILABLE : 0);
}

static void an_answer_waits_for_the_commit(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 2; i++) { /* whoever wants it: the handler, or the caller */
        struct ask *a = order("1", "ask", 7, TROUPE_UNCHANGED);
        a->call.ack = i == 0 ? TROUPE_ACK_MEMORY : TROUPE_ACK_DURABLE;
        send_off(a);
        pass_ms(50);
        break_saves(true);
        struct ask *teller =
            send_off(order("1", "answer", 7, i == 0 ? TROUPE_DURABLE : TROUPE_DIRTY));
        pass_ms(500);
        assert_false(a->answered || teller->answered);
        break_saves(false);
        pass_ms(1000);
        assert_int_equal(word(a), 7);
        assert_int_equal(result(a)->ack, TROUPE_ACK_DURABLE);
    }
}

/* The answer is lost with a change that came after the call's own, which is committed. */
static void a_lost_answer_says_nothing_of_the_call(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DURABLE));
    pass_ms(50);
    break_saves(true);
    send_off(order("1", "ask", 8, TROUPE_DURABLE)); /* is on its way to the store */
    struct ask *relayed = send_off(order("2", "relay", 9, 1));
    pass_ms(50);
    struct ask *teller = send_off(order("1", "answer", 7, TROUPE_DURABLE));
    send_off(order("1", "answer", 9, TROUPE_DURABLE));
    pass_ms(50);
    assert_false(a->answered || relayed->answered);
    send_off(order("1", "spill", 8, 0));
    pass_ms(50);
    assert_status(teller, TROUPE_ABORTED);
    assert_status(a, TROUPE_UNKNOWN);
    assert_status(relayed, TROUPE_UNKNOWN);
    break_saves(false);
}

/* The call's own change is committed; what the answer adds to the row is the answer. */
static void a_durable_call_stays_durable(void **state)
{
    (void)state;
    struct ask *a = order_as(100, "ask", 7, TROUPE_DURABLE);
    pass_ms(50);
    break_saves(true);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    assert_int_equal(result(a)->ack, TROUPE_ACK_DURABLE);
    break_saves(false);
}

/* ---- limits ---- */

enum { OWED_MAX = 1000 };

static void an_entity_owes_so_many_answers(void **state)
{
    (void)state;
    static struct rpc_call calls[OWED_MAX + 1];
    look("1"); /* there it is: not more calls than mailbox_max wait for its start */
    struct ask *a = order("1", "ask", 7, TROUPE_UNCHANGED);
    a->rpc.calls = calls;
    a->rpc.calls_n = OWED_MAX + 1;
    for (size_t i = 0; i < a->rpc.calls_n; i++)
        calls[i] = a->call;
    send_off(a);
    uint64_t last = look("1").numbers[7];
    struct ask *refused = send_off(order("1", "ask", 8, TROUPE_UNCHANGED));
    pass_ms(50);
    assert_status(refused, TROUPE_RESOURCE_EXHAUSTED);
    assert_true(says(refused, "1000"));
    pass_ms(2100);
    assert_true(a->answered);
    for (size_t i = 0; i <= OWED_MAX; i++)
        assert_int_equal(a->request.reply.results[i].status,
                         i < OWED_MAX ? TROUPE_DEADLINE_EXCEEDED : TROUPE_RESOURCE_EXHAUSTED);
    struct ask *next = send_off(order("1", "ask", 8, TROUPE_UNCHANGED)); /* in the oldest's place */
    pass_ms(50);
    assert_false(next->answered);
    assert_int_equal(tell("1", "try", 0, last), 0);
    assert_int_equal(tell("1", "answer", 8, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(next), 8);
}

/* The place that the new one takes is not that of an answer which is just being given. */
static void a_full_entity_answers_and_puts_off_at_once(void **state)
{
    (void)state;
    static struct rpc_call calls[OWED_MAX - 1];
    send_off(order("1", "ask", 8, TROUPE_UNCHANGED)); /* the oldest */
    pass_ms(50);
    struct ask *a = order("1", "ask", 7, TROUPE_UNCHANGED);
    a->rpc.calls = calls;
    a->rpc.calls_n = OWED_MAX - 1;
    for (size_t i = 0; i < a->rpc.calls_n; i++)
        calls[i] = a->call;
    send_off(a);
    pass_ms(2100); /* all have given up */
    struct ask *passes = send_off(order("1", "pass", 9, 8));
    pass_ms(50);
    assert_false(passes->answered);
    assert_int_equal(tell("1", "answer", 8, TROUPE_UNCHANGED), TROUPE_ENOTFOUND);
    assert_int_equal(tell("1", "answer", 9, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(passes), 9);
}

static void with_room_for_one(struct runtime_config *config)
{
    with_clerks(config);
    config->calls_waiting_max = 1;
}

/* Not after the handler has run. */
static void a_full_node_refuses_at_once(void **state)
{
    (void)state;
    open_with(with_room_for_one);
    look("1");
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DURABLE));
    pass_ms(50);
    struct ask *refused = send_off(order("1", "ask", 8, TROUPE_DURABLE));
    pass_ms(50);
    assert_status(refused, TROUPE_RESOURCE_EXHAUSTED);
    assert_true(says(refused, "calls-waiting-max"));
    assert_int_equal(look("1").calls, 1);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
}

static void with_one_entity(struct runtime_config *config)
{
    with_clerks(config);
    config->entities_max = 1;
}

static void an_entity_that_is_waited_for_is_not_evicted(void **state)
{
    (void)state;
    open_with(with_one_entity);
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_UNCHANGED));
    for (int i = 0; i < 10; i++) {
        pass_ms(50);
        look("2");
        look("3");
    }
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
}

static void a_caller_keeps_the_entity_up(void **state)
{
    (void)state;
    struct ask *a = order("1", "ask", 7, TROUPE_UNCHANGED);
    a->rpc.timeout_ms = 60000;
    send_off(a);
    pass_ms(50000); /* idle_timeout_ms is 20,000 */
    assert_int_equal(stats().entities_resident, 1);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    send_off(order("1", "ask", 7, TROUPE_UNCHANGED));
    pass_ms(50000);
    assert_int_equal(stats().entities_resident, 0); /* that one has given up */
    send_off(order("1", "relay", 7, 2));            /* for 30 s */
    pass_ms(29000);
    assert_int_equal(stats().entities_resident, 2);
    pass_ms(50000);
    assert_int_equal(stats().entities_resident, 0);
}

/* Whoever asks is an entity, and does not wait any more: its calls take nobody's place. */
static void entities_that_gave_up_leave_room(void **state)
{
    (void)state;
    static struct rpc_call calls[OWED_MAX];
    look("1");
    look("2");
    struct ask *a = order("2", "relay", 7, 1);
    a->rpc.calls = calls;
    a->rpc.calls_n = OWED_MAX;
    for (size_t i = 0; i < a->rpc.calls_n; i++)
        calls[i] = a->call;
    send_off(a);
    for (int s = 0; s < 31; s++) {
        pass_ms(1000);
        look("1"); /* is in use, and does not end for being idle */
    }
    struct ask *next = send_off(order("1", "ask", 8, TROUPE_UNCHANGED));
    pass_ms(50);
    assert_false(next->answered);
    for (int s = 0; s < 61; s++) {
        pass_ms(1000);
        look("1");
    }
    assert_int_equal(stats().calls_waiting, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLERKS(what_was_executed_is_not_after_a_crash),
        CLERKS(an_entity_that_ends_leaves_its_callers_in_doubt),
        CLERKS(a_node_that_stops_tells_them_too),
        CLERKS(a_lost_partition_leaves_them_in_doubt),
        CLERKS(a_deadline_says_that_it_was_executed),
        CLERKS(an_answer_is_taken_back),
        CLERKS(an_answer_waits_for_the_commit),
        CLERKS(a_lost_answer_says_nothing_of_the_call),
        CLERKS(a_durable_call_stays_durable),
        CLERKS(an_entity_owes_so_many_answers),
        CLERKS(a_full_entity_answers_and_puts_off_at_once),
        SCENARIO_OPENED(a_full_node_refuses_at_once),
        SCENARIO_OPENED(an_entity_that_is_waited_for_is_not_evicted),
        CLERKS(a_caller_keeps_the_entity_up),
        CLERKS(entities_that_gave_up_leave_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
