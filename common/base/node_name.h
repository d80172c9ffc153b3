/* Conventions for the names of nodes. The nodes of a machine called NAME are NAME-0 to NAME-99. */
#ifndef TROUPE_COMMON_BASE_NODE_NAME_H
#define TROUPE_COMMON_BASE_NODE_NAME_H

#include <stdbool.h>
#include <string.h>

#include "troupe/bytes.h"

enum { MACHINE_NODES_MAX = 100 };

/* Returns the value of "0" to "99", or -1 for any other text, such as "08". */
static inline int node_name_number(struct troupe_bytes text)
{
    int number = 0;
    if (text.len == 0 || text.len > 2 || (text.len == 2 && text.data[0] == '0'))
        return -1;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return -1;
        number = number * 10 + (text.data[i] - '0');
    }
    return number;
}

/* Returns the node's number on that machine, or -1 if the name is not of the form MACHINE-N. */
static inline int node_name_index(const char *machine, struct troupe_bytes node)
{
    size_t len = strlen(machine);
    if (node.len <= len || memcmp(node.data, machine, len) != 0 || node.data[len] != '-')
        return -1;
    return node_name_number(troupe_bytes(node.data + len + 1, node.len - len - 1));
}

/* `troupe start` generates names from this prefix, 12 hexadecimal digits, a hyphen and the host.
 */
#define NODE_NAME_GENERATED "auto-"

/* Returns whether the name was generated. A replaced container gets another one, so nobody waits
 * for such a name to return. */
static inline bool node_name_is_generated(const char *name)
{
    size_t len = sizeof NODE_NAME_GENERATED - 1;
    return strncmp(name, NODE_NAME_GENERATED, len) == 0 &&
           strspn(name + len, "0123456789abcdef") == 12 && name[len + 12] == '-';
}

/* Returns whether a certificate issued for `subject` is valid for the node. */
static inline bool node_name_is_certified(const char *subject, struct troupe_bytes node)
{
    return troupe_bytes_equal(node, troupe_bytes_of(subject)) ||
           node_name_index(subject, node) >= 0;
}

#endif
