/* A real node and somebody who talks nonsense to all of its ports, without TLS and with it, where
 * he has a certificate of the cluster: bytes that are nothing, greetings and handshakes that are
 * nearly right, and messages that were right before some bytes were changed. Afterwards the node
 * answers, has no connection left over, and stops as it should; with the sanitizers it also says if
 * it has lost memory, or read what it must not.
 *
 * FUZZ_PORTS_SECONDS says how long all of it takes; TROUPE_TEST_SEED repeats the dice. */
#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/protocol.h"
#include "proto/gossip.h"
#include "proto/peer_method.h"
#include "tests/integration/fixtures/cluster_fixture.h"
#include "tests/integration/fixtures/sp.h"
#include "tests/integration/fixtures/tls_pipe.h"
#include "tls_fixture.h"
#include "tools/sim/random.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    PORTS = 3, /* for clients, peers, gossip: one after the other */
    SECONDS = 8,
    SEEDS_MAX = 64,
    SEED_BYTES = 2048,
    MESSAGES = 60, /* on a connection */
    CHANGES = 6,   /* to a message */
    JUNK_BYTES = 6000,
    CALL_MS = 10000,
    HOUR_S = 3600,
    REQUEST_ID_BYTES = 4,
};

struct seed {
    uint8_t bytes[SEED_BYTES];
    size_t len;
};

static struct cluster c;
static struct dice dice;
static struct seed seeds[PORTS][SEEDS_MAX];
static size_t seeds_n[PORTS];
static struct tls_context *tls; /* NULL: without */
static char paths[3][3][TLS_FIXTURE_PATH_BYTES];

/* ---- messages that are right ---- */

static void add_seed(size_t port, const void *bytes, size_t len)
{
    struct seed *s = &seeds[port][seeds_n[port]];
    assert_true(seeds_n[port]++ < SEEDS_MAX && len <= SEED_BYTES);
    memcpy(s->bytes, bytes, len);
    s->len = len;
}

static void add_call(size_t port, const char *uid, const char *kind, const char *method,
                     struct troupe_bytes payload)
{
    uint8_t bytes[SEED_BYTES] = {0x80, 0, 0, 1};
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of("self"),
                            .method = troupe_bytes_of(method),
                            .payload = payload};
    struct rpc_request request = {.timeout_ms = 100,
                                  .cluster_uid = troupe_bytes_of(port == 0 ? "" : uid),
                                  .protocol = port == 0 ? 0 : CLUSTER_PROTOCOL,
                                  .calls = &call,
                                  .calls_n = 1};
    assert_true(rpc_request_size(&request) + REQUEST_ID_BYTES <= sizeof bytes);
    size_t len = rpc_request_encode(&request, bytes + REQUEST_ID_BYTES);
    add_seed(port, bytes, len + REQUEST_ID_BYTES);
}

/* The text of a uid as its bytes. */
static void read_uid(const char *text, uint8_t uid[GOSSIP_UID_BYTES])
{
    unsigned byte;
    for (size_t i = 0; i < GOSSIP_UID_BYTES; text += 2) {
        text += *text == '-';
        assert_int_equal(sscanf(text, "%2x", &byte), 1);
        uid[i++] = (uint8_t)byte;
    }
}

/* Those that the fuzz targets begin with, made this cluster's: the uid is their first field. */
static void add_gossip(const char *uid_text)
{
    char path[512];
    uint8_t bytes[SEED_BYTES], uid[GOSSIP_UID_BYTES];
    read_uid(uid_text, uid);
    DIR *dir = opendir(TEST_CORPUS "/gossip");
    assert_non_null(dir);
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        snprintf(path, sizeof path, TEST_CORPUS "/gossip/%s", entry->d_name);
        FILE *f = entry->d_name[0] == '.' ? NULL : fopen(path, "re");
        if (f == NULL)
            continue;
        size_t len = fread(bytes, 1, sizeof bytes, f);
        fclose(f);
        if (len > 2 + sizeof uid && bytes[0] == 0x0A && bytes[1] == sizeof uid)
            memcpy(bytes + 2, uid, sizeof uid);
        add_seed(2, bytes, len);
    }
    closedir(dir);
    assert_true(seeds_n[2] > 0);
}

static void make_seeds(void)
{
    static const char *const calls[][2] = {
        {"counter", "incr"},   {"counter", "$get"},  {"counter", "$plans"}, {"$topic", "poll"},
        {"$topic", "publish"}, {"$node", "members"}, {"$node", "methods"}};
    Troupe__Rpc__NodeStatus *s = cluster_status(&c, 0, CALL_MS);
    assert_non_null(s);
    memset(seeds_n, 0, sizeof seeds_n);
    add_gossip(s->cluster_uid);
    for (size_t i = 0; i < seeds_n[2]; i++) { /* as payloads they are messages of another kind */
        struct troupe_bytes payload = {seeds[2][i].bytes, seeds[2][i].len % 512};
        if (i < sizeof calls / sizeof calls[0])
            add_call(0, s->cluster_uid, calls[i][0], calls[i][1], payload);
        add_call(1, s->cluster_uid, "counter", "incr", payload);
    }
    for (size_t i = 0; i < PEER_METHOD_UNKNOWN; i++) {
        const struct seed *gossip = &seeds[2][i % seeds_n[2]];
        add_call(1, s->cluster_uid, "$peer", peer_methods[i].name,
                 troupe_bytes(gossip->bytes, gossip->len % 512));
    }
    cluster_free_message(s);
}

/* ---- … and what becomes of them ---- */

static size_t change(uint8_t *bytes, size_t len, size_t room)
{
    size_t at = len == 0 ? 0 : dice_below(&dice, len), n = dice_below(&dice, 16);
    switch (dice_below(&dice, 6)) {
    case 0:
        return at; /* cut off */
    case 1:
        if (len + n > room || len == 0)
            return len;
        memmove(bytes + at + n, bytes + at, len - at);
        return len + n;
    case 2:
        n = n < len - at ? n : len - at;
        memmove(bytes + at, bytes + at + n, len - at - n);
        return len - n;
    case 3:
        if (len > 0)
            bytes[at] = dice_below(&dice, 2) == 0 ? 0xFF : 0x7F;
        return len;
    default:
        if (len > 0)
            bytes[at] ^= (uint8_t)(1U << dice_below(&dice, 8));
        return len;
    }
}

static void put_message(int fd, size_t port)
{
    uint8_t bytes[2 * SEED_BYTES];
    const struct seed *s = &seeds[port][dice_below(&dice, seeds_n[port])];
    size_t len = s->len;
    memcpy(bytes, s->bytes, len);
    for (uint64_t i = dice_below(&dice, CHANGES); i > 0; i--)
        len = change(bytes, len, sizeof bytes);
    bool lies = dice_below(&dice, 30) == 0;
    sp_put_length(fd, lies ? dice_throw(&dice) >> dice_below(&dice, 64) : len);
    sp_put(fd, bytes, len);
}

static void put_junk(int fd)
{
    uint8_t junk[JUNK_BYTES];
    size_t len = dice_below(&dice, sizeof junk);
    for (size_t i = 0; i < len; i++)
        junk[i] = (uint8_t)dice_throw(&dice);
    sp_put(fd, junk, len);
}

/* The first word, nearly right. */
static void put_greeting(int fd, size_t port)
{
    static const enum tls_port ports[] = {TLS_PORT_CLIENTS, TLS_PORT_PEERS, TLS_PORT_GOSSIP};
    uint8_t bytes[SEED_BYTES] = {0, 'S', 'P', 0, 0, port == 2 ? SP_PUSH : SP_REQ, 0, 0};
    size_t len = SP_BYTES;
    if (tls != NULL) {
        struct tls_session *session = tls_session_new(tls, ports[port], false);
        tls_session_shake(session);
        const struct tls_output *out = tls_session_output(session);
        len = out->len < sizeof bytes ? out->len : sizeof bytes;
        memcpy(bytes, out->data, len);
        tls_session_free(session);
    }
    sp_put(fd, bytes, change(bytes, len, sizeof bytes));
    put_junk(fd);
}

static int greet(int fd, size_t port)
{
    static const enum tls_port ports[] = {TLS_PORT_CLIENTS, TLS_PORT_PEERS, TLS_PORT_GOSSIP};
    uint8_t hello[SP_BYTES];
    if (tls != NULL)
        fd = tls_pipe_open(tls, fd, ports[port], false);
    sp_put_hello(fd, port == 2 ? SP_PUSH : SP_REQ);
    sp_read(fd, hello, sizeof hello);
    return fd;
}

/* One connection. What the node answers is read only in passing, and not to the end. */
static void molest(size_t port)
{
    uint8_t answers[SEED_BYTES];
    int fd = sp_dial(c.nodes[0].port + (int)port);
    uint64_t way = dice_below(&dice, 6);
    if (way == 0) {
        put_junk(fd);
    } else if (way == 1) {
        put_greeting(fd, port);
    } else {
        fd = greet(fd, port);
        for (uint64_t i = dice_below(&dice, MESSAGES); i > 0; i--) {
            put_message(fd, port);
            recv(fd, answers, sizeof answers, MSG_DONTWAIT);
        }
    }
    close(fd);
    tls_pipe_join();
}

/* ---- the node ---- */

static size_t count_sockets(void)
{
    char path[64], to[64];
    size_t n = 0;
    snprintf(path, sizeof path, "/proc/%ld/fd", (long)c.nodes[0].proc.pid);
    DIR *dir = opendir(path);
    assert_non_null(dir);
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        ssize_t len = readlinkat(dirfd(dir), entry->d_name, to, sizeof to);
        n += len > 7 && memcmp(to, "socket:", 7) == 0;
    }
    closedir(dir);
    return n;
}

static bool has_no_more_sockets(struct cluster *cluster, void *before)
{
    (void)cluster;
    return count_sockets() <= *(size_t *)before;
}

static void talk_nonsense(const struct troupe_client_tls *alice)
{
    const char *seconds = getenv("FUZZ_PORTS_SECONDS");
    long end_ms = 0, connections = 0;
    c.tls = alice;
    cluster_start(&c, 0);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    make_seeds();
    size_t before = count_sockets();
    end_ms = proc_now_ms() + (seconds == NULL ? SECONDS : atol(seconds)) * 1000 / 2;
    for (; proc_now_ms() < end_ms; connections++) {
        molest((size_t)connections % PORTS);
        cluster_drain_logs(&c);
    }
    printf("%ld connections%s\n", connections, tls == NULL ? "" : " under TLS");
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    if (!cluster_wait(&c, has_no_more_sockets, &before, PROC_TIMEOUT_MS))
        fail_msg("%zu sockets are left, of %zu before", count_sockets(), before);
    assert_int_equal(cluster_stop(&c, 0), 0);
}

static int set_up(void **state)
{
    (void)state;
    dice = dice_new((uint64_t)getpid());
    cluster_open(&c, NULL, 1, false);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cluster_close(&c);
    return 0;
}

static void without_tls(void **state)
{
    (void)state;
    talk_nonsense(NULL);
}

static void make(size_t i, const char *name, const char *role)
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

static void with_tls(void **state)
{
    (void)state;
    tls_fixture_open();
    make(0, "n1", "node");
    make(1, "n2", "node");
    make(2, "alice", "user");
    const char *args[] = {"--tls-ca",  paths[0][0], "--tls-cert",
                          paths[0][1], "--tls-key", paths[0][2]};
    memcpy(c.nodes[0].args, args, sizeof args);
    struct tls_options options = tls_options_of("ca", "n2");
    options.cluster = "troupe";
    tls = tls_context_of(&options);
    talk_nonsense(&(struct troupe_client_tls){
        .ca = paths[2][0], .certificate = paths[2][1], .key = paths[2][2]});
    tls_context_close(tls);
    tls_fixture_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_tls, set_up, tear_down),
        cmocka_unit_test_setup_teardown(with_tls, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
