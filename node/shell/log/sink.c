/* See sink.h. */
#include "node/shell/log/sink.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/log/log.h"

enum way { WAY_POLL, WAY_SOCKET, WAY_PLAIN /* never waits for a reader */ };

/* The process's only way out for its lines. */
static struct {
    enum way way;
    int fd;
    size_t begin, len;  /* of the bytes in `pending` */
    unsigned long lost; /* since log_sink_take_lost */
    uint64_t lost_total;
} sink = {.way = WAY_POLL, .fd = STDERR_FILENO};

/* A ring of whole lines, except that the first may have begun to leave. It has no initializer, so
 * it takes no space in the executable. */
static char pending[LOG_PENDING_BYTES];

void log_sink_open(void)
{
    struct stat st;
    if (sink.fd != STDERR_FILENO)
        close(sink.fd);
    sink.fd = STDERR_FILENO;
    sink.way = WAY_POLL;
    if (fstat(STDERR_FILENO, &st) != 0)
        return;
    if (S_ISSOCK(st.st_mode)) {
        sink.way = WAY_SOCKET;
    } else if (S_ISFIFO(st.st_mode) || S_ISCHR(st.st_mode)) {
        int fd = open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
        sink.way = fd >= 0 ? WAY_PLAIN : WAY_POLL;
        sink.fd = fd >= 0 ? fd : STDERR_FILENO;
    } else {
        sink.way = WAY_PLAIN;
    }
}

void log_sink_forget(void)
{
    sink.begin = sink.len = 0;
    sink.lost_total = sink.lost = 0;
}

bool log_sink_await(int wait_ms)
{
    struct pollfd p = {.fd = sink.fd, .events = POLLOUT};
    return poll(&p, 1, wait_ms) == 1;
}

/* How many bytes left. Bytes that can never leave count as gone: a log that cannot be written (its
 * reader has ended, its disk is full) has nowhere to say so. */
static size_t put(const char *bytes, size_t len)
{
    ssize_t n;
    if (sink.way == WAY_POLL && !log_sink_await(0))
        return 0;
    do {
        n = sink.way == WAY_SOCKET ? send(sink.fd, bytes, len, MSG_DONTWAIT | MSG_NOSIGNAL)
                                   : write(sink.fd, bytes, len);
    } while (n < 0 && errno == EINTR);
    if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == ENOBUFS))
        return 0;
    return n < 0 ? len : (size_t)n;
}

/* Copies the first waiting line, which may wrap around, and returns its length. */
static size_t peek(char line[LOG_LINE_BYTES_MAX])
{
    size_t len = 0;
    while (len < sink.len && len < LOG_LINE_BYTES_MAX && (len == 0 || line[len - 1] != '\n')) {
        line[len] = pending[(sink.begin + len) % LOG_PENDING_BYTES];
        len++;
    }
    return len;
}

/* One line, one write, also of those that had to wait. */
bool log_sink_flush(void)
{
    while (sink.len > 0) {
        char line[LOG_LINE_BYTES_MAX];
        size_t len = peek(line), n = put(line, len);
        sink.begin = (sink.begin + n) % LOG_PENDING_BYTES;
        sink.len -= n;
        if (n < len)
            return false;
    }
    sink.begin = 0; /* short delays then touch only the first pages */
    return true;
}

static void keep(const char *bytes, size_t len)
{
    size_t at = (sink.begin + sink.len) % LOG_PENDING_BYTES;
    size_t first = len < LOG_PENDING_BYTES - at ? len : LOG_PENDING_BYTES - at;
    memcpy(pending + at, bytes, first);
    memcpy(pending, bytes + first, len - first);
    sink.len += len;
}

void log_sink_write(const char *line, size_t len, bool is_important)
{
    size_t max = is_important ? LOG_PENDING_BYTES : LOG_PENDING_BYTES - LOG_RESERVED_BYTES;
    size_t n = log_sink_flush() ? put(line, len) : 0;
    if (sink.len + len - n > max) {
        sink.lost++;
        sink.lost_total++;
    } else if (n < len) {
        keep(line + n, len - n);
    }
}

uint64_t log_sink_count_lost(void)
{
    return sink.lost_total;
}

unsigned long log_sink_take_lost(void)
{
    unsigned long lost = sink.lost;
    if (lost == 0 || !log_sink_flush() || (sink.way == WAY_POLL && !log_sink_await(0)))
        return 0;
    sink.lost = 0;
    return lost;
}
