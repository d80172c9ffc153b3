/* troupe-chaos-net: the network of the machines under test. Each machine is a network namespace
 * with a TUN device, and this program carries the packets between them, as slowly, unreliably or
 * not at all as it is told. So one-way cuts, latency, loss and reordering need nothing of the
 * kernel but TUN: neither netem nor a firewall.
 *
 *     troupe-chaos-net SEED        run by machines.py, which talks to it by standard input:
 *     add NAMESPACE DEVICE         the next machine, counted from 1: it has the addresses *.*.*.N
 *     wire FROM TO CUT DELAY_US JITTER_US LOSS REORDER
 *                                  one direction; the last two of a million packets
 *
 * Each line is answered with "ok", or with what is wrong. The program ends when its input does.
 *
 * Packets of one direction stay in order unless REORDER says otherwise: such a packet overtakes all
 * that are delayed. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum {
    MACHINES_MAX = 64,
    PACKET_BYTES_MAX = 65536,
    WAITING_MAX = 20000, /* delayed packets; more are lost, as in any queue */
    BURST = 64,          /* packets of one machine before the others have their turn */
    MILLION = 1000000,
};

struct wire {
    uint64_t last_due_ns; /* so that order is kept */
    uint32_t cut, delay_us, jitter_us, loss, reorder;
};

struct packet {
    uint64_t due_ns, number;
    int to;
    uint32_t len;
    uint8_t data[];
};

static struct wire wires[MACHINES_MAX][MACHINES_MAX];
static struct pollfd polled[MACHINES_MAX + 1]; /* 0: standard input; others: machines */
static int machines_n;
static struct packet *waiting[WAITING_MAX]; /* a heap, the earliest first */
static uint32_t waiting_n;
static uint64_t packets_n, chance;

static uint64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

static uint32_t roll(uint32_t below)
{
    chance ^= chance << 13;
    chance ^= chance >> 7;
    chance ^= chance << 17;
    return below == 0 ? 0 : (uint32_t)(chance >> 20) % below;
}

/* ---- packets that wait ---- */

static bool is_before(const struct packet *a, const struct packet *b)
{
    return a->due_ns != b->due_ns ? a->due_ns < b->due_ns : a->number < b->number;
}

static void put_off(struct packet *p)
{
    uint32_t at = waiting_n++;
    for (; at > 0 && is_before(p, waiting[(at - 1) / 2]); at = (at - 1) / 2)
        waiting[at] = waiting[(at - 1) / 2];
    waiting[at] = p;
}

static struct packet *take_first(void)
{
    struct packet *first = waiting[0], *last = waiting[--waiting_n];
    uint32_t at = 0;
    for (uint32_t child = 1; child < waiting_n; child = 2 * at + 1) {
        if (child + 1 < waiting_n && is_before(waiting[child + 1], waiting[child]))
            child++;
        if (!is_before(waiting[child], last))
            break;
        waiting[at] = waiting[child];
        at = child;
    }
    waiting[at] = last;
    return first;
}

/* ---- carrying ---- */

/* A machine whose device does not take a packet loses it. */
static void deliver(int to, const uint8_t *data, uint32_t len)
{
    if (write(polled[to].fd, data, len) < 0 && errno == EBADF)
        abort();
}

static void carry(int from, const uint8_t *data, uint32_t len)
{
    int to = len >= 20 && data[0] >> 4 == 4 ? data[19] : 0; /* the end of an IPv4 destination */
    if (to < 1 || to > machines_n)
        return;
    struct wire *w = &wires[from][to];
    if (w->cut != 0 || (w->loss > 0 && roll(MILLION) < w->loss))
        return;
    uint64_t now = now_ns(), due = now;
    if (w->delay_us + w->jitter_us > 0 && !(w->reorder > 0 && roll(MILLION) < w->reorder)) {
        due += UINT64_C(1000) * (w->delay_us + roll(w->jitter_us + 1));
        due = due < w->last_due_ns ? w->last_due_ns : due;
        w->last_due_ns = due;
    }
    if (due <= now && w->last_due_ns <= now) {
        deliver(to, data, len);
        return;
    }
    struct packet *p = waiting_n < WAITING_MAX ? malloc(sizeof *p + len) : NULL;
    if (p == NULL)
        return;
    *p = (struct packet){.due_ns = due, .number = packets_n++, .to = to, .len = len};
    memcpy(p->data, data, len);
    put_off(p);
}

static void carry_all_of(int from)
{
    static uint8_t data[PACKET_BYTES_MAX];
    for (int i = 0; i < BURST; i++) {
        ssize_t len = read(polled[from].fd, data, sizeof data);
        if (len <= 0)
            return;
        carry(from, data, (uint32_t)len);
    }
}

/* How long until the next packet is due; -1: none waits. */
static int deliver_due(void)
{
    for (;;) {
        if (waiting_n == 0)
            return -1;
        uint64_t now = now_ns();
        if (waiting[0]->due_ns > now)
            return (int)((waiting[0]->due_ns - now + 999999) / 1000000);
        struct packet *p = take_first();
        deliver(p->to, p->data, p->len);
        free(p);
    }
}

/* ---- orders ---- */

static const char *open_device(const char *namespace, const char *device, int *fd)
{
    char path[128];
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    snprintf(path, sizeof path, "/run/netns/%s", namespace);
    snprintf(request.ifr_name, sizeof request.ifr_name, "%s", device);
    int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    int there = open(path, O_RDONLY | O_CLOEXEC);
    const char *wrong = NULL;
    if (there < 0 || setns(there, CLONE_NEWNET) != 0)
        wrong = "the namespace cannot be entered";
    *fd = wrong != NULL ? -1 : open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (wrong == NULL && (*fd < 0 || ioctl(*fd, TUNSETIFF, &request) != 0))
        wrong = "there is no TUN device to be had";
    if (setns(own, CLONE_NEWNET) != 0)
        abort();
    close(own);
    close(there);
    return wrong;
}

static const char *change_wire(const char *words)
{
    unsigned long n[7] = {0};
    char *end;
    for (size_t i = 0; i < 7; i++, words = end) {
        n[i] = strtoul(words, &end, 10);
        if (end == words)
            return "a number is missing";
    }
    if (n[0] >= MACHINES_MAX || n[1] >= MACHINES_MAX)
        return "there is no such machine";
    struct wire *w = &wires[n[0]][n[1]];
    *w = (struct wire){.last_due_ns = w->last_due_ns,
                       .cut = n[2] != 0,
                       .delay_us = (uint32_t)n[3],
                       .jitter_us = (uint32_t)n[4],
                       .loss = (uint32_t)n[5],
                       .reorder = (uint32_t)n[6]};
    return NULL;
}

static const char *obey(const char *line)
{
    char namespace[64], device[16];
    if (sscanf(line, "add %63s %15s", namespace, device) == 2) {
        int fd;
        if (machines_n == MACHINES_MAX - 1)
            return "there are too many machines";
        const char *wrong = open_device(namespace, device, &fd);
        if (wrong == NULL)
            polled[++machines_n] = (struct pollfd){.fd = fd, .events = POLLIN};
        return wrong;
    }
    return strncmp(line, "wire ", 5) == 0 ? change_wire(line + 5) : "this is no order";
}

int main(int argc, char **argv)
{
    char line[256];
    chance = (argc > 1 ? strtoull(argv[1], NULL, 10) : 0) * 2 + 1;
    setpriority(PRIO_PROCESS, 0, -10); /* a network is no slower when processors are busy */
    setvbuf(stdin, NULL, _IONBF, 0);   /* or poll would not see what has been read already */
    setvbuf(stdout, NULL, _IOLBF, 0);
    polled[0] = (struct pollfd){.fd = 0, .events = POLLIN};
    for (;;) {
        if (poll(polled, (nfds_t)machines_n + 1, deliver_due()) < 0 && errno != EINTR)
            return 1;
        for (int i = 1; i <= machines_n; i++) {
            if (polled[i].revents != 0)
                carry_all_of(i);
        }
        if (polled[0].revents != 0) {
            if (fgets(line, sizeof line, stdin) == NULL)
                return 0;
            const char *wrong = obey(line);
            puts(wrong == NULL ? "ok" : wrong);
        }
    }
}
