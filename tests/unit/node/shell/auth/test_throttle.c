/* Who waits after how many refusals, on times that the test makes up; and that on a real listener
 * nobody else does. */
#include "node/shell/auth/throttle.h"

#include <nng/supplemental/util/platform.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/shell/auth/auth.h"
#include "node/shell/rpc/rpc_impl.h"
#include "tests/integration/fixtures/sp.h"
#include "tests/integration/fixtures/tls_pipe.h"
#include "tests/unit/node/shell/shell_fixture.h"
#include "tls_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NOW_MS = 1000000, MANY = 100000, FAILURES = 60, ROUNDS_MAX = 100 };

static struct throttle table;
static struct shell_fixture node;

static void host_of(uint32_t n, uint8_t host[SLOTS_HOST_BYTES])
{
    memset(host, 0, SLOTS_HOST_BYTES);
    host[10] = host[11] = 0xFF;
    host[12] = 10;
    memcpy(host + 13, &n, 3);
}

static void who_is_refused_again_and_again_waits(void **state)
{
    (void)state;
    uint8_t bad[SLOTS_HOST_BYTES], good[SLOTS_HOST_BYTES];
    memset(&table, 0, sizeof table);
    host_of(1, bad);
    host_of(2, good);
    assert_int_equal(throttle_spend(&table, bad, THROTTLE_BURST, NOW_MS), 0);
    assert_int_equal(throttle_spend(&table, bad, 1, NOW_MS), 1000 / THROTTLE_PER_S);
    assert_int_equal(throttle_spend(&table, bad, MANY, NOW_MS), THROTTLE_WAIT_MS_MAX);
    assert_int_equal(throttle_wait(&table, bad, NOW_MS), THROTTLE_WAIT_MS_MAX);
    assert_int_equal(throttle_wait(&table, good, NOW_MS), 0);
    assert_int_equal(throttle_wait(&table, bad, NOW_MS + THROTTLE_WAIT_MS_MAX), 0);
    assert_int_equal(throttle_spend(&table, bad, 1, NOW_MS + 60000), 0); /* all is forgotten */
    /* But who was good for long may not be worse than others then. */
    assert_int_equal(throttle_spend(&table, bad, THROTTLE_BURST + 1, NOW_MS + 120000),
                     1000 / THROTTLE_PER_S);
}

static void crowds_do_not_hide_the_worst(void **state)
{
    (void)state;
    uint8_t bad[SLOTS_HOST_BYTES], other[SLOTS_HOST_BYTES];
    memset(&table, 0, sizeof table);
    host_of(0, bad);
    throttle_spend(&table, bad, MANY, NOW_MS);
    for (uint32_t i = 1; i < MANY; i++) {
        host_of(i, other);
        assert_int_equal(throttle_spend(&table, other, 1, NOW_MS), 0);
    }
    assert_int_equal(throttle_wait(&table, bad, NOW_MS), THROTTLE_WAIT_MS_MAX);
}

/* ---- on a listener ---- */

static uint64_t receive(int fd, char text[256])
{
    struct shell_frame frame;
    assert_true(shell_recv(fd, &frame));
    const struct rpc_result *r = &frame.reply.results[0];
    snprintf(text, 256, "%.*s", (int)r->message.len, (const char *)r->message.data);
    uint64_t status = r->status;
    shell_frame_free(&frame);
    return status;
}

static uint64_t ask(int fd, uint32_t id, const char *method, char text[256])
{
    shell_send(fd, id, method, "x", 1);
    return receive(fd, text);
}

/* Sends calls in one write, because round trips on a busy machine are as slow as the throttle. */
static void send_burst(int fd, uint32_t first_id, const char *method)
{
    static uint8_t bytes[THROTTLE_BURST * 128];
    size_t len = 0;
    for (uint32_t i = 0; i < THROTTLE_BURST; i++)
        len += shell_frame(bytes + len, sizeof bytes - len, first_id + i, method, "x", 1);
    shell_write(fd, bytes, len);
}

static int greet(int fd)
{
    uint8_t hello[SP_BYTES];
    sp_put_hello(fd, SP_REQ);
    sp_read(fd, hello, sizeof hello);
    return fd;
}

/* Counts the replies that have arrived, without reading them. */
static unsigned replies_waiting(int fd)
{
    static uint8_t bytes[64 << 10];
    ssize_t len = recv(fd, bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);
    unsigned n = 0;
    for (ssize_t at = 0; at + 8 <= len; n++)
        at += 8 + (bytes[at + 6] << 8 | bytes[at + 7]); /* the low bytes of the frame's length */
    return n;
}

/* Both come from one address, as from behind a NAT. The good one has all his answers while the bad
 * one still waits for the next. */
static void one_bad_client_harms_no_other(void **state)
{
    (void)state;
    static const struct catalog empty;
    static const struct catalog_slot none = {&empty};
    struct auth *auth;
    char path[] = "/tmp/troupe-patience-XXXXXX", errmsg[AUTH_ERRMSG_BYTES], text[256] = "";
    static const char rules[] = "allow some blob echo\nbind some @anybody\n";
    int file = mkstemp(path), bad, good;
    assert_int_equal(write(file, rules, sizeof rules - 1), sizeof rules - 1);
    close(file);
    assert_int_equal(auth_open(&auth, path, false, NULL, &none, errmsg), 0);
    shell_start(&node, (struct rpc_options){.auth = auth});
    bad = shell_dial(&node);
    good = shell_dial(&node);
    uint32_t n = 0;
    while (strstr(text, "rejected too often") == NULL && n < MANY)
        assert_int_equal(ask(bad, ++n, "make", text), TROUPE_UNAUTHENTICATED);
    assert_in_range(n, THROTTLE_BURST, MANY - 1);
    send_burst(bad, n + 1, "make");
    send_burst(good, 1, "echo");
    for (uint32_t i = 0; i < THROTTLE_BURST; i++)
        assert_int_equal(receive(good, text), TROUPE_OK);
    assert_in_range(replies_waiting(bad), 0, THROTTLE_BURST / 2);
    close(bad);
    close(good);
    shell_stop(&node);
    auth_close(auth);
    unlink(path);
}

/* Returns how long a new connection from this test has to wait at that time. */
static uint32_t connection_wait_ms(nng_time now_ms)
{
    static const uint8_t loopback[SLOTS_HOST_BYTES] = {[10] = 0xFF, 0xFF, 127, 0, 0, 1};
    pthread_mutex_lock(&node.rpc->lock);
    uint32_t wait_ms = throttle_wait(&node.rpc->failed, loopback, now_ms);
    pthread_mutex_unlock(&node.rpc->lock);
    return wait_ms;
}

/* Who is open already notices nothing, and who comes later gets in, after a while. */
static void failed_proofs_keep_nobody_out(void **state)
{
    (void)state;
    char text[256];
    int bad[FAILURES];
    tls_fixture_open();
    tls_make("ca", "n1", "troupe://one/node/n1", -60, 3600);
    struct tls_options options = tls_options_of("ca", "n1");
    struct tls_context *tls = tls_context_of(&options);
    shell_start(&node, (struct rpc_options){.tls = tls});
    int open = greet(tls_pipe_open(tls, shell_connect(&node), TLS_PORT_CLIENTS, false));
    /* The bucket refills meanwhile, so a slow machine needs more rounds. */
    nng_time from_ms = nng_clock();
    for (int round = 0; connection_wait_ms(from_ms) < THROTTLE_WAIT_MS_MAX * 3 / 4; round++) {
        assert_true(round < ROUNDS_MAX);
        for (int i = 0; i < FAILURES; i++) {
            bad[i] = shell_connect(&node);
            shell_write(bad[i], "nonsense", 8);
        }
        for (int i = 0; i < FAILURES; i++) {
            assert_true(shell_hangs_up(bad[i]));
            close(bad[i]);
        }
        from_ms = nng_clock();
    }
    int late = tls_pipe_open(tls, shell_connect(&node), TLS_PORT_CLIENTS, false);
    assert_int_equal(ask(open, 1, "echo", text), TROUPE_OK);
    assert_int_equal(ask(greet(late), 1, "echo", text), TROUPE_OK);
    assert_true(nng_clock() - from_ms >= THROTTLE_WAIT_MS_MAX / 2);
    close(open);
    close(late);
    tls_pipe_join();
    shell_stop(&node);
    tls_context_close(tls);
    tls_fixture_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_refused_again_and_again_waits),
        cmocka_unit_test(crowds_do_not_hide_the_worst),
        cmocka_unit_test(one_bad_client_harms_no_other),
        cmocka_unit_test(failed_proofs_keep_nobody_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
