/* Answers that come later, in clusters: the entity moves while its callers wait, or is on another
 * node than the entity that has called it. */
#include "tests/sim/fixtures/clerk.h"
#include "tests/sim/fixtures/scenarios.h"

enum { CLERKS = 200, PATIENCE_MS = 120000 };

static struct testcluster_peer *callers[CLERKS];

static int open_clerks(void **state)
{
    static const struct troupe_kind *const kinds[] = {&clerk_kind};
    open_scenario(state);
    t.kinds = kinds;
    t.kinds_n = 1;
    return 0;
}

#define CLERK_SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_clerks, close_scenario)

/* sequence 0: it bears no request id. */
static struct testcluster_peer *begin(uint32_t n, uint32_t clerk, const char *method,
                                      uint64_t ticket, uint64_t more, uint64_t sequence)
{
    char id[16];
    snprintf(id, sizeof id, "%u", clerk);
    struct clerk_order order = {ticket, more};
    struct rpc_call call = {.kind = troupe_bytes_of("clerk"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .payload = troupe_bytes(&order, sizeof order),
                            .sequence = sequence};
    return testcluster_begin(&t, n, &call, 1, PATIENCE_MS);
}

static struct testcluster_answer order(uint32_t n, uint32_t clerk, const char *method,
                                       uint64_t ticket, uint64_t more)
{
    char id[16];
    snprintf(id, sizeof id, "%u", clerk);
    struct clerk_order payload = {ticket, more};
    struct testcluster_answer a = testcluster_call(&t, n, "clerk", id, method,
                                                   troupe_bytes(&payload, sizeof payload), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    return a;
}

static struct clerk_state look(uint32_t n, uint32_t clerk)
{
    struct clerk_state c;
    struct testcluster_answer a = order(n, clerk, "list", 0, 0);
    assert_int_equal(a.payload.len, sizeof c);
    memcpy(&c, a.payload.data, sizeof c);
    return c;
}

/* The answer is that ticket. */
static void expect(struct testcluster_peer *p, uint64_t ticket)
{
    uint64_t word = 0;
    const struct rpc_reply *reply = testcluster_answered(p);
    assert_non_null(reply);
    const struct rpc_result *r = &reply->results[0];
    if (r->status != TROUPE_OK)
        fail_msg("%s: %.*s", troupe_status_name(r->status), (int)r->message.len,
                 (const char *)r->message.data);
    assert_int_equal(r->payload.len, sizeof word);
    memcpy(&word, r->payload.data, sizeof word);
    assert_int_equal(word, ticket);
    testcluster_end(p);
}

/* The first clerk of that owner, as node n says. */
static uint32_t clerk_of(uint32_t n, const char *owner)
{
    uint32_t clerk = 0;
    while (strcmp(order(n, clerk, "list", 0, 0).owner, owner) != 0)
        clerk++;
    return clerk;
}

/* Every other one has a request id, and has changed the state. */
static void ask_all(uint32_t nodes)
{
    for (uint32_t i = 0; i < CLERKS; i++)
        callers[i] = begin(i % nodes, i, "ask", i % CLERK_TICKETS,
                           i % 2 == 0 ? TROUPE_DIRTY : TROUPE_UNCHANGED, i % 2 == 0 ? 100 + i : 0);
    testcluster_run(&t, 100);
}

static void answer_all(uint32_t n)
{
    for (uint32_t i = 0; i < CLERKS; i++) {
        assert_null(testcluster_answered(callers[i]));
        struct testcluster_answer a = order(n, i, "answer", i % CLERK_TICKETS, TROUPE_DURABLE);
        assert_int_equal(*(const int64_t *)(const void *)a.payload.data, 0);
    }
    testcluster_run(&t, 100);
    for (uint32_t i = 0; i < CLERKS; i++) {
        expect(callers[i], i % CLERK_TICKETS);
        assert_int_equal(look(n, i).calls, i % 2 == 0);
    }
}

static void callers_follow_their_entities(void **state)
{
    (void)state;
    start_calm(1);
    ask_all(1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    answer_all(0);
}

/* There, and back again: calls that were forwarded to where their entity was come back to where
 * they came from. */
static void they_follow_more_than_once(void **state)
{
    (void)state;
    start_calm(3);
    ask_all(3);
    for (uint32_t n = 0; n < 3; n++) {
        ask_node(n, "drain");
        assert_true(testcluster_until(&t, has_none, n, 60000));
        ask_node(n, "undrain");
        assert_true(testcluster_until(&t, is_balanced, 3, 60000));
    }
    answer_all(2);
}

/* Timers answer while the entities move: before, when the callers are on their way, and after. */
static void an_answer_does_not_miss_its_caller(void **state)
{
    (void)state;
    start_calm(1);
    for (uint32_t i = 0; i < CLERKS; i++)
        callers[i] = begin(0, i, "wait", i % CLERK_TICKETS, 1 + i * 15, i % 2 == 0 ? 100 + i : 0);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    testcluster_run(&t, 5000);
    for (uint32_t i = 0; i < CLERKS; i++)
        expect(callers[i], i % CLERK_TICKETS);
}

/* The entity has moved, and calls that have waited for it there are first: its answer is given
 * before those who wait for it have come. */
static void an_answer_waits_for_its_caller(void **state)
{
    (void)state;
    struct testcluster_peer *tellers[CLERKS];
    start_calm(1);
    ask_all(1);
    t.transfer_ns = 50 * TESTCLUSTER_MS;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000)); /* a batch is coming */
    for (uint32_t i = 0; i < CLERKS; i++)
        tellers[i] = begin(1, i, "answer", i % CLERK_TICKETS, TROUPE_UNCHANGED, 0);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    testcluster_run(&t, 1000);
    for (uint32_t i = 0; i < CLERKS; i++) {
        expect(tellers[i], 0);
        expect(callers[i], i % CLERK_TICKETS);
    }
}

/* The same for several that wait for one answer, which is not remembered. */
static void an_answer_waits_for_all_its_callers(void **state)
{
    (void)state;
    struct testcluster_peer *others[CLERKS], *tellers[CLERKS];
    start_calm(1);
    for (uint32_t i = 0; i < CLERKS; i++) {
        callers[i] = begin(0, i, "ask", 7, TROUPE_UNCHANGED, 100 + i);
        others[i] = begin(0, i, "ask", 7, TROUPE_UNCHANGED, 100 + i);
    }
    testcluster_run(&t, 100);
    t.transfer_ns = 50 * TESTCLUSTER_MS;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000));
    for (uint32_t i = 0; i < CLERKS; i++)
        tellers[i] = begin(1, i, "answer", 7, TROUPE_UNCHANGED, 0);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    testcluster_run(&t, 1000);
    for (uint32_t i = 0; i < CLERKS; i++) {
        expect(tellers[i], 0);
        expect(callers[i], 7);
        expect(others[i], 7);
    }
}

/* Its own change was committed before; that the answer is remembered is another one. */
static void a_durable_call_stays_durable(void **state)
{
    (void)state;
    start_calm(1);
    for (uint32_t i = 0; i < CLERKS; i++)
        callers[i] = begin(0, i, "ask", 7, TROUPE_DURABLE, 100 + i);
    testcluster_run(&t, 500);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    for (uint32_t i = 0; i < CLERKS; i++) {
        order(0, i, "answer", 7, TROUPE_UNCHANGED);
        assert_int_equal(testcluster_answered(callers[i])->results[0].ack, TROUPE_ACK_DURABLE);
        expect(callers[i], 7);
    }
}

/* A state that is too large to be saved is too large to be sent. */
static void a_swollen_state_holds_up_no_move(void **state)
{
    (void)state;
    start_calm(1);
    for (uint32_t i = 0; i < 4; i++) {
        order(0, i, "list", 0, 0);
        order(0, i, "swell", 7, 5 << 20);
    }
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    testcluster_run(&t, 40000); /* longer than persist_interval_ms */
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(look(0, i).swollen, 0);
}

static void a_retry_finds_the_new_owner(void **state)
{
    (void)state;
    start_calm(1);
    ask_all(1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    struct testcluster_peer *retries[CLERKS];
    for (uint32_t i = 0; i < CLERKS; i += 2)
        retries[i] = begin(1, i, "ask", i % CLERK_TICKETS, TROUPE_DIRTY, 100 + i);
    testcluster_run(&t, 1000);
    answer_all(1);
    for (uint32_t i = 0; i < CLERKS; i += 2)
        expect(retries[i], i % CLERK_TICKETS);
}

/* For longer than calls of entities wait for each other's answers otherwise; and others that go the
 * same way at the same time do not wait for it. */
static void entities_of_two_nodes_wait_for_each_other(void **state)
{
    (void)state;
    start_calm(2);
    uint32_t here = clerk_of(0, ""), there = clerk_of(0, "n1");
    assert_int_not_equal(here, there);
    struct testcluster_peer *slow = begin(0, here, "relay", 1, there, 0);
    struct testcluster_peer *quick = begin(0, here, "relay", 2, there, 0);
    testcluster_run(&t, 10000);
    order(0, there, "answer", 2, TROUPE_UNCHANGED);
    testcluster_run(&t, 100);
    expect(quick, 2);
    assert_null(testcluster_answered(slow));
    testcluster_run(&t, 10000);
    order(0, there, "answer", 1, TROUPE_DURABLE);
    testcluster_run(&t, 100);
    expect(slow, 1);
}

/* All nodes but the caller's are stopped and started again, one after the other. */
static void calls_of_entities_outlive_a_rolling_restart(void **state)
{
    (void)state;
    enum { ASKED = 60 };
    uint32_t asked[ASKED], n = 0;
    struct testcluster_peer *all[ASKED];
    start_calm(3);
    uint32_t here = clerk_of(0, "");
    for (uint32_t i = 0; n < ASKED; i++) {
        if (order(0, i, "list", 0, 0).owner[0] != '\0')
            asked[n++] = i;
    }
    for (uint32_t i = 0; i < ASKED; i++)
        all[i] = begin(0, here, "relay", i, asked[i], 0);
    for (uint32_t node = 1; node < 3; node++) {
        testcluster_run(&t, 6000); /* longer than other calls may look for their way */
        testcluster_stop(&t, node);
        assert_true(testcluster_until(&t, is_down, node, 10000));
        testcluster_start(&t, node);
    }
    testcluster_run(&t, 1000);
    for (uint32_t i = 0; i < ASKED; i++)
        order(0, asked[i], "answer", i, TROUPE_UNCHANGED);
    testcluster_run(&t, 100);
    for (uint32_t i = 0; i < ASKED; i++)
        expect(all[i], i);
}

/* However many calls of entities wait for answers of another node, those of clients get there. */
static void they_leave_the_way_free(void **state)
{
    (void)state;
    enum { EACH = 900, BATCHES = 5 };
    static struct rpc_call calls[EACH];
    struct testcluster_peer *batches[BATCHES];
    start_calm(2);
    uint32_t here[BATCHES], there[BATCHES], heres = 0, theres = 0;
    for (uint32_t i = 0; heres < BATCHES || theres < BATCHES; i++) {
        bool mine = order(0, i, "list", 0, 0).owner[0] == '\0';
        if (mine && heres < BATCHES)
            here[heres++] = i;
        else if (!mine && theres < BATCHES)
            there[theres++] = i;
    }
    for (uint32_t b = 0; b < BATCHES; b++) {
        char id[16];
        struct clerk_order upcalls = {b, there[b]};
        snprintf(id, sizeof id, "%u", here[b]);
        for (uint32_t i = 0; i < EACH; i++)
            calls[i] = (struct rpc_call){.kind = troupe_bytes_of("clerk"),
                                         .id = troupe_bytes_of(id),
                                         .method = troupe_bytes_of("relay"),
                                         .payload = troupe_bytes(&upcalls, sizeof upcalls)};
        batches[b] = testcluster_begin(&t, 0, calls, EACH, 2000);
        testcluster_run(&t, 100);
    }
    order(0, there[0], "list", 0, 0);
    testcluster_run(&t, 5000);
    for (uint32_t b = 0; b < BATCHES; b++)
        testcluster_end(batches[b]);
}

/* The node that has the entity dies: with a request id the next owner is asked, which knows that
 * the call was executed. */
static void an_owner_that_dies_leaves_them_in_doubt(void **state)
{
    (void)state;
    start_calm(2);
    uint32_t there = clerk_of(0, "n1");
    struct testcluster_peer *a = begin(0, there, "ask", 1, TROUPE_DURABLE, 100);
    struct testcluster_peer *b = begin(0, there, "ask", 2, TROUPE_DURABLE, 0);
    testcluster_run(&t, 1000);
    testcluster_crash(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    testcluster_run(&t, 5000);
    assert_int_equal(testcluster_answered(a)->results[0].status, TROUPE_ALREADY_EXISTS);
    assert_int_equal(testcluster_answered(b)->results[0].status, TROUPE_UNKNOWN);
    assert_int_equal(look(0, there).calls, 2);
    testcluster_end(a);
    testcluster_end(b);
}

static void an_answer_after_a_move_is_remembered_for_retries(void **state)
{
    (void)state;
    start_calm(1);
    ask_all(1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    answer_all(1);
    for (uint32_t i = 0; i < CLERKS; i += 2)
        callers[i] = begin(1, i, "ask", i % CLERK_TICKETS, TROUPE_DIRTY, 100 + i);
    testcluster_run(&t, 1000);
    for (uint32_t i = 0; i < CLERKS; i += 2)
        expect(callers[i], i % CLERK_TICKETS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLERK_SCENARIO(callers_follow_their_entities),
        CLERK_SCENARIO(they_follow_more_than_once),
        CLERK_SCENARIO(an_answer_does_not_miss_its_caller),
        CLERK_SCENARIO(an_answer_waits_for_its_caller),
        CLERK_SCENARIO(an_answer_waits_for_all_its_callers),
        CLERK_SCENARIO(a_durable_call_stays_durable),
        CLERK_SCENARIO(a_swollen_state_holds_up_no_move),
        CLERK_SCENARIO(a_retry_finds_the_new_owner),
        CLERK_SCENARIO(entities_of_two_nodes_wait_for_each_other),
        CLERK_SCENARIO(calls_of_entities_outlive_a_rolling_restart),
        CLERK_SCENARIO(they_leave_the_way_free),
        CLERK_SCENARIO(an_owner_that_dies_leaves_them_in_doubt),
        CLERK_SCENARIO(an_answer_after_a_move_is_remembered_for_retries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
