/* Helpers for tests of wallets with trails. */
#ifndef TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_TRAILS_H
#define TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_TRAILS_H

#include "tests/sim/fixtures/recovery.h"
#include "tests/sim/transactions/wallet_scenarios.h"

enum { NODES = 3, TRAIL_BYTES = 1 << 20 };

static uint64_t trails[NODES][TRAIL_BYTES / 8];

static inline void give_trail(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->trail = memset(trails[n], 0, sizeof trails[n]);
    config->trail_bytes = TRAIL_BYTES;
}

/* Kills the node, and writes its trail to the store, as its guardian would. */
static inline void kill_process(uint32_t n)
{
    testcluster_crash(&t, n);
    struct redo *redo = redo_open(&(struct redo_options){
        .name = t.nodes[n].name, .trail = trails[n], .trail_bytes = TRAIL_BYTES});
    for (struct store_request *r; (r = redo_next(redo, t.now.mono_ns)) != NULL;)
        recovery_execute(&t, redo, r);
    redo_close(redo);
}

#endif
