/* See socket.h.
 *
 * A socket for the node's own workers needs a folder that is there, can be written to, and has a
 * short name. Which one that is depends on how the node is run: systemd gives a service folders of
 * its own; a container may have a root file system that is read-only. So the usual places are tried
 * one after the other. */
#include "node/shell/workers/socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "troupe/error.h"

enum { BACKLOG = 128, PORT_MAX = 65535 };

_Static_assert(sizeof((struct sockaddr_un){0}).sun_path == WORKER_ADDRESS_BYTES, "as man 7 unix");

/* ---- addresses ---- */

static bool is_path(const char *address)
{
    return address[0] == '/';
}

/* Reads HOST:PORT of this machine. */
static bool read_local(const char *address, struct sockaddr_storage *to, socklen_t *len)
{
    char host[WORKER_ADDRESS_BYTES], *end;
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon[1] < '0' || colon[1] > '9')
        return false;
    unsigned long port = strtoul(colon + 1, &end, 10);
    int n = snprintf(host, sizeof host, "%.*s", (int)(colon - address), address);
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6,
                              .sin6_port = htons((uint16_t)port),
                              .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    if (*end != '\0' || port == 0 || port > PORT_MAX || n >= (int)sizeof host)
        return false;
    bool six = strcmp(host, "[::1]") == 0;
    bool four = inet_pton(AF_INET, strcmp(host, "localhost") == 0 ? "127.0.0.1" : host,
                          &v4.sin_addr) == 1 &&
                ntohl(v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    *to = (struct sockaddr_storage){0};
    *len = six ? sizeof v6 : sizeof v4;
    memcpy(to, six ? (const void *)&v6 : (const void *)&v4, *len);
    return six || four;
}

const char *worker_socket_fault(const char *address)
{
    struct sockaddr_storage to;
    socklen_t len;
    if (is_path(address))
        return strlen(address) < WORKER_ADDRESS_BYTES
                   ? NULL
                   : "is too long for a socket path (at most 107 bytes)";
    return read_local(address, &to, &len)
               ? NULL
               : "is neither the path of a Unix socket, such as /run/troupe/workers, nor a "
                 "loopback address, such as 127.0.0.1:7790: workers on other machines are not "
                 "supported";
}

/* ---- listening ---- */

static int listen_at(struct worker_socket *s, const struct sockaddr *to, socklen_t len)
{
    int one = 1;
    s->fd = socket(to->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (s->fd < 0)
        return errno;
    if (to->sa_family != AF_UNIX)
        setsockopt(s->fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (bind(s->fd, to, len) == 0 && listen(s->fd, BACKLOG) == 0)
        return 0;
    int why = errno;
    close(s->fd);
    s->fd = -1;
    return why;
}

static struct sockaddr_un at_path(const char *path)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    snprintf(to.sun_path, sizeof to.sun_path, "%s", path);
    return to;
}

/* Returns whether the file is the socket of a process that has died. */
static bool is_left_over(const struct sockaddr_un *to)
{
    struct stat st;
    if (lstat(to->sun_path, &st) != 0 || !S_ISSOCK(st.st_mode))
        return false;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return false;
    int rc = connect(fd, (const struct sockaddr *)to, sizeof *to);
    bool refused = rc != 0 && errno == ECONNREFUSED;
    close(fd);
    return refused;
}

static int listen_at_path(struct worker_socket *s, const char *path, mode_t mode)
{
    struct sockaddr_un to = at_path(path);
    int why = listen_at(s, (const struct sockaddr *)&to, sizeof to);
    if (why == EADDRINUSE && is_left_over(&to)) {
        unlink(path);
        why = listen_at(s, (const struct sockaddr *)&to, sizeof to);
    }
    if (why == 0)
        chmod(path, mode);
    return why;
}

int worker_socket_open(struct worker_socket *s, const char *address,
                       char errmsg[WORKER_SOCKET_ERRMSG_BYTES])
{
    struct sockaddr_storage to;
    socklen_t len;
    int why = EINVAL;
    *s = (struct worker_socket){.fd = -1};
    snprintf(s->address, sizeof s->address, "%s", address);
    if (is_path(address))
        why = listen_at_path(s, address, 0660);
    else if (read_local(address, &to, &len))
        why = listen_at(s, (const struct sockaddr *)&to, len);
    if (why != 0) {
        snprintf(errmsg, WORKER_SOCKET_ERRMSG_BYTES, "%s: %s", address,
                 why == EADDRINUSE ? "the address is in use. Is another node running?"
                                   : strerror(why));
        return why == EADDRINUSE ? TROUPE_EBUSY : TROUPE_EIO;
    }
    return 0;
}

/* ---- for the node's own workers ---- */

static bool open_in(struct worker_socket *s, const char *parent, int *why)
{
    char folder[WORKER_ADDRESS_BYTES];
    size_t len = strcspn(parent, ":"); /* systemd may name several */
    int n = snprintf(folder, sizeof folder, "%.*s/troupe-XXXXXX", (int)len, parent);
    *why = ENAMETOOLONG;
    if (len == 0 || parent[0] != '/' || n + (int)sizeof "/workers" > (int)sizeof folder)
        return false;
    *why = mkdtemp(folder) == NULL ? errno : 0;
    if (*why != 0)
        return false;
    snprintf(s->folder, sizeof s->folder, "%s", folder);
    snprintf(s->address, sizeof s->address, "%.*s/workers", n, folder);
    *why = listen_at_path(s, s->address, 0600);
    if (*why == 0)
        return true;
    rmdir(folder);
    return false;
}

int worker_socket_open_own(struct worker_socket *s, char errmsg[WORKER_SOCKET_ERRMSG_BYTES])
{
    const char *parents[] = {getenv("RUNTIME_DIRECTORY"), getenv("TMPDIR"), "/tmp", "/dev/shm"};
    int why = 0;
    *s = (struct worker_socket){.fd = -1};
    for (size_t i = 0; i < sizeof parents / sizeof parents[0]; i++) {
        if (parents[i] != NULL && open_in(s, parents[i], &why))
            return 0;
    }
    *s = (struct worker_socket){.fd = -1};
    snprintf(errmsg, WORKER_SOCKET_ERRMSG_BYTES,
             "cannot create the worker socket in /tmp or /dev/shm: set TMPDIR to a writable "
             "directory with a path shorter than 80 bytes (%s)",
             strerror(why));
    return TROUPE_EIO;
}

void worker_socket_close(struct worker_socket *s)
{
    if (s->fd < 0)
        return;
    close(s->fd);
    s->fd = -1;
    if (is_path(s->address))
        unlink(s->address);
    if (s->folder[0] != '\0')
        rmdir(s->folder);
}
