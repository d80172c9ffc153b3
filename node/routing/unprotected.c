/* Keeps the calls that only the ACL's `@policy` allows away from nodes that might run them without
 * a policy. The mark does not travel with a call, and the owner may have other code or another ACL.
 */
#include <stdio.h>

#include "node/access/access.h"
#include "node/kinds/policy_record.h"
#include "node/routing/routing_impl.h"
#include "proto/transaction.h"

static void deny(struct router *router, struct message *m, const struct rpc_call *call)
{
    char text[ERROR_TEXT_BYTES], kind[NAME_KIND_BYTES_MAX + 1], method[NAME_KIND_BYTES_MAX + 1];
    char action[sizeof method + sizeof "call  of"];
    uint8_t room[BEHALF_BYTES_MAX];
    name_escape(call->kind, kind, sizeof kind);
    name_escape(call->method, method, sizeof method);
    snprintf(action, sizeof action, "call %s of", method);
    const struct access_query q = {
        .kind = troupe_bytes_of(kind), .id = call->id, .caller = message_behalf(m, room)};
    message_refuse_with(router->calls, m, access_unlisted_denial(text, &q, action));
}

bool route__deny_unknown(struct router *router, struct message *m)
{
    if (m->type != MESSAGE_REQUEST || m->access != ACCESS_NEEDS_POLICY)
        return false;
    deny(router, m, &m->request->rpc->calls[m->index]);
    return true;
}

bool route__refuse_unprotected(struct router *router, struct message *m,
                               const struct rpc_call *call)
{
    if (policy_is_recorded(router->kinds, call->kind))
        return false;
    if (kinds_are_known(router->kinds) && !policy_is_declared(router->kinds, call->kind)) {
        deny(router, m, call);
        return true;
    }
    kinds_look_for_news(router->kinds);
    message_decline(router->calls, m, TROUPE_UNAVAILABLE,
                    "the kind's policy is not yet in effect on all nodes. Retry after the deploy");
    return true;
}

bool route__refuse_unprotected_parts(struct router *router, struct message *m)
{
    struct rpc_transaction inner;
    if (rpc_transaction_open(&m->request->rpc->calls[m->index], &inner) != NULL)
        return false; /* the coordinator refuses it */
    for (size_t i = 0; i < inner.calls_n; i++) {
        if ((m->inner_access[i] & ACCESS_NEEDS_POLICY) != 0 &&
            route__refuse_unprotected(router, m, &inner.calls[i]))
            return true;
    }
    return false;
}
