/* See tls_fixture.h. */
#include "tls_fixture.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { FILES_KEPT = 16, DAY_S = 86400 };

static char dir[] = "/tmp/troupe-tls-XXXXXX";

const char *tls_file(const char *name)
{
    static char paths[FILES_KEPT][TLS_FIXTURE_PATH_BYTES];
    static unsigned next;
    char *path = paths[next++ % FILES_KEPT];
    snprintf(path, TLS_FIXTURE_PATH_BYTES, "%s/%s", dir, name);
    return path;
}

static const char *with(const char *name, const char *end)
{
    char text[TLS_FIXTURE_PATH_BYTES / 2];
    snprintf(text, sizeof text, "%s%s", name, end);
    return tls_file(text);
}

static void make_ca(const char *name, const char *cluster)
{
    char errmsg[TLS_ERRMSG_BYTES] = "";
    struct tls_mint mint = {.out = {with(name, ".pem"), with(name, ".key")}, .to_s = DAY_S};
    if (tls_mint_ca(&mint, cluster, errmsg) != 0)
        fail_msg("%s", errmsg);
}

void tls_fixture_open(void)
{
    strcpy(dir + strlen(dir) - 6, "XXXXXX");
    assert_non_null(mkdtemp(dir));
    make_ca("ca", "one");
    make_ca("other-ca", "one");
}

void tls_fixture_close(void)
{
    char command[64];
    snprintf(command, sizeof command, "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}

void tls_make(const char *ca, const char *name, const char *uri, int64_t from_s, int64_t to_s)
{
    char errmsg[TLS_ERRMSG_BYTES] = "";
    struct tls_identity who;
    struct tls_pair signer = {with(ca, ".pem"), with(ca, ".key")};
    struct tls_mint mint = {
        .out = {with(name, ".pem"), with(name, ".key")}, .from_s = from_s, .to_s = to_s};
    assert_true(tls_identity_parse(&who, uri, strlen(uri)));
    if (tls_mint_certificate(&mint, &signer, &who, (const char *const[]){"localhost", NULL},
                             errmsg) != 0)
        fail_msg("%s", errmsg);
}

void tls_take_back(const char *ca, const char *name, const char *list)
{
    char errmsg[TLS_ERRMSG_BYTES] = "";
    struct tls_pair signer = {with(ca, ".pem"), with(ca, ".key")};
    if (tls_mint_revoke(&signer, with(name, ".pem"), tls_file(list), errmsg) != 0)
        fail_msg("%s", errmsg);
}

void tls_write(const char *name, const char *text)
{
    int fd = open(tls_file(name), O_WRONLY | O_CREAT | O_TRUNC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
}

struct tls_options tls_options_of(const char *ca, const char *name)
{
    struct tls_options o = {.policy = TLS_REQUIRE, .ca = with(ca, ".pem"), .cluster = "one"};
    if (name != NULL) {
        o.certificate = with(name, ".pem");
        o.key = with(name, ".key");
    }
    return o;
}

struct tls_context *tls_context_of(const struct tls_options *options)
{
    char errmsg[TLS_ERRMSG_BYTES] = "";
    struct tls_context *context;
    if (tls_context_open(&context, options, errmsg) != 0)
        fail_msg("%s", errmsg);
    return context;
}
