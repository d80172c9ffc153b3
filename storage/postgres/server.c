/* Which server a connection leads to. The store is one server at a time (storage/store.h).
 *
 * Primary and standby are two servers of one database. When the standby is promoted, the old
 * primary may live on, and what stands before both (a virtual address, a proxy, a name) steers only
 * new connections. Open connections still lead to the old primary, which commits what is then lost.
 * So every connection asks its server, before it is used, for the system identifier, which initdb
 * gives and all copies share, and for the timeline, which each promotion raises.
 *
 *   a later timeline    the database has failed over. This server counts from now on. Every other
 *                       connection is closed, and what was under way on it has an unknown outcome.
 *   an earlier one      the server has been succeeded. The connection is not used. It is made anew,
 *                       with backoff, until it leads elsewhere.
 *   another identifier  another database (a logical copy, a restored dump). Nothing tells which of
 *                       the two is meant, so the lease's connection decides: it is made anew, and
 *                       the connection that found the other database waits for its word.
 *
 * A primary cannot change its timeline without ending, so one look is enough for a connection. A
 * pooler in transaction mode is no server: there each request is followed by a look within the same
 * transaction, and its answer counts for the server that this look finds.
 *
 * With store-timeline = none nobody is asked (managed services may not tell), and every connection
 * that can write is taken to lead to the same server. A read-only server may be a standby or a
 * former primary, with old data. The server refuses writes, but a connection may carry only
 * reads, so each read checks that its transaction could write. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"

/* It fails on a standby: that is no server that could be used. */
#define TIMELINE                                                                                   \
    "('x' || pg_catalog.substr(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 1, "   \
    "8))"                                                                                          \
    "::bit(32)::int8"
#define SYSTEM "(SELECT c.system_identifier FROM pg_catalog.pg_control_system() c)"

enum { SETTINGS_COLUMNS = 7 }; /* of pg_settings, before ours */

static bool is_lease(const struct pg_conn *c)
{
    return c == &c->store->conns[0];
}

bool pg_server_is_asked(const struct pg_store *s)
{
    return !s->timeline_none;
}

const char *pg_server_question(const struct pg_store *s)
{
    return pg_server_is_asked(s) ? "SELECT " TIMELINE ", " SYSTEM : "SELECT";
}

const char *pg_server_columns(const struct pg_store *s)
{
    if (!pg_server_is_asked(s))
        return ", pg_catalog.current_setting('transaction_read_only')";
    return s->prepare ? ", " TIMELINE : ", " TIMELINE ", " SYSTEM;
}

/* Of either format. */
static uint64_t read_number(const PGresult *result, int column)
{
    if (PQfformat(result, column) == 1)
        return pg_get_int(result, 0, column);
    return (uint64_t)strtoll(PQgetvalue(result, 0, column), NULL, 10);
}

static void leave_all_but(struct pg_store *s, const struct pg_conn *c)
{
    for (unsigned i = 0; i < s->conns_n; i++) {
        struct pg_conn *other = &s->conns[i];
        if (other == c || other->state != PG_READY || other->server == s->server.number)
            continue;
        pg_conn_break(other, "connected to a former primary: another server has taken over");
        other->retry_ms = pg_now_ms(s);
    }
}

static void take_over(struct pg_conn *c, const struct pg_server *found)
{
    struct pg_store *s = c->store;
    if (s->server.number > 0)
        pg_log(s, STORE_LOG_WARN,
               "postgres: the database has failed over: from timeline %" PRIu64
               " of system %" PRIu64 " to timeline %" PRIu64 " of system %" PRIu64,
               s->server.timeline, s->server.system, found->timeline, found->system);
    s->server = (struct pg_server){
        .number = s->server.number + 1, .system = found->system, .timeline = found->timeline};
    c->server = s->server.number;
    leave_all_but(s, c);
}

/* Where does the lease's connection lead, if it is made anew now? Not again and again. */
static void ask_lease(struct pg_store *s)
{
    struct pg_conn *lease = &s->conns[0];
    uint64_t now_ms = pg_now_ms(s);
    if (lease->state != PG_READY || now_ms < s->ask_lease_ms)
        return;
    s->ask_lease_ms = now_ms + PG_ASK_LEASE_MS;
    pg_conn_break(lease, "another connection reached a different database: rechecking this one");
    lease->retry_ms = now_ms;
}

static const char *judge(struct pg_conn *c, const struct pg_server *found)
{
    const struct pg_server *last = &c->store->server;
    bool first = last->number == 0, same_system = found->system == last->system;
    c->server = 0;
    c->system = found->system;
    if (!first && same_system && found->timeline < last->timeline)
        return "connected to a former primary with an earlier timeline";
    if (!first && !same_system && !is_lease(c)) {
        ask_lease(c->store);
        return "connected to a database that does not hold this node's lease";
    }
    if (!first && same_system && found->timeline == last->timeline)
        c->server = last->number;
    else
        take_over(c, found);
    return NULL;
}

const char *pg_server_met(struct pg_conn *c, const PGresult *result)
{
    if (!pg_server_is_asked(c->store))
        return NULL;
    if (PQntuples(result) != 1 || PQnfields(result) != 2)
        return "unexpected result from the timeline query";
    const struct pg_server found = {.timeline = read_number(result, 0),
                                    .system = read_number(result, 1)};
    return judge(c, &found);
}

const char *pg_server_told(struct pg_conn *c, const PGresult *result)
{
    int fields = PQnfields(result);
    if (PQntuples(result) != 1 || fields <= SETTINGS_COLUMNS)
        return NULL;
    if (!pg_server_is_asked(c->store)) {
        bool is_writable = strcmp(PQgetvalue(result, 0, SETTINGS_COLUMNS), "off") == 0;
        return is_writable || store_op_writes(c->head->op) ? NULL : "the server is read-only";
    }
    const struct pg_server found = {.timeline = read_number(result, SETTINGS_COLUMNS),
                                    .system = fields > SETTINGS_COLUMNS + 1
                                                  ? read_number(result, SETTINGS_COLUMNS + 1)
                                                  : c->system};
    return judge(c, &found);
}

/* Returns what to do if the server never tells. A standby says 55000, too: it has no timeline of
 * its own yet. */
const char *pg_server_hidden(const struct pg_conn *c, const char *sqlstate)
{
    static const char *const STATES[] = {"42501", "42883", "0A000",
                                         "55000"}; /* may not, knows not, has not, not as it is */
    size_t n = sizeof STATES / sizeof STATES[0] - (c->takes_writes ? 0 : 1);
    for (size_t i = 0; i < n; i++) {
        if (sqlstate != NULL && strcmp(sqlstate, STATES[i]) == 0)
            return "cannot read the server's timeline, which is needed to detect failovers; if it "
                   "is unavailable (some managed services), set store-timeline = none "
                   "(docs/operations/postgresql.md)";
    }
    return NULL;
}

/* A database that has gone back to an earlier state counts as another server (restored.c). What was
 * sent before that was noticed may have been executed before or after it: its answer is the earlier
 * one's. */
void pg_server_stamp(const struct pg_conn *c, struct store_request *r)
{
    const struct pg_store *s = c->store;
    const struct pg_task *t = r->impl;
    bool latest = c->server == s->server.number && t->turns == s->restored.turns;
    r->server = c->server + t->turns;
    r->restores = t->turns;
    r->timeline = latest ? s->server.timeline + (s->restored.incarnation >> PG_TIMELINE_SHIFT) : 0;
}
