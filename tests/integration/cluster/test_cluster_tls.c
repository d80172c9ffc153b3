/* Clusters of real nodes with TLS: by certificates, by a secret; who is not let in, and what that
 * costs those who are; how a cluster moves to TLS, and from one proof to the next, under load and
 * without a failed call. */
#include <arpa/inet.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/integration/fixtures/cluster_fixture.h"
#include "tests/integration/fixtures/cluster_load.h"
#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    NODES = 3,
    COUNTERS = 60,
    CALL_MS = 20000,
    REFUSED_MS = 1500,
    STRANGERS = 60,
    ACKS = 300, /* between two steps: some 0.1 s of load */
    HOUR_S = 3600,
};

#define SECRET_A "0123456789abcdef0123456789abcdef A\n"
#define SECRET_B "0123456789abcdef0123456789abcdef B\n"

static struct cluster c;
static struct load load;
static char paths[NODES + 4][3][TLS_FIXTURE_PATH_BYTES]; /* CA, certificate, key */

static int group_open(void **state)
{
    (void)state;
    tls_fixture_open();
    return 0;
}

static int group_close(void **state)
{
    (void)state;
    tls_fixture_close();
    return 0;
}

static int set_up(void **state)
{
    (void)state;
    cluster_open(&c, NULL, NODES, true);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    load_close(&load);
    load = (struct load){0};
    cluster_close(&c);
    return 0;
}

/* ---- proofs ---- */

/* Files that are replaced later, under the names that the node knows. */
static void move_file(const char *from, const char *to)
{
    char old[TLS_FIXTURE_PATH_BYTES];
    snprintf(old, sizeof old, "%s", tls_file(from));
    assert_int_equal(rename(old, tls_file(to)), 0);
}

static const char *path(size_t who, size_t which, const char *name, const char *end)
{
    char file[64];
    snprintf(file, sizeof file, "%s%s", name, end);
    snprintf(paths[who][which], sizeof paths[who][which], "%s", tls_file(file));
    return paths[who][which];
}

static void use_certificates(size_t i)
{
    const char *name = c.nodes[i].name;
    const char *args[] = {"--tls-ca",   path(i, 0, "ca", ".pem"),
                          "--tls-cert", path(i, 1, name, ".pem"),
                          "--tls-key",  path(i, 2, name, ".key")};
    memcpy(c.nodes[i].args, args, sizeof args);
}

static void use_secret(size_t i, const char *mode)
{
    const char *args[] = {"--tls", mode, "--cluster-secret-file", path(i, 0, "secret", "")};
    memcpy(c.nodes[i].args, args, sizeof args);
}

static struct troupe_client_tls client_of(size_t slot, const char *ca, const char *name)
{
    return (struct troupe_client_tls){.ca = path(NODES + slot, 0, ca, ".pem"),
                                      .certificate = path(NODES + slot, 1, name, ".pem"),
                                      .key = path(NODES + slot, 2, name, ".key")};
}

static void make_certificates(void)
{
    char uri[64];
    for (size_t i = 0; i < NODES; i++) {
        snprintf(uri, sizeof uri, "troupe://troupe/node/%s", c.nodes[i].name);
        tls_make("ca", c.nodes[i].name, uri, -60, HOUR_S);
    }
    tls_make("ca", "alice", "troupe://troupe/user/alice", -60, HOUR_S);
}

/* ---- strangers ---- */

static void expect_refused(const struct troupe_client_tls *tls, const char *why)
{
    char errmsg[256];
    struct troupe_client *client;
    struct troupe_answer answer;
    struct troupe_client_options options = {
        .addresses = c.nodes[0].address, .no_ring = true, .timeout_ms = REFUSED_MS, .tls = tls};
    if (troupe_client_open(&client, &options, errmsg, sizeof errmsg) != 0)
        fail_msg("%s", errmsg);
    assert_int_equal(troupe_client_call(client, "counter", "x", "read", NULL, NULL, &answer),
                     TROUPE_UNAVAILABLE);
    if (strstr(answer.message, why) == NULL)
        fail_msg("not '%s' but '%s'", why, answer.message);
    troupe_client_close(client);
}

static int connect_to(int port)
{
    struct sockaddr_in addr = {.sin_family = AF_INET,
                               .sin_port = htons((uint16_t)port),
                               .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(fd >= 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&addr, sizeof addr), 0);
    return fd;
}

/* On each port of each node: silence, garbage, the beginning of a handshake, a plain greeting. */
static void open_strangers(int fds[STRANGERS])
{
    static const char *const words[] = {"", "GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\x02",
                                        "\x16\x03\x01\xff\xff\x01", "\x16\x03\x01\x7f\x7f\x7f"};
    for (size_t i = 0; i < STRANGERS; i++) {
        const char *text = words[i % (sizeof words / sizeof words[0])];
        fds[i] = connect_to(c.nodes[i / 3 % NODES].port + (int)(i % 3));
        assert_int_equal(send(fds[i], text, strlen(text), MSG_NOSIGNAL), strlen(text));
    }
}

static void certificates(void **state)
{
    (void)state;
    int strangers[STRANGERS];
    make_certificates();
    tls_make("other-ca", "mallory", "troupe://troupe/user/mallory", -60, HOUR_S);
    tls_make("ca", "bob", "troupe://elsewhere/user/bob", -60, HOUR_S);
    tls_make("ca", "old", "troupe://troupe/user/old", -2 * HOUR_S, -HOUR_S);
    struct troupe_client_tls alice = client_of(0, "ca", "alice");
    c.tls = &alice;
    for (size_t i = 0; i < NODES; i++)
        use_certificates(i);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "cert", COUNTERS, false, CALL_MS);
    load_start(&load);
    open_strangers(strangers);
    struct troupe_client_tls mallory = client_of(1, "other-ca", "mallory");
    struct troupe_client_tls bob = client_of(2, "ca", "bob");
    expect_refused(NULL, "requires TLS");
    expect_refused(&mallory, "the peer's certificate is invalid");
    expect_refused(&bob, "rejected our certificate");
    load_wait_acks(&load, &c, ACKS, CALL_MS);
    assert_int_equal(cluster_stop(&c, 1), 0);
    cluster_start(&c, 1);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_stop(&load);
    load_assert_no_failure(&load);
    load_verify(&load);
    for (size_t i = 0; i < STRANGERS; i++)
        close(strangers[i]);
}

/* A node that nobody would believe does not start, and says why. */
static void bad_certificates(void **state)
{
    (void)state;
    static const struct {
        const char *name, *uri, *says;
        int64_t from_s, to_s;
    } cases[] = {
        {"late", "troupe://troupe/node/n1", "has expired", -2 * HOUR_S, -HOUR_S},
        {"other", "troupe://troupe/node/n2", "does not identify this node", -60, HOUR_S},
        {"foreign", "troupe://elsewhere/node/n1", "does not identify this node", -60, HOUR_S},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        tls_make("ca", cases[i].name, cases[i].uri, cases[i].from_s, cases[i].to_s);
        const char *args[] = {"--tls-ca",   path(0, 0, "ca", ".pem"),
                              "--tls-cert", path(0, 1, cases[i].name, ".pem"),
                              "--tls-key",  path(0, 2, cases[i].name, ".key")};
        memcpy(c.nodes[0].args, args, sizeof args);
        cluster_start(&c, 0);
        assert_non_null(proc_wait_line(&c.nodes[0].proc, cases[i].says, PROC_TIMEOUT_MS));
        assert_int_equal(proc_wait_exit(&c.nodes[0].proc, PROC_TIMEOUT_MS), 2);
        c.nodes[0].runs = false;
    }
}

/* ---- changes under load ---- */

/* New connections everywhere: each node in turn leaves and comes back. */
static void restart_all(void)
{
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(cluster_stop(&c, i), 0);
        cluster_start(&c, i);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
        load_wait_acks(&load, &c, ACKS, CALL_MS);
    }
}

/* All nodes read their files again. */
static void reload_all(void)
{
    for (size_t i = 0; i < NODES; i++) {
        proc_signal(&c.nodes[i].proc, SIGHUP);
        assert_non_null(proc_wait_line(&c.nodes[i].proc, "reloaded certificates", PROC_TIMEOUT_MS));
    }
}

static void end_load(void)
{
    load_stop(&load);
    load_assert_no_failure(&load);
    load_verify(&load);
    load_close(&load);
}

/* Off, accept, require: each node is restarted twice, and both kinds of clients are served between.
 */
static void upgrade(void **state)
{
    (void)state;
    tls_write("secret", SECRET_A);
    struct troupe_client_tls tls = {.secret = path(NODES, 0, "secret", "")};
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "plain", COUNTERS, false, CALL_MS);
    load_start(&load);
    for (size_t i = 0; i < NODES; i++)
        use_secret(i, "accept");
    restart_all();
    end_load();
    c.tls = &tls;
    load_open(&load, &c, "tls", COUNTERS, false, CALL_MS);
    load_start(&load);
    for (size_t i = 0; i < NODES; i++)
        use_secret(i, "require");
    restart_all();
    end_load();
    expect_refused(NULL, "requires TLS");
}

/* The new one is accepted everywhere before anybody shows it. */
static void another_secret(void **state)
{
    (void)state;
    static const char *const steps[] = {SECRET_A SECRET_B, SECRET_B SECRET_A, SECRET_B};
    tls_write("secret", SECRET_A);
    struct troupe_client_tls tls = {.secret = path(NODES, 0, "secret", "")};
    c.tls = &tls;
    for (size_t i = 0; i < NODES; i++)
        use_secret(i, "require");
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "secret", COUNTERS, false, CALL_MS);
    load_start(&load);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        tls_write("secret", steps[i]);
        reload_all();
        assert_int_equal(cluster_stop(&c, i), 0); /* its connections, at least, are new */
        cluster_start(&c, i);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
        load_wait_acks(&load, &c, ACKS, CALL_MS);
    }
    end_load();
    tls_write("old", SECRET_A);
    struct troupe_client_tls old = {.secret = path(NODES + 1, 0, "old", "")};
    expect_refused(&old, "shares no secret with us");
}

/* Both CAs, then certificates of the new one, then only that. */
static void another_ca(void **state)
{
    (void)state;
    char old[4096], new[4096], both[2 * 4096 + 8], uri[64], name[48];
    make_certificates();
    struct troupe_client_tls alice = client_of(0, "ca", "alice");
    c.tls = &alice;
    for (size_t i = 0; i < NODES; i++)
        use_certificates(i);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "ca", COUNTERS, false, CALL_MS);
    load_start(&load);
    assert_true(proc_read_file(tls_file("ca.pem"), old, sizeof old));
    assert_true(proc_read_file(tls_file("other-ca.pem"), new, sizeof new));
    snprintf(both, sizeof both, "%s\n%s\n", old, new);
    tls_write("ca.pem", both);
    reload_all();
    for (size_t i = 0; i < NODES; i++) {
        snprintf(uri, sizeof uri, "troupe://troupe/node/%s", c.nodes[i].name);
        tls_make("other-ca", "next", uri, -60, HOUR_S);
        snprintf(name, sizeof name, "%s.key", c.nodes[i].name);
        move_file("next.key", name);
        snprintf(name, sizeof name, "%s.pem", c.nodes[i].name);
        move_file("next.pem", name);
    }
    tls_make("other-ca", "next", "troupe://troupe/user/alice", -60, HOUR_S);
    move_file("next.key", "alice.key");
    move_file("next.pem", "alice.pem");
    reload_all();
    restart_all();
    snprintf(both, sizeof both, "%s\n", new);
    tls_write("ca.pem", both);
    reload_all();
    restart_all();
    end_load();
}

/* Bob is connected when his certificate is revoked. He has no further call answered, and nobody
 * else has one less. */
static void a_certificate_is_revoked(void **state)
{
    (void)state;
    char errmsg[256], list[TLS_FIXTURE_PATH_BYTES];
    struct troupe_client *client;
    struct troupe_answer answer;
    make_certificates();
    tls_make("ca", "bob", "troupe://troupe/user/bob", -60, HOUR_S);
    tls_make("ca", "gone", "troupe://troupe/user/gone", -60, HOUR_S);
    snprintf(list, sizeof list, "%s", tls_file("crl"));
    tls_take_back("ca", "gone", "crl");
    struct troupe_client_tls alice = client_of(0, "ca", "alice"), bob = client_of(1, "ca", "bob");
    c.tls = &alice;
    for (size_t i = 0; i < NODES; i++) {
        use_certificates(i);
        c.nodes[i].args[6] = "--tls-crl";
        c.nodes[i].args[7] = list;
    }
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "crl", COUNTERS, false, CALL_MS);
    load_start(&load);
    struct troupe_client_options options = {
        .addresses = c.nodes[0].address, .no_ring = true, .timeout_ms = REFUSED_MS, .tls = &bob};
    assert_int_equal(troupe_client_open(&client, &options, errmsg, sizeof errmsg), 0);
    assert_int_equal(troupe_client_call(client, "counter", "x", "read", NULL, NULL, &answer),
                     TROUPE_OK);
    troupe_answer_free(&answer);
    tls_take_back("ca", "bob", "crl");
    reload_all();
    assert_non_null(proc_wait_line(&c.nodes[0].proc, "certificate revoked", PROC_TIMEOUT_MS));
    assert_int_equal(troupe_client_call(client, "counter", "x", "read", NULL, NULL, &answer),
                     TROUPE_UNAVAILABLE);
    troupe_client_close(client);
    load_wait_acks(&load, &c, ACKS, CALL_MS);
    end_load();
}

/* Between tests the certificates are made anew. */
static int forget_files(void **state)
{
    tear_down(state);
    tls_fixture_close();
    tls_fixture_open();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(certificates, set_up, forget_files),
        cmocka_unit_test_setup_teardown(a_certificate_is_revoked, set_up, forget_files),
        cmocka_unit_test_setup_teardown(bad_certificates, set_up, forget_files),
        cmocka_unit_test_setup_teardown(upgrade, set_up, forget_files),
        cmocka_unit_test_setup_teardown(another_secret, set_up, forget_files),
        cmocka_unit_test_setup_teardown(another_ca, set_up, forget_files),
    };
    return cmocka_run_group_tests(tests, group_open, group_close);
}
