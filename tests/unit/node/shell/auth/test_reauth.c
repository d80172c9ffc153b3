/* Connections end when whoever opened them would not be let in any more: his token has been taken
 * back, or his certificate revoked. Others go on, and so does what they wait for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <openssl/sha.h>

#include "node/shell/auth/auth.h"
#include "tests/integration/fixtures/sp.h"
#include "tests/integration/fixtures/tls_pipe.h"
#include "tests/unit/node/shell/shell_fixture.h"
#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { CROWD = 200, FRAME_BYTES = 512 };

static struct shell_fixture node;

static void call_with(int fd, const char *token, const char *method)
{
    uint8_t bytes[FRAME_BYTES] = {0x80, 0, 0, 1};
    struct rpc_call call = {.kind = troupe_bytes_of("blob"),
                            .id = troupe_bytes_of("a"),
                            .method = troupe_bytes_of(method)};
    struct rpc_request request = {
        .timeout_ms = 60000, .token = troupe_bytes_of(token), .calls = &call, .calls_n = 1};
    assert_true(rpc_request_size(&request) + 4 <= sizeof bytes);
    size_t len = 4 + rpc_request_encode(&request, bytes + 4);
    sp_put_length(fd, len);
    sp_put(fd, bytes, len);
}

static void expect_ok(int fd, const char *token)
{
    struct shell_frame frame;
    call_with(fd, token, "echo");
    assert_true(shell_recv(fd, &frame));
    assert_int_equal(frame.reply.results_n, 1);
    assert_int_equal(frame.reply.results[0].status, TROUPE_OK);
    shell_frame_free(&frame);
}

/* ---- tokens ---- */

static void put_owner(FILE *f, const char *token, const char *name)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    SHA256((const uint8_t *)token, strlen(token), hash);
    fputs("token ", f);
    for (size_t i = 0; i < sizeof hash; i++)
        fprintf(f, "%02x", hash[i]);
    fprintf(f, " %s\nbind write %s\n", name, name);
}

static void write_rules(const char *path, bool with_bob)
{
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    put_owner(f, "token-of-alice", "alice");
    if (with_bob)
        put_owner(f, "token-of-bob", "bob");
    assert_int_equal(fclose(f), 0);
}

static void a_token_is_taken_back(void **state)
{
    (void)state;
    static const struct catalog empty;
    static const struct catalog_slot none = {&empty};
    char path[] = "/tmp/troupe-again-XXXXXX", errmsg[AUTH_ERRMSG_BYTES];
    int alices[CROWD], bobs[2];
    struct auth *auth;
    bool changed;
    close(mkstemp(path));
    write_rules(path, true);
    assert_int_equal(auth_open(&auth, path, false, NULL, &none, errmsg), 0);
    shell_start(&node, (struct rpc_options){.auth = auth, .connections_max = 2 * CROWD});
    for (int i = 0; i < CROWD; i++)
        expect_ok(alices[i] = shell_dial(&node), "token-of-alice");
    for (int i = 0; i < 2; i++)
        expect_ok(bobs[i] = shell_dial(&node), "token-of-bob");
    rpc_reauthorize(node.rpc); /* nothing has changed */
    expect_ok(bobs[0], "token-of-bob");
    write_rules(path, false);
    assert_int_equal(auth_reload(auth, &changed, errmsg), 0);
    assert_true(changed);
    rpc_reauthorize(node.rpc);
    for (int i = 0; i < 2; i++) {
        assert_true(shell_hangs_up(bobs[i]));
        close(bobs[i]);
    }
    for (int i = 0; i < CROWD; i++) {
        expect_ok(alices[i], "token-of-alice");
        close(alices[i]);
    }
    shell_stop(&node);
    auth_close(auth);
    unlink(path);
}

/* ---- certificates ---- */

static int dial(const char *who, struct tls_context **tls)
{
    uint8_t hello[SP_BYTES];
    struct tls_options options = tls_options_of("ca", who);
    *tls = tls_context_of(&options);
    int fd = tls_pipe_open(*tls, shell_connect(&node), TLS_PORT_CLIENTS, false);
    sp_put_hello(fd, SP_REQ);
    sp_read(fd, hello, sizeof hello);
    expect_ok(fd, "");
    return fd;
}

static void a_certificate_is_revoked(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES], list[TLS_FIXTURE_PATH_BYTES];
    struct tls_context *tls, *contexts[2];
    bool changed;
    tls_fixture_open();
    tls_make("ca", "n1", "troupe://one/node/n1", -60, 3600);
    tls_make("ca", "alice", "troupe://one/user/alice", -60, 3600);
    tls_make("ca", "bob", "troupe://one/user/bob", -60, 3600);
    tls_make("ca", "eve", "troupe://one/user/eve", -60, 3600);
    struct tls_pair ca = {tls_file("ca.pem"), tls_file("ca.key")};
    struct tls_options options = tls_options_of("ca", "n1");
    snprintf(list, sizeof list, "%s", tls_file("crl"));
    options.crl = list;
    assert_int_equal(tls_mint_revoke(&ca, tls_file("eve.pem"), list, errmsg), 0);
    tls = tls_context_of(&options);
    shell_start(&node, (struct rpc_options){.tls = tls});
    int alice = dial("alice", &contexts[0]), bob = dial("bob", &contexts[1]);
    call_with(bob, "", "hold"); /* which is never answered: it must not keep the connection */
    assert_int_equal(tls_mint_revoke(&ca, tls_file("bob.pem"), list, errmsg), 0);
    assert_int_equal(tls_context_reload(tls, true, &changed, errmsg), 0);
    rpc_reauthorize(node.rpc);
    expect_ok(alice, "");
    assert_true(shell_hangs_up(bob));
    close(alice);
    close(bob);
    tls_pipe_join();
    shell_stop(&node);
    tls_context_close(tls);
    tls_context_close(contexts[0]);
    tls_context_close(contexts[1]);
    tls_fixture_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_is_taken_back),
        cmocka_unit_test(a_certificate_is_revoked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
