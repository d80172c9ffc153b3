/* Reauthorizes open connections when certificates, secrets or the ACL have changed. Only a
 * connection's receiver may read its credentials, so its receive is cancelled. The receiver finds
 * the flag `doubted`, checks the credentials, and continues or ends the connection. The connection
 * ends as if the client had hung up: watches end, and calls in progress are still answered within
 * RPC_LEAVE_MS. */
#include "node/shell/log/log.h"
#include "node/shell/rpc/rpc_impl.h"

enum { AT_ONCE = 64 };

/* Some that have not been told yet, with a reference each. */
static size_t take_some(struct rpc_server *s, struct rpc_conn *some[AT_ONCE])
{
    size_t n = 0;
    pthread_mutex_lock(&s->lock);
    for (struct list *node = s->conns.next; n < AT_ONCE && node != &s->conns; node = node->next) {
        struct rpc_conn *c = LIST_ENTRY(node, struct rpc_conn, link);
        if (c->reauth_round == s->reauth_round || !rpc__conn_try_ref(c))
            continue;
        c->reauth_round = s->reauth_round;
        some[n++] = c;
    }
    pthread_mutex_unlock(&s->lock);
    return n;
}

static void doubt(struct rpc_conn *c)
{
    atomic_store(&c->doubted, true);
    pthread_mutex_lock(&c->gate);
    if (!atomic_load(&c->closed) && !c->rests)
        nng_aio_abort(c->recv_aio, NNG_ECANCELED);
    pthread_mutex_unlock(&c->gate);
    rpc__conn_unref(c);
}

void rpc_reauthorize(struct rpc_server *s)
{
    struct rpc_conn *some[AT_ONCE];
    size_t n;
    pthread_mutex_lock(&s->lock);
    s->reauth_round++;
    pthread_mutex_unlock(&s->lock);
    do {
        n = take_some(s, some);
        for (size_t i = 0; i < n; i++)
            doubt(some[i]);
    } while (n == AT_ONCE);
}

bool rpc__is_welcome(struct rpc_conn *c)
{
    const struct rpc_options *o = &c->server->options;
    if (!c->greeted || !atomic_exchange(&c->doubted, false))
        return true;
    const char *why = tls_stream_unwelcome(&c->stream, o->tls);
    if (why == NULL && o->auth != NULL && !auth_knows(o->auth, c->session))
        why = "its token has been revoked";
    if (why != NULL)
        log_line(LOG_LEVEL_WARN, "closing a connection whose credentials are no longer valid",
                 "caller", rpc__conn_name(c), "why", why, NULL);
    return why == NULL;
}
