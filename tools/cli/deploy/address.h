/* The address at which other nodes can reach this machine or container. */
#ifndef TROUPE_TOOLS_CLI_DEPLOY_ADDRESS_H
#define TROUPE_TOOLS_CLI_DEPLOY_ADDRESS_H

#include <stdbool.h>

enum { ADDRESS_BYTES = 64 };

/* Writes an IPv4 address, or an IPv6 address in brackets. Prefers the network of the database at
 * the URL, which all nodes share; then the default route, any interface, and at last loopback. */
void address_find(const char *url, char address[ADDRESS_BYTES]);
/* Returns whether a server can listen on [::]. */
bool address_has_ipv6(void);

#endif
