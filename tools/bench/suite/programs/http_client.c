/* Sends calls over HTTP, with one in flight on each connection:
 *
 *     http_client PORT CONNECTIONS SECONDS < CALLS
 *
 * Each line of CALLS has KIND/ID/METHOD, a bearer token (which may be empty) and a JSON body,
 * separated by tabs. Calls start in that order until the time is up, and all that have started are
 * awaited. Then each gets a line of output: its status, its start and end in seconds, and the
 * length and the beginning of its reply. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { CONNECTIONS_MAX = 256, REPLY_BYTES_MAX = 1 << 16, SHOWN_BYTES = 240, TIMEOUT_MS = 120000 };

struct call {
    char *request;
    size_t request_len, reply_len;
    long status;
    double began_s, ended_s;
    char shown[SHOWN_BYTES];
};

struct connection {
    int fd;
    struct call *call;
    size_t len;
    char reply[REPLY_BYTES_MAX];
};

static _Noreturn void fail(const char *why)
{
    fprintf(stderr, "http_client: %s\n", why);
    _exit(EXIT_FAILURE);
}

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static struct call parse_call(char *line)
{
    struct call call = {0};
    const char *path = strsep(&line, "\t"), *token = strsep(&line, "\t");
    const char *body = strsep(&line, "\n");
    if (body == NULL)
        fail("a line of the input has fewer than three fields");
    int len = asprintf(&call.request,
                       "POST /v1/call/%s HTTP/1.1\r\nHost: 127.0.0.1\r\n%s%s%s"
                       "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                       path, *token ? "Authorization: Bearer " : "", token, *token ? "\r\n" : "",
                       strlen(body), body);
    if (len < 0)
        fail("out of memory");
    call.request_len = (size_t)len;
    return call;
}

static size_t read_calls(struct call **calls)
{
    char *line = NULL;
    size_t n = 0, room = 0, line_room = 0;
    while (getline(&line, &line_room, stdin) > 0) {
        if (n == room) {
            room = 2 * room + 1024;
            struct call *grown = realloc(*calls, room * sizeof *grown);
            if (grown == NULL)
                fail("out of memory");
            *calls = grown;
        }
        (*calls)[n++] = parse_call(line);
    }
    free(line);
    return n;
}

static void open_connection(struct connection *c, int poller, const char *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    c->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (c->fd < 0 || connect(c->fd, (struct sockaddr *)&address, sizeof address) != 0)
        fail("cannot connect to the server");
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    epoll_ctl(poller, EPOLL_CTL_ADD, c->fd, &(struct epoll_event){EPOLLIN, {.ptr = c}});
}

static void start(struct connection *c, struct call *call)
{
    c->call = call;
    c->len = 0;
    call->began_s = now_s();
    if (send(c->fd, call->request, call->request_len, MSG_NOSIGNAL) != (ssize_t)call->request_len)
        fail("cannot send a request");
}

/* Reads from the connection. Returns whether its call's reply is complete. */
static bool receive(struct connection *c)
{
    static const char LENGTH[] = "\r\nContent-Length:";
    ssize_t got = recv(c->fd, c->reply + c->len, sizeof c->reply - 1 - c->len, 0);
    if (got <= 0 || c->call == NULL)
        fail("the server closed a connection, or a reply is too long");
    c->len += (size_t)got;
    c->reply[c->len] = '\0';
    const char *body = strstr(c->reply, "\r\n\r\n");
    if (body == NULL)
        return false;
    body += 4;
    struct call *call = c->call;
    const char *length = strcasestr(c->reply, LENGTH);
    call->status = strtol(c->reply + strlen("HTTP/1.1"), NULL, 10);
    if (length == NULL && call->status != 204)
        fail("a reply has no Content-Length");
    call->reply_len = length == NULL ? 0 : strtoul(length + strlen(LENGTH), NULL, 10);
    if (c->len < (size_t)(body - c->reply) + call->reply_len)
        return false;
    call->ended_s = now_s();
    memcpy(call->shown, body, strnlen(body, SHOWN_BYTES - 1));
    call->shown[strcspn(call->shown, "\r\n")] = '\0';
    c->call = NULL;
    return true;
}

int main(int argc, char **argv)
{
    static struct connection connections[CONNECTIONS_MAX];
    static struct call *calls;
    size_t callers = argc == 4 ? strtoul(argv[2], NULL, 10) : 0;
    if (callers < 1 || callers > CONNECTIONS_MAX)
        fail("usage: http_client PORT CONNECTIONS SECONDS < CALLS");
    size_t n = read_calls(&calls), started = 0, ended = 0;
    int poller = epoll_create1(0);
    for (size_t i = 0; i < callers && i < n; i++)
        open_connection(&connections[i], poller, argv[1]);

    double began_s = now_s(), until_s = began_s + strtod(argv[3], NULL);
    for (; started < callers && started < n; started++)
        start(&connections[started], &calls[started]);
    while (ended < started) {
        struct epoll_event events[CONNECTIONS_MAX];
        int ready = epoll_wait(poller, events, CONNECTIONS_MAX, TIMEOUT_MS);
        if (ready == 0)
            fail("the server does not reply");
        for (int i = 0; i < ready; i++) {
            if (!receive(events[i].data.ptr))
                continue;
            ended++;
            if (started < n && now_s() < until_s)
                start(events[i].data.ptr, &calls[started++]);
        }
    }
    for (const struct call *c = calls; c != calls + started; c++)
        printf("%ld %.6f %.6f %zu %s\n", c->status, c->began_s - began_s, c->ended_s - began_s,
               c->reply_len, c->shown);
    return EXIT_SUCCESS;
}
