/* A participant in doubt loses its partition, and wins it back with its memory. troupe-sim hardly
 * ever gets there, so the mutant for this case is planted here. */
#include "tests/sim/transactions/wallet_scenarios.h"

static bool mutated;
static uint32_t resolved_anew_n; /* resolutions under a later epoch than the commit's */

static void watch_store(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    const struct store_transact *transact = &request->u.transact;
    count_requests(tc, n, request, fate);
    if (request->op != STORE_TRANSACT || !transact->resolves)
        return;
    for (const struct store_row *row = transact->rows; row < transact->rows + transact->rows_n;
         row++) {
        struct store_group *group = &transact->groups[row->group];
        resolved_anew_n += row->epoch > group->unless_epoch;
        if (mutated)
            group->unless_epoch = row->epoch;
    }
}

/* Commits a payment whose coordinator dies, and evicts the other node before it asks the store. */
static void pay_and_evict(void)
{
    resolved_anew_n = 0;
    t.on_store = watch_store;
    begin(0, ann, pay(1, bob));
    uint64_t until_ns = t.now.mono_ns + 100 * TESTCLUSTER_MS;
    while (commits_n == 0)
        assert_true(testcluster_once(&t, until_ns));
    testcluster_crash(&t, 0);
    testcluster_run(&t, 20);
    assert_true(has_locks(&t, 1));
    assert_true(store_memory_evict(t.store, t.nodes[1].name));
    assert_true(testcluster_until(&t, has_no_locks, 1, CALL_MS));
    assert_true(resolved_anew_n > 0);
}

static void the_commit_is_found_under_its_own_epoch(void **state)
{
    mutated = false;
    pay_and_evict();
    assert_string_equal(balance(1, bob), "101");
    restart_from_store();
    assert_string_equal(balances(0), "99 101 100");
}

static void a_search_under_the_present_epoch_would_lose_money(void **state)
{
    mutated = true;
    pay_and_evict();
    restart_from_store();
    assert_string_equal(balances(0), "99 100 100");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_NODES(2, the_commit_is_found_under_its_own_epoch),
        ON_NODES(2, a_search_under_the_present_epoch_would_lose_money),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
