/* Counts the round trips of calls to different entities, with a near and a far database. */
#include "node/effects/overlap.h"
#include "tests/sim/fixtures/bag.h"
#include "tests/sim/transactions/wallet_scenarios.h"

enum { CALLERS = 3, TRIP_MS = 40, APART_MS = 5 };

typedef struct testcluster_peer *(*caller)(int i);

static struct testcluster_peer *begin_at_bag(int i, const char *method)
{
    struct rpc_call call = wallet_call(TEXT("%d", i), method, TEXT("%08d", (int)last_sequence));
    call.kind = troupe_bytes_of("bag");
    return begin_call(0, call);
}

static struct testcluster_peer *put(int i)
{
    return begin_at_bag(i, "put");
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

static void start_one_node(void)
{
    static const struct troupe_kind *const KINDS[] = {&wallet_kind, &bag_kind};
    t.nodes[0].kinds = KINDS;
    t.nodes[0].kinds_n = 2;
    start_wallets(1);
}

static void follows_the_distance(caller start)
{
    start_one_node();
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

static void use_one_writer(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->single_writer = true;
}

static void a_slow_single_writer_still_gathers_commits(void **state)
{
    const caller starts[] = {put, transfer};
    t.tune = use_one_writer;
    start_one_node();
    for (size_t i = 0; i < 2; i++) {
        commit_alone(starts[i], TRIP_MS);
        commits_n = saves_n = 0;
        trips(starts[i]);
        assert_int_equal(commits_n + saves_n, 2);
    }
}

static void slow_transactions_do_not_pause_saves(void **state)
{
    start_one_node();
    commit_alone(put, TRIP_MS);
    t.save_ns = TRIP_MS * TESTCLUSTER_MS * 2;
    for (int i = 0; i < OVERLAP_SAMPLES / (CALLERS - 1); i++) /* enough for a trial */
        trips(transfer);
    t.save_ns = (TRIP_MS - 1) * TESTCLUSTER_MS;
    assert_int_equal(trips(put), 1);
}

/* ---- the flights beyond the first three ---- */

enum { GATHERED = 3, FLIGHTS = 8, SLOW_MS = 3000, CALLS_MAX = 32 };

static size_t last_rows_n; /* of the latest save */
static struct testcluster_peer *open_calls[CALLS_MAX];
static int open_calls_n;

static void count_rows(struct testcluster *tc, uint32_t n, const struct store_request *request,
                       struct testcluster_fate *fate)
{
    count_requests(tc, n, request, fate);
    if (request->op == STORE_SAVE)
        last_rows_n = request->u.save.rows_n;
}

/* Measures this round trip, and then lets commits take SLOW_MS. */
static void start_slow(uint64_t trip_ms)
{
    start_one_node();
    commit_alone(put, trip_ms);
    t.save_ns = SLOW_MS * TESTCLUSTER_MS;
    t.on_store = count_rows;
    saves_n = 0;
}

/* Starts durable calls to n more entities. */
static void put_apart(int n, uint64_t apart_ms)
{
    for (; n > 0; n--, open_calls_n++) {
        open_calls[open_calls_n] = put(open_calls_n);
        testcluster_run(&t, apart_ms);
    }
}

static void finish_calls(void)
{
    while (open_calls_n > 0)
        assert_int_equal(finish(open_calls[--open_calls_n]).status, TROUPE_OK);
}

static void eight_callers_have_a_flight_each_at_a_distance(void **state)
{
    start_slow(TRIP_MS);
    put_apart(FLIGHTS + 1, APART_MS);
    assert_int_equal(saves_n, FLIGHTS);
    finish_calls();
}

static void eight_callers_share_three_flights_nearby(void **state)
{
    start_slow(1);
    put_apart(FLIGHTS, OVERLAP_AWAY_MS + APART_MS);
    assert_int_equal(saves_n, GATHERED);
    finish_calls();
}

static void only_awaited_changes_take_a_further_flight(void **state)
{
    start_slow(TRIP_MS);
    put_apart(GATHERED, APART_MS);
    assert_int_equal(finish(begin_at_bag(100, "add")).status, TROUPE_OK);
    open_calls[open_calls_n++] = begin_at_bag(100, "stop"); /* makes the change due */
    testcluster_run(&t, 2 * OVERLAP_AWAY_MS);
    assert_int_equal(saves_n, GATHERED);
    put_apart(1, APART_MS);
    assert_int_equal(saves_n, GATHERED + 1);
    assert_int_equal(last_rows_n, 1);
    finish_calls();
}

static void a_change_that_nobody_awaits_gathers_at_a_distance(void **state)
{
    start_slow(TRIP_MS);
    assert_int_equal(finish(begin_at_bag(100, "add")).status, TROUPE_OK);
    put_apart(1, APART_MS);
    open_calls[open_calls_n++] = begin_at_bag(100, "stop");
    testcluster_run(&t, OVERLAP_AWAY_MS / 2);
    assert_int_equal(saves_n, 1);
    testcluster_run(&t, OVERLAP_AWAY_MS);
    assert_int_equal(saves_n, 2);
    finish_calls();
}

/* Four rows fit into a save, but not into a sixteenth of one. */
static void limit_bytes(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->save_bytes_max = 512;
}

static void further_flights_are_small(void **state)
{
    t.tune = limit_bytes;
    start_slow(TRIP_MS);
    put_apart(GATHERED, APART_MS);
    t.save_ns = 10 * TRIP_MS * TESTCLUSTER_MS;
    put_apart(FLIGHTS - GATHERED + 4, APART_MS); /* four of them wait */
    while (saves_n == FLIGHTS)
        testcluster_run(&t, 1);
    assert_in_range(last_rows_n, 1, 2);
    finish_calls();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WALLETS(saves_overlap_only_at_a_distance),
        WALLETS(transactions_overlap_only_at_a_distance),
        WALLETS(a_slow_single_writer_still_gathers_commits),
        WALLETS(slow_transactions_do_not_pause_saves),
        WALLETS(eight_callers_have_a_flight_each_at_a_distance),
        WALLETS(eight_callers_share_three_flights_nearby),
        WALLETS(only_awaited_changes_take_a_further_flight),
        WALLETS(a_change_that_nobody_awaits_gathers_at_a_distance),
        WALLETS(further_flights_are_small),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
