/* The web port under TLS: the same certificates and names as on the other ports. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/integration/fixtures/http_client.h"
#include "tests/integration/fixtures/node_proc.h"
#include "tests/integration/fixtures/tls_pipe.h"
#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define HOST "Host: x\r\n"

enum { DAY_S = 86400 };

static struct proc node;
static int web;

static int set_up(void **state)
{
    (void)state;
    tls_fixture_open();
    tls_make("ca", "n1", "troupe://one/node/n1", -DAY_S, DAY_S);
    tls_make("ca", "alice", "troupe://one/user/alice", -DAY_S, DAY_S);
    tls_make("other-ca", "eve", "troupe://one/user/alice", -DAY_S, DAY_S);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&node);
    tls_pipe_join();
    tls_fixture_close();
    return 0;
}

static void start(const char *option)
{
    char ca[256], cert[256], key[256], acl[256];
    snprintf(ca, sizeof ca, "--tls-ca=%s", tls_file("ca.pem"));
    snprintf(cert, sizeof cert, "--tls-cert=%s", tls_file("n1.pem"));
    snprintf(key, sizeof key, "--tls-key=%s", tls_file("n1.key"));
    snprintf(acl, sizeof acl, "--acl=%s", tls_file("acl"));
    tls_write("acl", "bind write alice\n");
    node_start(&node, NULL,
               (const char *const[]){"--name", "n1", "--cluster", "one", "--kinds", NODE_COUNTER,
                                     "--store", "memory:", "--http-listen", "127.0.0.1:0", ca, cert,
                                     key, acl, option, NULL});
    const char *line = proc_wait_line(&node, "\"msg\":\"ready\"", PROC_TIMEOUT_MS);
    const char *at = line == NULL ? NULL : strstr(line, "\"http\":\"127.0.0.1:");
    assert_non_null(at);
    web = atoi(at + strlen("\"http\":\"127.0.0.1:"));
}

/* The connection keeps what it needs of the context. */
static int dial_as(const char *ca, const char *name)
{
    struct tls_options options = tls_options_of(ca, name);
    struct tls_context *context = tls_context_of(&options);
    int fd = tls_pipe_open(context, http_dial(web), TLS_PORT_WEB, false);
    tls_context_close(context);
    return fd;
}

static void certificates_say_who_calls(void **state)
{
    (void)state;
    start("--tls-anonymous=off");
    int fd = dial_as("ca", "alice");
    for (int i = 1; i <= 3; i++) {
        http_say(fd, "POST /v1/call/counter/a/incr HTTP/1.1\r\n" HOST "\r\n");
        assert_int_equal(http_hear(fd).status, 200);
    }
    http_say(fd, "POST /v1/cluster/drain HTTP/1.1\r\n" HOST "\r\n");
    struct http_heard h = http_hear(fd);
    assert_int_equal(h.status, 403);
    assert_non_null(strstr(h.body, "alice may not"));
    close(fd);
    fd = dial_as("ca", "alice"); /* a stream, and a large answer */
    http_say(fd, "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n");
    assert_non_null(http_hear_until(fd, "id: "));
    close(fd);

    fd = dial_as("other-ca", "eve");
    http_say(fd, "GET /v1/call/counter/a/read HTTP/1.1\r\n" HOST "\r\n");
    assert_int_equal(http_hear(fd).status, 0);
    close(fd);
    h = http_ask(web, "GET / HTTP/1.1\r\n" HOST "\r\n");
    assert_int_equal(h.status, 400);
    assert_non_null(strstr(h.body, "https://"));
    node_stop(&node);
}

static void it_can_be_without_when_others_have_it(void **state)
{
    (void)state;
    start("--http-tls=off");
    assert_int_equal(http_ask(web, "GET / HTTP/1.1\r\n" HOST "\r\n").status, 200);
    assert_int_equal(http_ask(web, "GET /v1/call/counter/a/read HTTP/1.1\r\n" HOST "\r\n").status,
                     401);
    node_stop(&node);
}

/* Also if he says nothing more, and only listens. */
static void who_is_revoked_is_closed(void **state)
{
    char crl[256];
    (void)state;
    tls_make("ca", "gone", "troupe://one/user/gone", -DAY_S, DAY_S);
    tls_take_back("ca", "gone", "crl");
    snprintf(crl, sizeof crl, "--tls-crl=%s", tls_file("crl"));
    start(crl);
    int fd = dial_as("ca", "alice");
    http_say(fd, "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n");
    assert_non_null(http_hear_until(fd, "id: "));
    tls_take_back("ca", "alice", "crl");
    proc_signal(&node, SIGHUP);
    assert_true(http_is_closed(fd, HTTP_CLIENT_MS));
    close(fd);
    node_stop(&node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(certificates_say_who_calls, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_is_revoked_is_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_can_be_without_when_others_have_it, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
