/* See networks.h. */
#include "common/tls/networks.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "troupe/error.h"

enum { BITS = 128, MAPPED_BITS = 96, ENTRY_BYTES = 80 };

#define IPV4(a, b, bits)                                                                           \
    {                                                                                              \
        {[10] = 0xFF, 0xFF, (a), (b)}, MAPPED_BITS + (bits)                                        \
    }

/* RFC 1918, carrier-grade NAT, unique local, link-local and loopback. */
static const struct network PRIVATE[] = {
    IPV4(10, 0, 8),  IPV4(172, 16, 12),  IPV4(192, 168, 16), IPV4(100, 64, 10),  {{0xFC}, 7},
    IPV4(127, 0, 8), IPV4(169, 254, 16), {{0xFE, 0x80}, 10}, {{[15] = 1}, BITS},
};

enum { PRIVATE_N = sizeof PRIVATE / sizeof PRIVATE[0] };

static bool any_contains(const struct network *networks, size_t n,
                         const uint8_t address[NETWORKS_ADDRESS_BYTES])
{
    for (const struct network *net = networks; net < networks + n; net++) {
        unsigned whole = net->bits / 8, rest = net->bits % 8;
        if (memcmp(net->address, address, whole) == 0 &&
            (rest == 0 || (net->address[whole] ^ address[whole]) >> (8 - rest) == 0))
            return true;
    }
    return false;
}

bool networks_contain(const struct networks *list, const uint8_t address[NETWORKS_ADDRESS_BYTES])
{
    return any_contains(list->all, list->n, address);
}

bool networks_is_private(const uint8_t address[NETWORKS_ADDRESS_BYTES])
{
    return any_contains(PRIVATE, PRIVATE_N, address);
}

unsigned networks_parse_address(char *text, uint8_t address[NETWORKS_ADDRESS_BYTES])
{
    static const uint8_t mapped[MAPPED_BITS / 8] = {[10] = 0xFF, 0xFF};
    size_t len = strlen(text);
    memcpy(address, mapped, sizeof mapped);
    if (inet_pton(AF_INET, text, address + sizeof mapped) == 1)
        return BITS - MAPPED_BITS;
    if (text[0] == '[' && text[len - 1] == ']') {
        text[len - 1] = '\0';
        text++;
    }
    text[strcspn(text, "%")] = '\0';
    return inet_pton(AF_INET6, text, address) == 1 ? BITS : 0;
}

/* ---- the list ---- */

/* Returns what is wrong with the entry, or NULL. */
static const char *parse_network(char *entry, struct network *network)
{
    char *prefix = entry, *end;
    unsigned bits = networks_parse_address(strsep(&prefix, "/"), network->address);
    network->bits = BITS;
    if (bits == 0)
        return "expected an IP address without a port, a network such as 10.0.0.0/8, or `private`";
    if (prefix == NULL)
        return NULL;
    unsigned long length = strtoul(prefix, &end, 10);
    if (!isdigit((unsigned char)prefix[0]) || *end != '\0' || length > bits)
        return "the prefix length must be 0 to 32 for IPv4, or 0 to 128 for IPv6";
    network->bits = BITS - bits + (unsigned)length;
    return NULL;
}

static const char *add_entry(struct networks *list, const char *text, size_t len)
{
    char entry[ENTRY_BYTES];
    struct network network;
    snprintf(entry, sizeof entry, "%.*s", (int)len, text);
    bool is_private = strcasecmp(entry, "private") == 0;
    const char *fault = len >= sizeof entry ? "the entry is too long"
                        : is_private        ? NULL
                                            : parse_network(entry, &network);
    size_t n = is_private ? PRIVATE_N : 1;
    if (fault != NULL)
        return fault;
    if (list->n + n > NETWORKS_MAX)
        return "the list has more than 128 networks";
    memcpy(list->all + list->n, is_private ? PRIVATE : &network, n * sizeof network);
    list->n += n;
    return NULL;
}

int networks_parse(struct networks *list, const char *text, char errmsg[NETWORKS_ERRMSG_BYTES])
{
    static const char separators[] = ",; \t\r\n";
    list->n = 0;
    while (*(text += strspn(text, separators)) != '\0') {
        size_t len = strcspn(text, separators);
        const char *fault = add_entry(list, text, len);
        if (fault != NULL) {
            snprintf(errmsg, NETWORKS_ERRMSG_BYTES, "'%.*s': %s",
                     (int)(len < ENTRY_BYTES ? len : ENTRY_BYTES), text, fault);
            return TROUPE_EINVAL;
        }
        text += len;
    }
    return 0;
}
