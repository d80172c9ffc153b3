/* What a call of one node gets: answers, refusals, crashes, and what entities send each other. */
#include "tests/sim/fixtures/stage.h"

static void starts_on_first_use_and_answers_from_memory(void **state)
{
    (void)state;
    struct ask *a = call("1", "add", 11);
    assert_false(a->answered); /* it has to be loaded first */
    pass_ms(20);
    assert_status(a, TROUPE_OK);
    assert_int_equal(result(a)->version, 1);
    assert_int_equal(result(a)->ack, TROUPE_ACK_MEMORY);
    a = call("1", "add", 12);
    assert_status(a, TROUPE_OK); /* at once */
    assert_int_equal(tokens("1"), 2);
    assert_int_equal(stats().entities_resident, 1);
    assert_int_equal(stats().rows_saved, 0);
}

static void refuses_what_it_does_not_know(void **state)
{
    (void)state;
    struct ask *a = send_off(prepare("bga", "1", "add", 1));
    assert_status(a, TROUPE_NOT_FOUND);
    assert_true(says(a, "bag"));
    a = call("1", "ad", 1);
    assert_status(a, TROUPE_UNIMPLEMENTED);
    assert_true(says(a, "add"));
    a = call("", "add", 1);
    assert_status(a, TROUPE_INVALID_ARGUMENT);
    a = call("\xFF\xFE", "add", 1);
    assert_status(a, TROUPE_INVALID_ARGUMENT);
    a = prepare("bag", "1", "add", 1);
    a->call.ack = 7;
    assert_status(send_off(a), TROUPE_INVALID_ARGUMENT);
    a = prepare("bag", "1", "", 1);
    assert_status(send_off(a), TROUPE_UNIMPLEMENTED);
    assert_int_equal(stats().entities_resident, 0);
}

static void a_batch_is_answered_when_all_of_it_is(void **state)
{
    (void)state;
    struct ask *a = prepare("bag", "1", "add", 1);
    struct rpc_call calls[3] = {a->call, a->call, a->call};
    calls[1].method = troupe_bytes_of("nonsense");
    calls[2].id = troupe_bytes_of("2");
    a->rpc.calls = calls;
    a->rpc.calls_n = 3;
    send_off(a);
    assert_false(a->answered);
    pass_ms(30);
    assert_true(a->answered);
    const struct rpc_result *r = a->request.reply.results;
    assert_int_equal(r[0].status, TROUPE_OK);
    assert_int_equal(r[1].status, TROUPE_UNIMPLEMENTED);
    assert_int_equal(r[2].status, TROUPE_OK);
    a = prepare("bag", "1", "add", 1);
    a->rpc.calls_n = 0;
    send_off(a);
    assert_true(a->answered);
}

static void get_shows_the_state_of_what_exists(void **state)
{
    (void)state;
    struct ask *a = call("1", "$get", 0);
    pass_ms(20);
    assert_status(a, TROUPE_NOT_FOUND);
    call("1", "add", 5);
    a = call("1", "$get", 0);
    assert_status(a, TROUPE_OK);
    assert_int_equal(result(a)->payload.len, 8);
    call("1", "erase", 0);
    pass_ms(100);
    for (int i = 0; i < 2; i++) { /* as it is loaded, and again */
        a = call("1", "$get", 0);
        pass_ms(20);
        assert_status(a, TROUPE_NOT_FOUND);
        assert_true(says(a, "bag/1 does not exist: it was deleted"));
    }
    call("1", "add", 5);
    a = call("1", "$get", 0);
    assert_status(a, TROUPE_OK);
}

static void the_node_tells_about_itself(void **state)
{
    (void)state;
    struct ask *a = send_off(prepare("$node", "self", "status", 0));
    assert_status(a, TROUPE_OK);
    const struct rpc_result *r = result(a);
    Troupe__Rpc__NodeStatus *s =
        troupe__rpc__node_status__unpack(NULL, r->payload.len, r->payload.data);
    assert_non_null(s);
    assert_string_equal(s->name, "n1");
    assert_string_equal(s->state, "serving");
    assert_int_equal(s->partitions_owned, 256);
    assert_int_equal(s->n_kinds, 1);
    troupe__rpc__node_status__free_unpacked(s, NULL);
    assert_status(send_off(prepare("$node", "self", "statsu", 0)), TROUPE_UNIMPLEMENTED);
}

static void a_crash_goes_back_to_what_is_persisted(void **state)
{
    (void)state;
    call("1", "put", 1);
    pass_ms(50);
    call("1", "add", 2);
    struct ask *crash = call("1", "crash", 0), *after = call("1", "list", 0);
    assert_status(crash, TROUPE_INTERNAL);
    assert_true(says(crash, "told to"));
    pass_ms(50);
    assert_status(after, TROUPE_OK);
    assert_int_equal(result(after)->payload.len,
                     8); /* the add is lost, and no wrong token is there */
    assert_int_equal(stats().crashes, 1);
}

static void a_crash_aborts_what_was_not_yet_sent_to_the_store(void **state)
{
    (void)state;
    call("1", "put", 1);
    pass_ms(50);
    struct ask *sent = call("1", "put", 2), *unsent = call("1", "put", 3);
    call("1", "crash", 0);
    assert_status(unsent, TROUPE_ABORTED);
    assert_false(sent->answered);
    pass_ms(100);
    assert_status(sent, TROUPE_OK);
    assert_int_equal(tokens("1"), 2);
}

static void crashing_too_often_is_quarantined(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        call("1", "crash", 0);
        pass_ms(50);
    }
    struct ask *a = call("1", "list", 0);
    assert_status(a, TROUPE_UNAVAILABLE);
    assert_true(says(a, "too often"));
    assert_true(says(a, "told to"));
    assert_int_equal(stats().entities_quarantined, 1);
    assert_int_equal(tokens("2"), 0); /* others do not suffer */
    pass_ms(1100);
    assert_int_equal(tokens("1"), 0);
    assert_int_equal(stats().entities_quarantined, 0);
    pass_ms(6000); /* past the window of 5 s */
    call("1", "crash", 0);
    pass_ms(50);
    assert_int_equal(tokens("1"), 0);
}

static void casts_leave_with_the_commit(void **state)
{
    (void)state;
    struct ask *a = prepare("bag", "1", "pass", 3);
    a->payload[1] = 2;
    send_off(a);
    pass_ms(12);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    assert_int_equal(tokens("1"), 1);
    assert_int_equal(tokens("2"), 1);
}

static void an_aborted_change_sends_nothing(void **state)
{
    (void)state;
    call("1", "put", 1);
    pass_ms(50);
    call("1", "put", 2); /* on its way, so the next one is not */
    struct ask *a = prepare("bag", "1", "pass", 3);
    a->payload[1] = 2;
    send_off(a);
    call("1", "crash", 0);
    pass_ms(100);
    assert_status(a, TROUPE_ABORTED);
    assert_int_equal(tokens("2"), 0);
}

static void calls_between_entities_are_answered(void **state)
{
    (void)state;
    struct ask *a = prepare("bag", "1", "ask", 3);
    a->payload[1] = 2;
    send_off(a);
    pass_ms(100);
    assert_status(a, TROUPE_OK);
    assert_int_equal(tokens("2"), 1);
    assert_int_equal(tokens("1"), 1); /* added when the answer came */
    pass_ms(3000);
    t.store_down = true;
    a = prepare("bag", "1", "ask", 4);
    a->payload[1] = 3;
    send_off(a);
    pass_ms(6000); /* no answer within 5 s: told so */
    t.store_down = false;
    pass_ms(3000);
    assert_int_equal(tokens("1"), 1);
}

static void timers_fire_once(void **state)
{
    (void)state;
    call("1", "tick", 8);
    pass_ms(900);
    assert_int_equal(tokens("1"), 0);
    pass_ms(300);
    assert_int_equal(tokens("1"), 1);
    pass_ms(3000);
    assert_int_equal(tokens("1"), 1);
}

static void full_mailboxes_refuse(void **state)
{
    (void)state;
    t.store_down = true; /* nothing loads */
    struct rpc_call calls[1200];
    struct ask *a = prepare("bag", "1", "add", 1);
    for (size_t i = 0; i < 1200; i++)
        calls[i] = a->call;
    a->rpc.calls = calls;
    a->rpc.calls_n = 1200;
    send_off(a);
    t.store_down = false;
    pass_ms(3000);
    assert_true(a->answered);
    size_t ok = 0, full = 0;
    for (size_t i = 0; i < 1200; i++) {
        ok += a->request.reply.results[i].status == TROUPE_OK;
        full += a->request.reply.results[i].status == TROUPE_RESOURCE_EXHAUSTED;
    }
    assert_int_equal(ok, 1000);
    assert_int_equal(full, 200);
}

/* A call as another node forwards it. */
static struct ask *forward(const char *cluster_uid)
{
    struct ask *a = prepare("bag", "1", "add", 1);
    a->rpc.cluster_uid = troupe_bytes_of(cluster_uid);
    a->from_peer = true;
    send_off(a);
    pass_ms(50);
    return a;
}

/* An address is used again: a node of another cluster forwards to us what is not ours. */
static void strangers_have_nothing_executed(void **state)
{
    static const char *const uids[] = {"", "6f0c1d2e-0000-4000-8000-000000000001", "x"};
    (void)state;
    for (size_t i = 0; i < sizeof uids / sizeof uids[0]; i++) {
        struct ask *a = forward(uids[i]);
        assert_true(a->answered);
        assert_int_equal(a->request.reply.status, TROUPE_FAILED_PRECONDITION);
        assert_int_equal(a->request.reply.results_n, 0);
        const char *text = (const char *)a->request.reply.message.data;
        assert_non_null(strstr(text, uids[i][0] == '\0' ? "clients must connect to sim-1:7700"
                                                        : "of another cluster"));
    }
    assert_int_equal(tokens("1"), 0);
    struct store_register ours = register_other();
    assert_status(forward(ours.cluster_uid), TROUPE_OK);
    assert_int_equal(tokens("1"), 1);
}

static void nothing_more(void *data)
{
    (void)data;
}

/* Another database is in the place of ours: nothing of it is served, and nothing written there. */
static void a_store_that_was_replaced_ends_the_node(void **state)
{
    struct store_options options = {
        .url = "memory:replaced", .cluster = "troop", .partitions = 256};
    char errmsg[STORE_ERRMSG_BYTES];
    struct store *ours = t.store;
    (void)state;
    call("1", "add", 1);
    pass_ms(50);
    assert_int_equal(store_open(&t.store, &options, errmsg), 0);
    struct store_register other = register_other();
    pass_ms(5000);
    assert_int_equal(t.nodes[NODE].phase, RUNTIME_FAILED);
    assert_int_equal(single.failure_code, TROUPE_EVERSION);
    assert_non_null(strstr(single.failure, "the store has been replaced"));
    assert_non_null(strstr(single.failure, other.cluster_uid));
    store_close(ours, nothing_more, NULL);
    store_memory_poll(ours, SIZE_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(starts_on_first_use_and_answers_from_memory),
        SCENARIO(refuses_what_it_does_not_know),
        SCENARIO(a_batch_is_answered_when_all_of_it_is),
        SCENARIO(get_shows_the_state_of_what_exists),
        SCENARIO(the_node_tells_about_itself),
        SCENARIO(a_crash_goes_back_to_what_is_persisted),
        SCENARIO(a_crash_aborts_what_was_not_yet_sent_to_the_store),
        SCENARIO(crashing_too_often_is_quarantined),
        SCENARIO(casts_leave_with_the_commit),
        SCENARIO(an_aborted_change_sends_nothing),
        SCENARIO(calls_between_entities_are_answered),
        SCENARIO(timers_fire_once),
        SCENARIO(full_mailboxes_refuse),
        SCENARIO(strangers_have_nothing_executed),
        SCENARIO(a_store_that_was_replaced_ends_the_node),
    };
    return cmocka_run_group_tests_name("runtime", tests, NULL, NULL);
}
