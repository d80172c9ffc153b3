/* Lists of IP networks, as settings give them. An address has 16 bytes, and IPv4 is mapped. */
#ifndef TROUPE_COMMON_TLS_NETWORKS_H
#define TROUPE_COMMON_TLS_NETWORKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { NETWORKS_MAX = 128, NETWORKS_ADDRESS_BYTES = 16, NETWORKS_ERRMSG_BYTES = 256 };

struct network {
    uint8_t address[NETWORKS_ADDRESS_BYTES];
    unsigned bits; /* of the prefix, up to 128 */
};

struct networks {
    struct network all[NETWORKS_MAX];
    size_t n;
};

/* Parses addresses, CIDR networks and the word `private`, separated by commas or spaces. Returns 0,
 * or TROUPE_EINVAL with the bad entry in errmsg. */
int networks_parse(struct networks *list, const char *text, char errmsg[NETWORKS_ERRMSG_BYTES]);
/* Parses an address without a port; IPv6 may have brackets and a zone. Changes the text. Returns
 * how many bits the address was written with, or 0 if it is invalid. */
unsigned networks_parse_address(char *text, uint8_t address[NETWORKS_ADDRESS_BYTES]);
bool networks_contain(const struct networks *list, const uint8_t address[NETWORKS_ADDRESS_BYTES]);
/* Returns whether the address is in one of the networks that `private` stands for. */
bool networks_is_private(const uint8_t address[NETWORKS_ADDRESS_BYTES]);

#endif
