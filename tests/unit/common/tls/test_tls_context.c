/* Files that are bad, each with the words that say so; files that change; names in certificates. */
#include "common/tls/context.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tls_fixture.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define SECRET "0123456789abcdef0123456789abcdef"

static int open_all(void **state)
{
    (void)state;
    tls_fixture_open();
    tls_make("ca", "n1", "troupe://one/node/n1", -60, 3600);
    tls_make("ca", "n2", "troupe://one/node/n2", -60, 7200);
    tls_make("ca", "old", "troupe://one/node/n1", -7200, -3600);
    tls_make("ca", "early", "troupe://one/node/n1", 3600, 7200);
    tls_write("empty", "");
    tls_write("short", "\nhunter2\n");
    tls_write("secret", SECRET "\n");
    tls_write("open", SECRET "\n");
    chmod(tls_file("open"), 0644);
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    tls_fixture_close();
    return 0;
}

static void test_bad_files(void **state)
{
    (void)state;
    static const struct {
        const char *certificate, *key, *ca, *crl, *secret, *says;
    } cases[] = {
        {"n1.pem", "n1.key", "ca.pem", NULL, NULL, NULL},
        {"n1.pem", "n2.key", "ca.pem", NULL, NULL, "n2.key: the key does not belong"},
        {"n1.pem", NULL, "ca.pem", NULL, NULL, "the key is missing"},
        {NULL, "n1.key", "ca.pem", NULL, NULL, "the certificate is missing"},
        {"n1.pem", "n1.key", NULL, NULL, NULL, "no CA"},
        {"n2.pem", "n2.key", "ca.pem", NULL, NULL,
         "does not identify this node, troupe://one/node/n1"},
        {"old.pem", "old.key", "ca.pem", NULL, NULL, "old.pem: the certificate has expired"},
        {"early.pem", "early.key", "ca.pem", NULL, NULL, "not valid yet"},
        {"none.pem", "n1.key", "ca.pem", NULL, NULL, "none.pem: No such file"},
        {"n1.pem", "none.key", "ca.pem", NULL, NULL, "none.key: No such file"},
        {"n1.pem", "n1.key", "none.pem", NULL, NULL, "none.pem: No such file"},
        {"empty", "n1.key", "ca.pem", NULL, NULL, "empty: no readable certificate"},
        {"n1.pem", "empty", "ca.pem", NULL, NULL, "empty: no readable key"},
        {"n1.pem", "n1.key", "empty", NULL, NULL, "empty: no readable CA certificate"},
        {"n1.pem", "n1.key", "ca.pem", "empty", NULL,
         "empty: no readable certificate revocation list"},
        {NULL, NULL, NULL, NULL, "secret", NULL},
        {NULL, NULL, NULL, NULL, "short", "short: line 2 has 7 characters"},
        {NULL, NULL, NULL, NULL, "empty", "empty: the file contains no secret"},
        {NULL, NULL, NULL, NULL, "none", "none: No such file"},
        {NULL, NULL, NULL, NULL, "open", "open: the file is world-readable"},
        {NULL, NULL, NULL, NULL, NULL, "needs a CA certificate or the cluster secret"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char errmsg[TLS_ERRMSG_BYTES] = "";
        struct tls_context *context = NULL;
        struct tls_options o = {.policy = TLS_REQUIRE, .cluster = "one", .node = "n1"};
        o.certificate = cases[i].certificate == NULL ? "" : tls_file(cases[i].certificate);
        o.key = cases[i].key == NULL ? NULL : tls_file(cases[i].key);
        o.ca = cases[i].ca == NULL ? NULL : tls_file(cases[i].ca);
        o.crl = cases[i].crl == NULL ? NULL : tls_file(cases[i].crl);
        o.secret = cases[i].secret == NULL ? NULL : tls_file(cases[i].secret);
        int rc = tls_context_open(&context, &o, errmsg);
        bool as_expected = cases[i].says == NULL
                               ? rc == 0
                               : rc == TROUPE_EINVAL && strstr(errmsg, cases[i].says) != NULL;
        if (!as_expected)
            fail_msg("case %zu: %d, '%s'", i, rc, errmsg);
        tls_context_close(context);
    }
}

static void test_world_readable_key(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_context *context;
    struct tls_options o = tls_options_of("ca", "n1");
    chmod(o.key, 0644);
    assert_int_equal(tls_context_open(&context, &o, errmsg), TROUPE_EINVAL);
    assert_non_null(strstr(errmsg, "n1.key: the file is world-readable; run chmod"));
    chmod(o.key, 0600);
}

static void openssl(const char *format, const char *in, const char *out)
{
    char command[4 * TLS_FIXTURE_PATH_BYTES];
    snprintf(command, sizeof command, format, in, out);
    assert_int_equal(system(command), 0);
}

/* OpenSSL would ask for the password, and a node that nobody sits at would wait for ever. */
static void test_key_with_a_password(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_context *context;
    struct tls_options o = tls_options_of("ca", "n1");
    o.key = tls_file("locked.key");
    openssl("openssl pkey -in %s -out %s -aes128 -passout pass:sesame", tls_file("n1.key"), o.key);
    assert_int_equal(tls_context_open(&context, &o, errmsg), TROUPE_EINVAL);
    if (strstr(errmsg, "locked.key: the key has a password") == NULL)
        fail_msg("%s", errmsg);
}

/* Certificates of such a CA are taken by nobody. */
static void test_ca_and_key_that_do_not_fit(void **state)
{
    (void)state;
    char errmsg[TLS_ERRMSG_BYTES] = "";
    struct tls_pair ca = {tls_file("ca.pem"), tls_file("other-ca.key")};
    struct tls_mint mint = {.out = {tls_file("no.pem"), tls_file("no.key")}, .to_s = 60};
    struct tls_identity who = {.role = TLS_NODE, .cluster = "one", .name = "no"};
    assert_int_equal(tls_mint_certificate(&mint, &ca, &who, NULL, errmsg), TROUPE_EINVAL);
    if (strstr(errmsg, "other-ca.key: the key does not belong to the CA") == NULL)
        fail_msg("%s", errmsg);
    assert_int_equal(tls_mint_revoke(&ca, tls_file("n1.pem"), tls_file("no-crl"), errmsg),
                     TROUPE_EINVAL);
    assert_int_equal(access(tls_file("no-crl"), F_OK), -1);
}

static void test_reload(void **state)
{
    (void)state;
    bool changed;
    const char *file;
    char errmsg[TLS_ERRMSG_BYTES];
    tls_make("ca", "first", "troupe://one/node/n1", -60, 3600);
    tls_make("ca", "second", "troupe://one/node/n1", -60, 7200);
    struct tls_options o = tls_options_of("ca", "first");
    struct tls_context *context = tls_context_of(&o);
    int64_t ends_s = tls_context_expires(context, &file);
    assert_non_null(strstr(file, "first.pem"));
    assert_int_equal(tls_context_reload(context, false, &changed, errmsg), 0);
    assert_false(changed);
    assert_int_equal(tls_context_reload(context, true, &changed, errmsg), 0);
    assert_true(changed);
    /* Half of it: the old ones stay. */
    assert_int_equal(rename(tls_file("second.pem"), tls_file("first.pem")), 0);
    assert_int_equal(tls_context_reload(context, false, &changed, errmsg), TROUPE_EINVAL);
    assert_false(changed);
    assert_int_equal(tls_context_expires(context, &file), ends_s);
    assert_int_equal(rename(tls_file("second.key"), tls_file("first.key")), 0);
    assert_int_equal(tls_context_reload(context, false, &changed, errmsg), 0);
    assert_true(changed);
    /* They were made one after the other. */
    assert_in_range(tls_context_expires(context, &file) - ends_s, 3600, 3660);
    tls_context_close(context);
}

static void test_reload_keeps_a_verified_certificate(void **state)
{
    (void)state;
    static const struct {
        const char *before, *after; /* the issuers */
        bool is_node, is_refused;
    } cases[] = {
        {"ca", "other-ca", true, true},        {"ca", "ca", true, false},
        {"other-ca", "other-ca", true, false}, {"other-ca", "ca", true, false},
        {"ca", "other-ca", false, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        bool changed;
        const char *file;
        char errmsg[TLS_ERRMSG_BYTES];
        tls_make(cases[i].before, "own", "troupe://one/node/n1", -60, 3600);
        tls_make(cases[i].after, "next", "troupe://one/node/n1", -60, 7200);
        struct tls_options o = tls_options_of("ca", "own");
        o.node = cases[i].is_node ? "n1" : NULL;
        struct tls_context *context = tls_context_of(&o);
        int64_t ends_s = tls_context_expires(context, &file);
        assert_int_equal(rename(tls_file("next.pem"), tls_file("own.pem")), 0);
        assert_int_equal(rename(tls_file("next.key"), tls_file("own.key")), 0);
        assert_int_equal(tls_context_reload(context, true, &changed, errmsg),
                         cases[i].is_refused ? TROUPE_EINVAL : 0);
        assert_int_equal(tls_context_expires(context, &file) == ends_s, cases[i].is_refused);
        if (cases[i].is_refused)
            assert_non_null(strstr(errmsg, "does not verify the certificate"));
        tls_context_close(context);
        assert_int_equal(unlink(tls_file("own.pem")), 0);
        assert_int_equal(unlink(tls_file("own.key")), 0);
    }
}

/* Removing the list must not let revoked certificates in again. */
static void test_a_list_may_come_but_not_go(void **state)
{
    (void)state;
    bool changed;
    char errmsg[TLS_ERRMSG_BYTES];
    struct tls_options o = tls_options_of("ca", "n1");
    o.crl = tls_file("coming-crl");
    o.crl_may_come = true;
    struct tls_context *context = tls_context_of(&o);
    tls_take_back("ca", "n2", "coming-crl");
    assert_int_equal(tls_context_reload(context, false, &changed, errmsg), 0);
    assert_true(changed);
    assert_int_equal(unlink(tls_file("coming-crl")), 0);
    assert_int_equal(tls_context_reload(context, false, &changed, errmsg), TROUPE_EINVAL);
    assert_false(changed);
    tls_context_close(context);
}

/* A file that cannot be used is tried again at each look, though it looks as before: what was wrong
 * may have been its mode, which is no part of how a file looks. */
static void test_bad_files_are_tried_again(void **state)
{
    (void)state;
    bool changed;
    char errmsg[TLS_ERRMSG_BYTES];
    tls_make("ca", "renewed", "troupe://one/node/n1", -60, 3600);
    tls_make("ca", "newer", "troupe://one/node/n1", -60, 3600);
    struct tls_options o = tls_options_of("ca", "renewed");
    struct tls_context *context = tls_context_of(&o);
    assert_int_equal(chmod(tls_file("newer.key"), 0644), 0);
    assert_int_equal(rename(tls_file("newer.pem"), tls_file("renewed.pem")), 0);
    assert_int_equal(rename(tls_file("newer.key"), tls_file("renewed.key")), 0);
    for (int i = 0; i < 2; i++)
        assert_int_equal(tls_context_reload(context, false, &changed, errmsg), TROUPE_EINVAL);
    assert_int_equal(chmod(tls_file("renewed.key"), 0600), 0);
    assert_int_equal(tls_context_reload(context, false, &changed, errmsg), 0);
    assert_true(changed);
    tls_context_close(context);
}

static void test_identities(void **state)
{
    (void)state;
    static const struct {
        const char *uri;
        enum tls_role role;
    } cases[] = {
        {"troupe://one/node/n1", TLS_NODE},
        {"troupe://a.b-c_d/user/x", TLS_USER},
        {"troupe://one/node/", TLS_NOBODY},
        {"troupe://one/node", TLS_NOBODY},
        {"troupe://one/root/x", TLS_NOBODY},
        {"troupe:///node/n1", TLS_NOBODY},
        {"troupe://one/node/n1/", TLS_NOBODY},
        {"troupe://one/node/n1/x", TLS_NOBODY},
        {"https://one/node/n1", TLS_NOBODY},
        {"troupe://", TLS_NOBODY},
        {"", TLS_NOBODY},
        {"troupe://one/node/.x", TLS_NOBODY},
        {"troupe://one/node/a b", TLS_NOBODY},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tls_identity who;
        char uri[TLS_URI_BYTES];
        bool ok = tls_identity_parse(&who, cases[i].uri, strlen(cases[i].uri));
        assert_int_equal(ok, cases[i].role != TLS_NOBODY);
        if (!ok)
            continue;
        assert_int_equal(who.role, cases[i].role);
        tls_identity_format(&who, uri);
        assert_string_equal(uri, cases[i].uri);
    }
    struct tls_identity who;
    assert_false(tls_identity_parse(&who, "troupe://one/node/n1\0x", 22));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_files),
        cmocka_unit_test(test_world_readable_key),
        cmocka_unit_test(test_key_with_a_password),
        cmocka_unit_test(test_ca_and_key_that_do_not_fit),
        cmocka_unit_test(test_reload),
        cmocka_unit_test(test_reload_keeps_a_verified_certificate),
        cmocka_unit_test(test_a_list_may_come_but_not_go),
        cmocka_unit_test(test_bad_files_are_tried_again),
        cmocka_unit_test(test_identities),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
