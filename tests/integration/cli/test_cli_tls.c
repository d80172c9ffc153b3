/* A node with certificates that `troupe cert` has made; the troupe command proves itself by
 * options, by the environment, and by the node's settings file; and so does a REQ socket of nng's,
 * which knows nothing of Troupe. */
#include <nng/nng.h>

#include <nng/protocol/reqrep0/req.h>
#include <nng/supplemental/tls/tls.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "tests/integration/fixtures/node_proc.h"
#include "tests/support/ports.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { WORDS_MAX = 24, CLI_TIMEOUT_MS = 60000, PEM_BYTES = 4096 };

static char dir[64], address[NODE_ADDRESS_BYTES], open_address[NODE_ADDRESS_BYTES];
static struct proc node = {.out = -1}, cli = {.out = -1};

static int run_cli(const char *const *env, const char *const *words)
{
    const char *argv[WORDS_MAX] = {TEST_CLI};
    for (int n = 0; words[n] != NULL; n++) {
        assert_true(n < WORDS_MAX - 2);
        argv[n + 1] = words[n];
    }
    proc_close(&cli);
    proc_start(&cli, &(struct proc_options){.argv = argv, .env = env, .dir = dir});
    int code = proc_wait_exit(&cli, CLI_TIMEOUT_MS);
    proc_has_line(&cli, "");
    return code;
}

#define RUN(env, ...) run_cli(env, (const char *const[]){__VA_ARGS__, NULL})

static void expect_output(const char *text)
{
    if (!proc_has_line(&cli, text))
        fail_msg("no line with \"%s\" in:\n%s", text, cli.log);
}

static int set_up(void **state)
{
    (void)state;
    int port = ports_reserve(3);
    proc_temp_dir(dir);
    snprintf(address, sizeof address, "127.0.0.1:%d", port);
    snprintf(open_address, sizeof open_address, "0.0.0.0:%d", port);
    assert_int_equal(RUN(NULL, "cert", "ca", "--cluster", "shop"), 0);
    assert_int_equal(RUN(NULL, "cert", "node", "n1", "--host", "localhost,127.0.0.1"), 0);
    expect_output("n1.pem and n1.key: troupe://shop/node/n1");
    assert_int_equal(RUN(NULL, "cert", "client", "alice"), 0);
    expect_output("troupe://shop/user/alice");
    node_start(&node, dir,
               (const char *const[]){"--name", "n1", "--cluster", "shop", "--kinds", NODE_COUNTER,
                                     "--listen", open_address, "--tls-ca", "ca.pem", "--tls-cert",
                                     "n1.pem", "--tls-key", "n1.key", NULL});
    assert_non_null(proc_wait_line(&node, "\"msg\":\"ready\"", PROC_TIMEOUT_MS));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&cli);
    proc_close(&node);
    proc_remove_dir(dir);
    return 0;
}

static void the_command_proves_itself(void **state)
{
    (void)state;
    char at[NODE_ADDRESS_BYTES + 16], listen_at[NODE_ADDRESS_BYTES + 16], settings[256], path[96];
    snprintf(at, sizeof at, "TROUPE_NODE=%s", address);
    snprintf(listen_at, sizeof listen_at, "TROUPE_LISTEN=%s", address);
    const char *const plain[] = {at, NULL};
    const char *const variables[] = {at, "TROUPE_TLS_CA=ca.pem", "TROUPE_TLS_CERT=alice.pem",
                                     "TROUPE_TLS_KEY=alice.key", NULL};
    const char *const file[] = {"TROUPE_CONFIG=node.ini", NULL};
    assert_int_equal(RUN(plain, "call", "counter/a", "incr", "--tls-ca", "ca.pem", "--tls-cert",
                         "alice.pem", "--tls-key", "alice.key"),
                     0);
    assert_int_equal(RUN(variables, "call", "counter/a", "incr"), 0);
    expect_output("{\"value\":\"2\"}");
    const char *const own[] = {listen_at, variables[1], variables[2], variables[3], NULL};
    assert_int_equal(RUN(own, "get", "counter/a"), 0); /* as a container's health check asks */
    snprintf(path, sizeof path, "%s/node.ini", dir);
    snprintf(settings, sizeof settings,
             "[node]\nlisten = %s\ntls_ca = ca.pem\ntls-cert = n1.pem\ntls-key = n1.key\n",
             open_address);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(settings, f) >= 0);
    fclose(f);
    assert_int_equal(RUN(file, "status"), 0);
    expect_output("HEALTHY");
    assert_int_equal(RUN(plain, "call", "counter/a", "incr", "--timeout", "1s"), 3);
    expect_output("requires TLS");
    assert_int_equal(RUN(variables, "call", "counter/a", "incr", "--tls-key", "n1.key"), 2);
    expect_output("n1.key: the key does not belong to the certificate alice.pem");
}

static void mistakes_are_explained(void **state)
{
    (void)state;
    assert_int_equal(RUN(NULL, "cert", "node", "n1"), 1);
    expect_output("n1.key already exists");
    assert_int_equal(RUN(NULL, "cert", "node"), 2);
    assert_int_equal(RUN(NULL, "cert", "ca", "x"), 2);
    assert_int_equal(RUN(NULL, "cert", "client", "ca"), 2);
    assert_int_equal(RUN(NULL, "cert", "client", "a/b"), 2);
    assert_int_equal(RUN(NULL, "cert", "client", "bob", "--host", "a b"), 1);
    expect_output("'a b' is not a valid host name or address");
    assert_int_equal(RUN(NULL, "cert", "client", "bob", "--dir", "nowhere"), 1);
    expect_output("nowhere/ca.pem: No such file");
}

/* ---- somebody else's client ---- */

static void a_reload_fails_without_the_key(void **state)
{
    (void)state;
    char at[NODE_ADDRESS_BYTES + 16], key[96], away[96];
    snprintf(at, sizeof at, "TROUPE_NODE=%s", address);
    snprintf(key, sizeof key, "%s/n1.key", dir);
    snprintf(away, sizeof away, "%s/away.key", dir);
    const char *const env[] = {at, "TROUPE_TLS_CA=ca.pem", "TROUPE_TLS_CERT=alice.pem",
                               "TROUPE_TLS_KEY=alice.key", NULL};
    assert_int_equal(rename(key, away), 0);
    int code = RUN(env, "reload");
    assert_int_equal(rename(away, key), 0);
    assert_int_equal(code, 1);
    expect_output("certificates and secrets: ");
    assert_int_equal(RUN(env, "reload"), 0);
}

static void read_pem(const char *name, char pem[PEM_BYTES])
{
    char path[96];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    assert_true(proc_read_file(path, pem, PEM_BYTES - 1));
    strcat(pem, "\n");
}

static void any_req_socket_can_call(void **state)
{
    (void)state;
    char url[NODE_ADDRESS_BYTES + 16], ca[PEM_BYTES], certificate[PEM_BYTES], key[PEM_BYTES];
    char text[NODE_REPLY_BYTES];
    nng_tls_config *tls;
    nng_socket socket;
    nng_dialer dialer;
    read_pem("ca.pem", ca);
    read_pem("alice.pem", certificate);
    read_pem("alice.key", key);
    assert_int_equal(nng_tls_config_alloc(&tls, NNG_TLS_MODE_CLIENT), 0);
    assert_int_equal(nng_tls_config_ca_chain(tls, ca, NULL), 0);
    assert_int_equal(nng_tls_config_own_cert(tls, certificate, key, NULL), 0);
    assert_int_equal(nng_tls_config_auth_mode(tls, NNG_TLS_AUTH_MODE_REQUIRED), 0);
    assert_int_equal(nng_tls_config_server_name(tls, "localhost"), 0);
    snprintf(url, sizeof url, "tls+tcp://%s", address);
    assert_int_equal(nng_req0_open(&socket), 0);
    nng_socket_set_ms(socket, NNG_OPT_RECVTIMEO, PROC_TIMEOUT_MS);
    assert_int_equal(nng_dialer_create(&dialer, socket, url), 0);
    assert_int_equal(nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, tls), 0);
    assert_int_equal(nng_dialer_start(dialer, 0), 0);
    assert_int_equal(node_call(socket, "counter/b", "incr", "", text), TROUPE_OK);
    assert_string_equal(text, "{\"value\":\"1\"}");
    nng_close(socket);
    nng_tls_config_free(tls);
}

/* Both sides say so, and neither waits. */
static void tls_to_a_node_without_it(void **state)
{
    (void)state;
    char plain[NODE_ADDRESS_BYTES];
    struct proc other = {.out = -1};
    node_start(&other, dir,
               (const char *const[]){"--store", "memory:", "--kinds", NODE_COUNTER, NULL});
    node_wait_ready(&other, plain);
    assert_int_equal(RUN(NULL, "call", "counter/a", "incr", "--node", plain, "--tls-ca", "ca.pem",
                         "--tls-cert", "alice.pem", "--tls-key", "alice.key", "--timeout", "1s"),
                     3);
    expect_output("the node does not use TLS");
    assert_non_null(
        proc_wait_line(&other, "the client uses TLS, but this node does not", PROC_TIMEOUT_MS));
    node_stop(&other);
}

/* nng's own command: a request in a file, and the reply's bytes on its standard output. */
static void nngcat_can_call(void **state)
{
    (void)state;
    char url[NODE_ADDRESS_BYTES + 16], path[96];
    uint8_t bytes[256];
    struct rpc_call call = {.kind = troupe_bytes_of("counter"),
                            .id = troupe_bytes_of("cat"),
                            .method = troupe_bytes_of("incr"),
                            .format = RPC_JSON};
    struct rpc_request request = {.timeout_ms = 5000, .calls = &call, .calls_n = 1};
    assert_true(rpc_request_size(&request) <= sizeof bytes);
    snprintf(path, sizeof path, "%s/request", dir);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    size_t len = rpc_request_encode(&request, bytes);
    assert_int_equal(fwrite(bytes, 1, len, f), len);
    assert_int_equal(fclose(f), 0);
    snprintf(url, sizeof url, "tls+tcp://localhost%s", strrchr(address, ':'));
    const char *argv[] = {"nngcat",   "--req0",         "--dial", url,
                          "--cacert", "ca.pem",         "--cert", "alice.pem",
                          "--key",    "alice.key",      "--file", "request",
                          "--quoted", "--recv-timeout", "30",     NULL};
    proc_close(&cli);
    proc_start(&cli, &(struct proc_options){.argv = argv, .dir = dir});
    int code = proc_wait_exit(&cli, CLI_TIMEOUT_MS);
    if (code == 127) {
        printf("skipped: nngcat is missing (tools/setup --for ci)\n");
        skip();
    }
    if (code != 0 || !proc_has_line(&cli, "\\\"value\\\":\\\"1\\\""))
        fail_msg("exit code %d:\n%s", code, cli.log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_command_proves_itself),
        cmocka_unit_test(mistakes_are_explained),
        cmocka_unit_test(a_reload_fails_without_the_key),
        cmocka_unit_test(any_req_socket_can_call),
        cmocka_unit_test(nngcat_can_call),
        cmocka_unit_test(tls_to_a_node_without_it),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
