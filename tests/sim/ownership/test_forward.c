/* Scenarios of what one node sends to another and what that one cannot take: requests without room,
 * versions and epochs that no store has given out. */
#include "common/base/invariant.h"
#include "common/base/name.h"
#include "peer.pb-c.h"
#include "tests/sim/fixtures/scenarios.h"

/* A batch of one partition with one entity, as its owner would send it: "" is an empty state. The
 * owner is asked whether it gives the batch, and a moment later that is forgotten. */
static void offer(uint32_t to, const char *id, uint64_t number, uint64_t version)
{
    uint8_t packed[512];
    struct troupe_bytes name = troupe_bytes_of(t.nodes[1 - to].name);
    struct troupe_bytes kind = troupe_bytes_of("bag"), of = troupe_bytes_of(id);
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Partition partition = TROUPE__PEER__PARTITION__INIT, *partitions = &partition;
    Troupe__Peer__Entity entity = TROUPE__PEER__ENTITY__INIT, *entities = &entity;
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    transfer.from = (ProtobufCBinaryData){name.len, (uint8_t *)(uintptr_t)name.data};
    transfer.from_generation = stats_of(1 - to).generation;
    transfer.to_generation = stats_of(to).generation;
    transfer.number = number;
    partition.pid = name_partition(name_hash(kind, of), 8);
    entity.kind = (ProtobufCBinaryData){kind.len, (uint8_t *)(uintptr_t)kind.data};
    entity.id = (ProtobufCBinaryData){of.len, (uint8_t *)(uintptr_t)of.data};
    entity.version = entity.saved = version;
    take.transfer = &transfer;
    take.partitions = &partitions;
    take.entities = &entities;
    take.n_partitions = take.n_entities = take.parts = 1;
    INVARIANT(troupe__peer__take__get_packed_size(&take) <= sizeof packed);
    size_t len = troupe__peer__take__pack(&take, packed);
    t.as_node = true;
    struct testcluster_answer a =
        testcluster_call(&t, to, "$peer", "x", "take", troupe_bytes(packed, len), 0, 5000);
    t.as_node = false;
    assert_int_equal(a.status, TROUPE_OK);
}

/* The version after it would be none that the store can hold. */
static void a_last_version_is_not_taken(void **state)
{
    (void)state;
    char id[16];
    start_calm(2);
    snprintf(id, sizeof id, "%u", bag_of(0, "n1"));
    uint64_t before = stats_of(0).entities_resident;
    offer(0, id, 1000, INT64_MAX - 1);
    assert_int_equal(stats_of(0).entities_resident, before + 1);
    testcluster_run(&t, 10);
    assert_int_equal(stats_of(0).entities_resident, before);
    offer(0, id, 1001, INT64_MAX);
    assert_int_equal(stats_of(0).entities_resident, before);
    testcluster_run(&t, 10);
    offer(0, id, 1002, UINT64_MAX);
    assert_int_equal(stats_of(0).entities_resident, before);
}

/* The largest request that a client can send has no room for what forwarding adds. */
static void too_large_to_be_forwarded(void **state)
{
    (void)state;
    char id[16];
    uint8_t *payload = calloc(1, RPC_FRAME_BYTES_MAX);
    start_calm(2);
    snprintf(id, sizeof id, "%u", bag_of(0, "n1"));
    struct rpc_call call = {.kind = troupe_bytes_of("bag"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of("add"),
                            .payload = troupe_bytes(payload, RPC_FRAME_BYTES_MAX - 128),
                            .sequence = 1};
    struct rpc_request rpc = {.timeout_ms = 5000, .client = 77, .calls = &call, .calls_n = 1};
    size_t room = RPC_FRAME_BYTES_MAX - rpc_request_size(&rpc);
    struct troupe_bytes fits = troupe_bytes(payload, call.payload.len + room);
    struct testcluster_answer a = testcluster_call(&t, 1, "bag", id, "add", fits, 1, 5000);
    assert_int_equal(a.status, TROUPE_OK); /* by its owner itself */
    a = testcluster_call(&t, 0, "bag", id, "add", fits, 2, 5000);
    assert_int_equal(a.status, TROUPE_RESOURCE_EXHAUSTED);
    assert_true(a.took_ns < TESTCLUSTER_MS);
    fits.len -= RPC_REQUEST_HEAD_BYTES_MAX;
    a = testcluster_call(&t, 0, "bag", id, "add", fits, 3, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    free(payload);
}

/* The owner has no room for the request: its client hears that at once, and may try later. */
static void a_refused_request_is_answered_at_once(void **state)
{
    (void)state;
    start_calm(2);
    uint32_t bag = bag_of(0, "n1");
    t.nodes[1].refuses = TROUPE_RESOURCE_EXHAUSTED;
    struct testcluster_answer a = give(0, bag, "add", 1);
    assert_int_equal(a.status, TROUPE_RESOURCE_EXHAUSTED);
    assert_true(a.took_ns < 5 * TESTCLUSTER_MS);
    t.nodes[1].refuses = TROUPE_OK;
    assert_int_equal(give(0, bag, "add", 1).status, TROUPE_OK);
}

/* Of two words about a partition the one with the higher epoch counts: one that no store has given
 * out would have the last word for ever. */
static void an_absurd_epoch_is_not_believed(void **state)
{
    (void)state;
    start_calm(1);
    t.nodes[0].lies_of_epochs = true;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 30000));
    assert_false(t.nodes[0].lies_of_epochs);
    for (uint32_t bag = 0; bag < 200; bag++)
        assert_int_equal(give(bag % 2, bag, "add", 0).status, TROUPE_OK);
    testcluster_start(&t, 2);
    assert_true(testcluster_until(&t, is_balanced, 3, 30000));
    uint32_t bag = bag_of(0, "n1");
    t.nodes[1].lies_of_owner = true;
    for (int i = 0; i < 2; i++)
        assert_string_equal(list(0, bag).owner, "n1");
    assert_false(t.nodes[1].lies_of_owner);
}

/* Casts that have waited for a node leave together; three of them are more than a frame holds. */
static void large_casts_leave_in_several_frames(void **state)
{
    (void)state;
    enum { CAST_BYTES = 12 << 20 };
    char id[16];
    uint64_t *payload = calloc(1, CAST_BYTES);
    start_calm(2);
    uint32_t here = bag_of(1, "n0"), there = bag_of(0, "n1");
    t.nodes[1].cut = true;
    for (uint64_t token = 1; token <= 3; token++) {
        payload[0] = token;
        payload[1] = there;
        snprintf(id, sizeof id, "%u", here);
        struct testcluster_answer a = testcluster_call(
            &t, 0, "bag", id, "pass", troupe_bytes(payload, CAST_BYTES), token, 5000);
        assert_int_equal(a.status, TROUPE_OK);
    }
    testcluster_run(&t, 200);
    t.nodes[1].cut = false;
    testcluster_run(&t, 500);
    assert_int_equal(tokens(1, there), 3);
    free(payload);
}

static void forget_request(struct store_request *request)
{
    (void)request;
}

/* A callback of this bag has ended n3 in that run. */
static void blame(const char *id, uint64_t generation)
{
    struct troupe_bytes kind = troupe_bytes_of("bag"), of = troupe_bytes_of(id);
    struct store_death death = {
        .generation = generation,
        .why = "abort() in info of bag",
        .blamed = {.partition_id = name_partition(name_hash(kind, of), 8), .kind = kind, .id = of},
        .version = ""};
    struct arena arena;
    arena_init(&arena, 0, 0);
    struct store_request request = {
        .op = STORE_LEAVE,
        .arena = &arena,
        .done = forget_request,
        .u.leave = {.name = "n3", .generation = generation, .dead = true, .death = &death}};
    store_submit(t.store, &request);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(request.error, 0);
    arena_close(&arena);
}

/* The owner has executed the calls, and goes down while it commits. Whoever has its entities next
 * refuses them: that is no word about the first attempt, whether it comes from this node or from
 * another. */
static void a_refusal_says_nothing_of_an_earlier_attempt(void **state)
{
    enum { BAGS = 16 };
    (void)state;
    static char ids[BAGS][16];
    struct rpc_call calls[BAGS];
    uint64_t tokens_of[BAGS];
    start_calm(4);
    uint64_t generation = stats_of(3).generation;
    testcluster_crash(&t, 3);
    assert_true(testcluster_until(&t, is_balanced, 3, 60000));
    for (uint32_t i = 0, bag = 0; i < BAGS; bag++) {
        if (strcmp(list(0, bag).owner, "n1") != 0)
            continue;
        tokens_of[i] = (uint64_t)bag << 32;
        snprintf(ids[i], sizeof ids[i], "%u", bag);
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("bag"),
                                     .id = troupe_bytes_of(ids[i]),
                                     .method = troupe_bytes_of("put"),
                                     .payload = troupe_bytes(&tokens_of[i], sizeof tokens_of[i]),
                                     .sequence = 1000 + i};
        i++;
    }
    t.save_ns = 1000 * TESTCLUSTER_MS;
    struct testcluster_peer *sent = testcluster_begin(&t, 0, calls, BAGS, 60000);
    testcluster_run(&t, 500);
    for (uint32_t i = 0; i < 3 * BAGS; i++) /* so often that it is not forgotten */
        blame(ids[i % BAGS], generation + i / BAGS);
    testcluster_crash(&t, 1);
    t.save_ns = 0;
    while (testcluster_answered(sent) == NULL)
        testcluster_run(&t, 10);
    for (uint32_t i = 0; i < BAGS; i++) {
        const struct rpc_result *r = &testcluster_answered(sent)->results[i];
        assert_int_equal(r->status, TROUPE_UNKNOWN);
        assert_non_null(memmem(r->message.data, r->message.len, "abort() in info", 15));
    }
    assert_true(owned(0) > 0 && owned(2) > 0);
    testcluster_end(sent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_last_version_is_not_taken),
        SCENARIO(too_large_to_be_forwarded),
        SCENARIO(a_refused_request_is_answered_at_once),
        SCENARIO(an_absurd_epoch_is_not_believed),
        SCENARIO(large_casts_leave_in_several_frames),
        SCENARIO(a_refusal_says_nothing_of_an_earlier_attempt),
    };
    return cmocka_run_group_tests_name("forward", tests, NULL, NULL);
}
