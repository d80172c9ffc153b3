/* A policy on entities that the application's tables keep. A leaf's name is its owner. */
#include "troupe/entity.h"

static struct troupe_kind protected_leaf;
#define SCENARIOS_KINDS &protected_leaf
#include "inventory.pb-c.h"
#include "tests/sim/fixtures/keeper_scenarios.h"

static int roles(struct troupe_ctx *ctx, const void *state)
{
    if (strcmp(((const Leaf *)state)->name, troupe_caller(ctx)->name) == 0)
        troupe_role_add(ctx, "owner");
    return 0;
}

static enum troupe_status call_as(const char *user, const char *id, const char *method)
{
    static struct troupe_caller caller = {.proof = TROUPE_PROOF_JWT};
    caller.name = user;
    t.caller = &caller;
    return testcluster_call(&t, 0, "leaf", id, method, troupe_bytes(NULL, 0), 0, 5000).status;
}

static void a_denied_call_takes_nothing(void **state)
{
    begin(1, true, true);
    set("1", "ann", 5);
    assert_int_equal(call_as("bob", "1", "add"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(call_as("bob", "2", "add"), TROUPE_PERMISSION_DENIED);
    assert_int_equal(asked[STORE_KEEPER], 0);
    set("1", "ann", 7);
    assert_int_equal(call_as("ann", "1", "add"), TROUPE_OK);
    assert_false(tables_keep("1"));
    assert_int_equal(price_in_rows("1"), 8);
}

static void the_application_can_revoke_a_role(void **state)
{
    begin(1, true, true);
    set("1", "ann", 5);
    assert_int_equal(call_as("ann", "1", "$view"), TROUPE_OK);
    set("1", "bob", 5);
    for (int ms = 0; call_as("ann", "1", "$view") != TROUPE_PERMISSION_DENIED; ms += 100) {
        assert_true(ms < 5000);
        testcluster_run(&t, 100);
    }
}

static void only_a_deletion_reserves_an_id(void **state)
{
    for (int writes = 0; writes < 2; writes++) {
        if (writes)
            begin_anew();
        begin(1, writes, true);
        for (int i = 0; i < 2; i++, testcluster_run(&t, 60000)) /* taken and given back */
            assert_int_equal(call_as("ann", "1", "decline"), TROUPE_ALREADY_EXISTS);
        assert_int_equal(call_as("ann", "1", "plan"), TROUPE_OK);
        assert_int_equal(call_as("ann", "1", "drop"), TROUPE_OK);
        for (int i = 0; i < 2; i++, testcluster_run(&t, 60000))
            assert_int_equal(call_as("eve", "1", "plan"), TROUPE_PERMISSION_DENIED);
    }
}

static void an_export_does_not_reserve_what_was_given_back(void **state)
{
    begin(1, true, true);
    set("1", "ann", 5);
    assert_int_equal(call_as("ann", "1", "add"), TROUPE_OK);
    t.caller = NULL;
    assert_int_equal(move("1", TROUPE__RPC__KEEPER_REQUEST__SIDE__TABLES).status, TROUPE_OK);
    assert_true(tables_keep("1"));
    for (int deleted = 0; deleted < 2; deleted++) {
        uint8_t packed[16];
        Troupe__Rpc__ListRequest request = TROUPE__RPC__LIST_REQUEST__INIT;
        request.deleted = deleted;
        request.with_reserved = !deleted;
        size_t len = troupe__rpc__list_request__pack(&request, packed);
        struct testcluster_answer a =
            testcluster_call(&t, 0, "$node", "self", "list", troupe_bytes(packed, len), 0, 5000);
        assert_int_equal(a.status, TROUPE_OK);
        Troupe__Rpc__List *list = troupe__rpc__list__unpack(NULL, a.payload.len, a.payload.data);
        assert_int_equal(list->n_entities, deleted);
        troupe__rpc__list__free_unpacked(list, NULL);
    }
}

int main(void)
{
    static const struct troupe_rule rules[] = {
        {"add", "owner"}, {"decline", "@user"}, {"plan", "@user"}, {"drop", "@user"}};
    static const struct troupe_policy policy = {
        .roles = roles, .calls = rules, .calls_n = 4, .view = "owner"};
    const struct CMUnitTest tests[] = {SCENARIO(a_denied_call_takes_nothing),
                                       SCENARIO(only_a_deletion_reserves_an_id),
                                       SCENARIO(an_export_does_not_reserve_what_was_given_back),
                                       SCENARIO(the_application_can_revoke_a_role)};
    protected_leaf = leaf_kind;
    protected_leaf.policy = &policy;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
