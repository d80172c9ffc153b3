/* Idempotency keys, and calls that need a policy, during and after the deploy that adds one. */
#include "tests/sim/access/folder.h"
#define SCENARIOS_KINDS &folder_kind
#include "proto/transaction.h"
#include "sdk/testkit/cluster/impl.h"
#include "tests/sim/fixtures/scenarios.h"

#define DENIED TROUPE_PERMISSION_DENIED

static struct troupe_caller caller = {.proof = TROUPE_PROOF_JWT};

static void deploy(uint32_t n, bool has_policy)
{
    static struct troupe_kind open_kind;
    static const struct troupe_kind *const kinds[] = {&open_kind};
    open_kind = folder_kind;
    open_kind.policy = NULL;
    if (!is_down(&t, n))
        testcluster_stop(&t, n);
    assert_true(testcluster_until(&t, is_down, n, 30000));
    t.nodes[n].kinds = has_policy ? NULL : kinds;
    t.nodes[n].kinds_n = 1;
    start_node(n);
    testcluster_run(&t, 5000);
}

static struct testcluster_answer call(const char *user, const char *id, const char *method,
                                      uint64_t sequence)
{
    caller.name = user;
    t.caller = user == NULL ? NULL : &caller;
    return testcluster_call(&t, 0, "folder", id, method, troupe_bytes_of("ann/"), sequence, 9000);
}

static uint8_t count(struct testcluster_answer answer)
{
    assert_int_equal(answer.status, TROUPE_OK);
    return answer.payload.data[0];
}

static void no_other_caller_reads_or_drops_a_stored_reply(void **state)
{
    start_calm(2);
    testcluster_run(&t, 3000);
    t.client = rpc_key_client(1);
    for (char id[] = "a"; id[0] <= 'h'; id[0]++) {
        bool is_uuid = id[0] % 2 == 0;
        const char *method = id[0] <= 'd' ? "add" : "book";
        uint64_t key = rpc_key_sequence(t.now.wall_ms) - is_uuid;
        t.acked = is_uuid ? key : 0;
        call("ann", id, "set", 0);
        assert_int_equal(count(call("ann", id, method, key)), 1);
        assert_int_equal(call("bob", id, method, key).status, DENIED);
        assert_int_equal(count(call("eve", id, "sign", key)), 2);
        t.acked = key + 5;
        assert_int_equal(call(NULL, id, "set", t.acked).status, TROUPE_OK);
        t.acked = is_uuid ? key : 0;
        assert_int_equal(count(call("ann", id, method, key)), 1);
    }
}

static void no_retry_runs_twice_across_the_deploy(void **state)
{
    deploy(0, false);
    deploy(1, true);
    t.client = rpc_key_client(1);
    for (int round = 0; round < 2; round++) {
        for (char id[] = "a"; id[0] <= 'h'; id[0]++)
            assert_int_equal(count(call("ann", id, "sign", rpc_key_sequence(t.now.wall_ms))), 1);
        deploy(1, round == 1);
    }
    deploy(0, true);
    for (char id[] = "a"; id[0] <= 'h'; id[0]++) {
        uint64_t key = rpc_key_sequence(t.now.wall_ms);
        assert_int_equal(call("ann", id, "sign", key).status, TROUPE_ALREADY_EXISTS);
        assert_int_equal(call("bob", id, "add", key).status, TROUPE_ALREADY_EXISTS);
        assert_int_equal(count(call(id, id, "read", 0)), 1);
    }
}

static void no_retry_runs_twice_after_the_policy_is_forgotten(void **state)
{
    deploy(0, true);
    t.client = rpc_key_client(1);
    uint64_t key = rpc_key_sequence(t.now.wall_ms), uuid = key - 1;
    assert_int_equal(count(call("ann", "a", "sign", key)), 1);
    assert_int_equal(count(call("ann", "b", "sign", uuid)), 1);
    deploy(0, false);
    struct troupe_bytes forget = troupe_bytes_of("\n\x0e$access.folder");
    assert_int_equal(
        testcluster_call(&t, 0, "$node", "self", "forget_kind", forget, 0, 5000).status, TROUPE_OK);
    deploy(0, false);
    assert_int_equal(count(call("ann", "a", "sign", rpc_key_sequence(t.now.wall_ms))), 1);
    assert_int_equal(count(call("ann", "b", "sign", uuid)), 1);
}

/* Sends a call to node 0, marked as its ACL would for `@policy`. No other node marks it. */
static enum troupe_status send_marked(struct rpc_call sent)
{
    static const uint8_t marks[] = {ACCESS_NEEDS_POLICY};
    struct rpc_request rpc = {.timeout_ms = 9000, .calls = &sent, .calls_n = 1};
    testcluster_put_caller(&rpc, &caller);
    struct testcluster_peer *p = testcluster__peer_new(&t, &rpc);
    p->is_client = true;
    p->in = 0;
    if (rpc_call_is_transaction(&sent))
        p->request.calls->inner_access = marks;
    else
        p->request.calls->access = ACCESS_NEEDS_POLICY;
    testcluster__step(&t, 0,
                      &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = &p->request});
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    enum troupe_status status = testcluster_answered(p)->results->status;
    testcluster_end(p);
    return status;
}

static void expect_remote_calls(enum troupe_status status)
{
    char id[] = "a";
    while (call(id, id, "read", 0).owner[0] == '\0')
        assert_true(id[0]++ < 'z');
    struct rpc_call read = {.kind = troupe_bytes_of("folder"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of("read")};
    struct rpc_call whole = {0};
    struct arena arena;
    arena_init(&arena, 0, 0);
    assert_int_equal(rpc_transaction_pack(&arena, &read, 1, &whole), 0);
    assert_int_equal(send_marked(read), status);
    assert_int_equal(send_marked(whole), status);
    arena_close(&arena);
    t.caller = NULL;
}

static void a_call_that_needs_a_policy_reaches_no_owner_without_one(void **state)
{
    deploy(0, false);
    deploy(1, false);
    expect_remote_calls(DENIED);
    deploy(0, true);
    expect_remote_calls(TROUPE_UNAVAILABLE);
    deploy(1, true);
    expect_remote_calls(TROUPE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(no_other_caller_reads_or_drops_a_stored_reply),
        SCENARIO(no_retry_runs_twice_across_the_deploy),
        SCENARIO(no_retry_runs_twice_after_the_policy_is_forgotten),
        SCENARIO(a_call_that_needs_a_policy_reaches_no_owner_without_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
