/* What the server's settings mean for a cluster, looked at when the lease's connection is made:
 * what a crash can cost that was acknowledged, and whether there are connections enough. It is
 * logged when it is found, and again when it has changed.
 *
 * synchronous_commit is not looked at: each transaction sets it (pg_settings). */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"
#include "storage/store_impl.h"

enum { FSYNC, PAGES, ROLE_LIMIT, DATABASE_LIMIT, SERVER_LIMIT, UNLOGGED, COLUMNS };

const char PG_ADVICE_QUESTION[] =
    "SELECT pg_catalog.current_setting('fsync'), pg_catalog.current_setting('full_page_writes'),"
    " " PG_CONNECTION_LIMITS ","
    " (SELECT pg_catalog.string_agg(c.relname, ', ' ORDER BY c.relname) FROM pg_catalog.pg_class c"
    " JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
    " WHERE n.nspname = 'troupe' AND c.relkind = 'r' AND c.relpersistence = 'u')";

bool pg_advice_is(const PGresult *result)
{
    return PQnfields(result) == COLUMNS && PQntuples(result) == 1;
}

static void warn_of_loss(struct pg_store *s, const PGresult *result)
{
    bool no_fsync = strcmp(PQgetvalue(result, 0, FSYNC), "off") == 0;
    bool no_pages = strcmp(PQgetvalue(result, 0, PAGES), "off") == 0;
    if (no_fsync && !s->advised.no_fsync)
        pg_log(s, STORE_LOG_WARN,
               "postgres: fsync is off: a crash of the server's machine can lose acknowledged "
               "commits and corrupt the database");
    else if (no_pages && !s->advised.no_pages)
        pg_log(s, STORE_LOG_WARN,
               "postgres: full_page_writes is off: a crash of the server's machine can corrupt the "
               "database");
    s->advised.no_fsync = no_fsync;
    s->advised.no_pages = no_pages;
}

static void warn_of_unlogged(struct pg_store *s, const PGresult *result)
{
    const char *tables = PQgetvalue(result, 0, UNLOGGED); /* "": none */
    if (tables[0] != '\0' && strncmp(tables, s->advised.unlogged, PG_TEXT_BYTES - 1) != 0)
        pg_log(s, STORE_LOG_WARN,
               "postgres: tables in schema troupe are unlogged: %.200s: a server crash erases "
               "their contents",
               tables);
    snprintf(s->advised.unlogged, PG_TEXT_BYTES, "%s", tables);
}

/* One more than the node has all the time: see redial.c. */
static void warn_of_limits(struct pg_store *s, const PGresult *result)
{
    static const char *const whose[] = {"the role", "the database", "the server"};
    long wanted = (long)s->steady_n + 1, least = LONG_MAX;
    int at = 0;
    for (int i = 0; i < PG_LIMITS; i++) {
        long limit = strtol(PQgetvalue(result, 0, ROLE_LIMIT + i), NULL, 10);
        if (PQgetisnull(result, 0, ROLE_LIMIT + i) || limit < 0 || limit >= least)
            continue;
        least = limit;
        at = i;
    }
    if (least < wanted && least != s->advised.limit)
        pg_log(
            s, STORE_LOG_WARN,
            "postgres: too few connections: %s allows %ld in total, but this node alone needs %ld",
            whose[at], least, wanted);
    s->advised.limit = least;
}

void pg_advice_told(struct pg_store *s, const PGresult *result)
{
    warn_of_loss(s, result);
    warn_of_unlogged(s, result);
    warn_of_limits(s, result);
}

bool store_postgres_count_connections(const char *url, struct store_connections *counts)
{
    static const char in_use[] = PG_CONNECTIONS_USED " AND pid <> pg_catalog.pg_backend_pid()";
    char errmsg[STORE_ERRMSG_BYTES];
    PGconn *pg;
    if (pg_connect_now(&pg, url, "troupe check", errmsg) != 0)
        return false;
    PGresult *limits = PQexec(pg, PG_ADVICE_QUESTION), *used = PQexec(pg, in_use);
    bool known = pg_advice_is(limits) && PQntuples(used) == 1;
    *counts = (struct store_connections){.allowed = LONG_MAX, .unused = LONG_MAX};
    for (int i = 0; known && i < PG_LIMITS; i++) {
        long limit = strtol(PQgetvalue(limits, 0, ROLE_LIMIT + i), NULL, 10);
        long unused = limit - strtol(PQgetvalue(used, 0, i), NULL, 10);
        if (PQgetisnull(limits, 0, ROLE_LIMIT + i) || limit < 0)
            continue;
        counts->allowed = limit < counts->allowed ? limit : counts->allowed;
        counts->unused = unused < counts->unused ? unused : counts->unused;
    }
    PQclear(limits);
    PQclear(used);
    PQfinish(pg);
    return known;
}
