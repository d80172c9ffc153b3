/* Scenarios of somebody who reaches the ports of the nodes, and speaks in their names. He knows all
 * that they tell each other, but he is none of them: the store does not list him, and what is sent
 * to a node's address does not reach him. */
#include "common/base/name.h"
#include "gossip.pb-c.h"
#include "node/runtime/runtime_impl.h"
#include "peer.pb-c.h"
#include "proto/gossip.h"
#include "proto/pack.h"
#include "tests/sim/fixtures/scenarios.h"

enum { SEEN_MS = 100 /* the rows have been read again by then */ };

/* ---- gossip ---- */

static struct members *members_of(uint32_t n)
{
    return &t.nodes[n].rt->members;
}

static const struct node_info *seen(uint32_t by, const char *name)
{
    return members_node(members_of(by), nodes_find(&members_of(by)->nodes, troupe_bytes_of(name)));
}

static uint64_t refused(uint32_t n, enum members_refusal why)
{
    return members_refused(members_of(n), why);
}

static void hear_from(uint32_t n, const char *from, uint64_t generation,
                      const struct gossip_record *records, size_t records_n)
{
    static uint8_t bytes[GOSSIP_FRAME_BYTES_MAX];
    struct gossip_frame frame = {.type = GOSSIP_RUMOURS,
                                 .from = troupe_bytes_of(from),
                                 .from_generation = generation,
                                 .hot = true};
    memcpy(frame.uid, members_of(n)->uid, sizeof frame.uid);
    size_t len = gossip_encode_header(&frame, bytes, sizeof bytes);
    for (size_t i = 0; i < records_n; i++)
        len += gossip_encode_record(&records[i], bytes + len, sizeof bytes - len);
    runtime_step(
        t.nodes[n].rt, t.now,
        &(struct runtime_event){.type = RUNTIME_FRAME, .u.frame = troupe_bytes(bytes, len)});
    testcluster_wake(&t, n);
}

/* Node n hears that from n2. */
static void hear(uint32_t n, const struct gossip_record *records, size_t records_n)
{
    hear_from(n, "n2", seen(n, "n2")->generation, records, records_n);
}

/* About the run of n1 that there is. */
static struct gossip_record about_n1(uint32_t n, enum gossip_state state, uint64_t more)
{
    const struct node_info *n1 = seen(n, "n1");
    return (struct gossip_record){.name = troupe_bytes_of("n1"),
                                  .generation = n1->generation,
                                  .incarnation = n1->incarnation + more,
                                  .state = (uint8_t)state};
}

static struct troupe_bytes meta(const char *host)
{
    static uint8_t packed[SWIM_META_BYTES_MAX];
    Troupe__Gossip__MemberMeta m = TROUPE__GOSSIP__MEMBER_META__INIT;
    m.address = m.gossip_address = m.peer_address = pack_text(host);
    return troupe_bytes(packed, troupe__gossip__member_meta__pack(&m, packed));
}

/* Nothing has followed from what was heard: n0 and n1 have their shares, by the same ring. */
static void assert_unmoved(uint64_t ring)
{
    assert_int_equal(members_ring_hash(members_of(0)), ring);
    assert_true(is_balanced(&t, 3));
    assert_int_equal(seen(0, "n1")->state, GOSSIP_ACTIVE);
    assert_string_equal(seen(0, "n1")->peer, t.nodes[1].peer);
    assert_int_equal(stats_of(1).partitions_owned, owned(1));
    assert_tokens(0, 20, 1);
}

static uint64_t open_calm(void)
{
    start_calm(3);
    give_all(0, 20, "add", 1);
    testcluster_run(&t, 3000);
    return members_ring_hash(members_of(0));
}

static void nobody_has_left_but_by_the_store(void **state)
{
    (void)state;
    uint64_t ring = open_calm();
    struct gossip_record left = about_n1(0, GOSSIP_LEFT, 0);
    hear(0, &left, 1);
    assert_int_equal(seen(0, "n1")->state, GOSSIP_ACTIVE);
    testcluster_run(&t, SEEN_MS);
    assert_int_equal(refused(0, REFUSED_LEFT), 1);
    assert_unmoved(ring);
    testcluster_stop(&t, 1); /* if it is true, it is believed at once */
    assert_true(testcluster_until(&t, is_down, 1, 10000));
    testcluster_run(&t, SEEN_MS);
    assert_int_equal(seen(0, "n1")->state, GOSSIP_LEFT);
    assert_int_equal(seen(2, "n1")->state, GOSSIP_LEFT);
}

/* A run that there will never be would end the name for good. */
static void no_run_is_believed_that_is_not_in_the_store(void **state)
{
    (void)state;
    uint64_t ring = open_calm();
    struct gossip_record last = about_n1(0, GOSSIP_ACTIVE, 0);
    last.generation = UINT64_MAX;
    last.meta = meta("liar:1");
    for (uint32_t n = 0; n < 3; n++)
        hear(n, &last, 1); /* n1 as well */
    testcluster_run(&t, SEEN_MS);
    assert_int_equal(refused(0, REFUSED_RUN), 1);
    assert_int_equal(refused(1, REFUSED_RUN), 1);
    assert_unmoved(ring);
    testcluster_crash(&t, 1);
    start_node(1);
    testcluster_run(&t, 2000);
    assert_true(is_balanced(&t, 3));
    assert_int_equal(seen(0, "n1")->generation, stats_of(1).generation);
}

/* A higher incarnation counts, and the highest could never be refuted; but addresses are those of
 * the store. */
static void nobody_is_elsewhere_than_the_store_says(void **state)
{
    (void)state;
    uint64_t ring = open_calm();
    struct gossip_record away = about_n1(0, GOSSIP_ACTIVE, 1);
    away.meta = meta("liar:1");
    hear(0, &away, 1);
    assert_int_equal(refused(0, REFUSED_ADDRESS), 1);
    away.incarnation = UINT64_MAX;
    hear(0, &away, 1);
    hear(1, &away, 1);
    assert_int_equal(refused(0, REFUSED_INCARNATION), 1);
    assert_int_equal(refused(1, REFUSED_INCARNATION), 1);
    assert_unmoved(ring);
    testcluster_run(&t, SEEN_MS);
    assert_unmoved(ring);
}

/* A run of another protocol that was paused during the upgrade. The migration has raised the
 * generation in every row, so all that it knows is about earlier runs. */
static void a_run_from_before_the_upgrade_changes_nothing(void **state)
{
    (void)state;
    start_calm(3);
    for (uint32_t n = 1; n < 3; n++) {
        testcluster_stop(&t, n);
        assert_true(testcluster_until(&t, is_down, n, 20000));
        testcluster_start(&t, n);
    }
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    give_all(0, 20, "add", 1);
    testcluster_run(&t, 3000);
    uint64_t ring = members_ring_hash(members_of(0));
    for (enum gossip_state said = GOSSIP_JOINING; said <= GOSSIP_LEFT; said++) {
        struct gossip_record records[] = {about_n1(0, said, 5), about_n1(0, GOSSIP_ACTIVE, 5)};
        records[0].generation--;
        records[0].meta = records[1].meta = meta("old:1");
        records[1].name = troupe_bytes_of("n2");
        records[1].generation = seen(0, "n2")->generation - 1;
        for (uint32_t n = 0; n < 3; n++)
            hear_from(n, "n2", records[1].generation, records, 2);
        testcluster_run(&t, SEEN_MS);
        assert_false(seen(0, "n1")->suspect);
        assert_string_equal(seen(0, "n2")->gossip, t.nodes[2].gossip);
        assert_unmoved(ring);
    }
}

static void an_invented_node_gets_nothing(void **state)
{
    (void)state;
    uint64_t ring = open_calm();
    const struct gossip_record ghost = {.name = troupe_bytes_of("ghost"),
                                        .generation = 1,
                                        .state = GOSSIP_ACTIVE,
                                        .meta = meta("liar:1")};
    for (uint32_t n = 0; n < 3; n++)
        hear(n, &ghost, 1);
    testcluster_run(&t, 3000);
    assert_null(seen(0, "ghost"));
    assert_int_equal(refused(0, REFUSED_RUN), 1);
    assert_unmoved(ring);
}

/* The node itself takes it back before anything is moved. */
static void nobody_drains_but_by_his_own_word(void **state)
{
    (void)state;
    uint64_t ring = open_calm(), moved = 0;
    for (uint32_t n = 0; n < 3; n++)
        moved += handoff_totals(&t.nodes[n].rt->handoffs)->partitions_in;
    for (uint32_t i = 0; i < 20; i++) {
        struct gossip_record drains = about_n1(0, GOSSIP_DRAINING, 1);
        hear(0, &drains, 1);
        testcluster_run(&t, 200);
        assert_int_equal(members_ring_hash(members_of(0)), ring);
    }
    assert_true(refused(0, REFUSED_DRAINING) >= 10);
    testcluster_run(&t, 1000);
    assert_unmoved(ring);
    for (uint32_t n = 0; n < 3; n++)
        moved -= handoff_totals(&t.nodes[n].rt->handoffs)->partitions_in;
    assert_int_equal(moved, 0);
}

/* Who is alive is gossip's to say, so this is believed until n1 hears of it. Meanwhile calls to its
 * entities wait. */
static void a_death_is_taken_back(void **state)
{
    (void)state;
    uint64_t ring = open_calm(), waited_ns = 0;
    uint32_t bag = bag_of(0, "n1");
    for (uint32_t i = 0; i < 100; i++) {
        struct gossip_record dead = about_n1(0, GOSSIP_DEAD, 0);
        hear(0, &dead, 1);
        waited_ns += list(0, bag).took_ns;
        testcluster_run(&t, 10);
    }
    assert_in_range(waited_ns / TESTCLUSTER_MS, 0, 100 * 150);
    testcluster_run(&t, 1000);
    assert_unmoved(ring);
}

/* ---- what it costs the store ---- */

enum { GHOSTS = 50 /* in a frame */ };

static uint32_t asked_n;

static void count_asked(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    bool because = request->op == STORE_RENEW || request->op == STORE_OWNERS ||
                   request->op == STORE_CLAIM || request->op == STORE_EVICT;
    asked_n += n == 0 && because;
}

/* A new name each time, for a minute; a node that begins meanwhile takes part as ever. */
static void any_number_of_ghosts_costs_the_store_little(void **state)
{
    (void)state;
    static char names[GHOSTS][16];
    struct gossip_record ghosts[GHOSTS];
    open_calm();
    asked_n = 0;
    t.on_store = count_asked;
    for (uint32_t k = 0; k < 6000; k++) {
        for (uint32_t i = 0; i < GHOSTS; i++) {
            snprintf(names[i], sizeof names[i], "g%u", k * GHOSTS + i);
            ghosts[i] = (struct gossip_record){.name = troupe_bytes_of(names[i]),
                                               .generation = 1 + k,
                                               .state = GOSSIP_ACTIVE,
                                               .meta = meta("liar:1")};
        }
        hear(0, ghosts, GHOSTS);
        testcluster_run(&t, 10);
        if (k == 3000) { /* half of the time */
            assert_in_range(asked_n, 30, 60);
            t.on_store = NULL;
            testcluster_start(&t, 3);
        }
        if (k == 3300)
            assert_true(serves(&t, 3) && owned(3) > 0);
    }
    assert_true(refused(0, REFUSED_RUN) >= 290000);
    assert_int_equal(members_live(members_of(0)), 4);
    assert_true(is_balanced(&t, 4));
}

/* ---- partitions ---- */

static enum troupe_status tell(uint32_t n, const char *method, const ProtobufCMessage *message)
{
    static uint8_t packed[4096];
    assert_true(protobuf_c_message_get_packed_size(message) <= sizeof packed);
    size_t len = protobuf_c_message_pack(message, packed);
    t.as_node = true;
    struct testcluster_answer a =
        testcluster_call(&t, n, "$peer", "x", method, troupe_bytes(packed, len), 0, 1000);
    t.as_node = false;
    return a.status;
}

/* n2 is given the partition of one of n1's bags, with another state of it, in n1's name. */
static void what_a_node_does_not_give_is_not_taken(void **state)
{
    (void)state;
    char id[16];
    uint64_t wrong[3] = {1, 2, 3}; /* tokens */
    uint64_t ring = open_calm();
    uint32_t bag = bag_of(0, "n1");
    snprintf(id, sizeof id, "%u", bag);
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Partition partition = TROUPE__PEER__PARTITION__INIT, *partitions = &partition;
    Troupe__Peer__Entity entity = TROUPE__PEER__ENTITY__INIT, *entities = &entity;
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    Troupe__Peer__Given given = TROUPE__PEER__GIVEN__INIT;
    transfer.from = pack_binary(troupe_bytes_of("n1"));
    transfer.from_generation = stats_of(1).generation;
    transfer.to_generation = stats_of(2).generation;
    transfer.number = UINT64_MAX;
    partition.pid = name_partition(name_hash(troupe_bytes_of("bag"), troupe_bytes_of(id)), 8);
    partition.epoch = t.nodes[1].rt->ownership.entries[partition.pid].epoch;
    entity.kind = pack_binary(troupe_bytes_of("bag"));
    entity.id = pack_binary(troupe_bytes_of(id));
    entity.version = entity.saved = 9;
    entity.state = pack_binary(troupe_bytes(wrong, sizeof wrong));
    take.transfer = given.transfer = &transfer;
    take.partitions = given.partitions = &partitions;
    take.entities = &entities;
    take.n_partitions = take.n_entities = take.parts = given.n_partitions = 1;
    for (uint32_t i = 0; i < 10; i++) {
        partition.epoch++;
        tell(2, "take", &take.base);
        tell(2, "given", &given.base);
        assert_int_equal(tokens(2, bag), 1);
    }
    assert_int_equal(refused(2, REFUSED_TAKE), 10);
    assert_unmoved(ring);
    testcluster_stop(&t, 1); /* a real handoff is accepted, whatever epoch was heard before */
    assert_true(testcluster_until(&t, is_down, 1, 10000));
    assert_true(is_balanced(&t, 2));
    assert_tokens(2, 20, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(nobody_has_left_but_by_the_store),
        SCENARIO(no_run_is_believed_that_is_not_in_the_store),
        SCENARIO(nobody_is_elsewhere_than_the_store_says),
        SCENARIO(a_run_from_before_the_upgrade_changes_nothing),
        SCENARIO(an_invented_node_gets_nothing),
        SCENARIO(nobody_drains_but_by_his_own_word),
        SCENARIO(a_death_is_taken_back),
        SCENARIO(any_number_of_ghosts_costs_the_store_little),
        SCENARIO(what_a_node_does_not_give_is_not_taken),
    };
    return cmocka_run_group_tests_name("trust", tests, NULL, NULL);
}
