/* Requests that become a call: of an entity, its state or its view. */
#include <strings.h>

#include "common/base/built_in.h"
#include "common/base/query_name.h"
#include "node/gateway/gateway_impl.h"

static bool text_is(struct troupe_bytes text, const char *other)
{
    return troupe_bytes_equal(text, troupe_bytes_of(other));
}

bool gateway__call_reads(const struct work *w)
{
    struct troupe_bytes kind = w->parts[2], name = w->parts[4];
    if (text_is(kind, "$node"))
        return gateway_node_reads(name);
    return method_has(built_in_named(name), BUILT_IN_READS) ||
           catalog_reads(w->config->kinds, kind, name);
}

/* ---- the body ---- */

/* "application/json; charset=utf-8" without what follows the type. */
static struct troupe_bytes media_type(struct troupe_bytes value)
{
    struct troupe_bytes type = uri_take(&value, ';');
    while (type.len > 0 && type.data[type.len - 1] == ' ')
        type.len--;
    return type;
}

static bool type_is(struct troupe_bytes type, const char *other)
{
    return type.len == strlen(other) && strncasecmp((const char *)type.data, other, type.len) == 0;
}

static bool is_protobuf(struct troupe_bytes type)
{
    return type_is(type, "application/protobuf") || type_is(type, "application/x-protobuf") ||
           type_is(type, "application/octet-stream");
}

/* A form of a page is neither JSON nor a message. */
bool gateway__take_body(struct work *w, struct rpc_call *call)
{
    struct troupe_bytes type = media_type(w->request->content_type);
    call->payload = w->request->body;
    call->format = RPC_JSON;
    if (is_protobuf(type))
        call->format = RPC_PROTOBUF;
    else if (!type_is(type, "application/json") && (type.len > 0 || call->payload.len > 0))
        return gateway__refuse_as(w, 415, TROUPE_INVALID_ARGUMENT,
                                  "unsupported content type '%s': send JSON with `Content-Type: "
                                  "application/json`, or protobuf with `application/protobuf`",
                                  gateway__show(w->arena, type));
    return true;
}

/* ---- calls ---- */

bool gateway__check_name(struct work *w, struct troupe_bytes kind, struct troupe_bytes id,
                         struct troupe_bytes method)
{
    if (kind.len == 0 || kind.len > NAME_KIND_BYTES_MAX)
        return gateway__refuse(w, TROUPE_NOT_FOUND, "there is no kind '%s'",
                               gateway__show(w->arena, kind));
    if (id.len == 0 || id.len > name_id_bytes_max(method))
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "an id must be 1 to %zu bytes, got %zu",
                               name_id_bytes_max(method), id.len);
    if (method.len == 0 || method.len > NAME_KIND_BYTES_MAX)
        return gateway__refuse(w, TROUPE_UNIMPLEMENTED, "there is no method '%s'",
                               gateway__show(w->arena, method));
    if (text_is(kind, "$peer") || method_has(built_in_named(method), BUILT_IN_CONTINUES))
        return gateway__refuse(w, TROUPE_PERMISSION_DENIED, "not executed: '%s' is for nodes only",
                               gateway__show(w->arena, text_is(kind, "$peer") ? kind : method));
    /* A poll may wait for an hour, so a few clients could take all the slots for calls. Streams
     * have their own slots. */
    if (text_is(kind, "$topic") && text_is(method, "poll"))
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                               "not executed: to watch topics, use /v1/watch?topic=TOPIC, or send "
                               "{\"watch\":[\"TOPIC\"]} over a WebSocket");
    return true;
}

bool gateway__take_ack(struct work *w, struct rpc_call *call)
{
    const struct param *p = gateway__param(w, "ack");
    if (p == NULL || text_is(p->value, "memory"))
        return true;
    if (text_is(p->value, "durable"))
        call->ack = TROUPE_ACK_DURABLE;
    else if (text_is(p->value, "replica"))
        call->ack = TROUPE_ACK_REPLICA;
    else
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                               "ack=%s: expected memory, replica or durable",
                               gateway__show(w->arena, p->value));
    return true;
}

struct rpc_call *gateway__begin_call(struct work *w, struct troupe_bytes kind,
                                     struct troupe_bytes id, struct troupe_bytes method)
{
    struct rpc_request *rpc = &w->route->rpc;
    rpc->timeout_ms = RPC_TIMEOUT_MS_DEFAULT;
    uint32_t attempt = 0;
    if (!gateway__check_name(w, kind, id, method) || !gateway__take_token(w) ||
        (!w->reads && !gateway__number_param(w, "attempt", UINT32_MAX, &attempt)) ||
        !gateway__number_param(w, "timeout_ms", RPC_TIMEOUT_MS_MAX, &rpc->timeout_ms))
        return NULL;
    if (rpc->timeout_ms == 0)
        rpc->timeout_ms = RPC_TIMEOUT_MS_DEFAULT;
    if (rpc_trace_is_valid(w->request->traceparent))
        rpc->traceparent = w->request->traceparent;
    struct rpc_call *call = arena_calloc(w->arena, 1, sizeof *call);
    if (call == NULL) {
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
        return NULL;
    }
    *call = (struct rpc_call){
        .kind = kind, .id = id, .method = method, .format = RPC_JSON, .first = attempt == 1};
    rpc->calls = call;
    rpc->calls_n = 1;
    w->route->what = GATEWAY_CALL;
    return call;
}

bool gateway__take_payload(struct work *w, struct rpc_call *call)
{
    const ProtobufCMessageDescriptor *request = NULL, *response = NULL;
    if (!w->reads)
        return gateway__take_body(w, call) &&
               gateway__end_params(w, "ack and timeout_ms; the request belongs in the body");
    if (w->config->method != NULL)
        w->config->method(w->config->method_data, call->kind, call->method, &request, &response);
    if (is_protobuf(media_type(w->request->accept)))
        call->format = RPC_PROTOBUF;
    if (call->format == RPC_PROTOBUF)
        return gateway__end_params(w, "ack and timeout_ms when protobuf is requested");
    return gateway__params_to_json(w, request, &call->payload);
}

void gateway__route_call(struct work *w)
{
    struct rpc_call *call = gateway__begin_call(w, w->parts[2], w->parts[3], w->parts[4]);
    if (call != NULL && gateway__take_ack(w, call) && gateway__take_payload(w, call))
        gateway__take_key(w);
}

void gateway__route_state(struct work *w)
{
    struct rpc_call *call =
        gateway__begin_call(w, w->parts[2], w->parts[3], troupe_bytes_of("$get"));
    if (call == NULL)
        return;
    if (is_protobuf(media_type(w->request->accept)))
        call->format = RPC_PROTOBUF;
    gateway__end_params(w, "timeout_ms");
}

void gateway__route_view(struct work *w)
{
    uint32_t max_age_ms = 0;
    struct rpc_call *call =
        gateway__begin_call(w, w->parts[2], w->parts[3], troupe_bytes_of("$view"));
    if (call == NULL || !gateway__number_param(w, "max_age_ms", MAX_AGE_MS_MAX, &max_age_ms) ||
        !gateway__end_params(w, "max_age_ms and timeout_ms"))
        return;
    const char *request = arena_printf(w->arena, "{\"max_age_ms\":%u}", max_age_ms);
    call->payload = troupe_bytes_of(request);
}
