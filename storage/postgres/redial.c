/* Where a new connection leads, when somebody says that the database has failed over and none of
 * ours has broken (store_redial). A *scout*, which carries no requests, is made as the first
 * connection was: the host's name is looked up, and the server is asked for its timeline. Of
 * several hosts it looks at each, for the first one may be a primary that lives on.
 *
 *   it leads to a later server   that is the server from now on, and all other connections are
 *                                closed, as whenever one of them finds that (server.c)
 *   to the same one              nothing has changed
 *   to none, or an earlier one   it is tried again for a while. (Where new connections are steered
 *                                a little later they lead to the same one at first: the node
 *                                asks again, after 1, 2, 4 s …)
 *
 * In every case the scout is closed then. So what is said costs one connection, true or not: to
 * close the lease's first and see where the next one leads would stake the lease on it. */
#include "storage/postgres/postgres.h"

bool pg_redial_is_scout(const struct pg_conn *c)
{
    return c == &c->store->scout;
}

static void end(struct pg_store *s, const char *why)
{
    s->scout_until_ms = 0;
    pg_conn_break(&s->scout, why);
}

bool pg_redial_arrived(struct pg_conn *c)
{
    if (!pg_redial_is_scout(c))
        return false;
    c->store->scout_arrived = true;
    if (pg_dial_has_more(c))
        pg_dial_next(c, "the failover probe is trying the next host");
    else
        end(c->store, "the failover probe has finished");
    return true;
}

void pg_redial(struct store *base)
{
    struct pg_store *s = (struct pg_store *)(void *)base;
    if (!pg_server_is_asked(s) || s->closing || s->scout_until_ms != 0)
        return;
    uint64_t now_ms = pg_now_ms(s);
    s->scout_until_ms = now_ms + PG_SCOUT_MS;
    s->scout_arrived = false;
    s->scout.retry_ms = now_ms;
    s->scout.failures = 0;
}

void pg_redial_tick(struct pg_store *s, uint64_t now_ms)
{
    if (s->scout_until_ms == 0)
        return;
    if (now_ms >= s->scout_until_ms || (s->scout_arrived && s->scout.state == PG_DOWN))
        end(s, "the failover probe found no newer primary");
    else
        pg_conn_tick(&s->scout, now_ms);
}
