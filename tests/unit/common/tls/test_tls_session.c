/* Two sessions that talk to each other without a network: who lets whom in, what travels, and what
 * each side says when it does not work. */
#include "common/tls/session.h"

#include <openssl/ssl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/text.h"
#include "tls_fixture.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define SECRET_A "0123456789abcdef0123456789abcdef A"
#define SECRET_B "0123456789abcdef0123456789abcdef B"

struct pair {
    struct tls_context *contexts[2];
    struct tls_session *client, *server;
};

/* ---- moving bytes ---- */

/* Hands everything that `from` has to say over, `step` bytes at a time. True: there was something.
 */
static bool hand_over(struct tls_session *from, struct tls_session *to, size_t step)
{
    struct tls_output out = *tls_session_output(from);
    *tls_session_output(from) = (struct tls_output){0};
    for (size_t at = 0; at < out.len; at += step) {
        size_t n = out.len - at < step ? out.len - at : step;
        uint8_t *bytes = malloc(n); /* so that a byte too far is noticed */
        memcpy(bytes, out.data + at, n);
        tls_session_input(to, bytes, n);
        uint8_t plain[1]; /* there is none yet, but perhaps an alert */
        size_t plain_n;
        if (tls_session_shake(to) == TLS_OPEN)
            tls_session_read(to, plain, 1, &plain_n);
        free(bytes);
    }
    free(out.data);
    return out.len > 0;
}

static void shake(struct pair *p, size_t step)
{
    tls_session_shake(p->client);
    while (hand_over(p->client, p->server, step) || hand_over(p->server, p->client, step)) {
    }
}

/* Sends `len` bytes and reads them `room` at a time. */
static void send_and_read(struct tls_session *from, struct tls_session *to, size_t len, size_t room)
{
    uint8_t *bytes = malloc(len), *got = malloc(len + room);
    for (size_t i = 0; i < len; i++)
        bytes[i] = (uint8_t)(i * 7 + i / 251);
    assert_int_equal(tls_session_write(from, bytes, len), TLS_OPEN);
    struct tls_output out = *tls_session_output(from);
    *tls_session_output(from) = (struct tls_output){0};
    tls_session_input(to, out.data, out.len);
    size_t total = 0, n = 0;
    do {
        assert_int_equal(tls_session_read(to, got + total, room, &n), TLS_OPEN);
        total += n;
    } while (n == room && total < len);
    assert_int_equal(total, len);
    assert_int_equal(tls_session_unread(to), 0);
    assert_memory_equal(bytes, got, len);
    free(out.data);
    free(bytes);
    free(got);
}

/* ---- pairs ---- */

static struct pair pair_of(const struct tls_options *client, enum tls_port wants,
                           const struct tls_options *server, enum tls_port port)
{
    struct pair p = {.contexts = {tls_context_of(client), tls_context_of(server)}};
    p.client = tls_session_new(p.contexts[0], wants, false);
    p.server = tls_session_new(p.contexts[1], port, true);
    assert_non_null(p.client);
    assert_non_null(p.server);
    return p;
}

static void pair_close(struct pair *p)
{
    tls_session_free(p->client);
    tls_session_free(p->server);
    tls_context_close(p->contexts[0]);
    tls_context_close(p->contexts[1]);
}

static int open_all(void **state)
{
    (void)state;
    tls_fixture_open();
    tls_make("ca", "n1", "troupe://one/node/n1", -60, 3600);
    tls_make("ca", "n2", "troupe://one/node/n2", -60, 3600);
    tls_make("ca", "alice", "troupe://one/user/alice", -60, 3600);
    tls_make("ca", "foreign", "troupe://two/node/n2", -60, 3600);
    tls_make("ca", "old", "troupe://one/node/old", -7200, -3600);
    tls_make("ca", "gone", "troupe://one/node/gone", -60, 3600);
    tls_make("other-ca", "stranger", "troupe://one/node/n2", -60, 3600);
    tls_write("a", SECRET_A "\n");
    tls_write("b", SECRET_B "\n");
    tls_write("marked", TEXT_MARK SECRET_A "\r\n");
    tls_write("ab", "# both\n" SECRET_A "\n\n" SECRET_B "\n");
    tls_write("indented", "  # the secret of the shop, which nobody may see\n\u00A0\n" SECRET_A);
    tls_write("ba", SECRET_B "\n" SECRET_A);
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    tls_fixture_close();
    return 0;
}

/* ---- tests ---- */

static void test_nodes_know_each_other(void **state)
{
    (void)state;
    struct tls_options n1 = tls_options_of("ca", "n1"), n2 = tls_options_of("ca", "n2");
    static const size_t steps[] = {1, 7, 1000, 100000};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct pair p = pair_of(&n1, TLS_PORT_PEERS, &n2, TLS_PORT_PEERS);
        shake(&p, steps[i]);
        assert_int_equal(tls_session_shake(p.client), TLS_OPEN);
        assert_int_equal(tls_session_shake(p.server), TLS_OPEN);
        assert_int_equal(tls_session_peer(p.client)->role, TLS_NODE);
        assert_string_equal(tls_session_peer(p.client)->name, "n2");
        assert_string_equal(tls_session_peer(p.server)->name, "n1");
        assert_string_equal(tls_session_peer(p.server)->cluster, "one");
        static const size_t sizes[] = {1, 100, 16384, 16385, 300000};
        for (size_t k = 0; k < sizeof sizes / sizeof sizes[0]; k++) {
            send_and_read(p.client, p.server, sizes[k], 65536);
            send_and_read(p.server, p.client, sizes[k], 999);
        }
        pair_close(&p);
    }
}

/* The first of a file is shown, all are taken. It makes no difference that an editor of Windows has
 * put a byte-order mark into one. */
static void test_secrets(void **state)
{
    (void)state;
    static const struct {
        const char *client, *server;
        bool works;
    } cases[] = {{"a", "a", true},       {"a", "ab", true},          {"ab", "a", true},
                 {"ab", "ba", true},     {"ba", "ab", true},         {"b", "a", false},
                 {"ba", "a", false},     {"a", "marked", true},      {"marked", "a", true},
                 {"marked", "ba", true}, {"marked", "marked", true}, {"indented", "a", true}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tls_options client = {.policy = TLS_REQUIRE, .secret = tls_file(cases[i].client)};
        struct tls_options server = {.policy = TLS_REQUIRE, .secret = tls_file(cases[i].server)};
        struct pair p = pair_of(&client, TLS_PORT_GOSSIP, &server, TLS_PORT_GOSSIP);
        shake(&p, 1000);
        enum tls_state expected = cases[i].works ? TLS_OPEN : TLS_FAILED;
        if (tls_session_shake(p.client) != expected || tls_session_shake(p.server) != expected)
            fail_msg("case %zu: client says '%s', server says '%s'", i, tls_session_why(p.client),
                     tls_session_why(p.server));
        if (cases[i].works) {
            assert_int_equal(tls_session_peer(p.server)->role, TLS_MEMBER);
            assert_int_equal(tls_session_peer(p.client)->role, TLS_MEMBER);
            send_and_read(p.client, p.server, 100000, 4096);
        } else {
            assert_non_null(strstr(tls_session_why(p.client), "shares no secret"));
            assert_non_null(
                strstr(tls_session_why(p.server), "neither a certificate nor a known secret"));
        }
        pair_close(&p);
    }
}

/* Nodes on their way from secrets to certificates have both. */
static void test_secret_and_certificate(void **state)
{
    (void)state;
    struct tls_options both = tls_options_of("ca", "n1"), one = tls_options_of("ca", "n2");
    both.secret = tls_file("a");
    struct pair p = pair_of(&both, TLS_PORT_PEERS, &one, TLS_PORT_PEERS);
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.client), TLS_OPEN);
    assert_string_equal(tls_session_peer(p.server)->name, "n1");
    pair_close(&p);
    p = pair_of(&one, TLS_PORT_PEERS, &both, TLS_PORT_PEERS);
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.client), TLS_OPEN);
    assert_string_equal(tls_session_peer(p.client)->name, "n1");
    pair_close(&p);
}

struct refusal {
    const char *client_ca, *client, *server_ca, *server;
    enum tls_port wants, port;
    const char *client_says, *server_says; /* a part of it; "" = it is let in */
};

static void check_refusal(const struct refusal *r)
{
    struct tls_options client = tls_options_of(r->client_ca, r->client);
    struct tls_options server = tls_options_of(r->server_ca, r->server);
    struct pair p = pair_of(&client, r->wants, &server, r->port);
    shake(&p, 1000);
    uint8_t byte[1];
    size_t n;
    bool good = r->client_says[0] == '\0' && r->server_says[0] == '\0';
    /* In TLS 1.3 a client learns that it is refused when it reads. */
    if (tls_session_shake(p.client) == TLS_OPEN)
        tls_session_read(p.client, byte, 1, &n);
    if (strstr(tls_session_why(p.client), r->client_says) == NULL ||
        strstr(tls_session_why(p.server), r->server_says) == NULL ||
        good != (tls_session_shake(p.server) == TLS_OPEN))
        fail_msg("%s to %s: client says '%s', server says '%s'",
                 r->client == NULL ? "nobody" : r->client, r->server, tls_session_why(p.client),
                 tls_session_why(p.server));
    pair_close(&p);
}

static void test_who_is_let_in(void **state)
{
    (void)state;
    const enum tls_port C = TLS_PORT_CLIENTS, P = TLS_PORT_PEERS, G = TLS_PORT_GOSSIP;
    const struct refusal cases[] = {
        {"ca", "alice", "ca", "n1", C, C, "", ""},
        {"ca", "n2", "ca", "n1", C, C, "", ""},
        {"ca", "alice", "ca", "n1", P, P, "rejected our certificate", "has a user certificate"},
        {"ca", "alice", "ca", "n1", G, G, "rejected our certificate", "has a user certificate"},
        {"ca", "foreign", "ca", "n1", P, P, "rejected our certificate",
         "another cluster: troupe://two/node/n2"},
        {"ca", "n1", "ca", "foreign", P, P, "another cluster", "rejected our certificate"},
        {"ca", "n1", "ca", "alice", C, C, "is invalid", "TLS"},
        {"other-ca", "stranger", "other-ca", "stranger", P, P, "", ""},
        {"other-ca", "stranger", "ca", "n1", P, P, "is invalid", "does not know the CA"},
        {"ca", NULL, "ca", "n1", C, C, "requires a certificate", "neither a certificate"},
        {"ca", NULL, "ca", "n1", P, P, "requires a certificate", "neither a certificate"},
        {"ca", "n1", "ca", "n2", P, G, "serves a different protocol",
         "requested a different protocol"},
        {"ca", "n1", "ca", "n2", C, P, "serves a different protocol",
         "requested a different protocol"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        check_refusal(&cases[i]);
}

static void test_anonymous_clients(void **state)
{
    (void)state;
    struct tls_options client = tls_options_of("ca", NULL), server = tls_options_of("ca", "n1");
    server.anonymous = true;
    struct pair p = pair_of(&client, TLS_PORT_CLIENTS, &server, TLS_PORT_CLIENTS);
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.server), TLS_OPEN);
    assert_int_equal(tls_session_peer(p.server)->role, TLS_NOBODY);
    pair_close(&p);
    p = pair_of(&client, TLS_PORT_PEERS, &server, TLS_PORT_PEERS); /* nodes never */
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.server), TLS_FAILED);
    pair_close(&p);
}

/* What has come for one side of a plain OpenSSL client, and what it has to say. */
static void exchange(SSL *client, struct tls_session *server)
{
    uint8_t bytes[16384], plain[1];
    size_t n;
    int len = BIO_read(SSL_get_wbio(client), bytes, sizeof bytes);
    if (len > 0) {
        tls_session_input(server, bytes, (size_t)len);
        if (tls_session_shake(server) == TLS_OPEN)
            tls_session_read(server, plain, 1, &n);
    }
    struct tls_output *out = tls_session_output(server);
    if (out->len > 0)
        BIO_write(SSL_get_rbio(client), out->data, (int)out->len);
    out->len = 0;
}

/* A client of another make, which shows whatever certificate it has. */
static SSL *other_client(const char *name, int version)
{
    char file[64];
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    assert_int_equal(SSL_CTX_set_max_proto_version(ctx, version), 1);
    snprintf(file, sizeof file, "%s.pem", name);
    assert_int_equal(SSL_CTX_use_certificate_file(ctx, tls_file(file), SSL_FILETYPE_PEM), 1);
    snprintf(file, sizeof file, "%s.key", name);
    assert_int_equal(SSL_CTX_use_PrivateKey_file(ctx, tls_file(file), SSL_FILETYPE_PEM), 1);
    SSL *client = SSL_new(ctx);
    SSL_set_bio(client, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_CTX_free(ctx); /* the client has a reference */
    return client;
}

static void shake_with_other(SSL *client, struct tls_session *server)
{
    for (int i = 0; i < 8; i++) {
        SSL_do_handshake(client);
        exchange(client, server);
    }
}

/* It wants a second handshake on its connection: that costs the server much, and the client
 * nothing. It gets none. */
static void test_renegotiation(void **state)
{
    (void)state;
    struct tls_options options = tls_options_of("ca", "n1");
    struct tls_context *context = tls_context_of(&options);
    struct tls_session *server = tls_session_new(context, TLS_PORT_CLIENTS, true);
    SSL *client = other_client("alice", TLS1_2_VERSION);
    SSL_set_connect_state(client);
    shake_with_other(client, server);
    assert_int_equal(SSL_is_init_finished(client), 1);
    assert_int_equal(tls_session_shake(server), TLS_OPEN);
    assert_int_equal(SSL_renegotiate(client), 1);
    for (int i = 0; i < 8; i++) {
        assert_int_not_equal(SSL_do_handshake(client), 1);
        exchange(client, server);
    }
    SSL_free(client);
    tls_session_free(server);
    tls_context_close(context);
}

/* Certificates whose time is over, or has not begun: by our clock, whatever the other side's says.
 */
static void test_clocks_that_differ(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"old", "certificate has expired"},
                                           {"early", "certificate is not yet valid"}};
    struct tls_options options = tls_options_of("ca", "n1");
    struct tls_context *context = tls_context_of(&options);
    tls_make("ca", "early", "troupe://one/user/early", 3600, 7200);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tls_session *server = tls_session_new(context, TLS_PORT_CLIENTS, true);
        SSL *client = other_client(cases[i][0], TLS1_3_VERSION);
        SSL_set_connect_state(client);
        shake_with_other(client, server);
        assert_int_equal(tls_session_shake(server), TLS_FAILED);
        if (strstr(tls_session_why(server), cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], tls_session_why(server));
        SSL_free(client);
        tls_session_free(server);
    }
    tls_context_close(context);
}

static void test_revoked(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_pair ca = {tls_file("ca.pem"), tls_file("ca.key")};
    struct tls_options server = tls_options_of("ca", "n1"), gone = tls_options_of("ca", "gone"),
                       good = tls_options_of("ca", "n2");
    assert_int_equal(tls_mint_revoke(&ca, tls_file("old.pem"), tls_file("crl"), errmsg), 0);
    assert_int_equal(tls_mint_revoke(&ca, tls_file("gone.pem"), tls_file("crl"), errmsg), 0);
    server.crl = tls_file("crl");
    struct pair p = pair_of(&gone, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.server), TLS_FAILED);
    assert_non_null(strstr(tls_session_why(p.server), "revoked"));
    pair_close(&p);
    p = pair_of(&good, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.server), TLS_OPEN);
    pair_close(&p);
}

static void append(const char *to, const char *from)
{
    char command[3 * TLS_FIXTURE_PATH_BYTES];
    snprintf(command, sizeof command, "cat %s >>%s", tls_file(from), tls_file(to));
    assert_int_equal(system(command), 0);
}

/* The server has read its files again: is who came before that still let in? */
static bool is_still_welcome(struct pair *p)
{
    bool changed;
    char errmsg[TLS_ERRMSG_BYTES] = "";
    shake(p, 1000);
    if (tls_context_reload(p->contexts[1], true, &changed, errmsg) != 0)
        fail_msg("%s", errmsg);
    bool welcome = tls_session_is_welcome(p->server, p->contexts[1]);
    assert_int_equal(tls_session_is_welcome(p->server, p->contexts[1]), welcome);
    return welcome;
}

static void test_revoked_while_it_is_open(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES], list[TLS_FIXTURE_PATH_BYTES];
    struct tls_pair ca = {tls_file("ca.pem"), tls_file("ca.key")};
    struct tls_options server = tls_options_of("ca", "n1"), client = tls_options_of("ca", "later");
    snprintf(list, sizeof list, "%s", tls_file("later-crl"));
    tls_make("ca", "later", "troupe://one/node/later", -60, 3600);
    assert_int_equal(tls_mint_revoke(&ca, tls_file("gone.pem"), list, errmsg), 0);
    server.crl = list;
    struct pair p = pair_of(&client, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    assert_true(is_still_welcome(&p));
    assert_int_equal(tls_mint_revoke(&ca, tls_file("later.pem"), list, errmsg), 0);
    assert_false(is_still_welcome(&p));
    assert_non_null(strstr(tls_session_why(p.server), "no longer valid: certificate revoked"));
    pair_close(&p);
}

/* The other ways to be let in no more: the CA has gone from the file, or the secret. */
static void test_replaced_while_it_is_open(void **state)
{
    (void)state;
    char text[8192];
    tls_write("secrets", SECRET_A "\n" SECRET_B "\n");
    struct tls_options server = {.policy = TLS_REQUIRE, .secret = tls_file("secrets")};
    struct pair p = pair_of(&server, TLS_PORT_CLIENTS, &server, TLS_PORT_CLIENTS);
    assert_true(is_still_welcome(&p));
    tls_write("secrets", SECRET_B "\n" SECRET_A "\n");
    assert_true(is_still_welcome(&p));
    tls_write("secrets", SECRET_B "\n");
    assert_false(is_still_welcome(&p));
    pair_close(&p);
    struct tls_options client = tls_options_of("ca", "n2");
    append("changing.pem", "ca.pem");
    append("changing.pem", "other-ca.pem");
    server = tls_options_of("changing", "n1");
    p = pair_of(&client, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    assert_true(is_still_welcome(&p));
    FILE *f = fopen(tls_file("other-ca.pem"), "re");
    assert_non_null(f);
    text[fread(text, 1, sizeof text - 1, f)] = '\0';
    fclose(f);
    tls_write("changing.pem", text);
    assert_false(is_still_welcome(&p));
    pair_close(&p);
}

/* Both CAs have the cluster's name. What the old one has revoked says nothing about the new one's
 * certificates. */
static void test_revoked_while_the_ca_is_replaced(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_pair ca = {tls_file("ca.pem"), tls_file("ca.key")};
    struct tls_options gone = tls_options_of("ca", "gone"), new = tls_options_of("ca", "stranger");
    append("both.pem", "ca.pem");
    append("both.pem", "other-ca.pem");
    assert_int_equal(tls_mint_revoke(&ca, tls_file("gone.pem"), tls_file("old-crl"), errmsg), 0);
    gone.ca = new.ca = tls_file("both.pem");
    struct tls_options server = tls_options_of("both", "n1");
    server.crl = tls_file("old-crl");
    struct pair p = pair_of(&new, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    shake(&p, 1000);
    if (tls_session_shake(p.server) != TLS_OPEN)
        fail_msg("%s", tls_session_why(p.server));
    pair_close(&p);
    p = pair_of(&gone, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    shake(&p, 1000);
    assert_int_equal(tls_session_shake(p.server), TLS_FAILED);
    pair_close(&p);
}

/* The new CA revokes one, too: who the old one has revoked must not come back. */
static void test_lists_of_two_cas(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES], list[TLS_FIXTURE_PATH_BYTES];
    snprintf(list, sizeof list, "%s", tls_file("two-crls"));
    tls_make("other-ca", "left", "troupe://one/node/left", -60, 3600);
    append("two.pem", "ca.pem");
    append("two.pem", "other-ca.pem");
    struct tls_pair old = {tls_file("ca.pem"), tls_file("ca.key")},
                    new = {tls_file("other-ca.pem"), tls_file("other-ca.key")};
    assert_int_equal(tls_mint_revoke(&old, tls_file("gone.pem"), list, errmsg), 0);
    assert_int_equal(tls_mint_revoke(&new, tls_file("left.pem"), list, errmsg), 0);
    assert_int_equal(tls_mint_revoke(&old, tls_file("old.pem"), list, errmsg), 0);
    assert_int_equal(tls_mint_revoke(&new, tls_file("n2.pem"), list, errmsg), TROUPE_EINVAL);
    assert_non_null(strstr(errmsg, "not issued by the CA of"));
    struct tls_options server = tls_options_of("two", "n1");
    server.crl = list;
    static const struct {
        const char *name;
        enum tls_state state;
    } cases[] = {
        {"gone", TLS_FAILED}, {"left", TLS_FAILED}, {"n2", TLS_OPEN}, {"stranger", TLS_OPEN}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tls_options client = tls_options_of("two", cases[i].name);
        struct pair p = pair_of(&client, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
        shake(&p, 1000);
        if (tls_session_shake(p.server) != cases[i].state)
            fail_msg("%s: %s", cases[i].name, tls_session_why(p.server));
        pair_close(&p);
    }
}

/* Half a list would let those back in who are on the other half. */
static void test_a_damaged_list_stays(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_pair ca = {tls_file("ca.pem"), tls_file("ca.key")};
    tls_write("half-crl", "-----BEGIN X509 CRL-----\nMIIB\n");
    assert_int_equal(tls_mint_revoke(&ca, tls_file("gone.pem"), tls_file("half-crl"), errmsg),
                     TROUPE_EINVAL);
    assert_non_null(strstr(errmsg, "half-crl: the revocation list is damaged"));
}

/* ca.pem has both CAs by then, and ca.key is the new one's. */
static void test_new_certificates_of_the_new_ca(void **state)
{
    (void)state;
    append("mixed.pem", "ca.pem");
    append("mixed.pem", "other-ca.pem");
    append("mixed.key", "other-ca.key");
    chmod(tls_file("mixed.key"), 0600);
    tls_make("mixed", "renewed", "troupe://one/node/n2", -60, 3600);
    struct tls_options server = tls_options_of("mixed", "n1"),
                       client = tls_options_of("mixed", "renewed");
    struct pair p = pair_of(&client, TLS_PORT_PEERS, &server, TLS_PORT_PEERS);
    shake(&p, 1000);
    if (tls_session_shake(p.server) != TLS_OPEN)
        fail_msg("%s", tls_session_why(p.server));
    pair_close(&p);
}

static void test_garbage(void **state)
{
    (void)state;
    struct tls_options o = tls_options_of("ca", "n1");
    struct tls_context *context = tls_context_of(&o);
    static const char *const noise[] = {"GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\xff\xff abc",
                                        "\x16\x03\x01\x00\x04\x01\x00\x00\x00", "\x15\x03\x03\x00"};
    for (size_t i = 0; i < sizeof noise / sizeof noise[0]; i++) {
        struct tls_session *s = tls_session_new(context, TLS_PORT_CLIENTS, true);
        uint8_t bytes[64] = {0};
        strcpy((char *)bytes, noise[i]);
        tls_session_input(s, bytes, sizeof bytes);
        assert_int_equal(tls_session_shake(s), TLS_FAILED);
        assert_true(strlen(tls_session_why(s)) > 0);
        assert_int_equal(tls_session_shake(s), TLS_FAILED);
        tls_session_free(s);
    }
    tls_context_close(context);
}

/* A changed byte ends the connection, and no plain byte of that record comes out. */
static void test_forged_record(void **state)
{
    (void)state;
    struct tls_options n1 = tls_options_of("ca", "n1"), n2 = tls_options_of("ca", "n2");
    struct pair p = pair_of(&n1, TLS_PORT_PEERS, &n2, TLS_PORT_PEERS);
    uint8_t plain[100] = {1}, got[100];
    size_t n;
    shake(&p, 1000);
    assert_int_equal(tls_session_write(p.client, plain, sizeof plain), TLS_OPEN);
    struct tls_output *out = tls_session_output(p.client);
    out->data[out->len / 2] ^= 1;
    tls_session_input(p.server, out->data, out->len);
    assert_int_equal(tls_session_read(p.server, got, sizeof got, &n), TLS_FAILED);
    assert_int_equal(n, 0);
    pair_close(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_know_each_other),
        cmocka_unit_test(test_secrets),
        cmocka_unit_test(test_secret_and_certificate),
        cmocka_unit_test(test_who_is_let_in),
        cmocka_unit_test(test_anonymous_clients),
        cmocka_unit_test(test_renegotiation),
        cmocka_unit_test(test_clocks_that_differ),
        cmocka_unit_test(test_revoked),
        cmocka_unit_test(test_revoked_while_it_is_open),
        cmocka_unit_test(test_replaced_while_it_is_open),
        cmocka_unit_test(test_revoked_while_the_ca_is_replaced),
        cmocka_unit_test(test_lists_of_two_cas),
        cmocka_unit_test(test_a_damaged_list_stays),
        cmocka_unit_test(test_new_certificates_of_the_new_ca),
        cmocka_unit_test(test_garbage),
        cmocka_unit_test(test_forged_record),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
