/* Who somebody is, as a certificate says it: a URI among its subject's alternative names.
 *
 *     troupe://CLUSTER/node/NAME     a node of that cluster
 *     troupe://CLUSTER/user/NAME     a client: a program or a person */
#ifndef TROUPE_COMMON_TLS_IDENTITY_H
#define TROUPE_COMMON_TLS_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>

enum {
    TLS_NAME_BYTES = 64, /* of a cluster, a node, a user; with the zero */
    TLS_URI_BYTES = 2 * TLS_NAME_BYTES + 16,
};

enum tls_role {
    TLS_NOBODY, /* has proved nothing */
    TLS_MEMBER, /* knows the cluster's secret, and has no name */
    TLS_USER,
    TLS_NODE,
};

struct tls_identity {
    enum tls_role role;
    char cluster[TLS_NAME_BYTES], name[TLS_NAME_BYTES]; /* of users and nodes */
};

/* Returns whether the name has letters, digits, '.', '_' and '-' only, at most 63, the first
 * neither '.' nor '-'. */
bool tls_name_is_valid(const char *name);
/* Reads the URI of a certificate. Returns false if it is no such URI. */
bool tls_identity_parse(struct tls_identity *identity, const char *uri, size_t len);
/* Writes the URI; "" for identities without a name. */
void tls_identity_format(const struct tls_identity *identity, char uri[TLS_URI_BYTES]);

#endif
