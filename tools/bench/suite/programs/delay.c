/* A TCP proxy on loopback that puts a server at a distance:
 *
 *     delay LISTEN_PORT SERVER_PORT MICROSECONDS
 *
 * The whole round trip is added to the server's replies. Neither end can tell that from half the
 * delay in each direction, and it needs one timer instead of two. Data keeps flowing while earlier
 * data waits, so the proxy adds latency but does not limit a pipeline. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { ENDS_MAX = 512, READ_BYTES = 1 << 16, QUEUED_BYTES_MAX = 8 << 20, NS_PER_S = 1000000000 };

/* The result of one read. An empty chunk stands for the end of the stream. */
struct chunk {
    struct chunk *next;
    int64_t due_ns;
    size_t len, sent;
    char bytes[];
};

/* A socket, and the chunks that were read from it. The ends 2n and 2n + 1 form a connection. */
struct end {
    int fd;
    int64_t delay_ns;
    struct chunk *first, *last;
    size_t queued_bytes;
    bool has_ended;
};

struct proxy {
    int listener;
    struct sockaddr_in server;
    int64_t delay_ns;
    struct end ends[ENDS_MAX];
    size_t ends_n;
};

static _Noreturn void fail(const char *what)
{
    perror(what);
    _exit(EXIT_FAILURE);
}

static int64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * NS_PER_S + t.tv_nsec;
}

static struct sockaddr_in loopback(const char *port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)strtoul(port, NULL, 10)),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static void add_end(struct proxy *p, int fd, int64_t delay_ns)
{
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    p->ends[p->ends_n++] = (struct end){.fd = fd, .delay_ns = delay_ns};
}

static void accept_client(struct proxy *p)
{
    int client = accept(p->listener, NULL, NULL), server = socket(AF_INET, SOCK_STREAM, 0);
    if (client < 0 || server < 0)
        fail("delay: accept");
    if (connect(server, (struct sockaddr *)&p->server, sizeof p->server) != 0) {
        close(client);
        close(server);
        return;
    }
    add_end(p, client, 0);
    add_end(p, server, p->delay_ns);
}

static void receive(struct end *from)
{
    char bytes[READ_BYTES];
    ssize_t got = recv(from->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN)
        return;
    size_t len = got > 0 ? (size_t)got : 0;
    struct chunk *c = malloc(sizeof *c + len);
    if (c == NULL)
        fail("delay: malloc");
    *c = (struct chunk){.due_ns = now_ns() + from->delay_ns, .len = len};
    memcpy(c->bytes, bytes, len);
    *(from->first == NULL ? &from->first : &from->last->next) = c;
    from->last = c;
    from->queued_bytes += len;
    from->has_ended = len == 0;
}

/* Sends the chunks that are due, until the socket is full. Drops those for a broken socket. */
static void forward(struct end *from, int to, int64_t now)
{
    while (from->first != NULL && from->first->due_ns <= now) {
        struct chunk *c = from->first;
        ssize_t sent = c->len == 0 ? shutdown(to, SHUT_WR)
                                   : send(to, c->bytes + c->sent, c->len - c->sent,
                                          MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN)
            return;
        c->sent = sent < 0 ? c->len : c->sent + (size_t)sent;
        if (c->sent < c->len)
            return;
        from->first = c->next;
        from->queued_bytes -= c->len;
        free(c);
    }
}

static bool is_finished(const struct end *e)
{
    return e->has_ended && e->first == NULL;
}

static void close_finished(struct proxy *p)
{
    for (size_t i = p->ends_n; i > 0; i -= 2) {
        struct end *pair = &p->ends[i - 2];
        if (!is_finished(&pair[0]) || !is_finished(&pair[1]))
            continue;
        close(pair[0].fd);
        close(pair[1].fd);
        p->ends_n -= 2;
        memmove(pair, &p->ends[p->ends_n], 2 * sizeof *pair);
    }
}

/* Fills in what each socket waits for. Returns the time until the next chunk is due. */
static int64_t prepare_poll(const struct proxy *p, struct pollfd *fds, int64_t now)
{
    int64_t wait_ns = NS_PER_S;
    for (size_t i = 0; i < p->ends_n; i++) {
        const struct end *e = &p->ends[i];
        const struct chunk *incoming = p->ends[i ^ 1].first;
        int events = !e->has_ended && e->queued_bytes < QUEUED_BYTES_MAX ? POLLIN : 0;
        if (incoming != NULL && incoming->due_ns <= now)
            events |= POLLOUT;
        else if (incoming != NULL && incoming->due_ns - now < wait_ns)
            wait_ns = incoming->due_ns - now;
        fds[i] = (struct pollfd){.fd = events != 0 ? e->fd : -1, .events = (short)events};
    }
    fds[p->ends_n] =
        (struct pollfd){.fd = p->ends_n < ENDS_MAX ? p->listener : -1, .events = POLLIN};
    return wait_ns;
}

static void step(struct proxy *p)
{
    struct pollfd fds[ENDS_MAX + 1];
    size_t n = p->ends_n;
    int64_t wait_ns = prepare_poll(p, fds, now_ns());
    struct timespec timeout = {.tv_sec = wait_ns / NS_PER_S, .tv_nsec = wait_ns % NS_PER_S};
    if (ppoll(fds, n + 1, &timeout, NULL) < 0 && errno != EINTR)
        fail("delay: ppoll");
    for (size_t i = 0; i < n; i++) {
        if ((fds[i].events & POLLIN) != 0 && fds[i].revents != 0)
            receive(&p->ends[i]);
        if (p->ends[i].first != NULL)
            forward(&p->ends[i], p->ends[i ^ 1].fd, now_ns());
    }
    close_finished(p);
    if (fds[n].revents != 0)
        accept_client(p);
}

int main(int argc, char **argv)
{
    static struct proxy p;
    if (argc != 4) {
        fputs("usage: delay LISTEN_PORT SERVER_PORT MICROSECONDS\n", stderr);
        return 2;
    }
    struct sockaddr_in address = loopback(argv[1]);
    p.server = loopback(argv[2]);
    p.delay_ns = strtoll(argv[3], NULL, 10) * 1000;
    p.listener = socket(AF_INET, SOCK_STREAM, 0);
    if (p.listener < 0 || bind(p.listener, (struct sockaddr *)&address, sizeof address) != 0 ||
        listen(p.listener, ENDS_MAX) != 0)
        fail("delay: listen");
    prctl(PR_SET_TIMERSLACK, 1UL); /* by default, timers fire up to 50 µs late */
    for (;;)
        step(&p);
}
