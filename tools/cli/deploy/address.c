/* See address.h. Connecting a UDP socket makes the kernel choose a route, and sends nothing. */
#include "tools/cli/deploy/address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { HOST_BYTES = 256 };

/* Returns false for loopback and link-local addresses, which other machines cannot use. */
static bool write_address(const struct sockaddr *own, char address[ADDRESS_BYTES])
{
    char text[INET6_ADDRSTRLEN];
    if (own->sa_family == AF_INET) {
        struct in_addr v4 = ((const struct sockaddr_in *)(const void *)own)->sin_addr;
        uint32_t number = ntohl(v4.s_addr);
        return number >> 24 != IN_LOOPBACKNET && number >> 16 != 0xA9FE &&
               inet_ntop(AF_INET, &v4, address, ADDRESS_BYTES) != NULL;
    }
    if (own->sa_family != AF_INET6)
        return false;
    const struct in6_addr *v6 = &((const struct sockaddr_in6 *)(const void *)own)->sin6_addr;
    if (IN6_IS_ADDR_LOOPBACK(v6) || IN6_IS_ADDR_LINKLOCAL(v6) || IN6_IS_ADDR_V4MAPPED(v6) ||
        inet_ntop(AF_INET6, v6, text, sizeof text) == NULL)
        return false;
    snprintf(address, ADDRESS_BYTES, "[%s]", text);
    return true;
}

static bool source_toward(const struct addrinfo *to, char address[ADDRESS_BYTES])
{
    struct sockaddr_storage own = {0};
    socklen_t len = sizeof own;
    int fd = socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool found = connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
                 getsockname(fd, (struct sockaddr *)&own, &len) == 0 &&
                 write_address((struct sockaddr *)&own, address);
    close(fd);
    return found;
}

static bool find_route(const char *host, char address[ADDRESS_BYTES])
{
    struct addrinfo hints = {.ai_socktype = SOCK_DGRAM}, *all;
    bool found = false;
    if (host[0] == '\0' || getaddrinfo(host, "9", &hints, &all) != 0)
        return false;
    /* IPv4 first: the order of a name's addresses can differ between nodes. */
    for (int pass = 0; pass < 2; pass++)
        for (const struct addrinfo *a = all; !found && a != NULL; a = a->ai_next)
            found = (a->ai_family == AF_INET) == (pass == 0) && source_toward(a, address);
    freeaddrinfo(all);
    return found;
}

static bool find_interface(int family, char address[ADDRESS_BYTES])
{
    struct ifaddrs *all;
    bool found = false;
    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *a = all; !found && a != NULL; a = a->ifa_next)
        found = a->ifa_addr != NULL && a->ifa_addr->sa_family == family &&
                (a->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP &&
                write_address(a->ifa_addr, address);
    freeifaddrs(all);
    return found;
}

/* Writes the first host of scheme://user:password@host:port,host/name, or "". */
static void read_host(const char *url, char host[HOST_BYTES])
{
    const char *from = strstr(url, "://");
    from = from == NULL ? "" : from + 3;
    const char *user_end = memrchr(from, '@', strcspn(from, "/?"));
    from = user_end == NULL ? from : user_end + 1;
    size_t len = from[0] == '[' ? strcspn(++from, "]") : strcspn(from, ":,/?");
    bool is_socket = from[0] == '%'; /* an encoded directory */
    snprintf(host, HOST_BYTES, "%.*s", is_socket ? 0 : (int)len, from);
}

void address_find(const char *url, char address[ADDRESS_BYTES])
{
    char host[HOST_BYTES];
    read_host(url, host);
    /* No network has the addresses that are reserved for examples, so they take the default route.
     */
    if (!find_route(host, address) && !find_route("203.0.113.1", address) &&
        !find_route("2001:db8::1", address) && !find_interface(AF_INET, address) &&
        !find_interface(AF_INET6, address))
        snprintf(address, ADDRESS_BYTES, "127.0.0.1");
}

bool address_has_ipv6(void)
{
    struct sockaddr_in6 any = {.sin6_family = AF_INET6};
    int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool has = bind(fd, (struct sockaddr *)&any, sizeof any) == 0;
    close(fd);
    return has;
}
