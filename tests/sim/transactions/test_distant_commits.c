/* Counts the round trips of calls to different entities, with a near and a far database. */
#include "node/effects/overlap.h"
#include "tests/sim/fixtures/bag.h"
#include "tests/sim/transactions/wallet_stories.h"

enum { CALLERS = 3, TRIP_MS = 40, APART_MS = 5 };

typedef struct testcluster_peer *(*caller)(int i);

static struct testcluster_peer *put(int i)
{
    struct rpc_call call = wallet_call(TEXT("%d", i), "put", TEXT("%08d", (int)last_sequence));
    call.kind = troupe_bytes_of("bag");
    return begin_call(0, call);
}

static struct testcluster_peer *transfer(int i)
{
    return begin(0, TEXT("from%d", i), TEXT("add 1; also to%d (add 1)", i));
}

/* Starts the callers' calls during one commit. Returns the round trips of the slowest call. */
static uint64_t trips(caller start)
{
    struct testcluster_peer *calls[CALLERS];
    uint64_t began_ns[CALLERS], most_ns = 0;
    for (int i = 0; i < CALLERS; i++) {
        began_ns[i] = t.now.mono_ns;
        calls[i] = start(i);
        testcluster_run(&t, APART_MS);
    }
    for (int i = 0; i < CALLERS; i++) {
        assert_int_equal(finish(calls[i]).status, TROUPE_OK);
        if (t.now.mono_ns - began_ns[i] > most_ns)
            most_ns = t.now.mono_ns - began_ns[i];
    }
    return (most_ns / TESTCLUSTER_MS + TRIP_MS / 2) / TRIP_MS;
}

static void commit_alone(caller start, uint64_t trip_ms)
{
    t.save_ns = (trip_ms - 1) * TESTCLUSTER_MS;
    for (int i = 0; i < 2 * OVERLAP_SAMPLES; i++)
        assert_int_equal(finish(start(i % CALLERS)).status, TROUPE_OK);
}

static void follows_the_distance(caller start)
{
    static const struct troupe_kind *const KINDS[] = {&wallet_kind, &bag_kind};
    t.nodes[0].kinds = KINDS;
    t.nodes[0].kinds_n = 2;
    start_wallets(1);
    commit_alone(start, TRIP_MS);
    assert_int_equal(trips(start), 1);

    commit_alone(start, 1); /* after this, one slow commit is no sign of distance */
    t.save_ns = (TRIP_MS - 1) * TESTCLUSTER_MS;
    commits_n = saves_n = 0;
    assert_int_equal(trips(start), 2);
    assert_int_equal(commits_n + saves_n, 2);
}

static void saves_overlap_only_at_a_distance(void **state)
{
    follows_the_distance(put);
}

static void transactions_overlap_only_at_a_distance(void **state)
{
    follows_the_distance(transfer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WALLETS(saves_overlap_only_at_a_distance),
        WALLETS(transactions_overlap_only_at_a_distance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
