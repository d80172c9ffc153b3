/* Helpers for scenarios of wallets that are not in memory, with a store that is far away. */
#ifndef TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_LOADS_H
#define TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_LOADS_H

#include "tests/sim/transactions/wallet_scenarios.h"

enum { TRIP_MS = 100 };

static uint32_t loads_n;
static uint64_t began_ns;

static inline void count_loads(struct testcluster *tc, uint32_t n,
                               const struct store_request *request, struct testcluster_fate *fate)
{
    loads_n += request->op == STORE_LOAD;
}

static inline void make_loads_take(uint64_t ms)
{
    t.load_ns = ms * TESTCLUSTER_MS;
    t.on_store = count_loads;
    loads_n = 0;
    began_ns = t.now.mono_ns;
}

static inline uint64_t trips(void)
{
    return (t.now.mono_ns - began_ns) / (TRIP_MS * TESTCLUSTER_MS);
}

static inline uint64_t conflicts(void)
{
    return stats_of(0).transactions.conflicts;
}

/* Returns a wallet that is not loaded, and lives on the same node as `neighbour`. */
static inline const char *unloaded_beside(const char *neighbour)
{
    static unsigned number;
    char id[ID_BYTES];
    do
        snprintf(id, sizeof id, "far%u", number++);
    while (entity_partition_id("wallet", id) != entity_partition_id("wallet", neighbour));
    return TEXT("%s", id);
}

static inline void drain(struct testcluster *tc, uint32_t n)
{
    testcluster_send(tc, n, "$node", "self", "drain", 0, CALL_MS);
}

/* Returns how many calls of the request have succeeded. The others must have the status `or_else`.
 */
static inline size_t finish_all(struct testcluster_peer *request, enum troupe_status or_else)
{
    size_t ok_n = 0;
    uint64_t until_ns = t.now.mono_ns + 5000 * TESTCLUSTER_MS;
    while (testcluster_answered(request) == NULL)
        assert_true(testcluster_once(&t, until_ns));
    const struct rpc_reply *reply = testcluster_answered(request);
    for (size_t i = 0; i < reply->results_n; i++) {
        if (reply->results[i].status == TROUPE_OK)
            ok_n++;
        else
            assert_int_equal(reply->results[i].status, or_else);
    }
    testcluster_end(request);
    return ok_n;
}

#endif
