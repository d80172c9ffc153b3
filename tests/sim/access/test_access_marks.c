/* The ACL's marks for `@policy` and `$bypass`. A box is a folder without a policy. */
#include "tests/sim/access/folder.h"

static struct troupe_kind box_kind;
#define SCENARIOS_KINDS &folder_kind, &box_kind
#include "common/acl/acl.h"
#include "proto/transaction.h"
#include "sdk/testkit/cluster/impl.h"
#include "tests/sim/fixtures/scenarios.h"

#define DENIED TROUPE_PERMISSION_DENIED

static struct rpc_call call_of(const char *kind, const char *id, const char *method,
                               const char *payload)
{
    return (struct rpc_call){.kind = troupe_bytes_of(kind),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method),
                             .payload = troupe_bytes_of(payload)};
}

/* Sends a user's call to node 0. `inner` marks a transaction's calls or a poll's watches. */
static enum troupe_status send_marked(struct rpc_call call, uint8_t marks, const uint8_t *inner)
{
    struct rpc_request rpc = {.timeout_ms = 9000, .calls = &call, .calls_n = 1};
    testcluster_put_caller(&rpc, &(struct troupe_caller){.name = "ann", .proof = TROUPE_PROOF_JWT});
    struct testcluster_peer *p = testcluster__peer_new(&t, &rpc);
    p->is_client = true;
    p->in = 0;
    p->request.calls->access = marks & (ACCESS_BYPASS | ACCESS_NEEDS_POLICY);
    p->request.calls->inner_access = inner;
    testcluster__step(&t, 0,
                      &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = &p->request});
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    enum troupe_status status = testcluster_answered(p)->results->status;
    testcluster_end(p);
    return status;
}

static enum troupe_status poll_marked(const char *topic, uint8_t marks)
{
    char request[32]; /* a PollRequest with one watch */
    int len = (int)strlen(topic);
    snprintf(request, sizeof request, "\n%c\n%c%s", len + 2, len, topic);
    return send_marked(call_of("$topic", "self", "poll", request), 0, &marks);
}

/* Starts two nodes, and returns the id of an entity on node 1. */
static const char *start_with_remote(const char *kind)
{
    static char id[2];
    start_calm(2);
    testcluster_run(&t, 3000);
    id[0] = 'a';
    while (testcluster_call(&t, 0, kind, id, "set", troupe_bytes_of("/"), 0, 5000).owner[0] == '\0')
        assert_true(id[0]++ < 'z');
    return id;
}

static void a_rule_for_policies_opens_nothing_that_lacks_one(void **state)
{
    start_calm(1);
    for (uint8_t marks = 0; marks <= (ACCESS_BYPASS | ACCESS_NEEDS_POLICY); marks++) {
        enum troupe_status status = (marks & ACCESS_NEEDS_POLICY) != 0 ? DENIED : TROUPE_OK;
        assert_int_equal(send_marked(call_of("box", "a", "add", ""), marks, NULL), status);
        assert_int_equal(send_marked(call_of("$topic", "box:a", "publish", "\n\1x"), marks, NULL),
                         status);
        assert_int_equal(poll_marked("box:a", marks), status);
        assert_int_equal(poll_marked("news", marks), status);
    }
}

static void a_rule_for_policies_opens_no_copied_view(void **state)
{
    const struct rpc_call view =
        call_of("box", start_with_remote("box"), "$view", "\x08\x90\x4e"); /* up to 10 s old */
    for (int i = 0; i < 4; i++, testcluster_run(&t, 700))
        assert_int_equal(send_marked(view, 0, NULL), TROUPE_OK);
    assert_int_equal(send_marked(view, ACCESS_NEEDS_POLICY, NULL), DENIED);
}

static void each_call_of_a_transaction_needs_its_own_bypass(void **state)
{
    const struct rpc_call calls[] = {call_of("folder", "first", "book", ""),
                                     call_of("folder", start_with_remote("folder"), "book", "")};
    struct rpc_call whole = {0};
    struct arena arena;
    arena_init(&arena, 0, 0);
    assert_int_equal(rpc_transaction_pack(&arena, calls, 2, &whole), 0);
    assert_int_equal(send_marked(whole, 0, (uint8_t[]){ACCESS_BYPASS, 0}), DENIED);
    assert_int_equal(send_marked(whole, 0, (uint8_t[]){0, ACCESS_BYPASS}), DENIED);
    assert_int_equal(send_marked(whole, 0, (uint8_t[]){ACCESS_BYPASS, ACCESS_BYPASS}), TROUPE_OK);
    arena_close(&arena);
}

static void a_bypass_for_one_id_does_not_mark_every_call(void **state)
{
    struct acl *acl;
    char why[ACL_ERRMSG_BYTES];
    assert_int_equal(acl_open(&acl, troupe_bytes_of("bind r jwt:ann\nallow r * 1 $bypass"), why),
                     0);
    struct acl_standing has = acl_standing(acl, "ann", ACL_SIGNED, troupe_bytes(NULL, 0));
    assert_int_equal(acl_bypass(acl, &has), ACL_BYPASS_SOME);
    acl_close(acl);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_rule_for_policies_opens_nothing_that_lacks_one),
        SCENARIO(a_rule_for_policies_opens_no_copied_view),
        SCENARIO(each_call_of_a_transaction_needs_its_own_bypass),
        cmocka_unit_test(a_bypass_for_one_id_does_not_mark_every_call),
    };
    box_kind = folder_kind;
    box_kind.name = "box";
    box_kind.policy = NULL;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
