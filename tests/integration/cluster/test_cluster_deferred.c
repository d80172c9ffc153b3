/* Thousands of calls wait for answers that come later, on real nodes that stop and die meanwhile.
 * Each call is executed once, and is answered once: with its own answer, or, if its entity was in
 * the memory of a node that was killed, with the words that nobody knows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/integration/fixtures/cluster_fixture.h"
#include "tests/sim/fixtures/clerk.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    NODES = 3,
    CLERKS = 100,
    TICKETS = 30,
    CALLS = CLERKS * TICKETS,
    PATIENCE_MS = 90000,
    SOON_MS = 30000,
};

static struct cluster c;
static struct troupe_client *waiting, *asking;
static struct call {
    struct troupe_batch *batch;
    atomic_uint answers;
} calls[CALLS];
static atomic_uint answered;

static struct troupe_client *open_client(void)
{
    char errmsg[256], addresses[256];
    struct troupe_client *client;
    cluster_addresses(&c, 1, addresses, sizeof addresses);
    struct troupe_client_options options = {.addresses = addresses, .in_flight_max = 2 * CALLS};
    assert_int_equal(troupe_client_open(&client, &options, errmsg, sizeof errmsg), 0);
    return client;
}

static int set_up(void **state)
{
    cluster_open_on(&c, *state, NODES, false);
    for (size_t i = 0; i < c.n; i++) {
        c.nodes[i].kinds = TEST_CLERK;
        c.nodes[i].args[0] = "--rpc-inflight-max=16384"; /* each call that waits is one */
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    troupe_client_close(waiting);
    troupe_client_close(asking);
    waiting = asking = NULL;
    for (size_t i = 0; i < CALLS; i++) {
        troupe_batch_free(calls[i].batch);
        calls[i].batch = NULL;
    }
    cluster_close(&c);
    return 0;
}

static void add(struct troupe_batch *batch, unsigned clerk, const char *method, uint64_t ticket,
                uint64_t more)
{
    char id[16];
    struct clerk_order order = {ticket, more};
    snprintf(id, sizeof id, "%u", clerk);
    assert_int_equal(troupe_batch_add(batch, troupe_bytes_of("clerk"), troupe_bytes_of(id),
                                      troupe_bytes_of(method), troupe_bytes(&order, sizeof order),
                                      TROUPE_ACK_MEMORY, 0),
                     0);
}

static void on_answer(struct troupe_batch *batch, void *data)
{
    struct call *call = data;
    (void)batch;
    atomic_fetch_add(&call->answers, 1);
    atomic_fetch_add(&answered, 1);
}

static void ask_all(void)
{
    atomic_store(&answered, 0);
    waiting = open_client();
    for (unsigned i = 0; i < CALLS; i++) {
        atomic_store(&calls[i].answers, 0);
        calls[i].batch = troupe_batch_new(waiting);
        assert_non_null(calls[i].batch);
        add(calls[i].batch, i / TICKETS, "ask", i % TICKETS, TROUPE_DURABLE);
        assert_int_equal(troupe_batch_send(calls[i].batch, PATIENCE_MS, on_answer, &calls[i]), 0);
    }
}

/* How many calls have been executed, of all clerks. */
static uint64_t executed(void)
{
    uint64_t sum = 0;
    struct troupe_batch *batch = troupe_batch_new(asking);
    for (unsigned i = 0; i < CLERKS; i++)
        add(batch, i, "list", 0, 0);
    assert_int_equal(troupe_batch_send_wait(batch, SOON_MS), 0);
    for (unsigned i = 0; i < CLERKS; i++) {
        const struct troupe_call_result *r = troupe_batch_result(batch, i);
        struct clerk_state state;
        if (r->status != TROUPE_OK)
            fail_msg("%s: %.*s", troupe_status_name(r->status), (int)r->message.len,
                     (const char *)r->message.data);
        memcpy(&state, r->payload.data, sizeof state);
        sum += state.calls;
    }
    troupe_batch_free(batch);
    return sum;
}

static bool all_are_executed(struct cluster *cluster, void *data)
{
    (void)cluster, (void)data;
    return executed() == CALLS;
}

static void answer_all(void)
{
    for (unsigned t = 0; t < TICKETS; t++) {
        struct troupe_batch *batch = troupe_batch_new(asking);
        for (unsigned i = 0; i < CLERKS; i++)
            add(batch, i, "answer", t, TROUPE_UNCHANGED);
        assert_int_equal(troupe_batch_send_wait(batch, SOON_MS), 0);
        troupe_batch_free(batch);
    }
}

static bool all_are_answered(struct cluster *cluster, void *data)
{
    (void)cluster, (void)data;
    return atomic_load(&answered) == CALLS;
}

/* Returns how many are in doubt. */
static unsigned check_answers(void)
{
    unsigned doubtful = 0;
    if (!cluster_wait(&c, all_are_answered, NULL, SOON_MS))
        fail_msg("%u of %u calls are answered", atomic_load(&answered), CALLS);
    for (unsigned i = 0; i < CALLS; i++) {
        const struct troupe_call_result *r = troupe_batch_result(calls[i].batch, 0);
        uint64_t ticket;
        assert_int_equal(atomic_load(&calls[i].answers), 1);
        if (r->status == TROUPE_ALREADY_EXISTS) { /* and never answered */
            doubtful++;
            continue;
        }
        if (r->status != TROUPE_OK)
            fail_msg("%s: %.*s", troupe_status_name(r->status), (int)r->message.len,
                     (const char *)r->message.data);
        assert_int_equal(r->payload.len, sizeof ticket);
        memcpy(&ticket, r->payload.data, sizeof ticket);
        assert_int_equal(ticket, i % TICKETS);
    }
    assert_int_equal(executed(), CALLS);
    return doubtful;
}

static void begin(void)
{
    if (c.n == 0)
        skip();
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    asking = open_client();
    ask_all();
    if (!cluster_wait(&c, all_are_executed, NULL, SOON_MS))
        fail_msg("%u calls are executed", (unsigned)executed());
    assert_int_equal(atomic_load(&answered), 0);
}

static void a_stop_answers_nobody_wrongly(void **state)
{
    (void)state;
    begin();
    assert_int_equal(cluster_stop(&c, 0), 0);
    cluster_start(&c, 0);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    answer_all();
    assert_int_equal(check_answers(), 0);
}

static void a_kill_leaves_its_own_in_doubt(void **state)
{
    (void)state;
    begin();
    cluster_kill(&c, 0);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    answer_all();
    unsigned doubtful = check_answers();
    printf("%u of %u in doubt\n", doubtful, CALLS);
    assert_true(doubtful > 0 && doubtful < CALLS / 2);
}

static void callers_that_go_away_do_no_harm(void **state)
{
    (void)state;
    begin();
    troupe_client_close(waiting);
    waiting = NULL;
    answer_all();
    assert_int_equal(executed(), CALLS);
}

#define ON(test, store)                                                                            \
    {                                                                                              \
        store ": " #test, test, set_up, tear_down, (void *)(uintptr_t)store                        \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON(a_stop_answers_nobody_wrongly, "sqlite"),
        ON(a_kill_leaves_its_own_in_doubt, "sqlite"),
        ON(callers_that_go_away_do_no_harm, "sqlite"),
    };
    return cmocka_run_group_tests(tests, cluster_group_open, cluster_group_close);
}
