/* See reach.h. getaddrinfo(3) on AI_ADDRCONFIG: a family counts if the machine has an address of it
 * besides the loopback one. In glibc 2.36 one that is asked for must count; if none is asked for,
 * the one that counts is looked at, or both if neither does. */
#include "common/net/reach.h"

#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

static bool counts(int family, const char *loopback)
{
    struct addrinfo *found = NULL;
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_ADDRCONFIG,
                             .ai_family = family,
                             .ai_socktype = SOCK_STREAM};
    if (getaddrinfo(loopback, NULL, &hints, &found) != 0)
        return false;
    freeaddrinfo(found);
    return true;
}

/* RFC 6761, 6.3: this name always means the loopback address, which a lookup may not find without
 * other addresses of its family. Returns NULL for other names, and where no family is asked for. */
static const char *find_localhost(const char *url, const char *host)
{
    bool is_local = strncasecmp(host, "localhost:", strlen("localhost:")) == 0;
    return !is_local ? NULL : url[3] == '4' ? "127.0.0.1" : url[3] == '6' ? "[::1]" : NULL;
}

void reach_url(const char *url, char reachable[REACH_URL_BYTES])
{
    const char *host = strstr(url, "://"), *port = strrchr(url, ':');
    snprintf(reachable, REACH_URL_BYTES, "%s", url);
    if (strncmp(url, "tcp", 3) != 0 || host == NULL || host == port || counts(AF_INET, "127.0.0.1"))
        return;
    host += 3;
    const char *local = find_localhost(url, host);
    int len = local == NULL ? (int)(port - host) : (int)strlen(local);
    host = local == NULL ? host : local;
    bool is_v4 = len > 0 && strspn(host, "0123456789.") >= (size_t)len;
    const char *before = "tcp6://", *behind = "";
    if (!counts(AF_INET6, "::1")) {
        before = "tcp://";
    } else if (is_v4) {
        before = "tcp6://[::ffff:";
        behind = "]";
    } else if (local == NULL) {
        return;
    }
    snprintf(reachable, REACH_URL_BYTES, "%s%.*s%s%s", before, len, host, behind, port);
}
