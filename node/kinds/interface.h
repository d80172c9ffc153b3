/* A short description of the calls that a node's workers understand. Each node writes its own into
 * its lease row, as the entry "@CODE.SINCE.FILTER". Readers of the list skip that entry, as it has
 * no colon.
 *
 * FILTER is a Bloom filter in base64url. Its items are the methods, the names of their parameters
 * and their request schemas. With 24 bits per item, one in 100,000 absent items seems present. */
#ifndef TROUPE_NODE_KINDS_INTERFACE_H
#define TROUPE_NODE_KINDS_INTERFACE_H

#include "node/workers/hello.h"

enum { INTERFACE_FILTER_BYTES_MAX = 8192 }; /* beyond 2,048 items, each gets fewer bits */

struct kinds_list;

struct interface {
    struct troupe_bytes filter; /* len 0: the node has no workers */
    uint64_t since_ms;          /* wall-clock time at which the node got this filter */
    uint32_t code;              /* a hash of the code versions of all worker programs */
};

/* Writes the filter for these kinds, and returns its length. */
size_t interface_build(const struct worker_kind *const *kinds, size_t n,
                       uint8_t filter[INTERFACE_FILTER_BYTES_MAX]);
/* Appends the entry to a list of kinds. */
void interface_write(const struct interface *i, struct kinds_list *list);
/* Returns the entry of a list of kinds, which may be NULL. The filter points into the list. */
struct interface interface_read(const char *list);

/* Returns the key by which the functions below identify a method. */
uint64_t interface_method(struct troupe_bytes kind, struct troupe_bytes method);
bool interface_has_method(const struct interface *i, uint64_t method);
/* Returns whether the method lists its parameters. Otherwise it may use any member of a request. */
bool interface_lists_parameters(const struct interface *i, uint64_t method);
bool interface_has_parameter(const struct interface *i, uint64_t method, struct troupe_bytes name);
/* Returns whether the method has the same request schema as `ours`. */
bool interface_has_schema(const struct interface *i, uint64_t method,
                          const struct troupe_method *ours);

#endif
