/* What is no ordinary answer: one to HEAD, streams, WebSockets. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/http/http.h"
#include "tests/integration/fixtures/http_client.h"
#include "tests/integration/fixtures/proc.h"
#include "tests/support/receive.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define HOST "Host: x\r\n"

enum {
    IDLE_MS = 10000,
    MESSAGE_MAX = 1000,
    UNREAD_MAX = 1 << 20,
    PART_BYTES = 100000,
    REPLY_BYTES = 8 << 20,
    PARTS = 200 /* more than the sockets take */
};

static struct {
    uv_loop_t loop;
    uv_async_t stop, reply;
    struct http_stream *large, *loud; /* sockets that on_reply is to write to */
    pthread_t thread;
    struct http_server *http;
    int port;
    atomic_bool has_replied;
    atomic_uint open, closed; /* streams; open: by the server's own figures */
    atomic_size_t unread;     /* the most that a stream has had */
    atomic_size_t behind;     /* unread bytes at the last message, or after a flood */
} server;

static void count_open(void)
{
    struct http_figures figures;
    http_look(server.http, &figures);
    atomic_store(&server.open, figures.streams);
}

static void on_close(struct http_stream *stream, void *data)
{
    (void)stream;
    (void)data;
    count_open();
    atomic_fetch_add(&server.closed, 1);
}

static void on_message(struct http_stream *stream, void *data, struct troupe_bytes text)
{
    (void)data;
    atomic_store(&server.behind, http_stream_unread(stream));
    if (troupe_bytes_equal(text, troupe_bytes_of("flood"))) {
        server.loud = stream;
        uv_async_send(&server.reply);
    } else {
        http_stream_write(stream, text);
    }
}

static const struct http_stream_events events = {.on_close = on_close, .on_message = on_message};

/* /socket is one that says what it hears, and is flooded when it says "flood"; /large one that is
 * sent a large reply and a message; /loud one that is flooded; /flood a stream of more than anybody
 * takes; /stop ends the server; /304 is answered so. */
static void on_request(void *data, struct http_request *r)
{
    static char part[PART_BYTES];
    bool same = troupe_bytes_equal(r->path, troupe_bytes_of("/304"));
    const struct http_answer answer = {.status = same ? 304 : 200,
                                       .body = troupe_bytes_of("body"),
                                       .head =
                                           troupe_bytes_equal(r->method, troupe_bytes_of("HEAD"))};
    (void)data;
    if (troupe_bytes_equal(r->path, troupe_bytes_of("/socket"))) {
        http_socket_begin(r, &events, NULL);
    } else if (troupe_bytes_equal(r->path, troupe_bytes_of("/large"))) {
        server.large = http_socket_begin(r, &events, NULL);
        uv_async_send(&server.reply);
    } else if (troupe_bytes_equal(r->path, troupe_bytes_of("/loud"))) {
        server.loud = http_socket_begin(r, &events, NULL);
        uv_async_send(&server.reply);
    } else if (troupe_bytes_equal(r->path, troupe_bytes_of("/flood"))) {
        struct http_stream *s = http_stream_begin(r, &answer, &events, NULL);
        count_open();
        for (int i = 0; i < PARTS; i++) {
            http_stream_write(s, troupe_bytes(part, sizeof part));
            if (http_stream_unread(s) > atomic_load(&server.unread))
                atomic_store(&server.unread, http_stream_unread(s));
        }
    } else {
        if (troupe_bytes_equal(r->path, troupe_bytes_of("/stop")))
            http_stop(server.http);
        http_answer(r, &answer);
    }
}

/* Writes later than the request is taken, as a node does. */
static void on_reply(uv_async_t *async)
{
    static char much[REPLY_BYTES];
    (void)async;
    if (server.large != NULL) {
        http_socket_reply(server.large, troupe_bytes(much, sizeof much));
        http_stream_write(server.large, troupe_bytes_of("news"));
    }
    for (int i = 0; server.loud != NULL && i < PARTS; i++)
        http_stream_write(server.loud, troupe_bytes(much, PART_BYTES));
    if (server.loud != NULL)
        atomic_store(&server.behind, http_stream_unread(server.loud));
    server.large = server.loud = NULL;
    atomic_store(&server.has_replied, true);
}

static void on_stop(uv_async_t *async)
{
    uv_close((uv_handle_t *)&server.reply, NULL);
    http_close(server.http, NULL, NULL);
    uv_close((uv_handle_t *)async, NULL);
}

static void *run(void *data)
{
    uv_run(&server.loop, UV_RUN_DEFAULT);
    return data;
}

static int set_up(void **state)
{
    char bound[HTTP_ADDRESS_BYTES], errmsg[HTTP_ERRMSG_BYTES];
    const struct http_options options = {
        .address = "127.0.0.1:0",
        .connections_max = 8,
        .body_bytes_max = 1000,
        .unread_bytes_max = UNREAD_MAX,
        .message_bytes_max = MESSAGE_MAX,
        .memory_max = 64 << 20,
        .head_ms = 10000,
        .idle_ms = IDLE_MS,
        .stalled_ms = 10000,
        .on_request = on_request,
    };
    (void)state;
    atomic_store(&server.closed, 0);
    assert_int_equal(uv_loop_init(&server.loop), 0);
    assert_int_equal(uv_async_init(&server.loop, &server.stop, on_stop), 0);
    assert_int_equal(uv_async_init(&server.loop, &server.reply, on_reply), 0);
    assert_int_equal(http_listen(&server.http, &server.loop, &options, bound, errmsg), 0);
    server.port = atoi(strrchr(bound, ':') + 1);
    return pthread_create(&server.thread, NULL, run, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    uv_async_send(&server.stop);
    pthread_join(server.thread, NULL);
    assert_int_equal(uv_loop_close(&server.loop), 0);
    return 0;
}

/* A body would pass for the next answer. */
static void some_answers_have_no_body(void **state)
{
    (void)state;
    int fd = http_dial(server.port);
    http_say(fd, "GET /304 HTTP/1.1\r\n" HOST "\r\nHEAD / HTTP/1.1\r\n" HOST "\r\n"
                 "GET / HTTP/1.1\r\n" HOST "\r\n");
    assert_null(strstr(http_hear_until(fd, "\r\n\r\nHTTP/1.1 200 OK\r\n"), "Content-Length"));
    const char *text = http_hear_until(fd, "\r\n\r\nHTTP/1.1 200 OK\r\n");
    assert_non_null(text);
    assert_non_null(strstr(text, "Content-Length: 4\r\n"));
    assert_string_equal(http_hear(fd).body, "body");
    close(fd);
}

static void who_does_not_read_his_stream_is_closed(void **state)
{
    (void)state;
    int fd = http_dial(server.port);
    http_say(fd, "GET /flood HTTP/1.1\r\n" HOST "\r\n");
    long until_ms = proc_now_ms() + HTTP_CLIENT_MS;
    while (atomic_load(&server.closed) == 0 && proc_now_ms() < until_ms)
        usleep(1000);
    assert_int_equal(atomic_load(&server.closed), 1);
    assert_int_equal(atomic_load(&server.open), 0);
    assert_in_range(atomic_load(&server.unread), 1, UNREAD_MAX);
    close(fd);
}

static void sockets_begin_with_a_handshake(void **state)
{
    (void)state;
#define KEY     "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
#define VERSION "Sec-WebSocket-Version: 13\r\n"
#define UPGRADE "Connection: Upgrade\r\nUpgrade: websocket\r\n"
    static const struct {
        const char *fields;
        int status;
    } cases[] = {{UPGRADE KEY VERSION, 101},
                 {KEY VERSION, 400},
                 {UPGRADE VERSION, 400},
                 {UPGRADE KEY, 400},
                 {UPGRADE KEY "Sec-WebSocket-Version: 8\r\n", 400},
                 {UPGRADE "Sec-WebSocket-Key: c2hvcnQ=\r\n" VERSION, 400},
                 {UPGRADE "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==dGhl\r\n" VERSION, 400}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[512];
        snprintf(text, sizeof text, "GET /socket HTTP/1.1\r\n" HOST "%s\r\n", cases[i].fields);
        assert_int_equal(http_ask(server.port, text).status, cases[i].status);
    }
}

static void a_stopped_server_ends_its_connections(void **state)
{
    (void)state;
    int fd = http_dial(server.port), idle = http_dial(server.port);
    http_say(fd, "GET /stop HTTP/1.1\r\n" HOST "\r\n");
    assert_int_equal(http_hear(fd).status, 200);
    assert_true(http_is_closed(fd, IDLE_MS / 2));
    assert_true(http_is_closed(idle, IDLE_MS / 2));
    close(fd);
    close(idle);
}

/* The server has said all, and the client neither closes nor leaves. */
static void who_lingers_is_closed(void **state)
{
    (void)state;
    int fd = http_dial(server.port);
    http_say(fd, "GET / HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n");
    assert_int_equal(http_hear(fd).status, 200);
    long until_ms = proc_now_ms() + HTTP_CLIENT_MS;
    while (send(fd, "x", 1, MSG_NOSIGNAL) == 1 && proc_now_ms() < until_ms)
        usleep(10000);
    assert_true(proc_now_ms() < until_ms);
    close(fd);
}

/* Frames with a mask of 1s: "hi" as text comes back; as bytes it ends the socket with 1003. */
static void sockets_take_text_only(void **state)
{
    (void)state;
    int fd = http_dial(server.port);
    http_say(fd, "GET /socket HTTP/1.1\r\n" HOST UPGRADE KEY VERSION "\r\n");
    assert_int_equal(http_hear(fd).status, 101);
    http_say(fd, "\x81\x82\x01\x01\x01\x01ih"); /* i ^ 1 is h */
    assert_non_null(http_hear_until(fd, "\x81\x02hi"));
    http_say(fd, "\x82\x82\x01\x01\x01\x01ih");
    assert_non_null(http_hear_until(fd, "\x88\x02\x03\xeb"));
    close(fd);
}

/* One byte more ends the socket with 1009. */
static void messages_may_be_so_long(void **state)
{
    char frame[8 + MESSAGE_MAX + 1];
    (void)state;
    memset(frame, 'x', sizeof frame);
    for (size_t more = 0; more < 2; more++) {
        size_t len = MESSAGE_MAX + more;
        const uint8_t head[] = {0x81, 0xfe, (uint8_t)(len >> 8), (uint8_t)len, 1, 1, 1, 1};
        memcpy(frame, head, sizeof head);
        int fd = http_dial(server.port);
        http_say(fd, "GET /socket HTTP/1.1\r\n" HOST UPGRADE KEY VERSION "\r\n");
        assert_int_equal(http_hear(fd).status, 101);
        http_say_bytes(fd, frame, sizeof head + len);
        assert_non_null(
            http_hear_until(fd, more == 0 ? "\x81\x7e\x03\xe8yyy" : "\x88\x02\x03\xf1"));
        close(fd);
    }
}

static void wait_until_written(void)
{
    long until_ms = proc_now_ms() + HTTP_CLIENT_MS;
    while (!atomic_load(&server.has_replied) && proc_now_ms() < until_ms)
        usleep(1000);
}

/* Opens a socket, and reads nothing of it before the server has written all. */
static int open_slowly(const char *path)
{
    char text[512];
    int fd = http_dial(server.port);
    atomic_store(&server.has_replied, false);
    snprintf(text, sizeof text, "GET %s HTTP/1.1\r\n" HOST UPGRADE KEY VERSION "\r\n", path);
    http_say(fd, text);
    assert_int_equal(http_hear(fd).status, 101);
    wait_until_written();
    return fd;
}

/* Reads a frame with a length of 8 bytes, and returns that; 0: another one comes next. */
static size_t skip_large(int fd)
{
    static uint8_t frame[REPLY_BYTES];
    size_t len = 0;
    assert_int_equal(recv(fd, frame, 2, MSG_PEEK | MSG_WAITALL), 2);
    if (frame[0] != 0x81 || frame[1] != 127)
        return 0;
    assert_int_equal(receive_all(fd, frame, 10), 10);
    for (size_t i = 2; i < 10; i++)
        len = len << 8 | frame[i];
    assert_in_range(len, 1, sizeof frame);
    assert_int_equal(receive_all(fd, frame, len), len);
    return len;
}

static void a_large_reply_waits_for_its_reader(void **state)
{
    (void)state;
    int fd = open_slowly("/large");
    http_say(fd, "\x81\x82\x01\x01\x01\x01ih");
    assert_int_equal(skip_large(fd), REPLY_BYTES);
    assert_non_null(http_hear_until(fd, "\x81\x04news\x81\x02hi"));
    assert_in_range(atomic_load(&server.behind), 0, UNREAD_MAX); /* the message had to wait */
    close(fd);
}

static void replies_that_were_read_make_no_room_for_news(void **state)
{
    (void)state;
    int fd = open_slowly("/large");
    assert_int_equal(skip_large(fd), REPLY_BYTES);
    assert_non_null(http_hear_until(fd, "news"));
    atomic_store(&server.has_replied, false);
    http_say_bytes(fd, "\x81\x85\0\0\0\0flood", 11);
    wait_until_written();
    assert_in_range(atomic_load(&server.behind), 0, UNREAD_MAX + PART_BYTES);
    close(fd);
}

static void a_socket_that_lags_is_told_why_it_ends(void **state)
{
    (void)state;
    int fd = open_slowly("/loud");
    while (skip_large(fd) > 0)
        ;
    assert_non_null(http_hear_until(fd, "\x03\xf0"
                                        "client is too slow"));
    close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(some_answers_have_no_body, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_does_not_read_his_stream_is_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(sockets_begin_with_a_handshake, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stopped_server_ends_its_connections, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_lingers_is_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(sockets_take_text_only, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_reply_waits_for_its_reader, set_up, tear_down),
        cmocka_unit_test_setup_teardown(replies_that_were_read_make_no_room_for_news, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_socket_that_lags_is_told_why_it_ends, set_up, tear_down),
        cmocka_unit_test_setup_teardown(messages_may_be_so_long, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
