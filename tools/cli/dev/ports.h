/* Free ports for a node that is about to start. */
#ifndef TROUPE_TOOLS_CLI_DEV_PORTS_H
#define TROUPE_TOOLS_CLI_DEV_PORTS_H

#include <stdbool.h>
#include <stdint.h>

enum { PORT_USUAL = 7700, PORT_STEP = 10, PORT_STEPS = 100 };

/* Reserves a port that is free on loopback, or with `everywhere` on all addresses. Returns a
 * descriptor that holds the reservation and is closed on exec, or -1 with errno. */
int port_reserve(uint32_t port, bool everywhere);

#endif
