/* The HTTP server against clients that mean no good: each gets an answer or is closed, and the
 * server goes on. Its limits are small here, so that nobody waits long for them. */
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/http/head.h"
#include "common/http/http.h"
#include "tests/integration/fixtures/http_client.h"
#include "tests/integration/fixtures/proc.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define HOST "Host: x\r\n"

enum { CONNECTIONS_MAX = 8, BODY_MAX = 100000, UNREAD_MAX = 400000, HOLD_MS = 200 };
enum { HUGE_BYTES = 12 << 20 /* more than the sockets take */ };

static struct {
    uv_loop_t loop;
    uv_async_t stop;
    pthread_t thread;
    struct http_server *http;
    int port;
    struct http_request *kept; /* is answered later */
    atomic_uint closed;        /* streams */
} server;

static void on_close(struct http_stream *stream, void *data)
{
    (void)stream;
    (void)data;
    atomic_fetch_add(&server.closed, 1);
}

static const struct http_stream_events events = {.on_close = on_close};

static bool is(struct troupe_bytes text, const char *word)
{
    return troupe_bytes_equal(text, troupe_bytes_of(word));
}

/* /flood is a stream of more than anybody takes; /large gets much, /huge very much; after /hold one
 * waits; /keep is answered at the next request; others get their path and body's length. */
static void on_request(void *data, struct http_request *r)
{
    static char much[UNREAD_MAX / 4], very_much[HUGE_BYTES];
    char text[256];
    (void)data;
    if (is(r->path, "/keep")) {
        server.kept = r;
        return;
    }
    if (is(r->path, "/stream") || is(r->path, "/flood")) {
        const struct http_answer head = {.status = 200, .body = troupe_bytes_of("begin\n")};
        bool flood = is(r->path, "/flood");
        struct http_stream *s = http_stream_begin(r, &head, &events, NULL);
        for (int i = 0; flood && i < 200; i++)
            http_stream_write(s, troupe_bytes(much, sizeof much));
        return;
    }
    if (is(r->path, "/large") || is(r->path, "/huge")) {
        struct http_answer large = {.status = 200, .body = troupe_bytes(much, sizeof much)};
        if (is(r->path, "/huge"))
            large.body = troupe_bytes(very_much, sizeof very_much);
        http_answer(r, &large);
        return;
    }
    if (is(r->path, "/hold"))
        http_hold(r, HOLD_MS);
    snprintf(text, sizeof text, "%.*s %zu", (int)r->path.len, (const char *)r->path.data,
             r->body.len);
    const struct http_field field = {troupe_bytes_of("X-Said"), troupe_bytes_of("a\r\nb: c")};
    const struct http_answer answer = {
        .status = 200, .fields = &field, .fields_n = 1, .body = troupe_bytes_of(text)};
    if (server.kept != NULL) {
        struct http_request *kept = server.kept;
        server.kept = NULL;
        http_answer(kept, &answer);
    }
    http_answer(r, &answer);
}

static void on_stop(uv_async_t *async)
{
    http_close(server.http, NULL, NULL);
    uv_close((uv_handle_t *)async, NULL);
}

static void *run(void *data)
{
    uv_run(&server.loop, UV_RUN_DEFAULT);
    return data;
}

static int begin(uint64_t memory_max, uint32_t stalled_ms)
{
    char bound[HTTP_ADDRESS_BYTES], errmsg[HTTP_ERRMSG_BYTES];
    const struct http_options options = {
        .address = "127.0.0.1:0",
        .connections_max = CONNECTIONS_MAX,
        .body_bytes_max = BODY_MAX,
        .unread_bytes_max = UNREAD_MAX,
        .message_bytes_max = 1000,
        .memory_max = memory_max,
        .head_ms = 1000,
        .idle_ms = 3000,
        .stalled_ms = stalled_ms,
        .on_request = on_request,
    };
    signal(SIGPIPE, SIG_IGN);
    atomic_store(&server.closed, 0);
    assert_int_equal(uv_loop_init(&server.loop), 0);
    assert_int_equal(uv_async_init(&server.loop, &server.stop, on_stop), 0);
    assert_int_equal(http_listen(&server.http, &server.loop, &options, bound, errmsg), 0);
    server.port = atoi(strrchr(bound, ':') + 1);
    return pthread_create(&server.thread, NULL, run, NULL);
}

static int set_up(void **state)
{
    (void)state;
    return begin(1 << 20, 1000);
}

/* Clients may take long to read, and have much to read. */
static int set_up_patient(void **state)
{
    (void)state;
    return begin(2 * HUGE_BYTES, HTTP_CLIENT_MS);
}

/* All handles are closed, whatever the test has left open. */
static int tear_down(void **state)
{
    (void)state;
    uv_async_send(&server.stop);
    pthread_join(server.thread, NULL);
    assert_int_equal(uv_loop_close(&server.loop), 0);
    return 0;
}

static void goes_on(void)
{
    struct http_heard h = http_ask(server.port, "GET /ok HTTP/1.1\r\n" HOST "\r\n");
    assert_int_equal(h.status, 200);
    assert_string_equal(h.body, "/ok 0");
    assert_non_null(strstr(h.head, "X-Said: a  b: c\r\n"));
}

/* What follows a request that is refused is not looked at. */
static void nothing_is_smuggled(void **state)
{
    static const char *const bad[] = {
        "POST / HTTP/1.1\r\n" HOST
        "Content-Length: 6\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\n" HOST "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\n" HOST "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\n" HOST "Content-Length: 0\r\nContent-Length: 44\r\n\r\n",
        "POST / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n0x1\r\na\r\n0\r\n\r\n",
        "POST / HTTP/1.1\r\n" HOST "X: y\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    };
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        int fd = http_dial(server.port);
        http_say(fd, bad[i]);
        http_say(fd, "GET /smuggled HTTP/1.1\r\n" HOST "\r\n");
        assert_in_range(http_hear(fd).status, 400, 501);
        assert_int_equal(http_hear(fd).status, 0);
        close(fd);
    }
    goes_on();
}

static void too_much_is_refused(void **state)
{
    static char much[60000];
    (void)state;
    memset(much, 'x', sizeof much);
    int fd = http_dial(server.port);
    http_say(fd, "GET / HTTP/1.1\r\n" HOST);
    for (int i = 0; i < 1000000 / 16; i++) /* a million headers, if anybody took them */
        http_say(fd, "a:b\r\na:b\r\na:b\r\na:b\r\na:b\r\na:b\r\na:b\r\na:b\r\n"
                     "a:b\r\na:b\r\na:b\r\na:b\r\na:b\r\na:b\r\na:b\r\na:b\r\n");
    close(fd);
    assert_int_equal(
        http_ask(server.port, "POST / HTTP/1.1\r\n" HOST "Content-Length: 100001\r\n\r\n").status,
        413);
    assert_int_equal(http_ask(server.port, "POST / HTTP/1.1\r\n" HOST
                                           "Transfer-Encoding: chunked\r\n\r\nffffff\r\n")
                         .status,
                     413);
    for (size_t more = 0; more < 2; more++) { /* the headers, as much as there may be */
        static const char begin[] = "GET / HTTP/1.1\r\n" HOST "X: ";
        fd = http_dial(server.port);
        http_say(fd, begin);
        http_say_bytes(fd, much, HTTP_HEAD_BYTES_MAX + more - strlen(begin) - 4);
        http_say(fd, "\r\n\r\n");
        assert_int_equal(http_hear(fd).status, more == 0 ? 200 : 431);
        close(fd);
    }
    fd = http_dial(server.port); /* no chunk is too large, and both are */
    http_say(fd, "POST / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\nea60\r\n");
    http_say_bytes(fd, much, 60000);
    http_say(fd, "\r\nea60\r\n");
    assert_int_equal(http_hear(fd).status, 413);
    close(fd);
    struct http_heard h = http_ask(server.port, "POST /b HTTP/1.1\r\n" HOST "Content-Length: 3\r\n"
                                                "Expect: 100-continue\r\n\r\n");
    assert_int_equal(h.status, 100);
    goes_on();
}

static void the_slow_are_told_and_closed(void **state)
{
    static const char *const parts[] = {
        "GET / HT", "POST / HTTP/1.1\r\n" HOST "Content-Length: 5\r\n\r\n12",
        "POST / HTTP/1.1\r\n" HOST "Transfer-Encoding: chunked\r\n\r\n5\r\n12"};
    int fds[3];
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        fds[i] = http_dial(server.port);
        http_say(fds[i], parts[i]);
    }
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(http_hear(fds[i]).status, 408);
        close(fds[i]);
    }
    int idle = http_dial(server.port);
    assert_true(http_is_closed(idle, HTTP_CLIENT_MS));
    close(idle);
    goes_on();
}

static void who_does_not_read_is_closed(void **state)
{
    (void)state;
    int fd = http_dial(server.port);
    http_say(fd, "GET /flood HTTP/1.1\r\n" HOST "\r\n");
    long until_ms = proc_now_ms() + HTTP_CLIENT_MS;
    while (atomic_load(&server.closed) == 0 && proc_now_ms() < until_ms)
        usleep(1000);
    assert_int_equal(atomic_load(&server.closed), 1);
    close(fd);
    goes_on();
}

/* Returns when the server has closed this connection, which has its last answer. */
static void wait_closed(int fd)
{
    long until_ms = proc_now_ms() + HTTP_CLIENT_MS;
    while (send(fd, "x", 1, MSG_NOSIGNAL) == 1 && proc_now_ms() < until_ms)
        usleep(1000);
    assert_true(proc_now_ms() < until_ms);
}

/* A client that has all of its last answer and merely stays is closed; this one is not. */
static void who_reads_slowly_gets_the_whole_last_answer(void **state)
{
    static char part[1 << 16];
    size_t heard = 0;
    (void)state;
    int slow = http_dial(server.port), stays = http_dial(server.port);
    http_say(slow, "GET /huge HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n");
    http_say(stays, "GET /ok HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n");
    assert_int_equal(http_hear(stays).status, 200);
    wait_closed(stays);
    for (ssize_t n; (n = recv(slow, part, sizeof part, 0)) > 0;)
        heard += (size_t)n;
    assert_true(heard > HUGE_BYTES);
    close(slow);
    close(stays);
}

/* Who asks for much at once costs no more memory than one answer: all of them would be too much. */
static void answers_wait_for_who_reads(void **state)
{
    enum { N = 200 };
    (void)state;
    int fd = http_dial(server.port);
    for (int i = 0; i < N; i++)
        http_say(fd, "GET /large HTTP/1.1\r\n" HOST "\r\n");
    for (int i = 0; i < N; i++)
        assert_int_equal(http_hear(fd).status, 200);
    close(fd);
    goes_on();
}

/* Once he is gone: else nobody could be sent much after a while. */
static void what_nobody_reads_is_forgotten(void **state)
{
    enum { LEAVE = 40, N = 100 /* more than the sockets take */ };
    static const char one[] = "GET /large HTTP/1.1\r\n" HOST "\r\n";
    char all[N * sizeof one] = "";
    (void)state;
    for (int k = 0; k < N; k++)
        strcat(all, one);
    for (int i = 0; i <= LEAVE; i++) {
        int fd = http_dial(server.port);
        http_say(fd, all);
        goes_on(); /* so it has come to the first answer that has to wait */
        for (int k = 0; i == LEAVE && k < N; k++)
            assert_int_equal(http_hear(fd).status, 200);
        close(fd);
    }
}

/* Seven large bodies fill the memory. Who sends his at once gets in nevertheless, and the one that
 * has been slow for longest goes. */
static void slow_bodies_give_way(void **state)
{
    static char part[BODY_MAX - 10];
    int slow[CONNECTIONS_MAX - 1];
    (void)state;
    memset(part, 'x', sizeof part);
    for (size_t i = 0; i <= CONNECTIONS_MAX - 1; i++) {
        int fd = http_dial(server.port);
        http_say(fd, "POST /b HTTP/1.1\r\n" HOST "Content-Length: 100000\r\n\r\n");
        http_say_bytes(fd, part, sizeof part);
        usleep(2000); /* so that each is older than the next */
        if (i < CONNECTIONS_MAX - 1) {
            slow[i] = fd;
            continue;
        }
        http_say(fd, "0123456789");
        assert_int_equal(http_hear(fd).status, 200);
        close(fd);
    }
    http_say(slow[CONNECTIONS_MAX - 2], "0123456789");
    assert_int_equal(http_hear(slow[CONNECTIONS_MAX - 2]).status, 200);
    for (size_t i = 0; i < CONNECTIONS_MAX - 1; i++)
        close(slow[i]);
    goes_on();
}

static void who_is_held_waits_and_goes_on(void **state)
{
    (void)state;
    int fd = http_dial(server.port);
    long begun_ms = proc_now_ms();
    http_say(fd, "GET /hold HTTP/1.1\r\n" HOST "\r\nGET /ok HTTP/1.1\r\n" HOST "\r\n");
    assert_int_equal(http_hear(fd).status, 200);
    goes_on(); /* others notice nothing */
    assert_int_equal(http_hear(fd).status, 200);
    assert_true(proc_now_ms() - begun_ms >= HOLD_MS - 10);
    close(fd);
}

/* The idle give way to newcomers; those who are served do not. */
static void slots_go_to_who_asks(void **state)
{
    int idle[3 * CONNECTIONS_MAX], streams[CONNECTIONS_MAX];
    (void)state;
    for (size_t i = 0; i < 3 * CONNECTIONS_MAX; i++)
        idle[i] = http_dial(server.port);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
        streams[i] = http_dial(server.port);
        http_say(streams[i], "GET /stream HTTP/1.1\r\n" HOST "\r\n");
        assert_non_null(http_hear_until(streams[i], "begin\n"));
    }
    int late = http_dial(server.port);
    assert_true(http_is_closed(late, HTTP_CLIENT_MS));
    close(late);
    for (size_t i = 0; i < 3 * CONNECTIONS_MAX; i++)
        close(idle[i]);
    for (size_t i = 0; i < CONNECTIONS_MAX; i++)
        close(streams[i]);
    long until_ms = proc_now_ms() + HTTP_CLIENT_MS;
    while (atomic_load(&server.closed) < CONNECTIONS_MAX && proc_now_ms() < until_ms)
        usleep(1000);
    goes_on();
}

/* Some read nothing of what they have asked for, others do not close behind the last answer. */
static void who_is_answered_gives_way(void **state)
{
    enum { N = 100 /* more than the sockets take */ };
    int fds[2 * CONNECTIONS_MAX];
    (void)state;
    for (size_t i = 0; i < 2 * CONNECTIONS_MAX; i++) {
        fds[i] = http_dial(server.port);
        for (int k = 0; i % 2 == 0 && k < N; k++)
            http_say(fds[i], "GET /large HTTP/1.1\r\n" HOST "\r\n");
        if (i % 2 == 0)
            continue;
        http_say(fds[i], "GET /ok HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n");
        assert_int_equal(http_hear(fds[i]).status, 200);
    }
    for (int i = 0; i < 2 * CONNECTIONS_MAX; i++)
        goes_on();
    for (size_t i = 0; i < 2 * CONNECTIONS_MAX; i++)
        close(fds[i]);
}

static void who_leaves_needs_no_answer(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++) {
        int fd = http_dial(server.port);
        http_say(fd, "GET /keep HTTP/1.1\r\n" HOST "\r\nGET /next HTTP/1.1\r\n" HOST "\r\n");
        close(fd);
        usleep(1000); /* so that it is gone in some rounds, and not yet in others */
        goes_on();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nothing_is_smuggled, set_up, tear_down),
        cmocka_unit_test_setup_teardown(too_much_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_slow_are_told_and_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_does_not_read_is_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_reads_slowly_gets_the_whole_last_answer, set_up_patient,
                                        tear_down),
        cmocka_unit_test_setup_teardown(answers_wait_for_who_reads, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_nobody_reads_is_forgotten, set_up, tear_down),
        cmocka_unit_test_setup_teardown(slow_bodies_give_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_is_held_waits_and_goes_on, set_up, tear_down),
        cmocka_unit_test_setup_teardown(slots_go_to_who_asks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_is_answered_gives_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_leaves_needs_no_answer, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
