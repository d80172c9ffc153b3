/* The addresses and the name of the node that `troupe start` runs. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/base/node_name.h"
#include "tools/cli/deploy/start.h"
#include "tools/cli/dev/ports.h"

enum {
    HTTP_PORT = 8080,
    NODE_PORTS = 3, /* for clients, peers and gossip */
    HOST_SHOWN_BYTES = 40,
    LOCK_TRIES = 100,
    LOCK_PAUSE_MS = 20,
};

static bool choose_http(struct start *s, unsigned long *port)
{
    char text[32], *end;
    *port = 0;
    if (start_given(s, "http-listen") != NULL)
        return true;
    if (!start_read_variable("PORT", text, sizeof text))
        return false;
    *port = strtoul(text, &end, 10);
    if (text[0] == '\0') {
        *port = HTTP_PORT;
    } else if (!isdigit((unsigned char)text[0]) || *end != '\0' || *port > UINT16_MAX) {
        usage_error("start", "PORT must be a number up to 65535, not '%s'", text);
        return false;
    }
    snprintf(s->http, sizeof s->http, "%s:%lu", address_has_ipv6() ? "[::]" : "0.0.0.0", *port);
    node_command_add(&s->node, "http-listen", s->http);
    return true;
}

/* The node inherits the reservations. */
static bool reserve_ports(uint32_t first, unsigned long http_port)
{
    int fds[NODE_PORTS];
    uint32_t n = 0;
    while (n < NODE_PORTS && first + n != http_port &&
           (fds[n] = port_reserve(first + n, true)) >= 0)
        n++;
    for (uint32_t i = 0; i < n; i++) {
        if (n == NODE_PORTS)
            fcntl(fds[i], F_SETFD, 0);
        else
            close(fds[i]);
    }
    return n == NODE_PORTS;
}

static bool choose_listen(struct start *s, const char *host, unsigned long http_port)
{
    for (uint32_t i = 0; i <= PORT_STEPS; i++) {
        uint32_t port = PORT_USUAL + i * PORT_STEP;
        if (!reserve_ports(port, http_port))
            continue;
        snprintf(s->listen, sizeof s->listen, "%s:%u", host, port);
        node_command_add(&s->node, "listen", s->listen);
        return true;
    }
    usage_error("start", "no free ports from %d on: %s. Set TROUPE_LISTEN", PORT_USUAL,
                strerror(errno));
    return false;
}

/* Returns ":PORT" if the address covers all interfaces and has a fixed port, otherwise NULL. */
static const char *port_of_wildcard(const char *listen)
{
    const char *colon = strrchr(listen, ':');
    bool is_wildcard = strncmp(listen, "0.0.0.0:", 8) == 0 || strncmp(listen, "[::]:", 5) == 0;
    return is_wildcard && strcmp(colon, ":0") != 0 ? colon : NULL;
}

/* Containers can share a host name. The start time comes first, because when two nodes cannot
 * reach each other, the one with the lower name keeps serving. */
static void generate_name(struct start *s)
{
    char host[256] = "";
    uint16_t random;
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        random = (uint16_t)getpid();
    if (gethostname(host, sizeof host - 1) != 0)
        host[0] = '\0';
    size_t len = 0;
    while (len < HOST_SHOWN_BYTES &&
           (isalnum((unsigned char)host[len]) || (len > 0 && host[len] == '-')))
        len++;
    snprintf(s->name, sizeof s->name, NODE_NAME_GENERATED "%08x%04x-%.*s", (uint32_t)time(NULL),
             random, len == 0 ? 4 : (int)len, len == 0 ? "node" : host);
}

/* The guardian keeps this kind of lock, but its children do not get it: a large node that was
 * killed takes seconds to die. */
static bool is_in_use(int fd)
{
    for (int tries = 1; lockf(fd, F_TLOCK, 0) != 0 && (errno == EAGAIN || errno == EACCES);
         tries++) {
        if (tries == LOCK_TRIES)
            return true;
        nanosleep(&(struct timespec){.tv_nsec = LOCK_PAUSE_MS * 1000000L}, NULL);
    }
    return false;
}

/* A node recovers only the trail of its own name, so the name lasts as long as its run-folder. If
 * that directory cannot be used, the node says so and keeps no trail in it. The file stays open,
 * for its lock. */
static void keep_name(struct start *s, const char *folder)
{
    char path[PROJECT_PATH_BYTES], kept[sizeof s->name] = "";
    snprintf(path, sizeof path, "%s/name", folder);
    mkdir(folder, 0700);
    int fd = open(path, O_RDWR | O_CREAT, 0600);
    if (fd < 0)
        return;
    if (is_in_use(fd)) {
        fprintf(stderr, "troupe start: running without run-folder, because another node uses %s\n",
                folder);
        node_command_add(&s->given, "run-folder", "");
        close(fd);
        return;
    }
    if (read(fd, kept, sizeof kept - 1) > 0 && node_name_is_generated(kept))
        memcpy(s->name, kept, sizeof kept);
    else if (pwrite(fd, s->name, strlen(s->name), 0) < 0 ||
             ftruncate(fd, (off_t)strlen(s->name)) != 0)
        unlink(path);
}

static void choose_name(struct start *s)
{
    const char *folder = start_given(s, "run-folder");
    if (start_given(s, "name") != NULL)
        return;
    generate_name(s);
    if (folder != NULL && folder[0] != '\0')
        keep_name(s, folder);
    node_command_add(&s->node, "name", s->name);
}

bool start_choose_network(struct start *s)
{
    char address[ADDRESS_BYTES];
    unsigned long http_port;
    const char *listen = start_given(s, "listen"), *advertise = start_given(s, "advertise");
    address_find(s->store, address);
    /* Nobody else knows a secret that was generated here. */
    const char *host = s->secret_file[0] != '\0' ? "127.0.0.1"
                       : address[0] == '['       ? "[::]"
                                                 : "0.0.0.0";
    if (!choose_http(s, &http_port) || (listen == NULL && !choose_listen(s, host, http_port)))
        return false;
    listen = listen == NULL ? s->listen : listen;
    const char *port = port_of_wildcard(listen);
    if (advertise == NULL && port != NULL) {
        snprintf(s->advertise, sizeof s->advertise, "%s%.6s", address, port);
        node_command_add(&s->node, "advertise", s->advertise);
    }
    if (start_is_shared(s)) {
        choose_name(s);
    } else { /* a second process on the same file is then refused */
        start_default(s, "name", "main");
        start_default(s, "gossip", "off");
    }
    return true;
}
