/* The id of a deleted entity is reserved. An org keeps no state, and "root" is its admin. */
#include "troupe/entity.h"

static struct troupe_kind org_kind, note_kind; /* a note is an org without roles */
#define SCENARIOS_KINDS &org_kind, &note_kind
#include "inventory.pb-c.h"
#include "proto/pack.h"
#include "proto/transaction.h"
#include "tests/sim/fixtures/scenarios.h"

enum { FOUND, CLOSE, LOOK, REFUSE, SEND, METHODS_N };
enum { DAY_MS = 24 * 3600000 };

static bool start_sets_timer, send_casts;
static unsigned refusals_n;

static int org_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    return start_sets_timer ? troupe_timer_set(ctx, 1, 10) : 0;
}

static enum troupe_outcome org_info(struct troupe_ctx *ctx, void *state,
                                    const struct troupe_info *i)
{
    return TROUPE_DURABLE;
}

/* `send` sends the method that is named by the note's own id to the org in the payload. */
static enum troupe_outcome org_call(struct troupe_ctx *ctx, void *state, size_t method,
                                    struct troupe_bytes payload)
{
    refusals_n += method == REFUSE;
    if (method == REFUSE)
        return troupe_fail(ctx, TROUPE_NOT_FOUND, "no such org");
    if (method == SEND && send_casts)
        TROUPE_ENSURE(ctx,
                      troupe_cast(ctx, "org", payload, troupe_self_id_text(ctx), payload) == 0);
    else if (method == SEND)
        TROUPE_ENSURE(ctx,
                      troupe_send(ctx, "org", payload, troupe_self_id_text(ctx), payload, 0) == 0);
    return method == CLOSE ? TROUPE_DELETE : method == LOOK ? TROUPE_UNCHANGED : TROUPE_DURABLE;
}

static int roles(struct troupe_ctx *ctx, const void *state)
{
    if (strcmp(troupe_caller(ctx)->name, "root") == 0)
        troupe_role_add(ctx, "admin");
    return 0;
}

static void sign_in(const char *user)
{
    static struct troupe_caller caller = {.proof = TROUPE_PROOF_JWT};
    caller.name = user;
    t.caller = user == NULL ? NULL : &caller;
}

static struct testcluster_answer call(const char *user, const char *id, const char *method,
                                      uint64_t sequence)
{
    sign_in(user);
    return testcluster_call(&t, 0, "org", id, method, troupe_bytes(NULL, 0), sequence, 9000);
}

#define ALLOWED(...) assert_int_equal(call(__VA_ARGS__, 0).status, TROUPE_OK)

static void assert_reserved(const char *user, const char *id, const char *method)
{
    struct testcluster_answer a = call(user, id, method, 0);
    assert_int_equal(a.status, TROUPE_PERMISSION_DENIED);
    assert_non_null(strstr(a.message, "was deleted"));
}

static void send_to(const char *id, const char *method)
{
    t.trusts = true; /* so that no rule applies to the message */
    assert_int_equal(
        testcluster_call(&t, 0, "note", method, "send", troupe_bytes_of(id), 0, 9000).status,
        TROUPE_OK);
    t.trusts = false;
    testcluster_run(&t, 100);
}

static int purge(const char *id, bool free_id)
{
    uint8_t packed[8];
    Troupe__Rpc__PurgeRequest request = TROUPE__RPC__PURGE_REQUEST__INIT;
    request.free_id = free_id;
    size_t len = troupe__rpc__purge_request__pack(&request, packed);
    sign_in(NULL);
    return (int)testcluster_call(&t, 0, "org", id, "$purge", troupe_bytes(packed, len), 0, 9000)
        .status;
}

static void restart(void)
{
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_calm(1);
}

static void a_stranger_cannot_reuse_the_id_until_a_purge(void **state)
{
    start_calm(1);
    uint64_t sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    ALLOWED("ann", "a", "found");
    assert_int_equal(call("ann", "a", "close", sequence).status, TROUPE_OK);
    assert_reserved("eve", "a", "found");
    assert_reserved(NULL, "a", "look");
    assert_int_equal(call("ann", "a", "close", sequence).status, TROUPE_OK);
    send_to("a", "refuse"); /* writes the row again */
    restart();
    assert_reserved("eve", "a", "found");
    assert_int_equal(purge("a", false), TROUPE_FAILED_PRECONDITION);
    assert_reserved("eve", "a", "found");
    assert_int_equal(purge("a", true), TROUPE_OK);
    ALLOWED("eve", "a", "found");
    ALLOWED("eve", "a", "close");
    assert_reserved("ann", "a", "found");
}

static bool is_listed_as_claimable(const char *kind)
{
    uint8_t packed[32];
    Troupe__Rpc__ListRequest request = TROUPE__RPC__LIST_REQUEST__INIT;
    request.kind = pack_text(kind);
    size_t len = troupe__rpc__list_request__pack(&request, packed);
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "list", troupe_bytes(packed, len), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    Troupe__Rpc__List *list = troupe__rpc__list__unpack(NULL, a.payload.len, a.payload.data);
    bool claimable = list->claimable;
    troupe__rpc__list__free_unpacked(list, NULL);
    return claimable;
}

/* An earlier `troupe purge` reads this field before it removes references. */
static void a_list_says_whether_its_kind_is_claimable(void **state)
{
    start_calm(1);
    assert_true(is_listed_as_claimable("org"));
    assert_false(is_listed_as_claimable("note"));
}

static void roles_can_create_it_again(void **state)
{
    start_calm(1);
    ALLOWED("ann", "a", "close");
    ALLOWED("a", "a", "found");
    ALLOWED("ann", "a", "close");
    ALLOWED("root", "a", "found");
    ALLOWED("eve", "a", "look");
}

static void a_late_message_does_not_free_the_id(void **state)
{
    start_calm(1);
    ALLOWED("ann", "a", "close");
    send_to("a", "found");
    send_casts = true;
    send_to("a", "found");
    send_casts = false;
    assert_reserved("eve", "a", "found");
    restart();
    assert_reserved("eve", "a", "found");
}

static void a_kind_without_roles_reserves_nothing(void **state)
{
    start_calm(1);
    sign_in("ann");
    for (int i = 0; i < 2; i++)
        assert_int_equal(
            testcluster_call(&t, 0, "note", "a", "close", troupe_bytes(NULL, 0), 0, 9000).status,
            TROUPE_OK);
}

/* Returns whether a sweep removes the tombstone of KIND/a. */
static bool sweeps(const char *kind)
{
    uint8_t packed[64], id[] = "a";
    Troupe__Rpc__SweptEntity entity = TROUPE__RPC__SWEPT_ENTITY__INIT, *all[] = {&entity};
    Troupe__Rpc__SweepRequest request = TROUPE__RPC__SWEEP_REQUEST__INIT;
    entity.kind = pack_text(kind);
    entity.id = (ProtobufCBinaryData){1, id};
    request.entities = all;
    request.n_entities = 1;
    request.older_ms = DAY_MS;
    size_t len = troupe__rpc__sweep_request__pack(&request, packed);
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "sweep", troupe_bytes(packed, len), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    return a.payload.len > 0; /* protobuf omits a count of 0 */
}

static void a_sweep_keeps_the_tombstones_of_parents(void **state)
{
    start_calm(1);
    ALLOWED("ann", "a", "close");
    testcluster_call(&t, 0, "note", "a", "close", troupe_bytes(NULL, 0), 0, 9000);
    testcluster_crash(&t, 0);
    testcluster_run(&t, DAY_MS);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_calm(1);
    assert_true(sweeps("note"));
    assert_false(sweeps("org"));
    assert_reserved("eve", "a", "found");
}

static void a_row_with_only_a_receipt_is_no_deletion(void **state)
{
    start_calm(1);
    refusals_n = 0;
    send_to("a", "refuse");
    assert_int_equal(refusals_n, 1);
    ALLOWED("ann", "a", "look");
    restart();
    ALLOWED("ann", "a", "found");
}

static void a_handoff_keeps_the_difference(void **state)
{
    start_calm(1);
    for (char id[] = "a"; id[0] <= 'p'; id[0]++) {
        if (id[0] > 'h')
            send_to(id, "close");
        send_to(id, "refuse");
    }
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    for (char id[] = "a"; id[0] <= 'p'; id[0]++)
        assert_int_equal(call("eve", id, "found", 0).status,
                         id[0] > 'h' ? TROUPE_PERMISSION_DENIED : TROUPE_OK);
}

static enum troupe_status close_and_found(const char *closed, const char *founded)
{
    struct troupe_bytes org = troupe_bytes_of("org");
    struct rpc_call whole = {0};
    struct rpc_call calls[] = {
        {.kind = org, .id = troupe_bytes_of(closed), .method = troupe_bytes_of("close")},
        {.kind = org, .id = troupe_bytes_of(founded), .method = troupe_bytes_of("found")}};
    struct arena arena;
    arena_init(&arena, 0, 0);
    assert_int_equal(rpc_transaction_pack(&arena, calls, 2, &whole), 0);
    struct testcluster_peer *p = testcluster_begin(&t, 0, &whole, 1, 9000);
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    enum troupe_status status = testcluster_answered(p)->results->status;
    testcluster_end(p);
    arena_close(&arena);
    return status;
}

static void only_a_committed_transaction_reserves_an_id(void **state)
{
    start_calm(2);
    testcluster_run(&t, 3000);
    sign_in("eve");
    assert_int_equal(close_and_found("a", "b"), TROUPE_OK);
    assert_int_equal(close_and_found("c", "a"), TROUPE_PERMISSION_DENIED);
    ALLOWED("eve", "c", "found");
}

static void a_timer_of_start_does_not_free_the_id(void **state)
{
    start_calm(1);
    ALLOWED("ann", "a", "close");
    start_sets_timer = true;
    assert_reserved("eve", "a", "found");
    start_sets_timer = false;
    testcluster_run(&t, 100);
    assert_reserved("eve", "a", "found");
}

int main(void)
{
    enum { WRITES = TROUPE_METHOD_TRANSACTION | TROUPE_METHOD_DURABLE };
    static const struct troupe_method methods[METHODS_N] = {
        {.name = "found", .flags = WRITES},
        {.name = "close", .flags = WRITES},
        {.name = "look", .flags = TROUPE_METHOD_READ},
        {.name = "refuse"},
        {.name = "send"}};
    static const struct troupe_rule rules[] = {{"found", "@user @self admin"},
                                               {"close", "@user"},
                                               {"look", "@anybody"},
                                               {"send", "@anybody"}};
    static const struct troupe_policy with_roles = {.roles = roles, .calls = rules, .calls_n = 3};
    static const struct troupe_policy without_roles = {.calls = rules, .calls_n = 4};
    org_kind = (struct troupe_kind){.name = "org",
                                    .methods = methods,
                                    .methods_n = METHODS_N,
                                    .state = &troupe__rpc__forget_kind__descriptor,
                                    .state_is_message = true,
                                    .start = org_start,
                                    .call = org_call,
                                    .info = org_info,
                                    .policy = &with_roles};
    note_kind = org_kind;
    note_kind.name = "note";
    note_kind.policy = &without_roles;
    const struct CMUnitTest tests[] = {
        SCENARIO(a_stranger_cannot_reuse_the_id_until_a_purge),
        SCENARIO(a_list_says_whether_its_kind_is_claimable),
        SCENARIO(roles_can_create_it_again),
        SCENARIO(a_late_message_does_not_free_the_id),
        SCENARIO(a_kind_without_roles_reserves_nothing),
        SCENARIO(a_sweep_keeps_the_tombstones_of_parents),
        SCENARIO(a_row_with_only_a_receipt_is_no_deletion),
        SCENARIO(a_handoff_keeps_the_difference),
        SCENARIO(only_a_committed_transaction_reserves_an_id),
        SCENARIO(a_timer_of_start_does_not_free_the_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
