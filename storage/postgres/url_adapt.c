/* Adapts the URLs that hosted databases hand out to the libpq that is installed. They have
 * parameters for other drivers, which libpq refuses, and parameters that came with libpq 16.
 *
 * A parameter is dropped only if that cannot weaken the connection or change which data is used.
 * All others stay, and url.c names those that libpq does not know. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/system_ca.h"
#include "storage/postgres/postgres.h"

enum { LIBPQ_16 = 160000, ADDED_BYTES = 3 * PATH_MAX + 64 };

enum effect { NONE, POOLED, RANDOM, IN_ORDER };

static const struct rule {
    const char *text;        /* NAME=VALUE, or NAME= for any value */
    const char *replacement; /* NULL: the parameter is dropped */
    enum effect effect;
} RULES[] = {
    {"load_balance_hosts=random", NULL, RANDOM},
    {"load_balance_hosts=disable", NULL, IN_ORDER},
    {"sslnegotiation=postgres", NULL, NONE},
    /* Prisma */
    {"pgbouncer=true", NULL, POOLED},
    {"pgbouncer=false", NULL, NONE},
    {"schema=public", NULL, NONE},
    {"connection_limit=", NULL, NONE},
    {"pool_timeout=", NULL, NONE},
    {"socket_timeout=", NULL, NONE},
    {"statement_cache_size=", NULL, NONE},
    {"sslaccept=accept_invalid_certs", NULL, NONE},
    /* Supabase */
    {"supa=", NULL, NONE},
    /* node-postgres */
    {"uselibpqcompat=", NULL, NONE},
    {"sslmode=no-verify", "sslmode=require", NONE},
};

static const struct rule *find_rule(const char *parameter, size_t len)
{
    for (const struct rule *r = RULES; r < RULES + sizeof RULES / sizeof RULES[0]; r++) {
        size_t n = strlen(r->text);
        if ((r->text[n - 1] == '=' ? len >= n : len == n) &&
            strncasecmp(parameter, r->text, n) == 0)
            return r;
    }
    return NULL;
}

const char *pg_url_query(const char *url)
{
    const char *slashes = strstr(url, "://");
    if (slashes == NULL)
        return NULL;
    const char *at = slashes + 3, *login_end = at + strcspn(at, "@/");
    const char *mark = strchr(*login_end == '@' ? login_end : at, '?');
    return mark == NULL ? NULL : mark + 1;
}

/* Appends a parameter, and returns the new end of the text. */
static char *append(char *text, const char *parameter, size_t len)
{
    char *end = text + strlen(text);
    *end = pg_url_query(text) == NULL ? '?' : '&';
    memcpy(end + 1, parameter, len);
    end[len + 1] = '\0';
    return end + len + 1;
}

bool pg_url_adapt(struct pg_url *url, const char *given)
{
    const char *query = pg_url_query(given), *balance = getenv("PGLOADBALANCEHOSTS");
    size_t len = strlen(given);
    *url = (struct pg_url){.text = calloc(1, len + ADDED_BYTES),
                           .random = balance != NULL && strcmp(balance, "random") == 0};
    if (url->text == NULL)
        return false;
    memcpy(url->text, given, query == NULL ? len : (size_t)(query - 1 - given));
    for (; query != NULL && *query != '\0'; query += len + (query[len] == '&')) {
        len = strcspn(query, "&");
        const struct rule *rule = find_rule(query, len);
        if (rule == NULL) {
            if (len > 0)
                append(url->text, query, len);
            continue;
        }
        if (rule->replacement != NULL)
            append(url->text, rule->replacement, strlen(rule->replacement));
        url->pooled |= rule->effect == POOLED;
        if (rule->effect == RANDOM || rule->effect == IN_ORDER)
            url->random = rule->effect == RANDOM;
    }
    return true;
}

/* ---- sslrootcert=system ---- */

/* Returns the value in the URL, or else in the environment, or else "". */
static const char *value_of(const PQconninfoOption *options, const char *keyword)
{
    for (const PQconninfoOption *o = options; o->keyword != NULL; o++) {
        if (strcmp(o->keyword, keyword) != 0)
            continue;
        const char *value = o->val != NULL || o->envvar == NULL ? o->val : getenv(o->envvar);
        return value == NULL ? "" : value;
    }
    return "";
}

/* Returns NULL if there is none. SSL_CERT_FILE replaces the system's file, as in OpenSSL. */
static const char *find_system_ca(void)
{
    static const char *const paths[] = {SYSTEM_CA_FILES};
    const char *chosen = getenv("SSL_CERT_FILE");
    if (chosen != NULL && chosen[0] != '\0')
        return strlen(chosen) < PATH_MAX && access(chosen, R_OK) == 0 ? chosen : NULL;
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (access(paths[i], R_OK) == 0)
            return paths[i];
    }
    return NULL;
}

const char *pg_url_resolve_system_ca(struct pg_url *url, const PQconninfoOption *options)
{
    static const char added[] = "sslmode=verify-full&sslrootcert=";
    const char *mode = value_of(options, "sslmode");
    if (strcmp(value_of(options, "sslrootcert"), "system") != 0)
        return NULL;
    if (mode[0] != '\0' && strcmp(mode, "verify-full") != 0)
        return "sslrootcert=system needs sslmode=verify-full, because anyone can get a certificate "
               "from a public CA";
    if (PQlibVersion() >= LIBPQ_16)
        return NULL;
    const char *file = find_system_ca();
    if (file == NULL)
        return "sslrootcert=system: cannot read the system's CA certificates; install the package "
               "ca-certificates, or set SSL_CERT_FILE to a readable file";
    char *end = append(url->text, added, sizeof added - 1); /* the last value counts */
    for (; *file != '\0'; file++)
        end += snprintf(end, sizeof "%00", "%%%02X", (unsigned)(unsigned char)*file);
    return NULL;
}
