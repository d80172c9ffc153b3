/* POST /v1/transaction, and transactions over a WebSocket: turns a JSON list of calls into one call
 * of `$transaction`. The text is scanned, not parsed into a tree, so that each request reaches its
 * entity exactly as it was written. */
#include "proto/transaction.h"

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "node/gateway/gateway_impl.h"
#include "proto/json/scan.h"

#define A_CALL "{\"kind\":\"venue\",\"id\":\"42\",\"method\":\"book\",\"request\":{}}"

static bool text_is(struct troupe_bytes text, const char *other)
{
    return troupe_bytes_equal(text, troupe_bytes_of(other));
}

static bool refuse_call(struct work *w, size_t i, struct troupe_bytes member, const char *problem)
{
    return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                           "not executed: call %zu of the transaction: \"%s\" %s: write " A_CALL,
                           i + 1, gateway__show(w->arena, member), problem);
}

/* Reads call i. Returns false if it is refused, as do the functions below. */
static bool read_call(struct work *w, struct json_scan *s, size_t i, struct rpc_call *call)
{
    enum { NAMES_N = 3, MEMBERS_N = 4 };
    static const char *const members[MEMBERS_N] = {"kind", "id", "method", "request"};
    struct troupe_bytes *values[MEMBERS_N] = {&call->kind, &call->id, &call->method,
                                              &call->payload};
    bool seen[MEMBERS_N] = {false};
    struct troupe_bytes name;
    *call = (struct rpc_call){.format = RPC_JSON};
    if (!json_scan_enter(s, '{'))
        return gateway__refuse(
            w, TROUPE_INVALID_ARGUMENT,
            "not executed: call %zu of the transaction must be an object such as " A_CALL, i + 1);
    while (json_scan_next(s, '}') && json_scan_name(s, &name)) {
        size_t m = 0;
        while (m < MEMBERS_N && !text_is(name, members[m]))
            m++;
        if (m == MEMBERS_N || seen[m])
            return refuse_call(w, i, name, m == MEMBERS_N ? "is not allowed" : "appears twice");
        seen[m] = true;
        if (m >= NAMES_N)
            json_scan_value(s, values[m]);
        else if (!json_scan_string(s, w->arena, values[m]))
            return refuse_call(w, i, name, "must be a string");
    }
    for (size_t m = 0; m < NAMES_N; m++) {
        if (!seen[m])
            return refuse_call(w, i, troupe_bytes_of(members[m]), "is missing");
    }
    return gateway__check_name(w, call->kind, call->id, call->method);
}

static bool read_calls(struct work *w, struct troupe_bytes list, struct rpc_transaction *t)
{
    struct json_scan s = json_scan(list);
    bool is_array = json_scan_enter(&s, '[');
    while (is_array && json_scan_next(&s, ']')) {
        if (t->calls_n == RPC_TRANSACTION_CALLS_MAX)
            return gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                                   "not executed: a transaction can have at most %d calls",
                                   RPC_TRANSACTION_CALLS_MAX);
        if (!read_call(w, &s, t->calls_n, &t->calls[t->calls_n]))
            return false;
        t->calls_n++;
    }
    return (t->calls_n > 0 && json_scan_is_done(&s)) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                           "not executed: a transaction needs an array of 1 to %d calls, such as "
                           "[" A_CALL "]",
                           RPC_TRANSACTION_CALLS_MAX);
}

void gateway__route_call_list(struct work *w, struct troupe_bytes list)
{
    struct rpc_transaction t = {.calls_n = 0};
    struct rpc_call packed = {0};
    if (!read_calls(w, list, &t))
        return;
    if (rpc_transaction_pack(w->arena, t.calls, t.calls_n, &packed) != 0) {
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
        return;
    }
    const char *why = rpc_transaction_open(&packed, &t);
    if (why != NULL) {
        gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "%s", why);
        return;
    }
    struct rpc_call *call = gateway__begin_call(w, packed.kind, packed.id, packed.method);
    if (call == NULL)
        return;
    packed.first = call->first;
    *call = packed;
    w->route->lists_results = true;
    if (gateway__take_ack(w, call) && gateway__end_params(w, "ack and timeout_ms"))
        gateway__take_key(w);
}

/* Finds the list in the body {"calls":[…]}. */
static bool find_list(struct work *w, struct troupe_bytes body, struct troupe_bytes *list)
{
    char why[JSON_SCAN_WHY_BYTES];
    struct troupe_bytes name;
    body = text_skip_mark(body);
    if (!utf8_is_valid(body))
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "not executed: the body is not UTF-8");
    if (body.len > 0 && json_scan_explain(body, why))
        return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "not executed: the body is not JSON: %s",
                               why);
    struct json_scan s = json_scan(body);
    return (json_scan_enter(&s, '{') && json_scan_next(&s, '}') && json_scan_name(&s, &name) &&
            text_is(name, "calls") && json_scan_value(&s, list) && !json_scan_next(&s, '}')) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                           "not executed: the body must be {\"calls\":[" A_CALL ",…]}, without "
                           "other members");
}

void gateway__route_transaction(struct work *w)
{
    struct rpc_call body = {0};
    struct troupe_bytes list = {0};
    if (!gateway__take_body(w, &body))
        return;
    if (body.format != RPC_JSON)
        gateway__refuse_as(w, 415, TROUPE_INVALID_ARGUMENT,
                           "not executed: send a transaction as JSON, with `Content-Type: "
                           "application/json`");
    else if (find_list(w, body.payload, &list))
        gateway__route_call_list(w, list);
}
