/* See verdict.h.
 *
 * An ERROR that the server reports comes before the commit record is written (after it, errors are
 * PANICs), so the transaction is rolled back, whatever the code. That says why. A FATAL ends the
 * connection, and a pooler says it in its own name for whatever happens to the server behind it.
 * Poolers also borrow the server's codes, but not the field with the untranslated severity, which
 * servers send since 9.6 (pgbouncer 1.18: FATAL 08P01 "server conn crashed?", without it). Codes
 * that tell of a connection or of doubt are not believed all the same: servers use them with FATAL.
 *
 * Codes: appendix A of the PostgreSQL manual. The longest entry that a code begins with counts. */
#include "storage/postgres/verdict.h"

#include <stddef.h>
#include <string.h>

#define REFUSED PG_REFUSED
#define ROW     PG_REFUSED_ROW
#define UNKNOWN PG_IN_DOUBT
#define LEAVES  PG_LEAVES
#define STAYS   PG_STAYS

#define NO_SESSION   "behind a pooler set --prepared-statements off"
#define NO_RIGHT     "the node's role lacks a privilege"
#define OTHER_SCHEMA "the schema does not match this program; run: troupe-node migrate --store …"

static const struct pg_verdict VERDICTS[] = {
    {"", ROW, STAYS, TROUPE_EUNAVAILABLE, "unexpected error"}, /* XX001: a damaged page */
    /* the connection, or what stands in it */
    {"08", UNKNOWN, LEAVES, TROUPE_EUNAVAILABLE, NULL},
    {"57", UNKNOWN, LEAVES, TROUPE_EUNAVAILABLE, NULL},    /* shutdown, crash, starting, dropped */
    {"25P03", UNKNOWN, LEAVES, TROUPE_EUNAVAILABLE, NULL}, /* timeouts that end the session */
    {"25P04", UNKNOWN, LEAVES, TROUPE_EUNAVAILABLE, NULL},
    {"40003", UNKNOWN, STAYS, TROUPE_EUNAVAILABLE, NULL}, /* statement completion unknown */
    /* later, perhaps: too much at once, or locks */
    {"40", REFUSED, STAYS, TROUPE_EUNAVAILABLE, NULL},    /* serialization, deadlock */
    {"53", REFUSED, STAYS, TROUPE_EUNAVAILABLE, NULL},    /* disk full, memory */
    {"55", REFUSED, STAYS, TROUPE_EUNAVAILABLE, NULL},    /* lock_timeout */
    {"57014", REFUSED, STAYS, TROUPE_EUNAVAILABLE, NULL}, /* statement_timeout, or cancelled */
    /* not on this connection */
    {"25006", REFUSED, PG_LEAVES_SERVER, TROUPE_EUNAVAILABLE, "this server is read-only"},
    {"25", REFUSED, LEAVES, TROUPE_EUNAVAILABLE, NULL}, /* somebody else's transaction in it */
    {"26", REFUSED, STAYS, TROUPE_EUNAVAILABLE, NO_SESSION},
    {"42P05", REFUSED, LEAVES, TROUPE_EUNAVAILABLE, NO_SESSION}, /* else for each time we ask */
    {"0A", REFUSED, LEAVES, TROUPE_EUNAVAILABLE, NULL}, /* a plan from before a migration */
    /* the data */
    {"22", ROW, STAYS, TROUPE_EREJECTED, NULL},
    {"23", ROW, STAYS, TROUPE_EREJECTED, NULL},
    {"44", ROW, STAYS, TROUPE_EREJECTED, NULL},
    {"54", ROW, STAYS, TROUPE_EREJECTED, NULL},
    /* the statement, the schema */
    {"21", ROW, STAYS, TROUPE_EUNAVAILABLE, NULL},
    {"42", ROW, STAYS, TROUPE_EUNAVAILABLE, "unexpected error"},
    {"P0", ROW, STAYS, TROUPE_EUNAVAILABLE, "unexpected error"}, /* raised by a trigger, say */
    {"TM", ROW, STAYS, TROUPE_EUNAVAILABLE, NULL}, /* ours: the query of a map fails */
    {"42501", REFUSED, STAYS, TROUPE_EUNAVAILABLE, NO_RIGHT},
    {"3F", REFUSED, STAYS, TROUPE_EVERSION, OTHER_SCHEMA},
    {"42P01", REFUSED, STAYS, TROUPE_EVERSION, OTHER_SCHEMA},
    {"42703", REFUSED, STAYS, TROUPE_EVERSION, OTHER_SCHEMA},
    {"42883", REFUSED, STAYS, TROUPE_EVERSION, OTHER_SCHEMA},
};

/* FATAL and PANIC, and what a pooler or libpq says, whatever its code. */
static const struct pg_verdict BROKEN = {"", UNKNOWN, LEAVES, TROUPE_EUNAVAILABLE, NULL};

const struct pg_verdict *pg_verdict_of(const char *severity, const char *sqlstate)
{
    const struct pg_verdict *best = &VERDICTS[0];
    if (severity == NULL || strcmp(severity, "ERROR") != 0 || sqlstate == NULL)
        return &BROKEN;
    for (size_t i = 1; i < sizeof VERDICTS / sizeof VERDICTS[0]; i++) {
        size_t len = strlen(VERDICTS[i].sqlstate);
        if (len > strlen(best->sqlstate) && strncmp(sqlstate, VERDICTS[i].sqlstate, len) == 0)
            best = &VERDICTS[i];
    }
    return best;
}

enum store_obstacle pg_verdict_obstacle(const char *sqlstate)
{
    static const struct {
        const char *sqlstate;
        enum store_obstacle obstacle;
    } OBSTACLES[] = {
        {"53100", STORE_OBSTACLE_DISK_FULL},
        {"55P03", STORE_OBSTACLE_WAITING}, /* lock_timeout */
        {"40P01", STORE_OBSTACLE_WAITING}, /* deadlock */
    };
    for (size_t i = 0; sqlstate != NULL && i < sizeof OBSTACLES / sizeof OBSTACLES[0]; i++) {
        if (strcmp(sqlstate, OBSTACLES[i].sqlstate) == 0)
            return OBSTACLES[i].obstacle;
    }
    return STORE_OBSTACLE_UNKNOWN;
}

int pg_verdict_error(const struct pg_verdict *v, bool writes)
{
    return writes && v->refused == PG_IN_DOUBT ? TROUPE_EOUTCOME : v->error;
}

int pg_verdict_unread(enum store_op op, bool writes, int error)
{
    /* Of a registration the next one tells what is there, and of a renewal nobody counts on it. */
    if (!writes || error == 0 || op == STORE_REGISTER || op == STORE_RENEW)
        return error;
    return error == TROUPE_EFENCED ? error : TROUPE_EOUTCOME;
}

bool pg_verdict_is_unreplicated(const char *severity, const char *function, const char *text)
{
    if (function != NULL && strcmp(function, "SyncRepWaitForLSN") == 0)
        return severity == NULL || strcmp(severity, "WARNING") == 0;
    return text != NULL && strstr(text, "might not have been replicated") != NULL;
}
