/* From results to answers. Errors are problems (RFC 9457) with the status of the call and what to
 * do; their HTTP statuses are those of grpc-gateway
 * (https://github.com/grpc-ecosystem/grpc-gateway/blob/main/runtime/errors.go). */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/base/utf8.h"
#include "node/gateway/gateway_impl.h"
#include "proto/transaction.h"
#include "troupe/error.h"

enum { SHOWN_BYTES_MAX = 80 };

unsigned gateway__http_status(enum troupe_status status)
{
    static const unsigned http[TROUPE_STATUS_COUNT] = {
        [TROUPE_OK] = 200,
        [TROUPE_CANCELLED] = 499,
        [TROUPE_UNKNOWN] = 500,
        [TROUPE_INVALID_ARGUMENT] = 400,
        [TROUPE_DEADLINE_EXCEEDED] = 504,
        [TROUPE_NOT_FOUND] = 404,
        [TROUPE_ALREADY_EXISTS] = 409,
        [TROUPE_PERMISSION_DENIED] = 403,
        [TROUPE_RESOURCE_EXHAUSTED] = 429,
        [TROUPE_FAILED_PRECONDITION] = 400,
        [TROUPE_ABORTED] = 409,
        [TROUPE_OUT_OF_RANGE] = 400,
        [TROUPE_UNIMPLEMENTED] = 501,
        [TROUPE_INTERNAL] = 500,
        [TROUPE_UNAVAILABLE] = 503,
        [TROUPE_DATA_LOSS] = 500,
        [TROUPE_UNAUTHENTICATED] = 401,
    };
    return (unsigned)status < TROUPE_STATUS_COUNT ? http[status] : 500;
}

void gateway__add_field(struct gateway_response *r, const char *name, struct troupe_bytes value)
{
    INVARIANT(r->fields_n < GATEWAY_FIELDS_MAX);
    r->fields[r->fields_n++] = (struct gateway_field){name, value};
}

static void add_text(struct gateway_response *r, const char *name, const char *value)
{
    gateway__add_field(r, name, troupe_bytes_of(value));
}

/* ---- problems ---- */

void gateway__put_problem(struct json_text *t, unsigned http, struct rpc_error error)
{
    const struct troupe_cause cause = cause_of(error);
    const char *title = troupe_status_name(error.status);
    json_text_put_literal(t, "{\"type\":\"about:blank\",\"title\":");
    json_text_put_string(t, troupe_bytes_of(title));
    json_text_put_literal(t, ",\"status\":");
    json_text_put_uint(t, http);
    json_text_put_literal(t, ",\"detail\":");
    json_text_put_mended(t, error.text);
    json_text_put_literal(t, ",\"code\":");
    json_text_put_uint(t, (uint64_t)error.status);
    json_text_put_literal(t, ",");
    cause_put_members(t, &cause);
    json_text_put_literal(t, "}");
}

static void answer_problem(struct arena *arena, unsigned http, struct rpc_error error,
                           struct gateway_response *r)
{
    static const char full[] =
        "{\"type\":\"about:blank\",\"title\":\"RESOURCE_EXHAUSTED\",\"status\":503,\"detail\":"
        "\"the node has no memory left for the answer: try again later\",\"code\":8}";
    struct json_text t = {.arena = arena};
    gateway__put_problem(&t, http, error);
    *r = (struct gateway_response){.status = t.is_full ? 503 : http,
                                   .body = troupe_bytes(t.data, t.len)};
    if (t.is_full)
        r->body = troupe_bytes(full, sizeof full - 1);
    add_text(r, "Content-Type", "application/problem+json");
    add_text(r, "Cache-Control", "no-store");
    if (http == 401)
        add_text(r, "WWW-Authenticate", "Bearer");
    if (r->status == 429 || r->status == 503)
        add_text(r, "Retry-After", "1");
}

static void refuse(struct work *w, unsigned http, enum troupe_status status, const char *format,
                   va_list args)
{
    char text[1024];
    vsnprintf(text, sizeof text, format, args);
    w->route->what = GATEWAY_ANSWER;
    answer_problem(w->arena, http,
                   (struct rpc_error){status, troupe_bytes_of(text), NOT_STARTED(NODE)},
                   &w->route->response);
}

bool gateway__refuse_as(struct work *w, unsigned http, enum troupe_status status,
                        const char *format, ...)
{
    va_list args;
    va_start(args, format);
    refuse(w, http, status, format, args);
    va_end(args);
    return false;
}

bool gateway__refuse(struct work *w, enum troupe_status status, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    refuse(w, gateway__http_status(status), status, format, args);
    va_end(args);
    return false;
}

const char *gateway__show(struct arena *arena, struct troupe_bytes text)
{
    size_t len = text.len < SHOWN_BYTES_MAX ? text.len : SHOWN_BYTES_MAX;
    char *shown = arena_alloc(arena, len + 1);
    if (shown == NULL)
        return "?";
    for (size_t i = 0; i < len; i++)
        shown[i] = isprint(text.data[i]) ? (char)text.data[i] : '?';
    shown[len] = '\0';
    return shown;
}

void gateway_problem(const struct gateway_config *config, struct arena *arena,
                     const struct gateway_request *request, enum troupe_status status,
                     const char *detail, struct gateway_response *response)
{
    answer_problem(arena, gateway__http_status(status), node_error(status, detail), response);
    if (request != NULL)
        gateway__add_cors(config, request, response);
}

/* ---- results ---- */

/* Returns what the node has made of a reply to a JSON call: text, unless the type is not known. */
static const char *content_type(const struct gateway_config *config, const struct rpc_call *call,
                                struct troupe_bytes *body)
{
    const ProtobufCMessageDescriptor *request, *response = NULL;
    bool known = config->method != NULL &&
                 config->method(config->method_data, call->kind, call->method, &request, &response);
    if (call->format == RPC_PROTOBUF)
        return known && response == NULL ? "application/octet-stream" : "application/protobuf";
    if (body->len == 0) {
        *body = troupe_bytes_of("{}");
        return "application/json";
    }
    /* Of a kind that only other nodes have, these know the type. */
    bool is_json = known ? response != NULL : body->data[0] == '{' && utf8_is_valid(*body);
    return is_json ? "application/json" : "application/octet-stream";
}

const char *gateway__ack_name(unsigned ack)
{
    static const char *const acks[] = {"memory", "replica", "durable"};
    return acks[ack <= TROUPE_ACK_DURABLE ? ack : TROUPE_ACK_MEMORY];
}

/* Percent-encodes the bytes that a header cannot carry. */
static void add_warning(struct arena *arena, struct troupe_bytes warning,
                        struct gateway_response *response)
{
    static const char hex[] = "0123456789ABCDEF";
    struct json_text t = {.arena = arena};
    for (size_t i = 0; i < warning.len; i++) {
        uint8_t byte = warning.data[i];
        if (byte < ' ' || byte > '~' || byte == '%')
            json_text_put(&t, (const char[]){'%', hex[byte >> 4], hex[byte & 15]}, 3);
        else
            json_text_put(&t, (const char *)&byte, 1);
    }
    gateway__add_field(response, "Troupe-Warning",
                       t.is_full ? troupe_bytes_of("no memory for the text of this warning")
                                 : troupe_bytes(t.data, t.len));
}

/* How the entity stands, and how safe that is. */
static void add_entity(struct arena *arena, const struct rpc_result *result,
                       struct gateway_response *response)
{
    struct json_text version = {.arena = arena};
    json_text_put_uint(&version, result->version);
    if (!version.is_full)
        gateway__add_field(response, "Troupe-Version", troupe_bytes(version.data, version.len));
    add_text(response, "Troupe-Ack", gateway__ack_name(result->ack));
    if (result->message.len > 0)
        add_warning(arena, result->message, response);
}

/* Returns whether the node asks for a retry that the caller's key makes safe. */
static bool is_retryable(const struct gateway_route *route, struct rpc_error error)
{
    return error.status == TROUPE_UNKNOWN && route->request.idempotency_key.len > 0 &&
           cause_of(error).reason == TROUPE_REASON_RETRY_SAME_ID;
}

/* Answers with the payload of a successful call. */
static void answer_result(const struct gateway_config *config, struct arena *arena,
                          const struct gateway_route *route, const struct rpc_result *result,
                          struct gateway_response *response)
{
    const struct rpc_call *call = &route->rpc.calls[0];
    *response = (struct gateway_response){.status = 200, .body = result->payload};
    int rc = route->lists_results
                 ? rpc_transaction_reply_to_json(arena, result->payload, &response->body)
                 : 0;
    if (rc != 0) {
        enum troupe_status status =
            rc == TROUPE_ENOMEM ? TROUPE_RESOURCE_EXHAUSTED : TROUPE_INTERNAL;
        const char *why = rc == TROUPE_ENOMEM
                              ? "executed, but the node has no memory left to write the results"
                              : "executed, but the transaction's reply is malformed";
        answer_problem(arena, gateway__http_status(status), node_error(status, why), response);
        return;
    }
    add_text(response, "Content-Type",
             route->lists_results ? "application/json"
                                  : content_type(config, call, &response->body));
    add_text(response, "Cache-Control", "no-store");
    if (call->kind.data[0] != '$')
        add_entity(arena, result, response);
}

void gateway_answer(const struct gateway_config *config, struct arena *arena,
                    const struct gateway_route *route, const struct rpc_reply *reply,
                    struct gateway_response *response)
{
    struct rpc_error error = rpc_reply_error(reply);
    if (reply->results_n == 0 && error.status == TROUPE_OK)
        error = node_error(TROUPE_INTERNAL, "");
    if (error.status != TROUPE_OK)
        answer_problem(arena, is_retryable(route, error) ? 503 : gateway__http_status(error.status),
                       error, response);
    else
        answer_result(config, arena, route, &reply->results[0], response);
    response->head = route->response.head;
    gateway__add_cors(config, &route->request, response);
}
