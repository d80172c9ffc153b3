/* Casts that reach a node while it stops. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/transactions/wallet_loads.h"

/* ann moves to cat's node, and bob's node hears of that only later. */
static void a_cast_follows_its_entity_during_a_stop(void **state)
{
    for (uint64_t ms = 0; ms < 12; ms++) {
        begin_anew();
        start_wallets(3);
        testcluster_stop(&t, 0);
        testcluster_run(&t, ms);
        assert_reply(call(1, bob, "plain", TEXT("cast %s (log a)", ann)), "100");
        assert_true(testcluster_until(&t, is_down, 0, 5000));
        assert_reply(call(1, ann, "entries", ""), "a");
    }
}

/* Stops ann's node, and runs so many steps after it has begun to refuse calls. Then gives it a cast
 * for bob with that hop count. Returns false if the node is already down. */
static bool stop_with_a_cast(uint32_t steps, uint8_t hops)
{
    struct runtime *rt = t.nodes[0].rt;
    uint64_t until_ns = t.now.mono_ns + 5000 * TESTCLUSTER_MS;
    testcluster_stop(&t, 0);
    while (rt->self.phase != RUNTIME_STOPPING || steps-- > 0) {
        assert_true(testcluster_once(&t, until_ns));
        if (is_down(&t, 0))
            return false;
    }
    const struct kind *k = kinds_named(&rt->kinds, troupe_bytes_of("wallet"));
    struct troupe_bytes id = troupe_bytes_of(bob);
    struct letter *l =
        letter_new(&rt->calls, MESSAGE_CAST, (uint8_t)(k - rt->kinds.all),
                   (uint8_t)kind_method(k, troupe_bytes_of("plain")), name_hash(k->name, id), id,
                   troupe_bytes_of("log a"), troupe_bytes(NULL, 0));
    l->hops = hops;
    calls_post(&rt->calls, &l->m);
    return true;
}

/* A cast pauses after its second hop. */
static void a_cast_is_forwarded_at_every_step_of_a_stop(void **state)
{
    for (uint8_t hops = 1; hops <= 2; hops++) {
        uint32_t steps = 0;
        for (;; steps++) {
            begin_anew();
            start_wallets(3);
            if (!stop_with_a_cast(steps, hops))
                break;
            assert_true(testcluster_until(&t, is_down, 0, 1000));
            assert_reply(call(1, bob, "entries", ""), "a");
        }
        assert_true(steps > 1);
    }
}

static void a_stop_retries_a_cast_that_the_owner_refuses(void **state)
{
    assert_true(stop_with_a_cast(0, 1));
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    testcluster_run(&t, 500);
    t.nodes[1].refuses = TROUPE_OK;
    assert_true(testcluster_until(&t, is_down, 0, 1000));
    assert_reply(call(1, bob, "entries", ""), "a");
}

static void a_refused_cast_delays_a_stop_by_two_seconds(void **state)
{
    assert_true(stop_with_a_cast(0, 1));
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    assert_false(testcluster_until(&t, is_down, 0, 2000));
    assert_true(testcluster_until(&t, is_down, 0, 600)); /* the last gossip takes 500 ms */
}

/* The cast may have been sent without a lease. */
static void a_stop_drops_the_nodes_own_cast(void **state)
{
    assert_true(stop_with_a_cast(0, 0));
    assert_true(testcluster_until(&t, is_down, 0, 1000));
    assert_reply(call(1, bob, "entries", ""), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WALLETS(a_cast_follows_its_entity_during_a_stop),
        WALLETS(a_cast_is_forwarded_at_every_step_of_a_stop),
        ON_NODES(3, a_stop_retries_a_cast_that_the_owner_refuses),
        ON_NODES(3, a_refused_cast_delays_a_stop_by_two_seconds),
        ON_NODES(3, a_stop_drops_the_nodes_own_cast),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
