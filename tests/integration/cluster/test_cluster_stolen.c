/* A cluster with certificates, and a thief who has the key of its third node
 * (docs/internals/security.md). He reaches the ports of the nodes, and speaks to them in the names
 * of the others. They do not listen: no call fails, no counter is wrong, and all nodes keep their
 * view. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "tests/integration/fixtures/cluster_load.h"
#include "tests/integration/fixtures/forger.h"
#include "tests/integration/fixtures/sp.h"
#include "tests/integration/fixtures/tls_pipe.h"
#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, COUNTERS = 60, ACKS = 300, CALL_MS = 20000, TOLD_MS = 10000, HOUR_S = 3600 };

static struct cluster c;
static struct load load;
static struct forger f;
static struct tls_context *stolen;
static char paths[NODES + 1][3][TLS_FIXTURE_PATH_BYTES]; /* CA, certificate, key */
static struct troupe_client_tls alice;

static void make_certificate(size_t i, const char *name, const char *role)
{
    static const char *const ends[] = {"ca.pem", ".pem", ".key"};
    char text[64];
    snprintf(text, sizeof text, "troupe://troupe/%s/%s", role, name);
    tls_make("ca", name, text, -60, HOUR_S);
    for (size_t k = 0; k < 3; k++) {
        snprintf(text, sizeof text, "%s%s", k == 0 ? "" : name, ends[k]);
        snprintf(paths[i][k], sizeof paths[i][k], "%s", tls_file(text));
    }
}

static int set_up(void **state)
{
    (void)state;
    tls_fixture_open();
    cluster_open(&c, NULL, NODES, false);
    for (size_t i = 0; i < NODES; i++) {
        make_certificate(i, c.nodes[i].name, "node");
        const char *args[] = {"--tls-ca",  paths[i][0], "--tls-cert",
                              paths[i][1], "--tls-key", paths[i][2]};
        memcpy(c.nodes[i].args, args, sizeof args);
    }
    make_certificate(NODES, "alice", "user");
    alice = (struct troupe_client_tls){
        .ca = paths[NODES][0], .certificate = paths[NODES][1], .key = paths[NODES][2]};
    c.tls = &alice;
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "k", COUNTERS, false, CALL_MS);
    load_start(&load);
    struct tls_options options = tls_options_of("ca", "n3");
    options.cluster = "troupe";
    stolen = tls_context_of(&options);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    forger_close(&f);
    tls_pipe_join();
    tls_context_close(stolen);
    load_close(&load);
    cluster_close(&c);
    tls_fixture_close();
    return 0;
}

static int dial(int port, bool gossip)
{
    return tls_pipe_open(stolen, sp_dial(port), gossip ? TLS_PORT_GOSSIP : TLS_PORT_PEERS, false);
}

static bool is_told(struct cluster *cluster, void *data)
{
    return proc_has_line(&cluster->nodes[0].proc, data) &&
           proc_has_line(&cluster->nodes[1].proc, data);
}

/* The first two nodes hear from each other that they drain. */
static void gossip_as_others(void)
{
    static char text[] = "certificate does not match the name it claims";
    for (size_t i = 0; i < 2; i++) {
        const char *other = c.nodes[1 - i].name;
        const Troupe__Rpc__Member *m = forger_member(&f, other);
        struct gossip_record drains = {.name = troupe_bytes_of(other),
                                       .generation = m->generation,
                                       .incarnation = m->incarnation + 1,
                                       .state = GOSSIP_DRAINING};
        forger_tell(&f, i, other, &drains, 1);
    }
    if (!cluster_wait(&c, is_told, text, TOLD_MS)) {
        cluster_show(&c);
        fail_msg("no line tells: %s", text);
    }
}

/* The first node is asked for what only the named one may ask. */
static uint64_t take_from(const char *name)
{
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Keep keep = TROUPE__PEER__KEEP__INIT;
    char from[32];
    snprintf(from, sizeof from, "%s", name);
    transfer.from = (ProtobufCBinaryData){.len = strlen(from), .data = (uint8_t *)from};
    transfer.from_generation = forger_member(&f, name)->generation;
    transfer.to_generation = forger_member(&f, "n1")->generation;
    transfer.number = UINT64_MAX;
    keep.transfer = &transfer;
    return forger_ask(&f, 0, "keep", &keep.base);
}

static void a_stolen_key_speaks_for_its_node_only(void **state)
{
    (void)state;
    forger_open(&f, &c);
    f.dial = dial;
    assert_int_equal(take_from("n3"), TROUPE_OK); /* he is n3, as far as anybody can tell */
    assert_int_equal(take_from("n2"), TROUPE_PERMISSION_DENIED);
    gossip_as_others();
    load_wait_acks(&load, &c, ACKS, CALL_MS);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_stop(&load);
    load_assert_no_failure(&load);
    load_verify(&load);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_stolen_key_speaks_for_its_node_only, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
