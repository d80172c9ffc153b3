/* Transactions as operators see them: status, metrics, top, locks and the health condition. */
#include "proto/transaction.h"
#include "proto/unpack.h"
#include "telemetry.pb-c.h"
#include "tests/sim/fixtures/scenarios.h"

static struct arena arena;

static void keep_history(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    static const struct outside outside;
    config->outside = &outside;
}

static int setup(void **state)
{
    arena_init(&arena, 0, 0);
    open_scenario(state);
    t.tune = keep_history;
    start_calm(1);
    return 0;
}

static int teardown(void **state)
{
    arena_close(&arena);
    return close_scenario(state);
}

/* Begins a transaction that puts a token into bag/a, and calls this method of bag/b. */
static struct testcluster_peer *begin(const char *method)
{
    static const uint64_t payload[] = {7, 1000}; /* `swap` refuses: no bag has 1,000 tokens */
    size_t len = strcmp(method, "swap") == 0 ? 16 : 8;
    struct rpc_call *whole = arena_calloc(&arena, 1, sizeof *whole);
    const struct rpc_call calls[] = {
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of("a"),
         .method = troupe_bytes_of("put"),
         .payload = troupe_bytes(payload, 8)},
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of("b"),
         .method = troupe_bytes_of(method),
         .payload = troupe_bytes(payload, len)},
    };
    assert_int_equal(rpc_transaction_pack(&arena, calls, 2, whole), 0);
    return testcluster_begin(&t, 0, whole, 1, 20000);
}

static enum troupe_status finish(struct testcluster_peer *call)
{
    while (testcluster_answered(call) == NULL)
        testcluster_run(&t, 1);
    enum troupe_status status = testcluster_answered(call)->results[0].status;
    testcluster_end(call);
    return status;
}

static const void *ask(const char *method, const char *request,
                       const ProtobufCMessageDescriptor *type)
{
    ProtobufCMessage *reply;
    testcluster_run(&t, 101); /* the node caches its answers for 100 ms */
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", method, troupe_bytes_of(request), 0, 1000);
    assert_int_equal(a.status, TROUPE_OK);
    assert_int_equal(unpack_message(&arena, type, a.payload, &reply), 0);
    return reply;
}

static const Troupe__Rpc__NodeStatus *status(void)
{
    return ask("status", "", &troupe__rpc__node_status__descriptor);
}

static const Troupe__Rpc__TopTransactions *top(void)
{
    return ((const Troupe__Rpc__Top *)ask("top", "", &troupe__rpc__top__descriptor))->transactions;
}

static const Troupe__Rpc__Inspect *inspect_b(void)
{
    return ask("inspect", "\n\003bag\022\001b", &troupe__rpc__inspect__descriptor);
}

static void assert_metric(const char *line)
{
    const Troupe__Rpc__Metrics *m = ask("metrics", "", &troupe__rpc__metrics__descriptor);
    if (strstr(m->text, line) == NULL)
        fail_msg("the metrics lack %s", line);
}

static void outcomes_are_counted(void **state)
{
    testcluster_run(&t, 3000);
    assert_null(top());
    for (int i = 0; i < 10; i++)
        assert_int_equal(finish(begin("put")), TROUPE_OK);
    assert_int_equal(finish(begin("swap")), TROUPE_FAILED_PRECONDITION);
    const Troupe__Rpc__NodeTransactions *all = status()->transactions;
    assert_true(all->committed == 10 && all->refused == 1 && all->aborted == 0 && all->locked == 0);
    assert_metric("\ntroupe_transactions_committed_total 10\n");
    assert_metric("\ntroupe_transactions_refused_total 1\n");
    testcluster_run(&t, 2000);
    const Troupe__Rpc__TopTransactions *recent = top();
    assert_in_range((int)recent->committed_per_s, 1, 4);
    assert_true(recent->refused_per_s > 0 && recent->refused_per_s < 1);
    testcluster_run(&t, 7000);
    assert_true(top()->committed_per_s == 0);
}

static void a_lock_and_its_waiters_are_shown(void **state)
{
    t.save_ns = 600 * TESTCLUSTER_MS;
    struct testcluster_peer *call = begin("put");
    testcluster_run(&t, 100);
    testcluster_send(&t, 0, "bag", "b", "list", 0, 5000);
    const Troupe__Rpc__Inspect *b = inspect_b();
    assert_non_null(b->lock);
    assert_string_equal(b->lock->coordinator, "bag/a");
    assert_string_not_equal(b->lock->phase, "");
    assert_in_range((int)b->lock->age_ms, 150, 250);
    assert_int_equal(b->mailbox, 1);
    assert_metric("\ntroupe_transaction_locks 2\n");
    assert_int_equal(finish(call), TROUPE_OK);
    assert_null(inspect_b()->lock);
    const Troupe__Rpc__NodeTransactions *all = status()->transactions;
    assert_true(all->waits >= 1 && all->wait_us > 0);
    assert_int_equal(status()->n_troubles, 0);
}

static void an_old_lock_is_a_trouble_unless_the_store_fails(void **state)
{
    t.save_ns = 9000 * TESTCLUSTER_MS;
    struct testcluster_peer *call = begin("put");
    testcluster_run(&t, 4000);
    assert_int_equal(status()->n_troubles, 0);
    testcluster_run(&t, 2000);
    const Troupe__Rpc__NodeStatus *s = status();
    assert_int_equal(s->n_troubles, 1);
    assert_string_equal(s->troubles[0]->cause, "transaction_stuck");
    assert_non_null(strstr(s->troubles[0]->text, "has kept bag/a locked for 6.2 s"));

    t.store_down = true;
    testcluster_run(&t, 2000);
    s = status();
    assert_true(s->transactions->lock_ms >= 8000 && s->n_troubles > 0);
    for (size_t i = 0; i < s->n_troubles; i++)
        assert_string_not_equal(s->troubles[i]->cause, "transaction_stuck");
    t.store_down = false;
    assert_int_equal(finish(call), TROUPE_OK);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(outcomes_are_counted),
        CASE(a_lock_and_its_waiters_are_shown),
        CASE(an_old_lock_is_a_trouble_unless_the_store_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
