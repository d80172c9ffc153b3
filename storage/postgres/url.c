/* Whether libpq can make sense of the url. What it says about one that it cannot read has parts of
 * it, and so perhaps of the password: none of that is passed on. */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"
#include "storage/url.h"

#define HOW_TO_WRITE "in a user or password, write / as %2F, ? as %3F, @ as %40, : as %3A, % as %25"

/* Names the sign that is wrong, if it is known, and nothing else of the password. */
static int refuse(const char *url, const char *why, int len, char errmsg[STORE_ERRMSG_BYTES])
{
    char stray = store_url_stray(url);
    int at = snprintf(errmsg, STORE_ERRMSG_BYTES, "invalid PostgreSQL URL: %.*s; ", len, why);
    if (stray == '\0')
        snprintf(errmsg + at, (size_t)(STORE_ERRMSG_BYTES - at), "%s", HOW_TO_WRITE);
    else
        snprintf(errmsg + at, (size_t)(STORE_ERRMSG_BYTES - at),
                 "the user or password has a %c: write %c as %%%02X", stray, stray,
                 (unsigned)stray);
    return TROUPE_EINVAL;
}

/* Names a parameter that libpq does not know. Returns false if there is none, or if it could be a
 * part of a password that was not encoded. */
static bool name_unknown_parameter(const char *url, char errmsg[STORE_ERRMSG_BYTES])
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-";
    const char *at = pg_url_query(url);
    if (at == NULL || strchr(at, '@') != NULL)
        return false;
    for (; *at != '\0'; at += strcspn(at, "&"), at += *at == '&') {
        char trial[96];
        int len = (int)strspn(at, letters);
        if (at[len] != '=' || len > 40 || memmem(at, (size_t)len, "password", 8) != NULL)
            return false;
        snprintf(trial, sizeof trial, "postgres://?%.*s=true", len, at);
        PQconninfoOption *known = PQconninfoParse(trial, NULL);
        PQconninfoFree(known);
        if (known != NULL)
            continue;
        snprintf(
            errmsg, STORE_ERRMSG_BYTES,
            "invalid PostgreSQL URL: invalid URI query parameter '%.*s', or a value of it that "
            "is not supported with libpq %d; %s",
            len, at, PQlibVersion() / 10000,
            strncmp(at, "schema=", 7) == 0
                ? "Troupe always uses the schema troupe: remove the parameter, and separate "
                  "applications with the setting cluster"
                : "correct or remove it (docs/operations/postgresql.md)");
        return true;
    }
    return false;
}

/* Behind ': "' it quotes the url. */
static int refuse_unread(const char *url, const char *error, char errmsg[STORE_ERRMSG_BYTES])
{
    if (error != NULL && name_unknown_parameter(url, errmsg))
        return TROUPE_EINVAL;
    const char *quote = error == NULL ? NULL : strstr(error, ": \"");
    size_t len =
        quote != NULL ? (size_t)(quote - error) : strcspn(error == NULL ? "" : error, "\n");
    return refuse(url, error == NULL ? "out of memory" : error, (int)(len < 100 ? len : 100),
                  errmsg);
}

/* Returns what the password was taken for; NULL: nothing is wrong. */
static const char *find_stray(const PQconninfoOption *o)
{
    if (o->val == NULL)
        return NULL;
    if (strcmp(o->keyword, "port") == 0 && o->val[strspn(o->val, "0123456789, ")] != '\0')
        return "its port is not a number";
    /* "@name" is an abstract socket. */
    if (strcmp(o->keyword, "host") == 0 && o->val[0] != '/' && o->val[0] != '@' &&
        strchr(o->val, '@') != NULL)
        return "its host has an @";
    return NULL;
}

/* Returns whether the rest of a password that begins with digits was taken for the database: these
 * for the port, and the user for the host. */
static bool is_database_astray(const PQconninfoOption *options)
{
    for (const PQconninfoOption *o = options; o != NULL && o->keyword != NULL; o++) {
        const char *at =
            o->val == NULL || strcmp(o->keyword, "dbname") != 0 ? NULL : strchr(o->val, '@');
        if (at != NULL && strchr(at, '/') != NULL)
            return true;
    }
    return false;
}

static int check(struct pg_url *url, const PQconninfoOption *options,
                 char errmsg[STORE_ERRMSG_BYTES])
{
    for (const PQconninfoOption *o = options; o->keyword != NULL; o++) {
        const char *stray = find_stray(o);
        if (stray != NULL)
            return refuse(url->text, stray, (int)strlen(stray), errmsg);
    }
    static const char astray[] = "its database has an @ and a /";
    if (is_database_astray(options))
        return refuse(url->text, astray, sizeof astray - 1, errmsg);
    const char *fault = pg_url_resolve_system_ca(url, options);
    if (fault == NULL)
        return 0;
    snprintf(errmsg, STORE_ERRMSG_BYTES, "invalid PostgreSQL URL: %s", fault);
    return TROUPE_EINVAL;
}

int pg_url_read(struct pg_url *url, const char *given, char errmsg[STORE_ERRMSG_BYTES])
{
    char *error = NULL;
    if (!pg_url_adapt(url, given))
        return refuse_unread(given, NULL, errmsg);
    PQconninfoOption *options = PQconninfoParse(url->text, &error);
    int rc =
        options == NULL ? refuse_unread(url->text, error, errmsg) : check(url, options, errmsg);
    PQconninfoFree(options);
    PQfreemem(error);
    if (rc != 0) {
        free(url->text);
        url->text = NULL;
    }
    return rc;
}
