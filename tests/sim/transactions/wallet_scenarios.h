/* Helpers for scenarios of three wallets (wallet.h): ann, bob and cat, each with a saved balance of
 * 100. */
#ifndef TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_SCENARIOS_H
#define TROUPE_TESTS_SIM_TRANSACTIONS_WALLET_SCENARIOS_H

#include "proto/transaction.h"
#include "tests/sim/transactions/wallet.h"

#define SCENARIOS_KINDS &wallet_kind
#include "tests/sim/fixtures/scenarios.h"

enum { CALL_MS = 20000, ID_BYTES = 16 };

static char ann[ID_BYTES], bob[ID_BYTES], cat[ID_BYTES];
static struct arena arena; /* for the texts of one scenario */
static uint64_t last_sequence;
static uint32_t commits_n, saves_n; /* requests to the store */

struct result {
    enum troupe_status status;
    enum troupe_ack ack;
    struct troupe_bytes payload;
    const char *text; /* the reply, or the error message */
};

#define TEXT(...) arena_printf(&arena, __VA_ARGS__)

/* ---- calls ---- */

/* Returns a call with a new request id. */
static inline struct rpc_call wallet_call(const char *id, const char *method, const char *script)
{
    return (struct rpc_call){.kind = troupe_bytes_of("wallet"),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method),
                             .payload = troupe_bytes_of(script),
                             .sequence = ++last_sequence};
}

static inline struct testcluster_peer *begin_call(uint32_t n, struct rpc_call call)
{
    return testcluster_begin(&t, n, &call, 1, CALL_MS);
}

/* Calls with the given request id. */
static inline struct testcluster_peer *begin_as(uint64_t sequence, uint32_t n, const char *id,
                                                const char *method, const char *script)
{
    struct rpc_call call = wallet_call(id, method, script);
    call.sequence = sequence;
    return begin_call(n, call);
}

static inline struct testcluster_peer *begin(uint32_t n, const char *id, const char *script)
{
    return begin_call(n, wallet_call(id, "run", script));
}

static inline struct result finish(struct testcluster_peer *call)
{
    uint64_t until_ns = t.now.mono_ns + 2 * TESTCLUSTER_MS * CALL_MS;
    while (testcluster_answered(call) == NULL)
        assert_true(testcluster_once(&t, until_ns));
    const struct rpc_result *from = &testcluster_answered(call)->results[0];
    struct result r = {.status = (enum troupe_status)from->status,
                       .ack = (enum troupe_ack)from->ack,
                       .payload = arena_copy(&arena, from->payload)};
    r.text =
        (const char *)(r.status == TROUPE_OK ? r.payload : arena_copy(&arena, from->message)).data;
    testcluster_end(call);
    return r;
}

static inline struct result call(uint32_t n, const char *id, const char *method, const char *script)
{
    return finish(begin_call(n, wallet_call(id, method, script)));
}

static inline struct result run(const char *id, const char *script)
{
    return call(0, id, "run", script);
}

static inline const char *pay(int amount, const char *to)
{
    return TEXT("add %d; also %s (add %d)", -amount, to, amount);
}

/* ---- a client's transactions ---- */

struct step {
    const char *id, *method, *script;
};

static inline struct rpc_call pack_steps(const struct step *steps, size_t n)
{
    struct rpc_call *calls = arena_calloc(&arena, n, sizeof *calls), whole = {0};
    for (size_t i = 0; i < n; i++)
        calls[i] = wallet_call(steps[i].id, steps[i].method, steps[i].script);
    assert_int_equal(rpc_transaction_pack(&arena, calls, n, &whole), 0);
    whole.sequence = ++last_sequence;
    return whole;
}

/* Returns the call of $transaction for the steps: STEPS({ann, "run", "add 1"}, …) */
#define STEPS(...)                                                                                 \
    pack_steps((const struct step[]){__VA_ARGS__},                                                 \
               sizeof((const struct step[]){__VA_ARGS__}) / sizeof(struct step))

/* Like finish. The text of a success is the replies, separated by spaces. */
static inline struct result finish_steps(struct testcluster_peer *call)
{
    struct result r = finish(call);
    if (r.status != TROUPE_OK)
        return r;
    Troupe__Rpc__Reply *reply = troupe__rpc__reply__unpack(NULL, r.payload.len, r.payload.data);
    assert_non_null(reply);
    r.text = "";
    for (size_t i = 0; i < reply->n_results; i++) {
        ProtobufCBinaryData payload = reply->results[i]->payload;
        r.text = TEXT("%s%s%.*s", r.text, i == 0 ? "" : " ", (int)payload.len,
                      payload.len == 0 ? "" : (const char *)payload.data);
    }
    troupe__rpc__reply__free_unpacked(reply, NULL);
    return r;
}

static inline struct result transact(struct rpc_call whole)
{
    return finish_steps(begin_call(0, whole));
}

/* ---- checks ---- */

static inline const char *reply_of(struct result r)
{
    return r.status == TROUPE_OK ? r.text : TEXT("%s: %s", troupe_status_name(r.status), r.text);
}

#define assert_reply(result, expected) assert_string_equal(reply_of(result), expected)

static inline const char *refusal_by(const char *id)
{
    return TEXT("FAILED_PRECONDITION: wallet/%s refused the transaction: not enough money", id);
}

#define assert_fails(actual, expected, part)                                                       \
    do {                                                                                           \
        struct result failure = (actual);                                                          \
        if (failure.status != (expected) || strstr(failure.text, part) == NULL)                    \
            fail_msg("unexpected result: %s", reply_of(failure));                                  \
    } while (0)

static inline const char *balance(uint32_t n, const char *id)
{
    return reply_of(call(n, id, "balance", ""));
}

/* Returns the balances of ann, bob and cat, read one after the other through node n. */
static inline const char *balances(uint32_t n)
{
    const char *of_a = balance(n, ann), *of_b = balance(n, bob);
    return TEXT("%s %s %s", of_a, of_b, balance(n, cat));
}

static inline bool has_locks(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).transactions.locked > 0;
}

static inline bool has_no_locks(struct testcluster *tc, uint32_t n)
{
    return !has_locks(tc, n);
}

/* Kills all nodes and starts node 0, so that only what the store has is left. */
static inline void restart_from_store(void)
{
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++) {
        if (!is_down(&t, n))
            testcluster_crash(&t, n);
    }
    t.nodes[0].believes = STORE_FATE_BURIED;
    t.nodes[0].misjudges = true; /* the same for the other nodes */
    start_node(0);
}

/* ---- scenarios ---- */

static inline void count_requests(struct testcluster *tc, uint32_t n,
                                  const struct store_request *request,
                                  struct testcluster_fate *fate)
{
    commits_n += request->op == STORE_TRANSACT;
    saves_n += request->op == STORE_SAVE;
}

/* Sets `id` to the first id with this prefix whose wallet lives on node n. */
static inline void find_wallet(char id[ID_BYTES], const char *prefix, uint32_t n)
{
    for (uint32_t i = 0; i < 1000; i++) {
        snprintf(id, ID_BYTES, "%s%u", prefix, i);
        struct testcluster_answer answer =
            testcluster_call(&t, 0, "wallet", id, "balance", troupe_bytes_of(""), 0, CALL_MS);
        if (strcmp(answer.owner, n == 0 ? "" : t.nodes[n].name) == 0)
            return;
    }
    fail_msg("node %u has no wallet", n);
}

/* Starts the nodes. ann lives on node 0, bob on node 1 and cat on node 2, or else on the last node.
 */
static inline void start_wallets(uint32_t nodes_n)
{
    start_calm(nodes_n);
    testcluster_run(&t, 3000);
    find_wallet(ann, "ann", 0);
    find_wallet(bob, "bob", nodes_n > 1);
    find_wallet(cat, "cat", nodes_n - 1);
    assert_reply(run(ann, TEXT("add 100; also %s (add 100); also %s (add 100)", bob, cat)), "100");
    testcluster_run(&t, 200);
    t.on_store = count_requests;
    commits_n = saves_n = 0;
}

static inline int open_wallets(void **state)
{
    arena_init(&arena, 0, 0);
    last_sequence = 0;
    return open_scenario(state);
}

static inline int close_wallets(void **state)
{
    close_scenario(state);
    arena_close(&arena);
    return 0;
}

/* The scenario calls start_wallets itself. */
#define WALLETS(name) cmocka_unit_test_setup_teardown(name, open_wallets, close_wallets)

static inline int open_on_nodes(void **state)
{
    open_wallets(state);
    start_wallets((uint32_t)(uintptr_t)*state);
    return 0;
}

/* The scenario begins with started wallets. */
#define ON_NODES(n, name)                                                                          \
    {                                                                                              \
#name " on " #n, name, open_on_nodes, close_wallets, (void *)n                             \
    }
#define ON_1_AND_3_NODES(name) ON_NODES(1, name), ON_NODES(3, name)

#endif
