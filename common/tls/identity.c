/* See identity.h. */
#include "common/tls/identity.h"

#include <stdio.h>
#include <string.h>

static const char SCHEME[] = "troupe://";

bool tls_name_is_valid(const char *name)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    size_t len = strlen(name);
    return len > 0 && len < TLS_NAME_BYTES && name[0] != '.' && name[0] != '-' &&
           strspn(name, allowed) == len;
}

/* The name up to the next slash or the end; *at moves behind the slash. */
static bool take_name(char name[TLS_NAME_BYTES], const char **at, const char *end)
{
    const char *slash = memchr(*at, '/', (size_t)(end - *at));
    size_t len = (size_t)((slash == NULL ? end : slash) - *at);
    if (len >= TLS_NAME_BYTES || memchr(*at, '\0', len) != NULL)
        return false;
    memcpy(name, *at, len);
    name[len] = '\0';
    *at = slash == NULL ? end : slash + 1;
    return tls_name_is_valid(name);
}

bool tls_identity_parse(struct tls_identity *identity, const char *uri, size_t len)
{
    char role[TLS_NAME_BYTES];
    const char *at = uri + sizeof SCHEME - 1, *end = uri + len;
    *identity = (struct tls_identity){0};
    if (len < sizeof SCHEME || memcmp(uri, SCHEME, sizeof SCHEME - 1) != 0)
        return false;
    if (!take_name(identity->cluster, &at, end) || !take_name(role, &at, end) ||
        !take_name(identity->name, &at, end) || at != end || end[-1] == '/')
        return false;
    if (strcmp(role, "node") == 0)
        identity->role = TLS_NODE;
    else if (strcmp(role, "user") == 0)
        identity->role = TLS_USER;
    return identity->role != TLS_NOBODY;
}

void tls_identity_format(const struct tls_identity *identity, char uri[TLS_URI_BYTES])
{
    bool named = identity->role == TLS_NODE || identity->role == TLS_USER;
    uri[0] = '\0';
    if (named)
        snprintf(uri, TLS_URI_BYTES, "%s%s/%s/%s", SCHEME, identity->cluster,
                 identity->role == TLS_NODE ? "node" : "user", identity->name);
}
