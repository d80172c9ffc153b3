/* Requests to a node at whose address another one answers: it has a certificate of the cluster, but
 * not that of the node that is meant. */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "peers_fixture.h"
#include "tests/integration/fixtures/sp.h"
#include "tests/integration/fixtures/tls_pipe.h"
#include "tests/support/receive.h"
#include "tls_fixture.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static struct tls_context *n1, *n3;

static struct tls_context *context_of(const char *name, const char *uri)
{
    tls_make("ca", name, uri, -60, 3600);
    struct tls_options options = tls_options_of("ca", name);
    return tls_context_of(&options);
}

static int open_all(void **state)
{
    (void)state;
    tls_fixture_open();
    n1 = context_of("n1", "troupe://one/node/n1");
    n3 = context_of("n3", "troupe://one/node/n3");
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    tls_context_close(n1);
    tls_context_close(n3);
    tls_fixture_close();
    return 0;
}

static int listen_somewhere(char address[64])
{
    struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof addr;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&addr, sizeof addr), 0);
    assert_int_equal(listen(fd, 8), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&addr, &len), 0);
    snprintf(address, 64, "127.0.0.1:%d", ntohs(addr.sin_port));
    return fd;
}

/* n1 asks `node`, and n3 answers the dial. How many bytes of the greeting n3 gets. */
static ssize_t greeting_for(const char *node, int *error)
{
    char address[64];
    uint8_t hello[SP_BYTES];
    struct peers_fixture f;
    int listener = listen_somewhere(address);
    peers_start(&f, (struct peers_options){.tls = n1});
    struct ask *ask = ask_new(1, address, PEERS_NO_DEADLINE_MS, 0);
    snprintf(ask->request.node, sizeof ask->request.node, "%s", node);
    ask_send(&f, &ask, 1);
    int fd = tls_pipe_open(n3, accept(listener, NULL, NULL), TLS_PORT_PEERS, true);
    ssize_t n = receive_all(fd, hello, sizeof hello);
    close(fd);
    close(listener);
    ask_wait(&f, 1);
    *error = ask->request.error;
    ask_free(ask);
    peers_stop(&f);
    tls_pipe_join();
    return n;
}

static void only_the_node_that_is_meant_is_asked(void **state)
{
    (void)state;
    int error;
    assert_int_equal(greeting_for("n2", &error), 0);
    assert_int_equal(error, TROUPE_EUNAVAILABLE);
    assert_int_equal(greeting_for("n3", &error), SP_BYTES);
    assert_int_equal(greeting_for("", &error), SP_BYTES);
}

/* While a request is under way. */
static void a_revoked_node_is_asked_no_more(void **state)
{
    (void)state;
    bool changed;
    char address[64], errmsg[TLS_ERRMSG_BYTES], list[TLS_FIXTURE_PATH_BYTES];
    uint8_t bytes[SP_BYTES];
    struct peers_fixture f;
    struct tls_options options = tls_options_of("ca", "n1");
    tls_make("ca", "gone", "troupe://one/node/gone", -60, 3600);
    tls_take_back("ca", "gone", "crl");
    snprintf(list, sizeof list, "%s", tls_file("crl"));
    options.crl = list;
    struct tls_context *strict = tls_context_of(&options);
    int listener = listen_somewhere(address);
    peers_start(&f, (struct peers_options){.tls = strict});
    struct ask *ask = ask_new(1, address, PEERS_NO_DEADLINE_MS, 0);
    ask_send(&f, &ask, 1);
    int fd = tls_pipe_open(n3, accept(listener, NULL, NULL), TLS_PORT_PEERS, true);
    sp_read(fd, bytes, sizeof bytes);
    sp_put_hello(fd, 0x31);           /* REP */
    sp_read(fd, bytes, sizeof bytes); /* the request's length */
    tls_take_back("ca", "n3", "crl");
    assert_int_equal(tls_context_reload(strict, true, &changed, errmsg), 0);
    peers_look_again(f.peers);
    ask_wait(&f, 1);
    assert_int_equal(ask->request.error, TROUPE_EOUTCOME);
    close(fd);
    close(listener);
    ask_free(ask);
    peers_stop(&f);
    tls_pipe_join();
    tls_context_close(strict);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_node_that_is_meant_is_asked),
        cmocka_unit_test(a_revoked_node_is_asked_no_more),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
