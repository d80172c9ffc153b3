/* Internal methods accept entities and tasks on any node, and refuse clients on every route. */
#include "sdk/testkit/cluster/impl.h"
#include "tests/sim/workers/manual_worker.h"

static int safe_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)ctx, (void)saved, (void)is_new;
    *state = NULL;
    return 0;
}

static enum troupe_outcome safe_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    (void)ctx, (void)state, (void)method, (void)payload;
    return TROUPE_UNCHANGED;
}

static int safe_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    (void)ctx, (void)state, (void)out;
    return 0;
}

static void safe_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    (void)ctx, (void)state, (void)reason;
}

static const struct troupe_method safe_methods[] = {
    {.name = "open", .flags = TROUPE_METHOD_INTERNAL}};
static const struct troupe_kind safe = {.name = "safe",
                                        .methods = safe_methods,
                                        .methods_n = 1,
                                        .start = safe_start,
                                        .call = safe_call,
                                        .save = safe_save,
                                        .stop = safe_stop};

static uint32_t owner, other; /* till/a lives on `owner` */

static int set_up(void **state)
{
    (void)state;
    open_cluster(&safe);
    start_node(1);
    owner = owner_of("a");
    other = 1 - owner;
    return 0;
}

static void expect_denied(struct testcluster_peer *p)
{
    assert_non_null(strstr(expect(p, TROUPE_PERMISSION_DENIED, "not executed"), "is internal"));
    expect_no_invocation();
}

static void expect_answer(void)
{
    testcluster_run(&t, 100);
    assert_non_null(strstr(manual.answer, "\"OK\""));
    manual.answer[0] = '\0';
}

static void clients_are_refused(void **state)
{
    (void)state;
    struct rpc_call open = till_call("a", "open", 0);
    open.kind = troupe_bytes_of("safe");
    for (uint32_t n = 0; n < 2; n++) {
        expect_denied(begin(n, "refund", 0, LONG_MS));
        expect_denied(testcluster_begin(&t, n, &open, 1, LONG_MS));
    }
}

static void sends_casts_and_asks_are_accepted(void **state)
{
    (void)state;
    for (uint32_t n = 0; n < 2; n++) {
        const char *id = till_on(n);
        cause("['send','till','%s','refund',null,0]", id);
        finish(next_invocation(), PAID);
        cause("['cast','till','%s','refund',null]", id);
        finish(next_invocation(), PAID);
        struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
        struct seen_invocation i = next_invocation();
        ask(i, "till", id, "refund");
        finish(next_invocation(), PAID);
        expect_answer();
        ask(i, "safe", id, "open");
        expect_answer();
        finish(i, PAID);
        expect(p, TROUPE_OK, "7");
    }
}

static void an_ask_is_accepted_after_two_hops(void **state)
{
    (void)state;
    const char *id = till_on(other);
    begin(owner, "pay", 0, LONG_MS);
    ask(next_invocation(), "till", id, "refund");
    testcluster_stop(&t, next_invocation().node);
    finish(next_invocation(), PAID);
    expect_answer();
}

static void a_task_may_ask(void **state)
{
    (void)state;
    const char *id = till_on(other);
    start_worker(owner, "{'protocol':1,'tasks':[{'name':'job'}]}");
    testcluster_run(&t, 5000);
    cause("['task','job','',null,null]");
    testcluster_run(&t, 100);
    say(owner, manual.workers_n, "{'call':[[1,%lld,'1','till','%s','refund',null,9000]]}",
        manual.attempt, id);
    finish(next_invocation(), PAID);
    expect_answer();
}

static void a_reload_protects_the_method_from_waiting_calls(void **state)
{
    (void)state;
    struct testcluster_peer *running = begin(owner, "tip", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    struct testcluster_peer *waiting = begin(owner, "tip", 0, LONG_MS);
    start_worker(owner, TILL_HELLO("{'name':'tip','internal':true},"));
    finish(i, PAID);
    expect(running, TROUPE_OK, "7");
    expect_denied(waiting);
}

/* The other node takes `tip` for public, and does not know `void`. */
static void the_owner_refuses_clients_that_set_the_fields_of_nodes(void **state)
{
    (void)state;
    start_worker(owner,
                 TILL_HELLO("{'name':'tip','internal':true},{'name':'void','internal':true},"));
    for (uint32_t c = 0; c < 4; c++) {
        struct rpc_call call = till_call("a", c < 2 ? "tip" : "void", 1);
        call.sender = 5;
        struct rpc_request rpc = {.timeout_ms = LONG_MS,
                                  .from_entity = true,
                                  .letters = true,
                                  .chain = 5,
                                  .calls = &call,
                                  .calls_n = 1};
        struct testcluster_peer *p = testcluster__peer_new(&t, &rpc);
        p->is_client = true;
        p->in = c % 2;
        testcluster__step(
            &t, p->in, &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = &p->request});
        expect_denied(p);
    }
}

static void the_list_of_methods_omits_them(void **state)
{
    (void)state;
    struct troupe_bytes till_with_schemas = troupe_bytes_of("\n\4till\20\1");
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "methods", till_with_schemas, 0, LONG_MS);
    Troupe__Rpc__Methods *all = troupe__rpc__methods__unpack(NULL, a.payload.len, a.payload.data);
    assert_int_equal(all->n_methods, 3);
    assert_string_equal(all->methods[0]->name, "tip");
    troupe__rpc__methods__free_unpacked(all, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(clients_are_refused),
        TEST(sends_casts_and_asks_are_accepted),
        TEST(an_ask_is_accepted_after_two_hops),
        TEST(a_task_may_ask),
        TEST(a_reload_protects_the_method_from_waiting_calls),
        TEST(the_owner_refuses_clients_that_set_the_fields_of_nodes),
        TEST(the_list_of_methods_omits_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
