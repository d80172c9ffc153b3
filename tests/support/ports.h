/* TCP ports for tests that run at the same time.
 *
 * Finding a free port is not enough: another test may take it before the node binds it, or while
 * the node is down. So a test owns a TCP port only while it has the UDP port of the same number
 * bound, which lasts until the test exits. ports.py and ports.mjs in the SDKs' tests follow the
 * same rule. All ports are below the range that the kernel gives to outgoing connections. */
#ifndef TROUPE_TESTS_SUPPORT_PORTS_H
#define TROUPE_TESTS_SUPPORT_PORTS_H

#include <stdbool.h>

/* Reserves `count` consecutive ports and returns the first. Aborts if there are none. */
int ports_reserve(int count);
/* Reserves the given port. Returns false if it is in use or reserved. */
bool ports_try(int port);

#endif
