/* No deploy changes a call's key, and no caller gets the replies to another caller's asks. */
#include "node/runtime/runtime_impl.h"
#include "node/workers/entity/invocation.h"
#include "proto/transaction.h"
#include "tests/sim/access/folder.h"
#include "tests/sim/workers/manual_worker.h"

#define KIND(name, policy)                                                                         \
    "{'name':'" name                                                                               \
    "','methods':[{'name':'pay','timeout_ms':60000},{'name':'get','keep':'read'}]" policy "}"
#define POLICY ",'policy':{'calls':{'pay':'@anybody','get':'@anybody'}}"
/* The till has opened with unbound keys. The safe opens with the first of these deploys. */
#define HELLO(till, safe) "{'protocol':1,'kinds':[" KIND("till", till) "," KIND("safe", safe) "]}"

#define LIST_OF_0_5 "till:0,folder:0,$keys.folder:1,$access.folder:0,$tasks:0,$backlog:0"

static struct troupe_caller caller = {.proof = TROUPE_PROOF_JWT};

static void list_stored(struct store_request *request)
{
    assert_true(request->error == 0 && request->u.kinds.done);
}

/* Replaces the cluster's list in the store. */
static void store_list(const char *list)
{
    const struct runtime *rt = t.nodes[0].rt;
    struct arena arena;
    struct store_request change = {.op = STORE_KINDS,
                                   .arena = &arena,
                                   .done = list_stored,
                                   .u.kinds = {.name = t.nodes[0].name,
                                               .generation = rt->self.generation,
                                               .was = rt->kinds.opened.open,
                                               .is = list}};
    arena_init(&arena, 0, 0);
    store_submit(t.store, &change);
    store_memory_poll(t.store, SIZE_MAX);
    arena_close(&arena);
    testcluster_run(&t, 3000);
}

static int set_up(void **state)
{
    open_cluster(&folder_kind);
    store_list(LIST_OF_0_5);
    t.client = rpc_key_client(1);
    t.caller = &caller;
    return 0;
}

static void deploy(const char *hello)
{
    start_worker(0, hello);
    testcluster_run(&t, 3000);
}

static void forget(const char *name)
{
    char request[64];
    snprintf(request, sizeof request, "\n%c%s", (int)strlen(name), name);
    assert_int_equal(
        testcluster_call(&t, 0, "$node", "self", "forget_kind", troupe_bytes_of(request), 0, 5000)
            .status,
        TROUPE_OK);
    testcluster_run(&t, 3000);
}

static struct testcluster_peer *pay(const char *user, const char *kind)
{
    struct rpc_call call = till_call("a", "pay", rpc_key_sequence(t.now.wall_ms));
    call.kind = troupe_bytes_of(kind);
    caller.name = user;
    return testcluster_begin(&t, 0, &call, 1, 9000);
}

/* Runs a call that fails after an ask. Returns its key, and checks how many asks have ever run. */
static long long ask_and_fail(const char *user, const char *kind, uint8_t asks_n, bool is_withheld)
{
    struct testcluster_peer *p = pay(user, kind);
    struct seen_invocation i = next_invocation();
    ask(i, "folder", "f", "sign");
    testcluster_run(&t, 100);
    assert_int_equal(strstr(manual.answer, "ALREADY_EXISTS") != NULL, is_withheld);
    finish(i, "['failed','a bug']");
    expect(p, TROUPE_INTERNAL, "");
    caller.name = "f";
    struct testcluster_answer read =
        testcluster_call(&t, 0, "folder", "f", "read", troupe_bytes_of(""), 0, 1000);
    assert_int_equal(read.status, TROUPE_OK);
    assert_int_equal(read.payload.data[0], asks_n);
    return i.random;
}

static long long fail_midway(const char *user, const char *kind, uint8_t asks_n)
{
    return ask_and_fail(user, kind, asks_n, false);
}

static void a_kind_of_an_earlier_release_keeps_its_keys(void **state)
{
    uint64_t unbound =
        invocations__mix(t.client, 0, name_hash(troupe_bytes_of("till"), troupe_bytes_of("a")));
    assert_int_equal(fail_midway("ann", "till", 1), unbound);
    deploy(HELLO("", ""));
    assert_int_equal(fail_midway("ann", "till", 1), unbound);
}

static void a_new_kind_has_bound_keys_with_or_without_a_policy(void **state)
{
    deploy(HELLO("", ""));
    long long key = fail_midway("ann", "safe", 1);
    assert_int_not_equal(fail_midway("bob", "safe", 2), key);
    store_list(LIST_OF_0_5); /* a failover loses the opening */
    assert_int_equal(fail_midway("ann", "safe", 2), key);
    deploy(HELLO("", POLICY));
    assert_int_equal(fail_midway("ann", "safe", 2), key);
    assert_false(t.nodes[0].rt->kinds.has_late_policy);
}

static void a_late_policy_repeats_nothing(void **state)
{
    long long key = fail_midway("ann", "till", 1);
    deploy(HELLO(POLICY, ""));
    assert_int_equal(fail_midway("ann", "till", 1), key);

    t.client = rpc_key_client(2);
    key = fail_midway("ann", "till", 2);
    deploy(HELLO("", ""));
    forget("$access.till");
    assert_int_equal(fail_midway("ann", "till", 2), key);
    deploy(HELLO(POLICY, ""));
    assert_int_equal(fail_midway("ann", "till", 2), key);
}

static void another_caller_neither_reads_nor_repeats_an_ask(void **state)
{
    deploy(HELLO(POLICY, ""));
    fail_midway("ann", "till", 1);
    ask_and_fail("bob", "till", 1, true);
    fail_midway("ann", "till", 1);
}

static void a_user_cannot_read_the_reply_to_their_own_ask(void **state)
{
    char key[32];
    deploy(HELLO(POLICY, ""));
    snprintf(key, sizeof key, "%lld.1", fail_midway("ann", "till", 1));
    uint64_t hash = name_text_hash(troupe_bytes_of(key)) ^
                    name_hash(troupe_bytes_of("till"), troupe_bytes_of("a"));
    t.client = rpc_key_client(name_text_hash(troupe_bytes(&hash, sizeof hash)));
    caller.name = "ann";
    struct testcluster_answer a = testcluster_call(
        &t, 0, "folder", "f", "sign", troupe_bytes_of(""), rpc_key_sequence(t.now.wall_ms), 1000);
    assert_int_equal(a.status, TROUPE_ALREADY_EXISTS);
}

static void an_ask_joins_no_running_ask_of_another_caller(void **state)
{
    deploy(HELLO(POLICY, ""));
    struct testcluster_peer *p = pay("ann", "till");
    struct seen_invocation outer = next_invocation();
    ask(outer, "safe", "b", "pay");
    struct seen_invocation inner = next_invocation();
    testcluster_run(&t, 9500); /* the ask expires, but its method runs on */
    finish(outer, "['failed','a bug']");
    expect(p, TROUPE_UNKNOWN, "");

    p = pay("bob", "till");
    outer = next_invocation();
    ask(outer, "safe", "b", "pay");
    testcluster_run(&t, 100);
    finish(inner, PAID);
    assert_non_null(strstr(manual.answer, "ALREADY_EXISTS"));
    finish(outer, PAID);
    expect(p, TROUPE_OK, "7");
}

static void bound_keys_outlast_the_policy(void **state)
{
    deploy(HELLO("", POLICY));
    long long key = fail_midway("ann", "safe", 1);
    assert_int_not_equal(fail_midway("bob", "safe", 2), key);
    deploy(HELLO("", ""));
    forget("$access.safe");
    assert_int_equal(fail_midway("ann", "safe", 2), key);
    deploy(HELLO(POLICY, POLICY));
    assert_int_equal(fail_midway("ann", "safe", 2), key);
}

static void an_operator_can_bind_the_keys_of_a_late_policy(void **state)
{
    deploy(HELLO(POLICY, POLICY));
    fail_midway("ann", "safe", 1);
    forget("$keys.till");
    fail_midway("ann", "safe", 1);
    long long key = fail_midway("ann", "till", 2);
    assert_int_not_equal(fail_midway("bob", "till", 3), key);
}

static void an_unprotected_coordinator_binds_keys_too(void **state)
{
    struct rpc_call calls[] = {till_call("a", "pay", 0), till_call("a", "get", 0)}, whole = {0};
    long long keys[2];
    deploy(HELLO("", POLICY));
    calls[1].kind = troupe_bytes_of("safe");
    assert_int_equal(rpc_transaction_pack(&manual.arena, calls, 2, &whole), 0);
    whole.sequence = rpc_key_sequence(t.now.wall_ms);
    for (size_t n = 0; n < 2; n++) {
        caller.name = n == 0 ? "ann" : "bob";
        struct testcluster_peer *p = testcluster_begin(&t, 0, &whole, 1, 9000);
        finish(next_invocation(), PAID);
        struct seen_invocation i = next_invocation();
        keys[n] = i.random;
        finish(i, "['read',7,null,[]]");
        expect(p, TROUPE_OK, "");
    }
    assert_int_not_equal(keys[0], keys[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_kind_of_an_earlier_release_keeps_its_keys),
        TEST(a_new_kind_has_bound_keys_with_or_without_a_policy),
        TEST(a_late_policy_repeats_nothing),
        TEST(another_caller_neither_reads_nor_repeats_an_ask),
        TEST(a_user_cannot_read_the_reply_to_their_own_ask),
        TEST(an_ask_joins_no_running_ask_of_another_caller),
        TEST(bound_keys_outlast_the_policy),
        TEST(an_operator_can_bind_the_keys_of_a_late_policy),
        TEST(an_unprotected_coordinator_binds_keys_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
