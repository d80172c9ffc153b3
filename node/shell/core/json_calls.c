/* See json_calls.h. */
#include "node/shell/core/json_calls.h"

#include "common/base/invariant.h"
#include "proto/json/json.h"
#include "proto/transaction.h"
#include "troupe/error.h"

static void refuse(struct runtime_request *request, size_t i, const char *format, const char *what)
{
    const char *text = arena_printf(request->arena, format, what);
    runtime_request_refuse(request, i, TROUPE_INVALID_ARGUMENT,
                           text != NULL ? text : "the payload cannot be read");
}

void json_calls_in(const struct runtime *rt, struct runtime_request *request,
                   struct rpc_request *rpc)
{
    for (size_t i = 0; i < rpc->calls_n; i++) {
        struct rpc_call *call = &rpc->calls[i];
        const ProtobufCMessageDescriptor *in, *out;
        char why[JSON_WHY_BYTES];
        if (request->calls[i].finished || call->format != RPC_JSON ||
            !runtime_method(rt, call->kind, call->method, &in, &out))
            continue; /* the runtime refuses unknown kinds and methods */
        if (rpc_call_is_transaction(call)) {
            /* JSON is allowed only for the calls inside, so opening it gives the refusal. */
            struct rpc_transaction unused;
            refuse(request, i, "%s", rpc_transaction_open(call, &unused));
            continue;
        }
        if (in == NULL) {
            if (call->payload.len > 0 && !troupe_bytes_equal(call->payload, troupe_bytes_of("{}")))
                refuse(request, i, "%s", "the method takes no JSON payload: omit it");
            call->payload = troupe_bytes(NULL, 0);
            continue;
        }
        int rc = json_to_message(request->arena, in, call->payload, &call->payload, why);
        if (rc == TROUPE_ENOMEM)
            runtime_request_refuse(request, i, TROUPE_RESOURCE_EXHAUSTED,
                                   "not executed: the node has no memory left to parse the JSON "
                                   "(rpc-memory-max): send less data, or retry later");
        else if (rc != 0)
            refuse(request, i, "payload: %s", why);
    }
}

/* Fails a result whose payload could not be written as JSON. Only a malformed one is the kind's
 * fault. */
static void fail_reply(const struct runtime_request *request, struct rpc_result *result, int rc,
                       const char *type, const char *why)
{
    const char *text;
    if (rc == TROUPE_EMALFORMED) {
        result->status = TROUPE_INTERNAL;
        text = request->from_end_user
                   ? NULL
                   : arena_printf(request->arena, "executed, but the reply is not a valid %s: %s",
                                  type, why);
    } else {
        result->status = TROUPE_RESOURCE_EXHAUSTED;
        text = "executed, but the reply cannot be written as JSON: it exceeds rpc-memory-max, 32 "
               "MiB or 32 nesting levels. Request less data, retry later, or use protobuf";
    }
    result->payload = troupe_bytes(NULL, 0);
    result->cause = MAY_HAVE_RUN(NODE);
    result->message = troupe_bytes_of(text != NULL ? text : "executed, but the reply is not valid");
}

_Static_assert(JSON_TEXT_BYTES_MAX == 32 << 20 && JSON_DEPTH_MAX == 32, "the text names them");

void json_calls_out(const struct runtime *rt, struct runtime_request *request)
{
    const struct rpc_request *rpc = request->rpc;
    const struct rpc_reply *reply = &request->reply; /* refused as a whole: without results */
    INVARIANT(reply->results_n == rpc->calls_n || reply->results_n == 0);
    for (size_t i = 0; i < reply->results_n; i++) {
        const struct rpc_call *call = &rpc->calls[i];
        struct rpc_result *result = &request->reply.results[i];
        const ProtobufCMessageDescriptor *in, *out;
        char why[JSON_WHY_BYTES];
        if (call->format != RPC_JSON || result->status != TROUPE_OK ||
            !runtime_method(rt, call->kind, call->method, &in, &out) || out == NULL)
            continue;
        int rc =
            json_from_message(request->arena, out, result->payload, true, &result->payload, why);
        if (rc != 0)
            fail_reply(request, result, rc, out->name, why);
    }
}
