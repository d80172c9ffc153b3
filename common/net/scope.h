/* Scoped IPv6 addresses such as fe80::1%eth0, which are reachable only through that interface. */
#ifndef TROUPE_COMMON_NET_SCOPE_H
#define TROUPE_COMMON_NET_SCOPE_H

#include <stddef.h>

/* Replaces the interface's name in a url like tcp6://[fe80::1%Eth0]:7700 by its number where nng
 * would get the name wrong: it writes hosts in small letters, and an interface eth0 is another one.
 * A name that no interface has stays as it is. */
void scope_keep_case(char *url, size_t bytes);

#endif
