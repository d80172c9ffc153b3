/* Streams over TCP on this machine: TLS and plain, both ways at once, who meets whom. */
#include "common/tls/stream.h"

#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { OPERATION_MS = 10000, MUCH = 5000000 };

struct end {
    struct tls_stream stream;
    nng_aio *recv, *send;
};

struct wire {
    nng_stream_listener *listener;
    nng_stream_dialer *dialer;
    struct tls_context *contexts[2];
    struct end client, server;
    int port;
};

static int open_all(void **state)
{
    (void)state;
    tls_fixture_open();
    tls_make("ca", "n1", "troupe://one/node/n1", -60, 3600);
    tls_make("ca", "n2", "troupe://one/node/n2", -60, 3600);
    tls_make("ca", "user", "troupe://one/user/ann", -60, 3600);
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    tls_fixture_close();
    return 0;
}

/* ---- streams that are waited for ---- */

static void end_open(struct end *e, nng_stream *nng, struct tls_context *context, bool server)
{
    assert_true(tls_stream_open(&e->stream, nng, context, TLS_PORT_PEERS, server));
    assert_int_equal(nng_aio_alloc(&e->recv, NULL, NULL), 0);
    assert_int_equal(nng_aio_alloc(&e->send, NULL, NULL), 0);
    nng_aio_set_timeout(e->recv, OPERATION_MS);
    nng_aio_set_timeout(e->send, OPERATION_MS);
}

static void end_close(struct end *e)
{
    tls_stream_close(&e->stream);
    nng_aio_free(e->recv);
    nng_aio_free(e->send);
    tls_stream_free(&e->stream);
}

static struct tls_context *context_of(const char *node, enum tls_policy policy)
{
    struct tls_options o = tls_options_of("ca", node);
    o.policy = policy;
    return policy == TLS_OFF ? NULL : tls_context_of(&o);
}

static void wire_open_as(struct wire *w, const char *who, enum tls_policy client,
                         enum tls_policy server)
{
    char url[64];
    nng_aio *dial, *accept;
    *w = (struct wire){.contexts = {context_of(who, client), context_of("n2", server)}};
    assert_int_equal(nng_stream_listener_alloc(&w->listener, "tcp://127.0.0.1:0"), 0);
    assert_int_equal(nng_stream_listener_listen(w->listener), 0);
    assert_int_equal(nng_stream_listener_get_int(w->listener, NNG_OPT_TCP_BOUND_PORT, &w->port), 0);
    snprintf(url, sizeof url, "tcp://127.0.0.1:%d", w->port);
    assert_int_equal(nng_stream_dialer_alloc(&w->dialer, url), 0);
    assert_int_equal(nng_aio_alloc(&dial, NULL, NULL), 0);
    assert_int_equal(nng_aio_alloc(&accept, NULL, NULL), 0);
    nng_stream_listener_accept(w->listener, accept);
    nng_stream_dialer_dial(w->dialer, dial);
    nng_aio_wait(dial);
    nng_aio_wait(accept);
    assert_int_equal(nng_aio_result(dial), 0);
    assert_int_equal(nng_aio_result(accept), 0);
    end_open(&w->client, nng_aio_get_output(dial, 0), w->contexts[0], false);
    end_open(&w->server, nng_aio_get_output(accept, 0), w->contexts[1], true);
    nng_aio_free(dial);
    nng_aio_free(accept);
}

static void wire_open(struct wire *w, enum tls_policy client, enum tls_policy server)
{
    wire_open_as(w, "n1", client, server);
}

static void wire_close(struct wire *w)
{
    end_close(&w->client);
    end_close(&w->server);
    nng_stream_dialer_free(w->dialer);
    nng_stream_listener_free(w->listener);
    tls_context_close(w->contexts[0]);
    tls_context_close(w->contexts[1]);
}

/* At least a byte, unless that is what makes it ready. */
static int receive(struct end *e, uint8_t *to, size_t room, size_t *n, bool until_ready)
{
    int rc;
    do {
        tls_stream_recv(&e->stream, e->recv, to, room);
        nng_aio_wait(e->recv);
        rc = tls_stream_received(&e->stream, e->recv, n);
    } while (rc == 0 && *n == 0 && !(until_ready && tls_stream_is_ready(&e->stream)));
    return rc;
}

static int send_all(struct end *e, uint8_t *bytes, size_t len)
{
    int rc = 0;
    for (size_t at = 0, n; rc == 0 && at < len; at += n) {
        tls_stream_send(&e->stream, e->send, bytes + at, len - at);
        nng_aio_wait(e->send);
        rc = tls_stream_sent(&e->stream, e->send, &n);
    }
    return rc;
}

/* ---- one side on a thread of its own: it gets ready, and sends while it receives ---- */

struct talk {
    struct end *end;
    size_t room;
    uint8_t seed;
    int rc;
};

static void *send_much(void *arg)
{
    struct talk *t = arg;
    uint8_t *bytes = malloc(MUCH);
    for (size_t i = 0; i < MUCH; i++)
        bytes[i] = (uint8_t)(i * 31 + i / 1000 + t->seed);
    int rc = send_all(t->end, bytes, MUCH);
    free(bytes);
    return rc == 0 ? t : NULL;
}

static void *talk(void *arg)
{
    struct talk *t = arg;
    pthread_t sender;
    uint8_t *buffer = malloc(t->room);
    uint8_t other = (uint8_t)(1 - t->seed);
    size_t total = 0, n = 0;
    void *sent;
    if (!tls_stream_is_ready(&t->end->stream))
        t->rc = receive(t->end, buffer, t->room, &n, true);
    if (t->rc == 0 && pthread_create(&sender, NULL, send_much, t) == 0) {
        while (t->rc == 0 && total < MUCH) {
            for (size_t i = 0; i < n; i++, total++)
                t->rc |= buffer[i] != (uint8_t)(total * 31 + total / 1000 + other);
            if (t->rc == 0 && total < MUCH)
                t->rc = receive(t->end, buffer, t->room, &n, false);
        }
        pthread_join(sender, &sent);
        t->rc |= sent == NULL;
    }
    free(buffer);
    return NULL;
}

static void test_both_ways_at_once(void **state)
{
    (void)state;
    static const struct {
        enum tls_policy client, server;
        size_t room;
    } cases[] = {
        {TLS_REQUIRE, TLS_REQUIRE, 65536}, {TLS_REQUIRE, TLS_ACCEPT, 3000},
        {TLS_ACCEPT, TLS_REQUIRE, 20000},  {TLS_OFF, TLS_ACCEPT, 65536},
        {TLS_OFF, TLS_OFF, 65536},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct wire w;
        pthread_t thread;
        wire_open(&w, cases[i].client, cases[i].server);
        struct talk client = {.end = &w.client, .room = cases[i].room};
        struct talk server = {.end = &w.server, .room = cases[i].room, .seed = 1};
        assert_int_equal(pthread_create(&thread, NULL, talk, &client), 0);
        talk(&server);
        pthread_join(thread, NULL);
        if (client.rc != 0 || server.rc != 0)
            fail_msg("case %zu: %s, %s", i, nng_strerror(client.rc), nng_strerror(server.rc));
        bool tls = cases[i].client != TLS_OFF;
        assert_string_equal(tls_stream_peer(&w.server.stream)->name, tls ? "n1" : "");
        assert_string_equal(tls_stream_peer(&w.client.stream)->name, tls ? "n2" : "");
        wire_close(&w);
    }
}

/* Each says what is wrong, and does not merely hang up. */
static void test_plain_client_of_tls(void **state)
{
    (void)state;
    struct wire w;
    size_t n;
    uint8_t hello[8] = {0, 'S', 'P', 0, 0, 0x30}, got[8];
    wire_open(&w, TLS_OFF, TLS_REQUIRE);
    assert_int_equal(send_all(&w.client, hello, sizeof hello), 0);
    assert_int_equal(receive(&w.server, got, sizeof got, &n, true), NNG_EPROTO);
    assert_non_null(strstr(tls_stream_why(&w.server.stream), "connected without TLS"));
    assert_int_equal(receive(&w.client, got, sizeof got, &n, false), 0);
    assert_int_equal(n, 8);
    assert_int_equal(got[0], TLS_ALERT_BYTE);
    wire_close(&w);
}

static void test_tls_client_of_plain(void **state)
{
    (void)state;
    struct wire w;
    size_t n;
    uint8_t hello[8] = {0, 'S', 'P', 0, 0, 0x31}, got[8];
    wire_open(&w, TLS_REQUIRE, TLS_OFF);
    assert_int_equal(send_all(&w.server, hello, sizeof hello), 0);
    assert_int_equal(receive(&w.client, got, sizeof got, &n, true), NNG_EPROTO);
    assert_true(tls_stream_met_plain(&w.client.stream));
    assert_non_null(strstr(tls_stream_why(&w.client.stream), "does not use TLS"));
    wire_close(&w);
}

/* Half a handshake: the caller's limit ends it. */
static void test_silence(void **state)
{
    (void)state;
    struct wire w;
    size_t n;
    uint8_t part[5] = {TLS_FIRST_BYTE, 3, 1, 2, 0}, got[8];
    wire_open(&w, TLS_OFF, TLS_REQUIRE);
    assert_int_equal(send_all(&w.client, part, sizeof part), 0);
    nng_aio_set_timeout(w.server.recv, 50);
    assert_int_equal(receive(&w.server, got, sizeof got, &n, true), NNG_ETIMEDOUT);
    wire_close(&w);
}

/* A receiver's aio sleeps while its handshake waits for a turn, or its client is throttled. */
static void test_silence_after_a_sleep(void **state)
{
    static const enum tls_policy policies[] = {TLS_OFF, TLS_ACCEPT, TLS_REQUIRE};
    (void)state;
    for (size_t i = 0; i < sizeof policies / sizeof policies[0]; i++) {
        struct wire w;
        size_t n;
        uint8_t got[8] = {0};
        wire_open(&w, TLS_OFF, policies[i]);
        nng_sleep_aio(1, w.server.recv);
        nng_aio_wait(w.server.recv);
        nng_aio_set_timeout(w.server.recv, 20);
        tls_stream_recv(&w.server.stream, w.server.recv, got, sizeof got);
        nng_aio_wait(w.server.recv);
        assert_int_equal(tls_stream_received(&w.server.stream, w.server.recv, &n), NNG_ETIMEDOUT);
        wire_close(&w);
    }
}

/* ---- a refused certificate: under TLS 1.3 the client is ready, and talks, before it hears ---- */

static uint8_t scrap[4096];

/* Ends the receive that is under way. */
static int end_step(struct end *e)
{
    size_t n;
    nng_aio_wait(e->recv);
    return tls_stream_received(&e->stream, e->recv, &n);
}

static int step(struct end *e)
{
    tls_stream_recv(&e->stream, e->recv, scrap, sizeof scrap);
    return end_step(e);
}

/* Leads a user's handshake on a port for nodes until the server has its alert to send. */
static void shake_until_refused(struct wire *w)
{
    size_t n;
    wire_open_as(w, "user", TLS_REQUIRE, TLS_REQUIRE);
    assert_int_equal(step(&w->client), 0);
    assert_int_equal(step(&w->server), 0);
    assert_int_equal(step(&w->server), 0);
    assert_int_equal(receive(&w->client, scrap, sizeof scrap, &n, true), 0);
    while (tls_stream_why(&w->server.stream) == NULL)
        assert_int_equal(step(&w->server), 0);
}

/* Returns the socket of one end of the wire, which nng does not tell. */
static int socket_of(const struct wire *w, bool server)
{
    for (int fd = 0; fd < 1024; fd++) {
        struct sockaddr_in own = {0}, other = {0};
        socklen_t own_len = sizeof own, other_len = sizeof other;
        if (getsockname(fd, (struct sockaddr *)&own, &own_len) == 0 && own.sin_family == AF_INET &&
            getpeername(fd, (struct sockaddr *)&other, &other_len) == 0 &&
            ntohs(server ? own.sin_port : other.sin_port) == w->port)
            return fd;
    }
    fail_msg("the wire has no socket");
    return -1;
}

static void assert_told(const struct end *e, int rc, const char *words)
{
    const char *why = tls_stream_why(&e->stream);
    if (rc != NNG_EPEERAUTH || why == NULL || strstr(why, words) == NULL)
        fail_msg("%s: %s", nng_strerror(rc), why == NULL ? "no reason" : why);
}

/* The alert and the reset of a server that does not linger arrive while nng's poller is off the
 * CPU. A low-water mark plays that: the alert alone does not wake the poller. */
static void test_an_alert_is_read_though_a_reset_follows(void **state)
{
    (void)state;
    struct wire w;
    int much = sizeof scrap;
    shake_until_refused(&w);
    int client = socket_of(&w, false), server = socket_of(&w, true);
    assert_int_equal(setsockopt(client, SOL_SOCKET, SO_RCVLOWAT, &much, sizeof much), 0);
    tls_stream_recv(&w.client.stream, w.client.recv, scrap, sizeof scrap);
    step(&w.server);
    struct sockaddr reset = {.sa_family = AF_UNSPEC};
    assert_int_equal(connect(server, &reset, sizeof reset), 0);
    int rc = end_step(&w.client);
    while (rc == 0)
        rc = step(&w.client);
    assert_told(&w.client, rc, "rejected our certificate");
    wire_close(&w);
}

/* A close with these bytes unread, or before they come, would be answered by a reset. */
static void test_a_server_reads_on_after_its_alert(void **state)
{
    (void)state;
    struct wire w;
    size_t n;
    shake_until_refused(&w);
    assert_int_equal(step(&w.server), 0);
    assert_int_equal(send_all(&w.client, scrap, 8), 0);
    assert_int_equal(step(&w.server), 0);
    assert_int_equal(recv(socket_of(&w, true), scrap, 1, MSG_DONTWAIT | MSG_PEEK), -1);
    assert_told(&w.client, receive(&w.client, scrap, 8, &n, false), "rejected our");
    tls_stream_close(&w.client.stream);
    assert_told(&w.server, step(&w.server), "has a user certificate");
    wire_close(&w);
}

static void test_lingering_ends_for_the_silent_and_the_talkative(void **state)
{
    (void)state;
    for (int talks = 0; talks < 2; talks++) {
        struct wire w;
        int rc;
        size_t sent = 0;
        shake_until_refused(&w);
        nng_aio_set_timeout(w.server.recv, NNG_DURATION_INFINITE);
        while ((rc = step(&w.server)) == 0 && talks) {
            assert_int_equal(send_all(&w.client, scrap, sizeof scrap / 2), 0);
            sent += sizeof scrap / 2;
            assert_true(sent < 128 << 10);
        }
        assert_told(&w.server, rc != 0 ? rc : step(&w.server), "has a user certificate");
        wire_close(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_ways_at_once),
        cmocka_unit_test(test_plain_client_of_tls),
        cmocka_unit_test(test_tls_client_of_plain),
        cmocka_unit_test(test_silence),
        cmocka_unit_test(test_silence_after_a_sleep),
        cmocka_unit_test(test_an_alert_is_read_though_a_reset_follows),
        cmocka_unit_test(test_a_server_reads_on_after_its_alert),
        cmocka_unit_test(test_lingering_ends_for_the_silent_and_the_talkative),
    };
    return cmocka_run_group_tests(tests, open_all, close_all);
}
