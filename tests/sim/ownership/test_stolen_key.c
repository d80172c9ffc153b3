/* Scenarios of somebody who has the key of node n2, and so speaks to the others with its
 * certificate. What he says as n2 is n2's word; what he says as another node is not heard. */
#include "node/runtime/runtime_impl.h"
#include "peer.pb-c.h"
#include "proto/gossip.h"
#include "proto/pack.h"
#include "tests/sim/fixtures/scenarios.h"

enum { BAGS = 20, TIMES = 20 };

static struct members *members_of(uint32_t n)
{
    return &t.nodes[n].rt->members;
}

static const struct node_info *n1_as_seen_by_n0(void)
{
    return members_node(members_of(0), nodes_find(&members_of(0)->nodes, troupe_bytes_of("n1")));
}

static uint64_t refused(uint32_t n)
{
    return members_refused(members_of(n), REFUSED_SPEAKER);
}

static void open_calm(void)
{
    start_calm(3);
    give_all(0, BAGS, "add", 1);
    testcluster_run(&t, 3000);
    for (uint32_t n = 0; n < 3; n++) /* honest nodes have certificates, too */
        assert_int_equal(refused(n), 0);
}

/* ---- gossip ---- */

/* Node 0 hears over n2's connection, from `from`, that n1 is in that state. */
static void hear_of_n1(const char *from, enum gossip_state state)
{
    static uint8_t bytes[GOSSIP_FRAME_BYTES_MAX];
    const struct node_info *n1 = n1_as_seen_by_n0();
    struct gossip_frame frame = {.type = GOSSIP_RUMOURS,
                                 .from = troupe_bytes_of(from),
                                 .from_generation = n1->generation,
                                 .hot = true};
    struct gossip_record record = {.name = troupe_bytes_of("n1"),
                                   .generation = n1->generation,
                                   .incarnation = n1->incarnation + 1,
                                   .state = (uint8_t)state};
    memcpy(frame.uid, members_of(0)->uid, sizeof frame.uid);
    size_t len = gossip_encode_header(&frame, bytes, sizeof bytes);
    len += gossip_encode_record(&record, bytes + len, sizeof bytes - len);
    runtime_step(t.nodes[0].rt, t.now,
                 &(struct runtime_event){
                     .type = RUNTIME_FRAME, .u.frame = troupe_bytes(bytes, len), .speaker = "n2"});
    testcluster_wake(&t, 0);
}

static void a_node_does_not_gossip_as_another(void **state)
{
    (void)state;
    open_calm();
    for (uint64_t i = 1; i <= TIMES; i++) {
        hear_of_n1("n1", GOSSIP_DRAINING);
        assert_int_equal(n1_as_seen_by_n0()->state, GOSSIP_ACTIVE);
        assert_int_equal(refused(0), i);
    }
    hear_of_n1("n2", GOSSIP_SUSPECT); /* what n2 says of others is gossip as ever */
    assert_int_equal(refused(0), TIMES);
    testcluster_run(&t, 1000);
    assert_int_equal(n1_as_seen_by_n0()->state, GOSSIP_ACTIVE);
    assert_true(is_balanced(&t, 3));
    assert_tokens(0, BAGS, 1);
}

/* ---- requests ---- */

/* Node 0 is asked for that over n2's connection. */
static enum troupe_status ask(const char *method, const ProtobufCMessage *message)
{
    static uint8_t packed[4096];
    assert_true(protobuf_c_message_get_packed_size(message) <= sizeof packed);
    size_t len = protobuf_c_message_pack(message, packed);
    t.as_node = true;
    t.speaker = "n2";
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$peer", "x", method, troupe_bytes(packed, len), 0, 1000);
    t.as_node = false;
    t.speaker = NULL;
    return a.status;
}

/* How many of the requests are refused that a node makes in its own name. */
static uint32_t ask_as(const char *name, uint64_t generation)
{
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    Troupe__Peer__Given given = TROUPE__PEER__GIVEN__INIT;
    Troupe__Peer__Keep keep = TROUPE__PEER__KEEP__INIT;
    Troupe__Peer__Vouch vouch = TROUPE__PEER__VOUCH__INIT;
    Troupe__Peer__Promise promise = TROUPE__PEER__PROMISE__INIT;
    Troupe__Peer__Listen listen = TROUPE__PEER__LISTEN__INIT;
    transfer.from = vouch.to = promise.from = listen.from = pack_binary(troupe_bytes_of(name));
    transfer.from_generation = promise.from_generation = listen.from_generation = generation;
    transfer.to_generation = listen.to_generation = stats_of(0).generation;
    transfer.number = listen.session = listen.number = 1;
    take.transfer = given.transfer = keep.transfer = vouch.transfer = &transfer;
    const struct {
        const char *method;
        const ProtobufCMessage *message;
    } all[] = {{"take", &take.base},   {"given", &given.base},     {"keep", &keep.base},
               {"vouch", &vouch.base}, {"promise", &promise.base}, {"listen", &listen.base}};
    uint32_t n = 0;
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        n += ask(all[i].method, all[i].message) == TROUPE_PERMISSION_DENIED;
    return n;
}

static void a_node_does_not_ask_as_another(void **state)
{
    (void)state;
    open_calm();
    assert_int_equal(ask_as("n1", stats_of(1).generation), 6);
    assert_int_equal(ask_as("", 0), 6);
    assert_int_equal(refused(0), 12);
    assert_int_equal(ask_as("n2", stats_of(2).generation), 0);
    assert_int_equal(refused(0), 12);
    testcluster_run(&t, 3000);
    assert_true(is_balanced(&t, 3));
    assert_tokens(0, BAGS, 1);
}

/* What operators may do to a node or the cluster is for the port for clients. What a node tells,
 * other nodes may pass on. */
static void a_node_does_not_operate_another(void **state)
{
    (void)state;
    static const char *const methods[] = {"drain",     "undrain",     "evict",
                                          "release",   "forget_kind", "release_kind",
                                          "log_level", "abandon",     "drop_index"};
    open_calm();
    t.as_node = true;
    t.speaker = "n2";
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
        assert_int_equal(
            testcluster_call(&t, 0, "$node", "self", methods[i], troupe_bytes(NULL, 0), 0, 1000)
                .status,
            TROUPE_PERMISSION_DENIED);
    assert_int_equal(
        testcluster_call(&t, 0, "$node", "self", "status", troupe_bytes(NULL, 0), 0, 1000).status,
        TROUPE_OK);
    t.as_node = false;
    t.speaker = NULL;
    testcluster_run(&t, 3000);
    assert_true(is_balanced(&t, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_node_does_not_gossip_as_another),
        SCENARIO(a_node_does_not_ask_as_another),
        SCENARIO(a_node_does_not_operate_another),
    };
    return cmocka_run_group_tests_name("stolen key", tests, NULL, NULL);
}
