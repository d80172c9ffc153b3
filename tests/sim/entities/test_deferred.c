/* Answers that come later: who gets them, and when. One node; test_deferred_moves.c has the
 * scenarios of several, test_deferred_faults.c what goes wrong. */
#include "peer.pb-c.h"
#include "tests/sim/fixtures/clerks.h"

/* ---- the ordinary way ---- */

static void another_call_answers(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_UNCHANGED));
    pass_ms(500);
    assert_false(a->answered);
    assert_int_equal(stats().calls_waiting, 1);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    assert_int_equal(stats().calls_waiting, 0);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), TROUPE_ENOTFOUND);
}

static void a_timer_answers(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "wait", 7, 1000));
    pass_ms(900);
    assert_false(a->answered);
    pass_ms(200);
    assert_int_equal(word(a), 7);
}

static void the_answer_may_be_a_failure(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DIRTY));
    pass_ms(50);
    assert_int_equal(tell("1", "refuse", 7, 0), 0);
    assert_status(a, TROUPE_NOT_FOUND);
    assert_true(says(a, "no 7"));
    a = send_off(order("1", "ask", 7, TROUPE_DIRTY));
    pass_ms(50);
    assert_int_equal(tell("1", "refuse", 7, 1), 0);
    assert_status(a, TROUPE_UNKNOWN);
}

/* Who has made the last change does not matter: it is not committed. */
static void an_answer_says_what_it_tells_of(void **state)
{
    (void)state;
    static const uint64_t outcomes[][2] = {{TROUPE_UNCHANGED, TROUPE_DIRTY},
                                           {TROUPE_DIRTY, TROUPE_UNCHANGED}};
    for (uint64_t i = 0; i < 2; i++) {
        struct ask *a = send_off(order("1", "ask", 7, outcomes[i][0]));
        pass_ms(50);
        struct ask *teller = send_off(order("1", "answer", 7, outcomes[i][1]));
        pass_ms(50);
        assert_int_equal(word(a), 7);
        assert_int_equal(result(a)->ack, TROUPE_ACK_MEMORY);
        assert_int_equal(result(a)->version, i + 1);
        assert_int_equal(result(teller)->version, i + 1);
    }
}

static void an_entity_may_wait(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "relay", 7, 2));
    pass_ms(1000);
    assert_false(a->answered);
    assert_int_equal(tell("2", "answer", 7, TROUPE_DURABLE), 0);
    pass_ms(50);
    assert_int_equal(word(a), 7);
}

static void a_cast_is_answered_in_vain(void **state)
{
    (void)state;
    send_off(order("1", "tell", 7, 2));
    pass_ms(50);
    assert_int_equal(tell("2", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(tell("2", "answer", 7, TROUPE_UNCHANGED), TROUPE_ENOTFOUND);
}

static void an_answer_at_once_takes_it_back(void **state)
{
    (void)state;
    for (uint64_t to = 0; to < 2; to++) {
        struct ask *a = send_off(order("1", "now", 7 + to, to));
        pass_ms(50);
        assert_int_equal(word(a), 7 + to);
    }
}

static void a_number_is_one_entitys(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_DIRTY));
    pass_ms(50);
    uint64_t number = look("1").numbers[7];
    assert_int_not_equal(number, 0);
    assert_int_equal(tell("2", "try", 0, number), TROUPE_ENOTFOUND);
    assert_int_equal(tell("1", "try", 0, number + 1), TROUPE_ENOTFOUND);
    assert_int_equal(tell("1", "try", 0, 0), TROUPE_ENOTFOUND);
    assert_false(a->answered);
    assert_int_equal(tell("1", "try", 9, number), 0);
    assert_int_equal(word(a), 9);
}

/* ---- retries ---- */

static void retries_wait_for_the_same_answer(void **state)
{
    (void)state;
    for (uint64_t outcome = TROUPE_UNCHANGED; outcome <= TROUPE_DURABLE; outcome++) {
        uint64_t before = look("1").calls;
        struct ask *asks[3];
        for (size_t i = 0; i < 3; i++) {
            asks[i] = order_as(100 + outcome, "ask", 7, outcome);
            pass_ms(100);
            assert_false(asks[i]->answered);
        }
        assert_int_equal(look("1").calls, before + (outcome != TROUPE_UNCHANGED));
        assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
        for (size_t i = 0; i < 3; i++)
            assert_int_equal(word(asks[i]), 7);
    }
}

/* With a key, each attempt has a sequence of its own. */
static void attempts_with_one_key_wait_together(void **state)
{
    (void)state;
    struct ask *asks[3];
    for (size_t i = 0; i < 3; i++) {
        asks[i] = order("1", "ask", i == 2 ? 8 : 7, TROUPE_DURABLE);
        asks[i]->rpc.client = rpc_key_client(i == 2 ? 6 : 5);
        asks[i]->call.sequence = rpc_key_sequence(i + 1);
        send_off(asks[i]);
        pass_ms(100);
    }
    assert_int_equal(look("1").calls, 2);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(asks[0]), 7);
    assert_int_equal(word(asks[1]), 7);
}

static void an_id_is_one_clients(void **state)
{
    (void)state;
    struct ask *a = order_as(100, "ask", 7, TROUPE_UNCHANGED);
    struct ask *other = order("1", "ask", 8, TROUPE_UNCHANGED);
    other->rpc.client = 6;
    other->call.sequence = 100;
    send_off(other);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    assert_false(other->answered);
    assert_int_equal(tell("1", "answer", 8, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(other), 8);
}

/* Ids need not come in order. */
static void a_later_call_hides_no_retry(void **state)
{
    (void)state;
    struct ask *a = order_as(101, "ask", 7, TROUPE_UNCHANGED);
    order_as(100, "ask", 8, TROUPE_UNCHANGED);
    struct ask *retry = order_as(101, "ask", 7, TROUPE_UNCHANGED);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    assert_int_equal(word(retry), 7);
}

/* As with any other call: a retry runs the handler again. */
static void an_answer_that_changes_nothing_is_not_remembered(void **state)
{
    (void)state;
    static const uint64_t outcomes[] = {TROUPE_TRANSIENT, TROUPE_UNCHANGED, TROUPE_UNCHANGED};
    for (size_t i = 0; i < 3; i++) {
        struct ask *a = order_as(100, "ask", 7, TROUPE_UNCHANGED);
        pass_ms(50);
        assert_false(a->answered);
        assert_int_equal(tell("1", "answer", 7, outcomes[i]), 0);
        assert_int_equal(word(a), 7);
    }
}

static void a_method_that_reads_does_not_run_again_either(void **state)
{
    (void)state;
    struct ask *a = order_as(100, "look", 7, 0);
    uint64_t number = look("1").numbers[7];
    struct ask *b = order_as(100, "look", 7, 0);
    assert_int_equal(look("1").numbers[7], number);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    assert_int_equal(word(b), 7);
}

/* Whichever callback has changed the state; the reply is in the row with it. */
static void the_answer_is_remembered(void **state)
{
    (void)state;
    static const uint64_t outcomes[][2] = {{TROUPE_DIRTY, TROUPE_DURABLE},
                                           {TROUPE_UNCHANGED, TROUPE_DURABLE},
                                           {TROUPE_DURABLE, TROUPE_UNCHANGED}};
    for (uint64_t i = 0; i < 3; i++) {
        struct ask *first = order_as(100 + i, "ask", 7 + i, outcomes[i][0]);
        pass_ms(50);
        assert_int_equal(tell("1", "answer", 7 + i, outcomes[i][1]), 0);
        assert_int_equal(word(first), 7 + i);
        assert_int_equal(result(first)->ack, TROUPE_ACK_DURABLE);
    }
    pass_ms(31000); /* persist_interval_ms */
    restart();
    uint64_t calls = look("1").calls;
    for (uint64_t i = 0; i < 3; i++) {
        struct ask *retry = order_as(100 + i, "ask", 7 + i, outcomes[i][0]);
        pass_ms(50);
        assert_int_equal(word(retry), 7 + i);
    }
    assert_int_equal(look("1").calls, calls);
}

/* ---- $later ---- */

/* uid: of the node's cluster, if a node asks; NULL: a client does. */
static struct ask *ask_for(uint64_t number, const char *uid, enum troupe_ack ack)
{
    uint8_t packed[16];
    Troupe__Peer__Owed owed = TROUPE__PEER__OWED__INIT;
    owed.number = number;
    struct ask *a = order("1", "$later", 0, 0);
    a->from_peer = uid != NULL;
    a->rpc.cluster_uid = troupe_bytes_of(uid);
    size_t len = troupe__peer__owed__pack(&owed, packed);
    a->call.ack = ack;
    a->call.payload = arena_copy(&a->arena, troupe_bytes(packed, len));
    send_off(a);
    pass_ms(50);
    return a;
}

static void only_nodes_ask_by_number(void **state)
{
    (void)state;
    struct ask *a = send_off(order("1", "ask", 7, TROUPE_UNCHANGED));
    uint64_t number = look("1").numbers[7];
    struct store_register ours = register_other();
    assert_status(ask_for(number, NULL, TROUPE_ACK_MEMORY), TROUPE_UNIMPLEMENTED);
    struct ask *wrong = ask_for(number + 1, ours.cluster_uid, TROUPE_ACK_MEMORY);
    assert_status(wrong, TROUPE_UNKNOWN);
    assert_true(says(wrong, "Read the state"));
    struct ask *right = ask_for(number, ours.cluster_uid, TROUPE_ACK_MEMORY);
    assert_false(a->answered || right->answered);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(a), 7);
    assert_int_equal(word(right), 7);
}

/* A call of an entity on another node comes in a batch with others, which are not to wait for it:
 * that node is told the number. */
static void a_letter_of_another_node_is_told_the_number(void **state)
{
    (void)state;
    struct store_register ours = register_other();
    struct ask *a = order("1", "ask", 7, TROUPE_DURABLE);
    a->from_peer = a->rpc.from_entity = a->rpc.letters = true;
    a->rpc.cluster_uid = troupe_bytes_of(ours.cluster_uid);
    send_off(a);
    pass_ms(50);
    assert_status(a, TROUPE_OK);
    assert_non_null(result(a)->owner);
    uint64_t number = result(a)->owner->later;
    assert_int_equal(number, look("1").numbers[7]);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(ask_for(number, ours.cluster_uid, TROUPE_ACK_MEMORY)),
                     7); /* it was kept for that */
    assert_status(ask_for(number, ours.cluster_uid, TROUPE_ACK_MEMORY), TROUPE_UNKNOWN);
}

/* The answer was given when nobody had come for it yet, so nobody had asked for a commit. */
static void who_comes_late_is_answered_as_safely(void **state)
{
    (void)state;
    struct store_register ours = register_other();
    struct ask *a = order("1", "ask", 7, TROUPE_DIRTY);
    a->from_peer = a->rpc.from_entity = a->rpc.letters = true;
    a->rpc.cluster_uid = troupe_bytes_of(ours.cluster_uid);
    send_off(a);
    pass_ms(50);
    uint64_t number = result(a)->owner->later;
    assert_int_equal(tell("1", "answer", 7, TROUPE_DIRTY), 0);
    struct ask *late = ask_for(number, ours.cluster_uid, TROUPE_ACK_DURABLE);
    assert_int_equal(word(late), 7);
    assert_int_equal(result(late)->ack, TROUPE_ACK_DURABLE);
}

/* For a minute, which is longer than idle_timeout_ms. */
static void an_entity_stays_up_for_who_is_to_come(void **state)
{
    (void)state;
    struct store_register ours = register_other();
    struct ask *a = order("1", "ask", 7, TROUPE_UNCHANGED);
    a->from_peer = a->rpc.from_entity = a->rpc.letters = true;
    a->rpc.cluster_uid = troupe_bytes_of(ours.cluster_uid);
    send_off(a);
    pass_ms(45000);
    assert_int_equal(stats().entities_resident, 1);
    struct ask *late = ask_for(result(a)->owner->later, ours.cluster_uid, TROUPE_ACK_MEMORY);
    assert_int_equal(tell("1", "answer", 7, TROUPE_UNCHANGED), 0);
    assert_int_equal(word(late), 7);
}

/* They have not come yet, but will: their places are taken. */
static void who_is_to_come_keeps_the_place(void **state)
{
    (void)state;
    enum { OWED_MAX = 1000 };
    static struct rpc_call calls[OWED_MAX];
    struct store_register ours = register_other();
    look("1");
    struct ask *a = order("1", "ask", 7, TROUPE_UNCHANGED);
    a->from_peer = a->rpc.from_entity = a->rpc.letters = true;
    a->rpc.cluster_uid = troupe_bytes_of(ours.cluster_uid);
    a->rpc.calls = calls;
    a->rpc.calls_n = OWED_MAX;
    for (size_t i = 0; i < OWED_MAX; i++)
        calls[i] = a->call;
    send_off(a);
    pass_ms(50);
    assert_true(a->answered);
    struct ask *refused = send_off(order("1", "ask", 8, TROUPE_UNCHANGED));
    pass_ms(50);
    assert_status(refused, TROUPE_RESOURCE_EXHAUSTED);
    uint64_t first = a->request.reply.results[0].owner->later;
    assert_int_equal(tell("1", "try", 9, first), 0);
    assert_int_equal(word(ask_for(first, ours.cluster_uid, TROUPE_ACK_MEMORY)), 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLERKS(another_call_answers),
        CLERKS(a_timer_answers),
        CLERKS(the_answer_may_be_a_failure),
        CLERKS(an_answer_says_what_it_tells_of),
        CLERKS(an_entity_may_wait),
        CLERKS(a_cast_is_answered_in_vain),
        CLERKS(an_answer_at_once_takes_it_back),
        CLERKS(a_number_is_one_entitys),
        CLERKS(retries_wait_for_the_same_answer),
        CLERKS(attempts_with_one_key_wait_together),
        CLERKS(an_id_is_one_clients),
        CLERKS(a_later_call_hides_no_retry),
        CLERKS(an_answer_that_changes_nothing_is_not_remembered),
        CLERKS(a_method_that_reads_does_not_run_again_either),
        CLERKS(the_answer_is_remembered),
        CLERKS(only_nodes_ask_by_number),
        CLERKS(a_letter_of_another_node_is_told_the_number),
        CLERKS(who_comes_late_is_answered_as_safely),
        CLERKS(an_entity_stays_up_for_who_is_to_come),
        CLERKS(who_is_to_come_keeps_the_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
