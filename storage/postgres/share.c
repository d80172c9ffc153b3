/* Keeps a node working on whichever connections it has when the server accepts no more. A node
 * that holds its lease keeps its partitions, so it must also be able to load and save them.
 *
 * Happy path: the lease connection works, no other is open, and an attempt to open one fails →
 * requests go over the lease connection → the attempts go on, and the first success ends that.
 *
 * A renewal has half of the lease to be answered. The following rules limit its delay:
 *
 * - A request is one transaction in one round trip. It is sent only while the connection is idle,
 *   and lease requests are sent first, so a renewal waits for one request at most.
 * - The server cancels a statement after a sixth of the lease, and a lock wait after half of that.
 * - A request that could take longer than that to transmit is not sent.
 * - All statements of a request together get a quarter of the lease.
 * - A renewal keeps its own deadline while it waits behind a request (conn.c).
 *
 * Each transaction still asks which server answers, and the failing attempts find a new primary as
 * soon as there is one (server.c).
 *
 * If it is the lease connection that the server has no room for, it takes over another of the
 * node's connections. Closing that one and dialling again would offer the place to other clients.
 * No other refusal leads to this, because the open connections may then belong to a former primary.
 */
#include <stdio.h>

#include "storage/postgres/postgres.h"

enum {
    LEASE_PART = 6,
    REQUEST_LEASE_PART = 4,
    STATEMENT_MS_MIN = 20,   /* lets a quick statement finish a request that has no time left */
    BYTES_PER_MS = 32 << 10, /* assumed speed of the network */
};

/* ---- requests on the lease connection ---- */

static bool has_others(const struct pg_store *s)
{
    for (unsigned i = 1; i < s->steady_n; i++) {
        if (s->conns[i].state == PG_READY)
            return true;
    }
    return false;
}

void pg_share_refused(struct pg_store *s, const char *why)
{
    if (s->shares_lease || s->closing || s->conns[0].state != PG_READY || has_others(s))
        return;
    s->shares_lease = true;
    pg_log(s, STORE_LOG_WARN,
           "postgres: cannot open another connection, so all requests share the lease connection: "
           "%s",
           why);
}

void pg_share_arrived(struct pg_store *s)
{
    if (!s->shares_lease || !has_others(s))
        return;
    s->shares_lease = false;
    pg_log(s, STORE_LOG_INFO, "postgres: requests no longer share the lease connection");
}

bool pg_share_is_idle(const struct pg_store *s)
{
    return s->lease == NULL && pg_conn_can_take(&s->conns[0]) && s->conns[0].in_flight == 0;
}

uint32_t pg_share_limit_ms(const struct pg_store *s, const struct pg_task *t, uint32_t ms)
{
    uint32_t most_ms = s->lease_ttl_ms / LEASE_PART + 1;
    return t->shares && most_ms < ms ? most_ms : ms;
}

void pg_share_time_left(const struct pg_store *s, char sql[PG_SETTINGS_BYTES])
{
    snprintf(sql, PG_SETTINGS_BYTES,
             "SELECT set_config('statement_timeout', greatest(%d, least("
             "1000 * extract(epoch FROM current_setting('statement_timeout')::interval),"
             " %u - 1000 * extract(epoch FROM clock_timestamp() - now())))::int::text, true)",
             STATEMENT_MS_MIN, s->lease_ttl_ms / REQUEST_LEASE_PART);
}

bool pg_share_fits(const struct pg_store *s, const struct pg_params *params, unsigned n)
{
    uint64_t bytes = 0;
    for (const struct pg_params *p = params; p < params + n; p++) {
        for (int i = 0; i < p->n; i++)
            bytes += (uint64_t)p->lengths[i];
    }
    return bytes <= (uint64_t)(s->lease_ttl_ms / LEASE_PART + 1) * BYTES_PER_MS;
}

/* ---- the lease on another connection ---- */

struct pg_conn *pg_share_donor(const struct pg_store *s)
{
    if (s->conns[0].state == PG_READY || !s->conns[0].found_full)
        return NULL;
    for (struct pg_conn *c = &s->conns[s->conns_n - 1]; c > s->conns; c--) {
        if (c->state == PG_READY && c->leaving == NULL)
            return c;
    }
    return NULL;
}

void pg_share_tick(struct pg_store *s)
{
    struct pg_conn *donor = pg_share_donor(s);
    if (donor == NULL || donor->in_flight > 0)
        return;
    pg_log_rarely(s, "postgres: the server is full, so the lease takes over another connection");
    pg_conn_move(&s->conns[0], donor);
}
