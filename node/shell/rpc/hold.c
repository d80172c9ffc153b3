/* Who holds a connection, and whose it is. */
#include <inttypes.h>
#include <stdio.h>

#include "common/base/invariant.h"
#include "node/shell/auth/security.h"
#include "node/shell/rpc/rpc_impl.h"

void rpc__conn_ref(struct rpc_conn *c)
{
    atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
}

bool rpc__conn_try_ref(struct rpc_conn *c)
{
    unsigned refs = atomic_load(&c->refs);
    while (refs > 0 && !atomic_compare_exchange_weak(&c->refs, &refs, refs + 1)) {
    }
    return refs > 0;
}

void rpc__conn_unref(struct rpc_conn *c)
{
    if (atomic_fetch_sub(&c->refs, 1) != 1)
        return;
    INVARIANT(atomic_load(&c->closed) && !c->paused && c->in_flight == 0);
    rpc__reaper_take(c);
}

const char *rpc__conn_name(struct rpc_conn *c)
{
    uint64_t uid;
    if (c->name[0] != '\0')
        return c->name;
    if (c->server->ipc && nng_stream_get_uint64(c->stream.nng, NNG_OPT_IPC_PEER_UID, &uid) == 0)
        snprintf(c->name, sizeof c->name, "uid:%" PRIu64, uid);
    else
        security_name_caller(tls_stream_peer(&c->stream), c->name);
    return c->name;
}
