/* See transaction.h. */
#include "proto/transaction.h"

#include <string.h>

#include "common/base/built_in.h"
#include "common/base/invariant.h"
#include "common/base/name.h"
#include "common/base/utf8.h"
#include "proto/json/scan.h"
#include "proto/json/text.h"
#include "proto/rpc_frame.h"
#include "troupe/error.h"

_Static_assert(RPC_TRANSACTION_CALLS_MAX == 16, "the text below names it");

static bool is_built_in(struct troupe_bytes name)
{
    return name.len > 0 && name.data[0] == '$';
}

bool rpc_call_is_transaction(const struct rpc_call *call)
{
    return is_built_in(call->method) &&
           method_has(built_in_named(call->method), BUILT_IN_HAS_CALLS);
}

static bool has_same_entity(const struct rpc_call *a, const struct rpc_call *b)
{
    return troupe_bytes_equal(a->kind, b->kind) && troupe_bytes_equal(a->id, b->id);
}

static const char *check_calls(const struct rpc_call *call, struct rpc_transaction *t)
{
    t->addressed = 0;
    while (t->addressed < t->calls_n && !has_same_entity(call, &t->calls[t->addressed]))
        t->addressed++;
    if (t->addressed == t->calls_n)
        return "not executed: $transaction must be sent to the entity of its first call";
    for (size_t i = 0; i < t->calls_n; i++) {
        if (is_built_in(t->calls[i].kind))
            return "not executed: a transaction can only call entities, not $node or $topic";
        if (rpc_call_is_transaction(&t->calls[i]))
            return "not executed: a transaction cannot contain $transaction";
    }
    return NULL;
}

const char *rpc_transaction_open(const struct rpc_call *call, struct rpc_transaction *t)
{
    static const char malformed[] =
        "not executed: the payload of $transaction must be a troupe.rpc.Request in protobuf. To "
        "send JSON, use `troupe transaction` or POST /v1/transaction";
    size_t count;
    t->calls_n = 0;
    if (call->format != RPC_PROTOBUF ||
        !rpc__count_parts(call->payload, WIRE_TAG(3, WIRE_BYTES), &count))
        return malformed;
    if (count == 0 || count > RPC_TRANSACTION_CALLS_MAX)
        return "not executed: a transaction must have 1 to 16 calls";
    memset(t->calls, 0, count * sizeof *t->calls);
    struct rpc_request request = {.calls = t->calls};
    if (!rpc__request_read(call->payload, &request))
        return malformed;
    INVARIANT(request.calls_n == count);
    t->calls_n = count;
    return check_calls(call, t);
}

int rpc_transaction_pack(struct arena *arena, const struct rpc_call *calls, size_t calls_n,
                         struct rpc_call *call)
{
    INVARIANT(calls_n > 0);
    struct rpc_request request = {.calls = arena_calloc(arena, calls_n, sizeof *calls),
                                  .calls_n = calls_n};
    if (request.calls == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; i < calls_n; i++)
        request.calls[i] = (struct rpc_call){.kind = calls[i].kind,
                                             .id = calls[i].id,
                                             .method = calls[i].method,
                                             .payload = calls[i].payload,
                                             .format = calls[i].format};
    uint8_t *payload = arena_alloc(arena, rpc_request_size(&request));
    if (payload == NULL)
        return TROUPE_ENOMEM;
    call->kind = calls[0].kind;
    call->id = calls[0].id;
    call->method = troupe_bytes_of(method_built_in(METHOD_TRANSACTION)->name);
    call->format = RPC_PROTOBUF;
    call->payload = troupe_bytes(payload, rpc_request_encode(&request, payload));
    return 0;
}

int rpc_transaction_reply_to_json(struct arena *arena, struct troupe_bytes payload,
                                  struct troupe_bytes *json)
{
    struct json_text t = {.arena = arena};
    struct rpc_reply reply;
    const char *why;
    int rc = rpc_reply_decode(arena, payload, &reply, &why);
    if (rc != 0 || reply.results_n == 0)
        return rc == TROUPE_ENOMEM ? rc : TROUPE_EMALFORMED;
    for (size_t i = 0; i < reply.results_n; i++) {
        struct troupe_bytes result = reply.results[i].payload, value;
        json_text_put_literal(&t, i == 0 ? "{\"results\":[" : ",");
        if (result.len == 0)
            json_text_put_literal(&t, "{}");
        else if (json_is_value(result, &value) && utf8_is_valid(value))
            json_text_put(&t, (const char *)value.data, value.len);
        else
            json_text_put_base64(&t, result);
    }
    json_text_put_literal(&t, "]}");
    *json = troupe_bytes(t.data, t.len);
    return t.is_full ? TROUPE_ENOMEM : 0;
}
