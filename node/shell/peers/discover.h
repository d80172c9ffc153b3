/* Finding other nodes without the store's help: --join. Each entry is HOST:PORT, or dns:NAME:PORT,
 * where each address of the name may be a node (such as a headless service of Kubernetes).
 *
 * Names are looked up again and again, on libuv's pool. Each time, all addresses are handed to the
 * caller, who knows best which of them it knows already. A name without an address, or a resolver
 * that does not answer, is tried again soon. Only a change of the result is logged. */
#ifndef TROUPE_NODE_SHELL_PEERS_DISCOVER_H
#define TROUPE_NODE_SHELL_PEERS_DISCOVER_H

#include <uv.h>

enum {
    DISCOVER_ERRMSG_BYTES = 512,
    DISCOVER_ENTRIES_MAX = 64,
    DISCOVER_ADDRESSES_MAX = 1024, /* of one name */
    DISCOVER_FAST_MS = 2000,       /* between rounds in the first minute */
    DISCOVER_SLOW_MS = 10000,      /* between rounds later on */
    DISCOVER_RETRY_MIN_MS = 500,   /* after a negative answer, doubling */
};

struct discover;

struct discover_options {
    void *data;
    /* Gets an address that was found, as "1.2.3.4:7702" or "[::1]:7702", valid until it returns; on
     * the loop's thread. */
    void (*contact)(void *data, const char *address);
    /* For tests: in place of uv_getaddrinfo. */
    int (*resolve)(uv_loop_t *loop, uv_getaddrinfo_t *request, uv_getaddrinfo_cb callback,
                   const char *node, const char *service, const struct addrinfo *hints);
    /* For tests: factor on all waiting times, in percent; 0 = 100. */
    unsigned haste_percent;
};

/* Checks a comma-separated list of entries. Returns 0, or TROUPE_EINVAL and errmsg. */
int discover_check(const char *join, char errmsg[DISCOVER_ERRMSG_BYTES]);
/* Begins to look at once. An empty list is fine. Returns TROUPE_EINVAL or TROUPE_ENOMEM if it
 * fails. */
int discover_open(struct discover **discover, uv_loop_t *loop, const char *join,
                  const struct discover_options *options, char errmsg[DISCOVER_ERRMSG_BYTES]);
/* Ends the callbacks at once. The memory is freed when closed(data) is called, later and from the
 * loop: a lookup that the resolver has begun cannot be cancelled, and may take any time. */
void discover_close(struct discover *discover, void (*closed)(void *data), void *data);

#endif
