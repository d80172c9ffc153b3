/* A node whose certificate has expired keeps its open connections, but a node that starts later
 * cannot reach it, nor its entities. So it drains itself while it still can, as an operator would,
 * and takes that back when it has a new certificate.
 *
 * Certificates that were made together end together, as do all with their CA. The nodes must not
 * leave everything to the last of them then: half of them stay active. They take turns in the order
 * of their names, so that each has heard of the drains before its own. */
#include "node/shell/log/log.h"
#include "node/shell/node_impl.h"
#include "node/shell/system/clock.h"

enum { TURN_S = 3 }; /* for the store's answer to a drain, and for gossip to tell of it */

bool node__may_drain(const struct runtime_stats *s, uint64_t expired_for_s)
{
    return expired_for_s >= (uint64_t)s->name_rank * TURN_S &&
           2 * s->others_active >= s->members_live;
}

static void ask(struct node *n, const char *method)
{
    struct own_call *own = &n->own_call;
    arena_reset(&own->arena);
    own->call = (struct rpc_call){.kind = troupe_bytes_of("$node"),
                                  .id = troupe_bytes_of("self"),
                                  .method = troupe_bytes_of(method)};
    own->rpc = (struct rpc_request){
        .timeout_ms = RPC_TIMEOUT_MS_DEFAULT, .calls = &own->call, .calls_n = 1};
    if (runtime_request_init(&own->request, &own->arena, &own->rpc) != 0)
        return;
    atomic_store(&own->out, true);
    core_push_request(&n->core, &own->request);
    core_run(&n->core);
}

void node__look_at_expiry(struct node *n)
{
    struct runtime_stats s;
    uint64_t ends_s = atomic_load(&n->figures.certificate_ends_s);
    uint64_t now_s = clock_now().wall_ms / 1000;
    bool expired = ends_s != 0 && ends_s <= now_s;
    if ((!expired && !n->drains_for_expiry && !n->had_expired) || n->stopping || n->ended ||
        atomic_load(&n->own_call.out))
        return;
    core_stats(&n->core, &s);
    n->had_expired = expired;
    web_shun(n->web, expired && s.drain_asked);
    if (!expired) {
        n->drains_for_expiry &= s.drain_asked;
        if (n->drains_for_expiry)
            ask(n, "undrain");
    } else if (!s.drain_asked /* an operator's drain stays his */ &&
               node__may_drain(&s, now_s - ends_s)) {
        if (!n->drains_for_expiry)
            log_line(LOG_LEVEL_ERROR,
                     "the certificate has expired; moving partitions to other nodes", NULL);
        n->drains_for_expiry = true;
        ask(n, "drain");
    }
}
