/* Who is refused again and again waits (throttle.h). Each of the two kinds of refusals has a table
 * of its own, since they end differently:
 *
 * - Refused calls. The connection that they came on is not read for a while, and the refusal says
 *   so. Other connections from the same address notice nothing.
 * - Connections that do not prove who they are. New connections from that address have to wait
 * before their handshake, for it is not known yet which of them is the bad one. Those who have
 * proved themselves notice nothing. */
#include <inttypes.h>

#include "node/shell/log/log.h"
#include "node/shell/rpc/rpc_impl.h"

enum { TELL_AGAIN_MS = 60000 /* between two lines of a kind */ };

static const char WAIT_TEXT[] =
    "%.*s (this address was rejected too often: the connection is paused for %" PRIu32 " ms)";

bool rpc__tell_again(uint64_t *told_ms)
{
    uint64_t now_ms = nng_clock();
    if (*told_ms != 0 && now_ms - *told_ms < TELL_AGAIN_MS)
        return false;
    *told_ms = now_ms;
    return true;
}

static uint32_t spend(struct rpc_conn *c, struct throttle *table, uint32_t refusals,
                      const char *what)
{
    struct rpc_server *s = c->server;
    char address[SLOTS_TEXT_BYTES];
    pthread_mutex_lock(&s->lock);
    uint32_t wait_ms = throttle_spend(table, c->slot.host, refusals, nng_clock());
    bool tell = wait_ms > 0 && rpc__tell_again(&s->refused_told_ms);
    pthread_mutex_unlock(&s->lock);
    slots_host_text(c->slot.host, address);
    if (tell)
        log_line(LOG_LEVEL_WARN, "throttling an address after repeated rejections", "address",
                 address, "what", what, NULL);
    return wait_ms;
}

static bool is_refused(const struct rpc_result *r)
{
    return r->status == TROUPE_UNAUTHENTICATED || r->status == TROUPE_PERMISSION_DENIED;
}

void rpc__refused(struct rpc_exchange *e)
{
    struct rpc_reply *reply = &e->request.reply;
    struct rpc_conn *c = e->conn;
    uint32_t n = atomic_load(&c->denied_n) == 0 ? 0 : atomic_exchange(&c->denied_n, 0);
    for (size_t i = 0; i < reply->results_n; i++)
        n += is_refused(&reply->results[i]);
    if (n == 0)
        return;
    c->rest_ms = spend(c, &c->server->refused, n, "unauthorized calls");
    for (size_t i = 0; i < reply->results_n && c->rest_ms > 0; i++) {
        struct rpc_result *r = &reply->results[i];
        const char *text = !is_refused(r) ? NULL
                                          : arena_printf(&e->arena, WAIT_TEXT, (int)r->message.len,
                                                         (const char *)r->message.data, c->rest_ms);
        if (text != NULL)
            r->message = troupe_bytes_of(text);
    }
}

bool rpc__failed(struct rpc_conn *c)
{
    return c->stream.side != NULL &&
           spend(c, &c->server->failed, 1, "unauthenticated connections") > 0;
}

void rpc__come(struct rpc_conn *c)
{
    struct rpc_server *s = c->server;
    if (c->stream.side == NULL)
        return;
    pthread_mutex_lock(&s->lock);
    c->rest_ms = throttle_wait(&s->failed, c->slot.host, c->opened_ms);
    pthread_mutex_unlock(&s->lock);
}
