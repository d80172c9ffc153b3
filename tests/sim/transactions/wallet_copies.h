/* Helpers for tests of wallets with trails or backups. */
#ifndef TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_COPIES_H
#define TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_COPIES_H

#include "node/rescue/redo.h"
#include "tests/sim/transactions/wallet_stories.h"

enum { NODES = 3, TRAIL_BYTES = 1 << 20 };

static uint64_t trails[NODES][TRAIL_BYTES / 8];

static inline void give_trail(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->trail = memset(trails[n], 0, sizeof trails[n]);
    config->trail_bytes = TRAIL_BYTES;
}

static inline void done(struct store_request *request)
{
}

/* Kills the node, and writes its trail to the store, as its guardian would. */
static inline void kill_process(uint32_t n)
{
    testcluster_crash(&t, n);
    struct redo *redo = redo_open(&(struct redo_options){
        .name = t.nodes[n].name, .trail = trails[n], .trail_bytes = TRAIL_BYTES});
    for (struct store_request *r; (r = redo_next(redo, t.now.mono_ns)) != NULL;) {
        r->done = done;
        store_submit(t.store, r);
        assert_int_equal(store_memory_poll(t.store, SIZE_MAX), 1);
        redo_answer(redo, r, t.now.mono_ns);
    }
    redo_close(redo);
}

static inline struct rpc_call replicated(const char *id, const char *script)
{
    struct rpc_call call = wallet_call(id, "plain", script);
    call.ack = TROUPE_ACK_REPLICA;
    return call;
}

static inline void start_with_backups(void)
{
    start_wallets(NODES);
    for (int i = 0; i < 2; i++) { /* the first calls make the nodes look for backups */
        testcluster_run(&t, 3000);
        assert_reply(finish(begin_call(0, replicated(ann, "add 1"))), TEXT("%d", 101 + i));
        assert_int_equal(finish(begin_call(0, replicated(bob, "add 1"))).ack,
                         i == 0 ? TROUPE_ACK_DURABLE : TROUPE_ACK_REPLICA);
    }
}

#endif
