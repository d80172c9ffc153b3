/* A policy decides calls, views and clients' transactions, on several nodes. */
#include "tests/sim/access/folder.h"
static struct troupe_kind tray_kind; /* a folder without the policy */
#define SCENARIOS_KINDS &folder_kind, &tray_kind
#include "node/runtime/runtime_impl.h"
#include "proto/transaction.h"
#include "tests/sim/fixtures/scenarios.h"

#define DENIED               TROUPE_PERMISSION_DENIED
#define EXPECT(status_, ...) assert_int_equal(call(__VA_ARGS__).status, status_)

static struct troupe_caller caller;
static char first[8], second[8]; /* ids of folders on nodes 0 and 1 */

static void sign_in(const char *user)
{
    caller.name = user;
    caller.proof = TROUPE_PROOF_JWT;
    t.caller = user == NULL ? NULL : &caller;
}

static struct testcluster_answer call_with(const char *user, const char *id, const char *method,
                                           const char *payload, uint64_t sequence)
{
    sign_in(user);
    return testcluster_call(&t, 0, "folder", id, method, troupe_bytes_of(payload), sequence, 9000);
}

static struct testcluster_answer call(const char *user, const char *id, const char *method)
{
    return call_with(user, id, method, "", 0);
}

static void set(const char *id, const char *owner, const char *parent)
{
    char text[40];
    snprintf(text, sizeof text, "%s/%s", owner, parent);
    assert_int_equal(call_with(NULL, id, "set", text, 0).status, TROUPE_OK);
}

static uint8_t count_of(const char *id)
{
    struct testcluster_answer a = call(id, id, "read");
    assert_int_equal(a.status, TROUPE_OK);
    return a.payload.data[0];
}

static void start_two(void)
{
    start_calm(2);
    testcluster_run(&t, 3000);
    first[0] = second[0] = '\0';
    for (char id[] = "fa"; first[0] == '\0' || second[0] == '\0'; id[1]++)
        memcpy(call(id, id, "read").owner[0] == '\0' ? first : second, id, sizeof id);
}

static struct rpc_call call_of(const char *id, const char *method)
{
    return (struct rpc_call){.kind = troupe_bytes_of("folder"),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method)};
}

static const struct rpc_result *results_of(const struct testcluster_peer *p)
{
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    return testcluster_answered(p)->results;
}

static enum troupe_status finish(struct testcluster_peer *p)
{
    enum troupe_status status = results_of(p)->status;
    testcluster_end(p);
    return status;
}

static enum troupe_status transact(const char *user, struct rpc_call a, struct rpc_call b)
{
    struct arena arena;
    struct rpc_call whole = {.sequence = a.sequence};
    arena_init(&arena, 0, 0);
    assert_int_equal(rpc_transaction_pack(&arena, (struct rpc_call[]){a, b}, 2, &whole), 0);
    sign_in(user);
    enum troupe_status status = finish(testcluster_begin(&t, 0, &whole, 1, 9000));
    arena_close(&arena);
    return status;
}

static void whatever_is_not_listed_is_denied(void **state)
{
    start_two();
    for (const char *id = first; id != NULL; id = id == first ? second : NULL) {
        set(id, "ann", "");
        EXPECT(TROUPE_OK, "ann", id, "add");
        EXPECT(TROUPE_OK, "ann", id, "$view");
        EXPECT(TROUPE_OK, "bob", id, "sign");
        EXPECT(DENIED, "bob", id, "add");
        EXPECT(DENIED, "bob", id, "read");
        EXPECT(DENIED, "bob", id, "$view");
        EXPECT(DENIED, "ann", id, "hide");
        EXPECT(DENIED, "ann", id, "$get");
        EXPECT(DENIED, "ann", id, "$plans");
        EXPECT(DENIED, "ann", id, "$output");
        EXPECT(DENIED, "ann", id, "$roles");
        EXPECT(TROUPE_UNAUTHENTICATED, NULL, id, "sign");
        EXPECT(TROUPE_UNAUTHENTICATED, NULL, id, "add");
        assert_int_equal(count_of(id), 2);
        EXPECT(TROUPE_OK, "bob", id, "relay"); /* `hide` has no rule */
        assert_int_equal(count_of(id), 3);
    }
    t.as_node = true; /* the owner also checks a forwarded call */
    EXPECT(DENIED, "ann", first, "$roles");
}

static void losing_an_own_role_stops_the_next_call_but_no_retry(void **state)
{
    start_two();
    set(first, "ann", second);
    set(second, "", first); /* through the cycle, the cache has the folder's own roles */
    uint64_t sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    EXPECT(TROUPE_OK, "ann", first, "$view");
    assert_int_equal(call_with("ann", first, "add", "", sequence).status, TROUPE_OK);
    set(first, "bob", second);
    EXPECT(DENIED, "ann", first, "add");
    assert_int_equal(call_with("ann", first, "add", "", sequence).status, TROUPE_OK);
    assert_int_equal(count_of(first), 1);
}

static void an_inherited_role_works_at_once_and_ends_in_five_seconds(void **state)
{
    static const char *const changes[] = {"set", "lend"};
    start_two();
    set(first, "", second);
    for (size_t i = 0; i < 2; i++) {
        EXPECT(DENIED, "ann", first, "add");
        set(second, "ann", "");
        EXPECT(TROUPE_OK, "ann", first, "add");
        assert_int_equal(call_with(NULL, second, changes[i], "bob/", 0).status, TROUPE_OK);
        for (uint64_t end_ns = t.now.mono_ns + 5000 * TESTCLUSTER_MS;
             call("ann", first, "read").status != DENIED; testcluster_run(&t, 100))
            assert_true(t.now.mono_ns < end_ns);
    }
}

static void a_restarted_entity_does_not_renew_earlier_roles(void **state)
{
    start_calm(1);
    assert_int_equal(call_with(NULL, "a", "lend", "ann/", 0).status, TROUPE_OK);
    EXPECT(TROUPE_OK, "ann", "a", "$view");
    struct troupe_bytes entity = troupe_bytes_of("\n\6folder\x12\1a");
    assert_int_equal(testcluster_call(&t, 0, "$node", "self", "stop", entity, 0, 5000).status,
                     TROUPE_OK);
    assert_int_equal(call_with(NULL, "a", "lend", "bob/", 0).status, TROUPE_OK);
    testcluster_run(&t, 5000);
    EXPECT(DENIED, "ann", "a", "$view");
}

static void unchanged_entities_renew_roles_without_the_callback(void **state)
{
    start_two();
    set(first, "", second);
    set(second, "ann", "");
    EXPECT(TROUPE_OK, "ann", first, "$view");
    folder_roles_n = 0;
    for (int i = 0; i < 40; i++, testcluster_run(&t, 500)) {
        struct testcluster_answer a = call("ann", first, "$view");
        assert_true(a.status == TROUPE_OK && a.took_ns == 0);
    }
    assert_int_equal(folder_roles_n, 0);
}

static void the_cache_tells_claims_apart_and_ends_at_a_clock_jump(void **state)
{
    start_two();
    set(first, "", second);
    set(second, "red", "");
    caller.claims = "{\"team\":\"red\"}";
    EXPECT(TROUPE_OK, "ann", first, "add");
    caller.claims = "{\"team\":\"blue\"}";
    EXPECT(DENIED, "ann", first, "add");
    caller.claims = "{\"team\":\"red\"}";
    set(second, "", "");
    EXPECT(TROUPE_OK, "ann", first, "add");
    t.nodes[0].wall_offset_ms += 200;
    EXPECT(DENIED, "ann", first, "add");
    caller.claims = NULL;
}

static void a_chain_has_three_parents(void **state)
{
    start_two();
    set("a", "", "b");
    set("b", "", "c");
    set("c", "", "d");
    set("d", "ann", "e");
    set("e", "bob", "");
    EXPECT(TROUPE_OK, "ann", "a", "add");
    EXPECT(TROUPE_OK, "ann", "a", "$view");
    EXPECT(TROUPE_OK, "bob", "b", "add");
    EXPECT(DENIED, "bob", "a", "add");
    EXPECT(DENIED, "bob", "a", "$view");
}

static void a_denial_by_name_loads_no_entity(void **state)
{
    start_calm(1);
    EXPECT(DENIED, "ann", "a", "hide");
    assert_int_equal(stats_of(0).entities_resident, 0);
}

static void a_failing_callback_denies(void **state)
{
    start_two();
    set(first, "!", second);
    set(second, "ann", "");
    EXPECT(DENIED, "ann", first, "add");
    EXPECT(DENIED, "ann", first, "$view");
    set(first, "?", second);
    EXPECT(DENIED, "ann", first, "add");
}

static void an_unreachable_parent_stops_only_inherited_roles(void **state)
{
    start_two();
    set(first, "bob", second);
    set(second, "ann", "");
    t.answer_ns = 20000 * TESTCLUSTER_MS;
    struct rpc_call add = call_of(first, "add");
    sign_in("ann");
    struct testcluster_peer *hasty = testcluster_begin(&t, 0, &add, 1, 500),
                            *patient = testcluster_begin(&t, 0, &add, 1, 9000);
    assert_int_equal(call("bob", first, "read").took_ns, 0);
    assert_int_equal(finish(hasty), TROUPE_UNAVAILABLE);
    assert_int_equal(finish(patient), TROUPE_UNAVAILABLE);
    t.answer_ns = 0;
    testcluster_run(&t, 20000);
    assert_int_equal(count_of(first), 0);
    EXPECT(TROUPE_OK, "ann", first, "add");
}

static void the_trial_call_of_a_circuit_breaker_gets_its_roles(void **state)
{
    start_calm(1);
    set("a", "", "b");
    set("b", "ann", "");
    struct runtime *rt = t.nodes[0].rt;
    kinds_named(&rt->kinds, troupe_bytes_of("folder"))->breaker =
        (struct breaker){.tripped = true, .hold_ms = 1000, .opens_ns = UINT64_MAX};
    rt->entities.kinds_held_n++;
    EXPECT(TROUPE_OK, "ann", "a", "add");
    EXPECT(TROUPE_OK, "ann", "a", "add"); /* a call that has waited does not count as the trial */
    assert_int_equal(rt->entities.kinds_held_n, 0);
}

static void a_stuck_node_delays_no_other_roles(void **state)
{
    start_two();
    set(first, "ann", "");
    t.answer_ns = 20000 * TESTCLUSTER_MS;
    for (unsigned i = 0; i < 3000; i++) {
        char id[16];
        snprintf(id, sizeof id, "%u", i);
        const struct access_query q = {.kind = troupe_bytes_of("folder"),
                                       .id = troupe_bytes_of(id),
                                       .caller = troupe_bytes("\3bob\0\0", 7)};
        assert_int_equal(access_check_roles(&t.nodes[0].rt->access, &q, "owner"), ACCESS_PENDING);
    }
    struct testcluster_answer a = call("ann", first, "$view");
    assert_true(a.status == TROUPE_OK && a.took_ns < 100 * TESTCLUSTER_MS);
}

static void a_request_keeps_its_order_while_roles_are_fetched(void **state)
{
    start_two();
    set(second, "", first);
    set(first, "ann", "");
    struct rpc_call calls[] = {call_of(second, "add"), call_of(second, "sign"),
                               call_of(second, "book"), call_of(second, "add")};
    sign_in("ann");
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 4, 5000);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(results_of(p)[i].status, TROUPE_OK);
        assert_int_equal(results_of(p)[i].payload.data[0], i + 1);
    }
    testcluster_end(p);
}

static void each_call_of_a_transaction_is_checked(void **state)
{
    start_two();
    set(first, "ann", "");
    set(second, "bob", first);
    const struct rpc_call parent = call_of(first, "book"), child = call_of(second, "book");
    assert_int_equal(transact("bob", child, parent), DENIED);
    assert_int_equal(transact("cid", call_of("cid", "read"), child), DENIED);
    assert_int_equal(transact("ann", parent, call_of(second, "add")), DENIED);
    assert_int_equal(transact("ann", call_of(first, "add"), child), DENIED);
    assert_int_equal(transact("ann", parent, call_of(second, "$get")), DENIED);
    assert_int_equal(count_of(first) + count_of(second), 0);
    assert_int_equal(transact("ann", parent, child), TROUPE_OK);
    set(first, "cid", ""); /* the child's node has cached that cid has no role */
    assert_int_equal(transact("cid", parent, child), TROUPE_OK);
    set(first, "dee", "");
    assert_int_equal(transact("dee", child, call_of(first, "read")), TROUPE_OK);
    assert_int_equal(count_of(second), 3);
}

static void an_unprotected_coordinator_replays_only_for_the_same_caller(void **state)
{
    start_two();
    set(first, "ann", "");
    struct rpc_call tray = call_of("a", "book");
    tray.kind = troupe_bytes_of("tray");
    tray.sequence = rpc_key_sequence(t.now.wall_ms);
    t.client = rpc_key_client(1);
    assert_int_equal(transact("ann", tray, call_of(first, "book")), TROUPE_OK);
    assert_int_equal(transact("eve", tray, call_of(first, "book")), DENIED);
    assert_int_equal(transact("ann", tray, call_of(first, "book")), TROUPE_OK);
    assert_int_equal(count_of(first), 1);
}

static void a_thousand_callers_share_a_few_requests(void **state)
{
    enum { CALLERS = 1000 };
    static struct testcluster_peer *all[CALLERS];
    start_two();
    set(first, "", second);
    set(second, "red", "");
    struct rpc_call add = call_of(first, "add");
    uint64_t forwarded = t.forwarded;
    for (int i = 0; i < CALLERS; i++) {
        char name[16];
        snprintf(name, sizeof name, "user%d", i);
        sign_in(name);
        caller.claims = i % 5 == 0 ? "{\"team\":\"red\"}" : NULL;
        all[i] = testcluster_begin(&t, 0, &add, 1, 1000);
    }
    for (int i = 0; i < CALLERS; i++)
        assert_int_equal(finish(all[i]), i % 5 == 0 ? TROUPE_OK : DENIED);
    assert_int_equal(count_of(first), CALLERS / 5);
    assert_in_range(t.forwarded - forwarded, 4, 10);
}

static void count_saves(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    *(unsigned *)tc->data += request->op == STORE_SAVE || request->op == STORE_TRANSACT;
}

static void ids_that_do_not_exist_leave_nothing(void **state)
{
    enum { BATCH = 1000, IDS = ACCESS_ENTRIES_MAX + 5 * BATCH };
    static struct rpc_call calls[BATCH];
    static char ids[BATCH][16];
    unsigned saves_n = 0;
    start_calm(1);
    const struct access *cache = &t.nodes[0].rt->access;
    t.data = &saves_n;
    t.on_store = count_saves;
    sign_in("ann");
    for (unsigned n = 0; n < IDS; n += BATCH) {
        for (unsigned i = 0; i < BATCH; i++) {
            snprintf(ids[i], sizeof ids[i], "%u", n + i);
            calls[i] = call_of(ids[i], n == 0 ? "add" : "$view");
            calls[i].sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS | i;
        }
        assert_int_equal(finish(testcluster_begin(&t, 0, calls, BATCH, 5000)), DENIED);
    }
    assert_in_range(cache->entries_n, ACCESS_ENTRIES_MAX - 2 * BATCH, ACCESS_ENTRIES_MAX);
    testcluster_run(&t, 30000);
    assert_int_equal(cache->entries_n + cache->subjects_n + stats_of(0).entities_resident + saves_n,
                     0);
    t.on_store = NULL;
}

/* Restarts the node with or without the policy. */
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

static enum troupe_status forget(void)
{
    return testcluster_call(&t, 0, "$node", "self", "forget_kind",
                            troupe_bytes_of("\n\x0e$access.folder"), 0, 5000)
        .status;
}

static void a_rollback_does_not_open_a_kind(void **state)
{
    deploy(0, false);
    deploy(1, true);
    deploy(1, false); /* a deploy that has not reached all nodes leaves no record */
    EXPECT(TROUPE_OK, "bob", "a", "hide");
    deploy(1, true);
    deploy(0, true);
    deploy(0, false);
    assert_int_equal(forget(), TROUPE_FAILED_PRECONDITION);
    deploy(1, false);
    EXPECT(DENIED, "bob", "a", "$view");
    struct troupe_bytes poll = troupe_bytes_of("\n\n\n\010folder:a");
    assert_int_equal(testcluster_call(&t, 0, "$topic", "self", "poll", poll, 0, 5000).status,
                     DENIED);
    assert_non_null(
        strstr(call("bob", "a", "sign").message, "troupe kinds forget '$access.folder'"));
    assert_int_equal(forget(), TROUPE_OK);
    testcluster_run(&t, 3000);
    EXPECT(TROUPE_OK, "bob", "a", "hide");
}

int main(void)
{
    tray_kind = folder_kind;
    tray_kind.name = "tray";
    tray_kind.policy = NULL;
    const struct CMUnitTest tests[] = {
        SCENARIO(whatever_is_not_listed_is_denied),
        SCENARIO(losing_an_own_role_stops_the_next_call_but_no_retry),
        SCENARIO(an_inherited_role_works_at_once_and_ends_in_five_seconds),
        SCENARIO(a_restarted_entity_does_not_renew_earlier_roles),
        SCENARIO(unchanged_entities_renew_roles_without_the_callback),
        SCENARIO(the_cache_tells_claims_apart_and_ends_at_a_clock_jump),
        SCENARIO(a_chain_has_three_parents),
        SCENARIO(a_denial_by_name_loads_no_entity),
        SCENARIO(a_failing_callback_denies),
        SCENARIO(an_unreachable_parent_stops_only_inherited_roles),
        SCENARIO(the_trial_call_of_a_circuit_breaker_gets_its_roles),
        SCENARIO(a_stuck_node_delays_no_other_roles),
        SCENARIO(a_request_keeps_its_order_while_roles_are_fetched),
        SCENARIO(each_call_of_a_transaction_is_checked),
        SCENARIO(an_unprotected_coordinator_replays_only_for_the_same_caller),
        SCENARIO(a_thousand_callers_share_a_few_requests),
        SCENARIO(ids_that_do_not_exist_leave_nothing),
        SCENARIO(a_rollback_does_not_open_a_kind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
