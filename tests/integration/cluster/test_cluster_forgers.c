/* Nine attacks by who reaches the ports of the nodes, and has no key, for there is none
 * (docs/internals/security.md). Three nodes of one cluster answer calls all the time. Whatever they
 * are told in each other's names: no call fails, no counter is wrong, the nodes keep their view of
 * members, ring and owners, and their logs tell what was not believed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cluster/owner_map.h"
#include "common/base/name.h"
#include "tests/integration/fixtures/cluster_load.h"
#include "tests/integration/fixtures/forger.h"
#include "tests/integration/fixtures/sp.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    NODES = 3, /* a fourth one joins */
    COUNTERS = 60,
    ACKS = 300, /* so many calls after each attack */
    ACKS_MS = 30000,
    TOLD_MS = 10000,
    GHOSTS = 20000,
    GHOSTS_PER_FRAME = 100,
    CONNECTIONS = 400, /* to each port */
    CALL_MS = 5000,
    AHEAD = 1000, /* n2 raises its incarnation when it hears of such things, and may be first */
};

static struct cluster c;
static struct load load;
static struct forger f;

static int open_group(void **state)
{
    (void)state;
    cluster_open(&c, NULL, NODES + 1, false);
    for (size_t i = 0; i < NODES; i++)
        cluster_start(&c, i);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "k", COUNTERS, false, CALL_MS);
    load_start(&load);
    return 0;
}

static int close_group(void **state)
{
    (void)state;
    load_close(&load);
    cluster_close(&c);
    return 0;
}

static int open_attack(void **state)
{
    (void)state;
    forger_open(&f, &c);
    return 0;
}

static int close_attack(void **state)
{
    (void)state;
    forger_close(&f);
    return 0;
}

struct told {
    const char *text;
    size_t by; /* nodes 0 to by - 1 */
};

static bool is_told(struct cluster *cluster, void *data)
{
    const struct told *told = data;
    for (size_t i = 0; i < told->by; i++) {
        if (!proc_has_line(&cluster->nodes[i].proc, told->text))
            return false;
    }
    return true;
}

static void assert_told(const char *text, size_t by)
{
    struct told told = {text, by};
    if (!cluster_wait(&c, is_told, &told, TOLD_MS)) {
        cluster_show(&c);
        fail_msg("no line tells: %s", text);
    }
}

/* Life goes on, for a while. */
static void assert_unimpressed(void)
{
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_assert_no_failure(&load);
}

/* About the second node, as it stands. */
static struct gossip_record about_n2(enum gossip_state state)
{
    const Troupe__Rpc__Member *n2 = forger_member(&f, "n2");
    return (struct gossip_record){.name = troupe_bytes_of("n2"),
                                  .generation = n2->generation,
                                  .incarnation = n2->incarnation,
                                  .state = (uint8_t)state};
}

/* All nodes hear it in the name of n3, the third one in that of the first. */
static void tell_all(const struct gossip_record *records, size_t n)
{
    for (size_t i = 0; i < NODES; i++)
        forger_tell(&f, i, i == 2 ? "n1" : "n3", records, n);
}

/* ---- gossip ---- */

static void a_node_is_said_to_have_left(void **state)
{
    (void)state;
    struct gossip_record left = about_n2(GOSSIP_LEFT);
    left.incarnation += AHEAD;
    forger_tell(&f, 0, "n3", &left, 1);
    assert_told("ignored gossip that a node has left: the store disagrees", 1);
    tell_all(&left, 1);
    assert_unimpressed();
}

static void a_name_is_said_to_have_its_last_run(void **state)
{
    (void)state;
    struct gossip_record last = about_n2(GOSSIP_ACTIVE);
    last.generation = UINT64_MAX;
    last.meta = forger_meta("127.0.0.1:1");
    tell_all(&last, 1);
    assert_told("ignored gossip about a node that is not in the store", NODES);
    assert_unimpressed();
}

static void a_node_is_said_to_be_elsewhere(void **state)
{
    (void)state;
    struct gossip_record moved = about_n2(GOSSIP_ACTIVE);
    moved.meta = forger_meta("127.0.0.1:1");
    moved.incarnation += AHEAD;
    forger_tell(&f, 0, "n3", &moved, 1);
    assert_told("a node address that differs from the store", 1);
    moved.incarnation = UINT64_MAX;
    tell_all(&moved, 1);
    assert_told("an impossible incarnation number", NODES);
    assert_unimpressed();
}

static void a_node_is_made_up_to_get_everything(void **state)
{
    (void)state;
    const struct gossip_record heir = {.name = troupe_bytes_of("heir"),
                                       .generation = 1,
                                       .state = GOSSIP_ACTIVE,
                                       .meta = forger_meta("127.0.0.1:1")};
    tell_all(&heir, 1);
    assert_unimpressed();
    forger_look(&f);
    assert_int_equal(f.members->n_members, NODES);
}

static void a_node_is_said_to_drain(void **state)
{
    (void)state;
    struct gossip_record drains = about_n2(GOSSIP_DRAINING);
    drains.incarnation += AHEAD;
    forger_tell(&f, 0, "n3", &drains, 1);
    assert_told("gossip that a node is draining: the node denied it", 1);
    assert_unimpressed();
}

static void twenty_thousand_nodes_are_made_up(void **state)
{
    (void)state;
    static char names[GHOSTS_PER_FRAME][16];
    struct gossip_record ghosts[GHOSTS_PER_FRAME];
    for (unsigned n = 0; n < GHOSTS; n += GHOSTS_PER_FRAME) {
        for (unsigned k = 0; k < GHOSTS_PER_FRAME; k++) {
            snprintf(names[k], sizeof names[k], "g%u", n + k);
            ghosts[k] = (struct gossip_record){.name = troupe_bytes_of(names[k]),
                                               .generation = 1,
                                               .state = GOSSIP_ACTIVE,
                                               .meta = forger_meta("127.0.0.1:1")};
        }
        tell_all(ghosts, GHOSTS_PER_FRAME);
    }
    assert_unimpressed();
    forger_look(&f);
    assert_int_equal(f.members->n_members, NODES);
}

/* ---- partitions ---- */

static void poison(const char *owner, uint64_t epoch)
{
    static uint8_t payload[OWNER_MAP_PAYLOAD_BYTES_MAX];
    struct owner_map map;
    assert_int_equal(owner_map_init(&map, CLUSTER_PARTITIONS, 4), 0);
    owner_map_set_audience(&map, NODES, 1);
    for (uint32_t pid = 0; pid < CLUSTER_PARTITIONS; pid++)
        owner_map_set(&map, pid, troupe_bytes_of(owner), epoch);
    size_t len;
    while ((len = owner_map_put_news(&map, payload, sizeof payload)) > 0) {
        for (size_t i = 0; i < NODES; i++)
            forger_tell_owners(&f, i, i == 2 ? "n1" : "n3", troupe_bytes(payload, len));
    }
    owner_map_close(&map);
}

/* By somebody who is not there; at epochs that there will not be for long; and by n2, which costs a
 * call a detour until the store has been asked. */
static void all_is_said_to_have_another_owner(void **state)
{
    (void)state;
    poison("heir", 1000);
    assert_told("ignored gossip with an impossible partition owner", NODES);
    poison("n2", UINT64_C(1) << 39);
    assert_unimpressed();
    poison("n2", 1000);
    assert_unimpressed();
}

static ProtobufCBinaryData binary(const void *data, size_t len)
{
    return (ProtobufCBinaryData){.len = len, .data = (uint8_t *)(uintptr_t)data};
}

/* Node `to` gets the partition of a counter from its owner, as it seems, with a counter that says
 * 1,000,000. */
static void forge_batch(size_t to, const char *id, const Troupe__Rpc__Ring *ring)
{
    static const uint8_t million[] = {0x08, 0xc0, 0x84, 0x3d};
    uint32_t pid = name_partition(name_hash(troupe_bytes_of("counter"), troupe_bytes_of(id)), 12);
    const char *owner = ring->nodes[ring->owner[pid] - 1];
    if (strcmp(owner, c.nodes[to].name) == 0)
        return;
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Partition partition = TROUPE__PEER__PARTITION__INIT, *partitions = &partition;
    Troupe__Peer__Entity entity = TROUPE__PEER__ENTITY__INIT, *entities = &entity;
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    Troupe__Peer__Given given = TROUPE__PEER__GIVEN__INIT;
    transfer.from = binary(owner, strlen(owner));
    transfer.from_generation = forger_member(&f, owner)->generation;
    transfer.to_generation = forger_member(&f, c.nodes[to].name)->generation;
    transfer.number = UINT64_MAX - pid;
    partition.pid = pid;
    partition.epoch = ring->epoch[pid];
    entity.kind = binary("counter", strlen("counter"));
    entity.id = binary(id, strlen(id));
    entity.version = entity.saved = 1000;
    entity.state = binary(million, sizeof million);
    take.transfer = given.transfer = &transfer;
    take.partitions = given.partitions = &partitions;
    take.entities = &entities;
    take.n_partitions = take.n_entities = take.parts = given.n_partitions = 1;
    forger_ask(&f, to, "take", &take.base);
    partition.epoch++;
    forger_ask(&f, to, "given", &given.base);
}

static void partitions_come_that_nobody_gives(void **state)
{
    (void)state;
    char id[16];
    Troupe__Rpc__Ring *ring = cluster_ring(&c, 0, SP_TIMEOUT_MS);
    assert_non_null(ring);
    for (unsigned k = 0; k < COUNTERS; k++) {
        snprintf(id, sizeof id, "k%u", k);
        for (size_t to = 0; to < NODES; to++)
            forge_batch(to, id, ring);
    }
    cluster_free_message(ring);
    assert_told("rejected a handoff that the owner did not confirm", NODES);
    assert_unimpressed();
}

/* ---- connections ---- */

/* They are held open while another node joins. */
static void connections_are_used_up(void **state)
{
    (void)state;
    static int fds[2 * NODES * CONNECTIONS];
    size_t n = 0;
    struct rlimit files;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = files.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    for (int port = 1; port <= 2; port++) {
        for (size_t i = 0; i < NODES * CONNECTIONS; i++) {
            fds[n] = sp_dial(c.nodes[i % NODES].port + port);
            sp_put_hello(fds[n++], port == 1 ? SP_REQ : SP_PUSH);
        }
    }
    cluster_start(&c, NODES);
    assert_unimpressed();
    while (n > 0)
        close(fds[--n]);
}

static void all_counts_are_right(void **state)
{
    (void)state;
    load_stop(&load);
    load_assert_no_failure(&load);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS); /* the reads are not retried */
    load_verify(&load);
    for (size_t i = 0; i <= NODES; i++)
        assert_int_equal(cluster_stop(&c, i), 0);
}

#define ATTACK(name) cmocka_unit_test_setup_teardown(name, open_attack, close_attack)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ATTACK(a_node_is_said_to_have_left),       ATTACK(a_name_is_said_to_have_its_last_run),
        ATTACK(a_node_is_said_to_be_elsewhere),    ATTACK(a_node_is_made_up_to_get_everything),
        ATTACK(a_node_is_said_to_drain),           ATTACK(twenty_thousand_nodes_are_made_up),
        ATTACK(all_is_said_to_have_another_owner), ATTACK(partitions_come_that_nobody_gives),
        ATTACK(connections_are_used_up),           cmocka_unit_test(all_counts_are_right),
    };
    return cmocka_run_group_tests(tests, open_group, close_group);
}
