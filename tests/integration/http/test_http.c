/* A node's web port: calls, streams of events, WebSockets, pages, probes; who may do what; and what
 * clients hear when the node stops. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/integration/fixtures/http_client.h"
#include "tests/integration/fixtures/node_proc.h"
#include "tests/support/ports.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

#define HOST "Host: localhost\r\n"

static char dir[64];
static struct proc node;
static int web, probes;

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&node);
    proc_remove_dir(dir);
    return 0;
}

static void write_file(const char *name, const char *text)
{
    char path[128];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static void start(const char *option, const char *value)
{
    char probe_listen[32];
    probes = ports_reserve(3);
    snprintf(probe_listen, sizeof probe_listen, "127.0.0.1:%d", probes);
    node_start(&node, dir,
               (const char *const[]){"--kinds", NODE_COUNTER, "--store", "memory:", "--http-listen",
                                     "127.0.0.1:0", "--probe-listen", probe_listen, option, value,
                                     NULL});
    const char *line = proc_wait_line(&node, "\"msg\":\"ready\"", PROC_TIMEOUT_MS);
    const char *at = line == NULL ? NULL : strstr(line, "\"http\":\"127.0.0.1:");
    assert_non_null(at);
    web = atoi(at + strlen("\"http\":\"127.0.0.1:"));
}

static void answers(const char *request, int status, const char *part)
{
    struct http_heard h = http_ask(web, request);
    if (h.status != status || strstr(h.body, part) == NULL)
        fail_msg("%s\n%s%s\nnot %d with %s", request, h.head, h.status == 0 ? "" : h.body, status,
                 part);
}

static void calls_are_answered_in_order(void **state)
{
    (void)state;
    start(NULL, NULL);
    int fd = http_dial(web);
    http_say(fd, "POST /v1/call/counter/a%2Fb/incr HTTP/1.1\r\n" HOST
                 "Content-Type: application/json\r\nContent-Length: 10\r\n\r\n{\"by\": \"5\"}"
                 "\r\nGET /v1/call/counter/a%2Fb/read HTTP/1.1\r\n" HOST "\r\n"
                 "GET /v1/call/counter/a/b/read HTTP/1.1\r\n" HOST "\r\n");
    struct http_heard h = http_hear(fd);
    assert_int_equal(h.status, 400); /* the length is one too short */
    assert_true(http_is_closed(fd, HTTP_CLIENT_MS));
    close(fd);

    fd = http_dial(web);
    http_say(fd, "POST /v1/call/counter/a%2Fb/incr HTTP/1.1\r\n" HOST
                 "Content-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
                 "4\r\n{\"by\r\n7\r\n\": \"5\"}\r\n0\r\n\r\n"
                 "GET /v1/call/counter/a%2Fb/read HTTP/1.1\r\n" HOST "\r\n"
                 "GET /v1/call/counter/a/b/read HTTP/1.1\r\n" HOST "\r\n");
    for (int i = 0; i < 2; i++) {
        h = http_hear(fd);
        assert_int_equal(h.status, 200);
        assert_string_equal(h.body, "{\"value\":\"5\"}");
    }
    assert_int_equal(http_hear(fd).status, 404);
    close(fd);
    node_stop(&node);
}

static void a_stream_goes_on_where_it_was(void **state)
{
    char last[128], request[512];
    (void)state;
    start(NULL, NULL);
    int fd = http_dial(web);
    http_say(fd, "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n");
    assert_non_null(http_hear_until(fd, "\nid: "));
    for (int i = 1; i <= 3; i++) {
        snprintf(request, sizeof request,
                 "POST /v1/topic/news HTTP/1.1\r\n" HOST
                 "Content-Type: application/json\r\nContent-Length: 7\r\n\r\n{\"n\":%d}",
                 i);
        answers(request, 200, "token");
        if (i > 1)
            continue; /* nobody listens */
        const char *heard = http_hear_until(fd, "data: ");
        assert_non_null(heard);
        const char *id = strstr(heard, "event: event\nid: ");
        assert_non_null(id);
        snprintf(last, sizeof last, "%.*s", (int)strcspn(id + 17, "\n"), id + 17);
        close(fd);
    }
    snprintf(request, sizeof request,
             "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "Last-Event-ID: %s\r\n\r\n", last);
    fd = http_dial(web);
    http_say(fd, request);
    const char *heard = http_hear_until(fd, "n\\\":3");
    assert_non_null(heard);
    assert_non_null(strstr(heard, "n\\\":2"));
    assert_null(strstr(heard, "n\\\":1"));
    close(fd);
    node_stop(&node);
}

/* A client's frame; the mask is zero. */
static void say_frame(int fd, uint8_t opcode, const char *text)
{
    uint8_t head[8] = {(uint8_t)(0x80 | opcode), 0x80 | 126, (uint8_t)(strlen(text) >> 8),
                       (uint8_t)strlen(text)};
    if (strlen(text) < 126) {
        uint8_t small[6] = {(uint8_t)(0x80 | opcode), (uint8_t)(0x80 | strlen(text))};
        http_say_bytes(fd, small, sizeof small);
    } else {
        http_say_bytes(fd, head, sizeof head);
    }
    http_say(fd, text);
}

static int open_socket(void)
{
    int fd = http_dial(web);
    http_say(fd,
             "GET /v1/socket HTTP/1.1\r\n" HOST "Upgrade: websocket\r\nConnection: Upgrade\r\n"
             "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n");
    const char *heard = http_hear_until(fd, "\r\n\r\n");
    assert_non_null(heard);
    assert_non_null(strstr(heard, "101 Switching Protocols"));
    assert_non_null(strstr(heard, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")); /* RFC 6455 §1.3 */
    return fd;
}

static void a_websocket_calls_and_watches(void **state)
{
    (void)state;
    start(NULL, NULL);
    answers("GET /v1/socket HTTP/1.1\r\n" HOST "\r\n", 400, "WebSocket");
    int fd = open_socket();
    say_frame(fd, 1, "{\"call\":{\"kind\":\"counter\",\"id\":\"a\",\"method\":\"incr\"},\"n\":7}");
    const char *heard = http_hear_until(fd, "\"version\":1}");
    assert_non_null(heard);
    assert_non_null(strstr(heard, "\"value\":\"1\""));
    assert_non_null(strstr(heard, "\"n\":7"));
    say_frame(fd, 1, "{\"watch\":[\"news\"]}");
    say_frame(fd, 9, "are you there?");
    assert_non_null(http_hear_until(fd, "\x8a\x0e"
                                        "are you there?"));
    answers("POST /v1/topic/news HTTP/1.1\r\n" HOST
            "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
            200, "token");
    assert_non_null(http_hear_until(fd, "\"topic\":\"news\""));
    say_frame(fd, 8, "\x03\xe8");
    assert_true(http_is_closed(fd, HTTP_CLIENT_MS));
    close(fd);
    static const char *const bad[] = {
        "\x81\x02hi",                                     /* not masked */
        "\x82\x81xxxxx",                                  /* binary */
        "\x81\x81xxxx\x87",                               /* no UTF-8 */
        "\x81\xff\x01\x01\x01\x01\x01\x01\x01\x01xxxxyz", /* longer than anything */
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        fd = open_socket();
        http_say(fd, bad[i]);
        assert_true(http_is_closed(fd, HTTP_CLIENT_MS));
        close(fd);
    }
    node_stop(&node);
}

static void pages_come_from_their_folder_only(void **state)
{
    char path[128], request[512];
    (void)state;
    snprintf(path, sizeof path, "%s/pages", dir);
    assert_int_equal(mkdir(path, 0755), 0);
    write_file("secret.txt", "secret");
    write_file("pages/index.html", "<h1>gigs</h1>");
    write_file("pages/a b.js", "1");
    start("--web", path);
    answers("GET /app/ HTTP/1.1\r\n" HOST "\r\n", 200, "gigs");
    answers("GET /app/a%20b.js?x HTTP/1.1\r\n" HOST "\r\n", 200, "1");
    struct http_heard h = http_ask(web, "GET /app/index.html HTTP/1.1\r\n" HOST "\r\n");
    const char *tag = strstr(h.head, "ETag: ");
    assert_non_null(tag);
    snprintf(request, sizeof request, "GET /app/ HTTP/1.1\r\n" HOST "If-None-Match: %.*s\r\n\r\n",
             (int)strcspn(tag + 6, "\r"), tag + 6);
    answers(request, 304, "");
    assert_non_null(strstr(h.head, "Accept-Ranges: bytes"));
    h = http_ask(web, "GET /app/ HTTP/1.1\r\n" HOST "Range: bytes=4-7\r\n\r\n");
    assert_int_equal(h.status, 206);
    assert_non_null(strstr(h.head, "Content-Range: bytes 4-7/13"));
    assert_string_equal(h.body, "gigs");
    answers("GET /app/ HTTP/1.1\r\n" HOST "Range: bytes=13-\r\n\r\n", 416, "");
    static const char *const elsewhere[] = {"../secret.txt",
                                            "%2e%2e/secret.txt",
                                            "..%2fsecret.txt",
                                            "x/../../secret.txt",
                                            "/secret.txt",
                                            "index.html%00",
                                            ".",
                                            "pages"};
    for (size_t i = 0; i < sizeof elsewhere / sizeof elsewhere[0]; i++) {
        snprintf(request, sizeof request, "GET /app/%s HTTP/1.1\r\n" HOST "\r\n", elsewhere[i]);
        answers(request, 404, "no such page");
    }
    node_stop(&node);
}

static void who_stops_says_where_to_go(void **state)
{
    (void)state;
    start(NULL, NULL);
    assert_int_equal(http_ask(probes, "GET /readyz HTTP/1.1\r\n" HOST "\r\n").status, 200);
    assert_int_equal(http_ask(probes, "GET /v1/cluster/status HTTP/1.1\r\n" HOST "\r\n").status,
                     404);
    int streams[20], idle = http_dial(web);
    for (size_t i = 0; i < 20; i++) {
        streams[i] = http_dial(web);
        http_say(streams[i], "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n");
        assert_non_null(http_hear_until(streams[i], "\nid: "));
    }
    proc_signal(&node, SIGTERM);
    for (size_t i = 0; i < 20; i++) {
        assert_non_null(http_hear_until(streams[i], "event: moved"));
        assert_true(http_is_closed(streams[i], HTTP_CLIENT_MS));
        close(streams[i]);
    }
    assert_true(http_is_closed(idle, HTTP_CLIENT_MS));
    close(idle);
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 0);
}

#define ALICE "Authorization: Bearer alices-token\r\n"

static void write_rules(const char *binding)
{
    char text[512];
    snprintf(text, sizeof text, "token %s alice\n%s\n",
             "a618979c7230855bb4703c14571b974e8bb577c80e83f7839304729ec5445a13", binding);
    write_file("acl", text);
}

static void the_acl_holds_for_streams_too(void **state)
{
    char path[128];
    (void)state;
    write_rules("bind write alice\nallow read $topic poll\nallow write $topic *");
    snprintf(path, sizeof path, "%s/acl", dir);
    start("--acl", path);
    answers("GET /v1/call/counter/a/read HTTP/1.1\r\n" HOST "\r\n", 401, "authentication required");
    answers("GET /v1/call/counter/a/read HTTP/1.1\r\n" HOST "Authorization: Bearer x\r\n\r\n", 401,
            "does not know the token");
    answers("POST /v1/call/counter/a/incr HTTP/1.1\r\n" HOST ALICE "\r\n", 200, "\"1\"");
    answers("GET /v1/call/counter/a/read HTTP/1.1\r\n" HOST "Cookie: a=b; troupe-token=alices-token"
            "\r\n\r\n",
            200, "\"1\"");
    answers("POST /v1/cluster/drain HTTP/1.1\r\n" HOST ALICE "\r\n", 403, "alice may not");
    answers("GET /metrics HTTP/1.1\r\n" HOST "\r\n", 401, "");
    assert_int_equal(http_ask(probes, "GET /metrics HTTP/1.1\r\n" HOST "\r\n").status, 200);

    answers("GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n", 401, "authentication required");
    int fd = open_socket(); /* the probes' port asks nobody who he is, but this one does */
    say_frame(fd, 1, "{\"call\":{\"kind\":\"counter\",\"id\":\"a\",\"method\":\"read\"},\"n\":1}");
    assert_non_null(http_hear_until(fd, "UNAUTHENTICATED"));
    close(fd);
    fd = http_dial(web);
    http_say(fd, "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST ALICE "\r\n");
    assert_non_null(http_hear_until(fd, "\nid: "));
    write_rules("");
    proc_signal(&node, SIGHUP);
    assert_non_null(proc_wait_line(&node, "reloaded the ACL", PROC_TIMEOUT_MS));
    assert_non_null(http_hear_until(fd, "event: error"));
    assert_non_null(http_hear_until(fd, "PERMISSION_DENIED"));
    assert_true(http_is_closed(fd, HTTP_CLIENT_MS));
    close(fd);
    node_stop(&node);
}

static void there_are_only_so_many_streams(void **state)
{
    int streams[5];
    (void)state;
    start("--http-streams-max", "5");
    for (size_t i = 0; i < 5; i++) {
        streams[i] = http_dial(web);
        http_say(streams[i], "GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n");
        assert_non_null(http_hear_until(streams[i], "id: "));
    }
    answers("GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "\r\n", 429, "http-streams-max");
    /* An EventSource would give up at 429. */
    answers("GET /v1/watch?topic=news HTTP/1.1\r\n" HOST "Accept: text/event-stream\r\n\r\n", 200,
            "\nevent: moved\ndata: {\"retry_ms\":");
    answers("GET /v1/call/counter/a/read HTTP/1.1\r\n" HOST "\r\n", 200, "");
    for (size_t i = 0; i < 5; i++)
        close(streams[i]);
    node_stop(&node);
}

static void idle_connections_end_after_http_idle(void **state)
{
    (void)state;
    start("--http-idle", "1s");
    int fd = http_dial(web);
    assert_true(http_is_closed(fd, HTTP_CLIENT_MS));
    close(fd);
    node_stop(&node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(calls_are_answered_in_order, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stream_goes_on_where_it_was, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_websocket_calls_and_watches, set_up, tear_down),
        cmocka_unit_test_setup_teardown(pages_come_from_their_folder_only, set_up, tear_down),
        cmocka_unit_test_setup_teardown(there_are_only_so_many_streams, set_up, tear_down),
        cmocka_unit_test_setup_teardown(idle_connections_end_after_http_idle, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_stops_says_where_to_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_acl_holds_for_streams_too, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
