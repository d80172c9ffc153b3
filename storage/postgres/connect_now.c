/* Connecting while the caller waits, for what operators do. libpq goes through the addresses of a
 * host, with a deadline for each; of several hosts the one that takes writes is meant. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"

static PGconn *connect_to(const char *url, const struct pg_host *h, const char *application)
{
    /* A value before the url is only the default of what it says; an empty one is none. */
    const char *const keys[] = {"connect_timeout",  "dbname",          "host", "hostaddr", "port",
                                "application_name", "client_encoding", NULL};
    const char *const values[] = {"5",     url,         h->name, h->address,
                                  h->port, application, "UTF8",  NULL};
    return PQconnectdbParams(keys, values, 1);
}

static bool takes_writes(PGconn *pg)
{
    PGresult *result = PQexec(pg, "SHOW transaction_read_only");
    bool does = PQntuples(result) == 1 && strcmp(PQgetvalue(result, 0, 0), "off") == 0;
    PQclear(result);
    return does;
}

static void note(const char *why, char errmsg[STORE_ERRMSG_BYTES])
{
    size_t len = strlen(errmsg);
    snprintf(errmsg + len, STORE_ERRMSG_BYTES - len, "%s%.*s",
             len == 0 ? "cannot connect to the database: " : "; ", (int)strcspn(why, "\n"), why);
}

static int connect_to_any(PGconn **pg, const struct pg_url *url, const char *application,
                          char errmsg[STORE_ERRMSG_BYTES])
{
    struct pg_hosts hosts;
    pg_hosts_read(&hosts, url);
    errmsg[0] = '\0';
    for (unsigned i = 0; i < hosts.n; i++) {
        *pg = connect_to(url->text, &hosts.all[i], application);
        bool is_there = PQstatus(*pg) == CONNECTION_OK;
        if (is_there && (hosts.n == 1 || takes_writes(*pg)))
            return 0;
        note(is_there ? "the server is read-only" : PQerrorMessage(*pg), errmsg);
        PQfinish(*pg);
    }
    *pg = NULL;
    return TROUPE_EUNAVAILABLE;
}

int pg_connect_now(PGconn **pg, const char *url, const char *application,
                   char errmsg[STORE_ERRMSG_BYTES])
{
    struct pg_url adapted;
    *pg = NULL;
    int rc = pg_url_read(&adapted, url, errmsg);
    if (rc == 0)
        rc = connect_to_any(pg, &adapted, application, errmsg);
    free(adapted.text);
    return rc;
}
