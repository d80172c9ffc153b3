/* GET /v1/query/KIND/INDEX: converts the parameters to a call of $query. */
#include "proto/query.h"

#include "node/gateway/gateway_impl.h"

void gateway__route_query(struct work *w)
{
    struct query q = {.kind = w->parts[2], .index = w->parts[3]};
    struct rpc_call *call = gateway__begin_call(w, q.kind, q.index, troupe_bytes_of(QUERY_METHOD));
    if (call == NULL)
        return;
    const char *why = memchr(q.index.data, '/', q.index.len) == NULL
                          ? NULL
                          : "the name of an index has no slash: give the group as ?eq=GROUP";
    for (size_t i = 0; why == NULL && i < w->params_n; i++) {
        if (!w->params[i].used)
            why = query_set(w->arena, &q, w->params[i].name, w->params[i].value);
    }
    if (why != NULL) {
        gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "%s", why);
        return;
    }
    call->id = query_id(w->arena, &q);
    call->payload = query_payload(w->arena, &q);
    if (call->id.data == NULL || call->payload.data == NULL)
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
}
