/* Requests to the node itself and to topics: the kinds $node and $topic. */
#include "common/base/utf8.h"
#include "node/gateway/gateway_impl.h"
#include "troupe/caller.h"

/* ---- the cluster ---- */

/* What a node only tells may be asked by GET. All other methods, also those that are not known
 * here, are taken for such that act: a link in a page must not be able to drain a node. */
static const struct node_method methods[] = {
    {"status", true},
    {"members", true},
    {"ring", true},
    {"transfers", true},
    {"kinds", true},
    {"last_reload", true},
    {"methods", true},
    {"owners", true},
    {"history", true},
    {"planned", true},
    {"series", true},
    {"quarantine", true},
    {"top", true},
    {"rates", true},
    {"heat", true},
    {"log", true},
    {"inspect", true},
    {"list", true},
    {"export", false},
    {"sweep", false},
    {"metrics", true},
    {"drain", false},
    {"undrain", false},
    {"evict", false},
    {"release", false},
    {"persist", false},
    {"forget_kind", false},
    {"forget", false},
    {"stop", false},
    {"reload", false},
    {"release_kind", false},
    {"log_level", false},
    {"settings", true},
    {"persist_all", false},
    {"abandon", false},
    {"tasks", true},
    {"saved_tasks", true},
    {"maps", false},
    {"access", false},
    {"indexes", true},
    {"drop_index", false},
    {"failures", true},
    {"failure_counts", true},
    {"saved_entities", true},
};

const struct node_method *gateway__node_method(size_t i)
{
    return i < sizeof methods / sizeof methods[0] ? &methods[i] : NULL;
}

bool gateway_node_reads(struct troupe_bytes method)
{
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (troupe_bytes_equal(method, troupe_bytes_of(methods[i].name)))
            return methods[i].reads;
    }
    return false;
}

bool gateway__cluster_reads(const struct work *w)
{
    return gateway_node_reads(w->parts[w->parts_n - 1]);
}

static void route_node(struct work *w, struct troupe_bytes node, struct troupe_bytes method)
{
    struct rpc_call *call = gateway__begin_call(w, troupe_bytes_of("$node"), node, method);
    if (call != NULL)
        gateway__take_payload(w, call);
}

void gateway__route_cluster(struct work *w)
{
    route_node(w, troupe_bytes_of("self"), w->parts[2]);
}

void gateway__route_node(struct work *w)
{
    route_node(w, w->parts[2], w->parts[3]);
}

/* ---- who asks ---- */

/* A call that only operators may make, and that nobody makes. */
void gateway__route_whoami(struct work *w)
{
    struct rpc_call *call = gateway__begin_call(w, troupe_bytes_of("$node"),
                                                troupe_bytes_of("self"), troupe_bytes_of("drain"));
    if (call != NULL && gateway__end_params(w, "none"))
        w->route->what = GATEWAY_LOOK;
}

static void put_caller(struct json_text *t, const struct gateway_route *route, bool operates)
{
    static const char *const proofs[] = {
#define X(name, number, word) [number] = (word),
        TROUPE_PROOF_MAP(X)
#undef X
    };
    const struct rpc_request *rpc = &route->rpc;
    struct troupe_bytes claims = rpc->claims.len > 0 ? rpc->claims : troupe_bytes_of("{}");
    uint64_t ends_ms = (uint64_t)route->token_ends_ms, now_ms = route->request.now_ms;
    json_text_put_literal(t, "{\"caller\":");
    json_text_put_string(t, rpc->caller);
    json_text_put_literal(t, operates ? ",\"operate\":true" : ",\"operate\":false");
    json_text_put_literal(t, ",\"proof\":");
    json_text_put_string(t, troupe_bytes_of(proofs[rpc->proof]));
    json_text_put_literal(t, ",\"claims\":");
    json_text_put(t, (const char *)claims.data, claims.len);
    json_text_put_literal(t, ",\"through\":");
    json_text_put_string(t, rpc->through);
    if (ends_ms != 0) {
        json_text_put_literal(t, ",\"expires_in_ms\":");
        json_text_put_uint(t, ends_ms > now_ms ? ends_ms - now_ms : 0);
    }
    json_text_put_literal(t, "}");
}

void gateway_answer_look(const struct gateway_config *config, struct arena *arena,
                         const struct gateway_route *route, const struct rpc_reply *reply,
                         struct gateway_response *response)
{
    struct json_text t = {.arena = arena};
    bool is_nobody = route->rpc.caller.len == 0 || route->rpc.user.len > 0;
    bool refused = reply->results_n == 0 || reply->results[0].status != TROUPE_OK;
    bool is_ready = route->response.body.len > 0;
    if (refused && (is_ready || is_nobody)) { /* his token is none, for instance */
        gateway_answer(config, arena, route, reply, response);
        return;
    }
    if (is_ready) {
        *response = route->response;
        return;
    }
    put_caller(&t, route, !refused);
    struct rpc_result told = {.payload = troupe_bytes(t.data, t.len)};
    if (t.is_full)
        rpc_result_set_error(&told, node_error(TROUPE_UNAVAILABLE, ""));
    gateway_answer(config, arena, route, &(struct rpc_reply){.results = &told, .results_n = 1},
                   response);
}

/* ---- topics ---- */

/* The topic KIND:ID of a kind that tells the type of its events: then they are JSON. */
static bool has_events(const struct work *w, struct troupe_bytes topic)
{
    struct troupe_bytes kind = uri_take(&topic, ':');
    const struct troupe_kind *k = catalog_kind(w->config->kinds, kind);
    return topic.len > 0 && k != NULL && k->events != NULL;
}

/* A PublishRequest as JSON: of a typed topic the event is JSON, of others it is what was sent. */
void gateway__route_publish(struct work *w)
{
    struct rpc_call *call =
        gateway__begin_call(w, troupe_bytes_of("$topic"), w->parts[2], troupe_bytes_of("publish"));
    if (call == NULL || !gateway__end_params(w, "timeout_ms"))
        return;
    struct json_text t = {.arena = w->arena};
    bool is_json = has_events(w, call->id);
    if (is_json && !gateway__take_body(w, call))
        return;
    is_json = is_json && call->format == RPC_JSON;
    if (is_json && !utf8_is_valid(w->request->body)) {
        gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "the JSON body is not valid UTF-8");
        return;
    }
    json_text_put_literal(&t, is_json ? "{\"json\":" : "{\"payload\":");
    if (is_json)
        json_text_put_string(&t, w->request->body);
    else
        json_text_put_base64(&t, w->request->body);
    json_text_put_literal(&t, "}");
    call->format = RPC_JSON;
    call->payload = troupe_bytes(t.data, t.len);
    if (t.is_full)
        gateway__refuse(w, TROUPE_UNAVAILABLE, "there is no memory left: try again later");
}
