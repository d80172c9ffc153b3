/* See gateway.h. Which path leads where, and which methods it takes. */
#include <stdio.h>
#include <strings.h>

#include "node/gateway/gateway_impl.h"

enum { GET = 1, POST = 2 };

/* Below /v1. Where the methods depend on what is asked, `reads` tells whether GET will do. */
static const struct endpoint {
    const char *name;
    size_t parts; /* with "v1" and the name */
    unsigned methods;
    void (*route)(struct work *w);
    bool (*reads)(const struct work *w);
    const char *form;
} endpoints[] = {
    {"call", 5, GET | POST, gateway__route_call, gateway__call_reads, "/v1/call/KIND/ID/METHOD"},
    {"transaction", 2, POST, gateway__route_transaction, NULL, "/v1/transaction"},
    {"state", 4, GET, gateway__route_state, NULL, "/v1/state/KIND/ID"},
    {"view", 4, GET, gateway__route_view, NULL, "/v1/view/KIND/ID"},
    {"query", 4, GET, gateway__route_query, NULL, "/v1/query/KIND/INDEX"},
    {"topic", 3, POST, gateway__route_publish, NULL, "/v1/topic/TOPIC"},
    {"watch", 2, GET, gateway__route_watch, NULL, "/v1/watch?topic=TOPIC"},
    {"socket", 2, GET, gateway__route_socket, NULL, "/v1/socket"},
    {"cluster", 3, GET | POST, gateway__route_cluster, gateway__cluster_reads,
     "/v1/cluster/METHOD"},
    {"nodes", 4, GET | POST, gateway__route_node, gateway__cluster_reads, "/v1/nodes/NAME/METHOD"},
    {"whoami", 2, GET, gateway__route_whoami, NULL, "/v1/whoami"},
    {"openapi.json", 2, GET, gateway__route_openapi, NULL, "/v1/openapi.json"},
};

enum { ENDPOINTS_N = sizeof endpoints / sizeof endpoints[0] };

static bool method_is(const struct work *w, const char *method)
{
    return troupe_bytes_equal(w->request->method, troupe_bytes_of(method));
}

/* ---- methods ---- */

static const char *allow(unsigned methods)
{
    if (methods == GET)
        return "GET, HEAD, OPTIONS";
    return methods == POST ? "POST, OPTIONS" : "GET, HEAD, POST, OPTIONS";
}

/* OPTIONS: what may be done here; of a page elsewhere, also whether it may (CORS preflight). */
static void answer_options(struct work *w, unsigned methods)
{
    struct gateway_response *r = &w->route->response;
    w->route->what = GATEWAY_ANSWER;
    r->status = 204;
    gateway__add_field(r, "Allow", troupe_bytes_of(allow(methods)));
    if (w->request->access_control_request_method.len == 0 || w->config->cors == NULL)
        return;
    gateway__add_field(r, "Access-Control-Allow-Methods", troupe_bytes_of(allow(methods)));
    gateway__add_field(r, "Access-Control-Allow-Headers",
                       troupe_bytes_of("Authorization, Content-Type, Idempotency-Key, "
                                       "Last-Event-ID, traceparent, Troupe-User"));
    gateway__add_field(r, "Access-Control-Max-Age", troupe_bytes_of("600"));
}

/* False: the request has been answered. */
static bool check_method(struct work *w, unsigned methods)
{
    if (method_is(w, "OPTIONS")) {
        answer_options(w, methods);
        return false;
    }
    w->reads = method_is(w, "GET") || method_is(w, "HEAD");
    if (w->reads ? (methods & GET) != 0 : method_is(w, "POST") && (methods & POST) != 0)
        return true;
    const char *why = "";
    if (w->reads && w->parts_n >= 3) /* of calls, some may be asked so */
        why = ". GET is for read-only methods; this method is not read-only, or does not exist";
    gateway__refuse_as(w, 405, TROUPE_UNIMPLEMENTED, "%s is not allowed for this path: use %s%s",
                       gateway__show(w->arena, w->request->method), allow(methods), why);
    gateway__add_field(&w->route->response, "Allow", troupe_bytes_of(allow(methods)));
    return false;
}

/* ---- paths ---- */

static bool split_path(struct work *w, struct troupe_bytes path)
{
    while (path.len > 0 && w->parts_n < PARTS_MAX) {
        bool last = memchr(path.data, '/', path.len) == NULL;
        struct troupe_bytes part = uri_take(&path, '/');
        const char *why = uri_decode(w->arena, part, false, &w->parts[w->parts_n++]);
        if (why != NULL)
            return gateway__refuse(w, TROUPE_INVALID_ARGUMENT, "invalid path segment '%s': %s",
                                   gateway__show(w->arena, part), why);
        if (!last && path.len == 0 && w->parts_n < PARTS_MAX)
            w->parts[w->parts_n++] = troupe_bytes("", 0); /* it ends with a slash */
    }
    return true;
}

static void refuse_address(struct work *w)
{
    char known[512] = "";
    for (size_t i = 0, used = 0; i < ENDPOINTS_N; i++)
        used += (size_t)snprintf(known + used, sizeof known - used, "%s%s", i == 0 ? "" : ", ",
                                 endpoints[i].form);
    gateway__refuse(w, TROUPE_NOT_FOUND, "unknown path; available paths: %s", known);
}

static const struct endpoint *find_endpoint(struct work *w)
{
    for (size_t i = 0; w->parts_n > 1 && i < ENDPOINTS_N; i++) {
        const struct endpoint *endpoint = &endpoints[i];
        if (strcmp((const char *)w->parts[1].data, endpoint->name) != 0)
            continue;
        if (endpoint->parts == w->parts_n)
            return endpoint;
        gateway__refuse(w, TROUPE_NOT_FOUND,
                        "the path must be %s; encode a slash in a name as %%2F", endpoint->form);
        return NULL;
    }
    refuse_address(w);
    return NULL;
}

/* Refuses a GET with a body, which would run as if its request were empty. Returns false then. */
static bool check_body(struct work *w)
{
    struct troupe_bytes body = w->request->body;
    return !w->reads || body.len == 0 || troupe_bytes_equal(body, troupe_bytes_of("{}")) ||
           gateway__refuse(w, TROUPE_INVALID_ARGUMENT,
                           "not executed: a GET request cannot have a body: use query parameters, "
                           "as in ?name=value, or use POST");
}

static bool coding_is(struct troupe_bytes coding, const char *name)
{
    return coding.len == strlen(name) &&
           strncasecmp((const char *)coding.data, name, coding.len) == 0;
}

/* Refuses a compressed body (RFC 9110 §15.5.16). Returns false then. */
static bool check_encoding(struct work *w)
{
    struct troupe_bytes coding = w->request->content_encoding;
    /* Some clients put the character set into this header. Their bodies are not encoded. */
    if (coding.len == 0 || w->request->body.len == 0 || coding_is(coding, "identity") ||
        coding_is(coding, "utf-8") || coding_is(coding, "utf8"))
        return true;
    gateway__refuse_as(w, 415, TROUPE_INVALID_ARGUMENT,
                       "not executed: unsupported Content-Encoding '%s': send the body "
                       "uncompressed, without this header",
                       gateway__show(w->arena, coding));
    gateway__add_field(&w->route->response, "Accept-Encoding", troupe_bytes_of("identity"));
    return false;
}

/* Shows a refusal only to callers who may make the call. Otherwise a stranger could tell from the
 * status which kinds, methods and fields exist. */
static void authorize_refusal(struct work *w, const struct endpoint *endpoint)
{
    struct gateway_response refusal = w->route->response;
    bool is_call = endpoint->route == gateway__route_call;
    if (!is_call && endpoint->route != gateway__route_publish)
        return;
    w->params_n = 0;
    if (gateway__begin_call(w, is_call ? w->parts[2] : troupe_bytes_of("$topic"),
                            w->parts[is_call ? 3 : 2],
                            is_call ? w->parts[4] : troupe_bytes_of("publish")) == NULL)
        return;
    w->route->what = GATEWAY_LOOK;
    w->route->response = refusal;
}

static void route_api(struct work *w)
{
    struct troupe_bytes path = w->request->path;
    (void)uri_take(&path, '/');
    const struct endpoint *endpoint = split_path(w, path) ? find_endpoint(w) : NULL;
    if (endpoint == NULL)
        return;
    unsigned methods = endpoint->methods;
    bool hides = w->config->has_acl, asks_options = method_is(w, "OPTIONS");
    if (endpoint->reads != NULL && !(hides && asks_options) && !endpoint->reads(w))
        methods = POST;
    if (check_method(w, methods) && check_body(w) && check_encoding(w) && gateway__read_params(w))
        endpoint->route(w);
    if (hides && !asks_options && w->route->what == GATEWAY_ANSWER)
        authorize_refusal(w, endpoint);
}

/* ---- all requests ---- */

static bool is_welcome(struct work *w)
{
    if (!gateway__is_named(w->config, w->request))
        return gateway__refuse(
            w, TROUPE_PERMISSION_DENIED,
            "not executed: this node listens on loopback and does not trust the host name '%s'. "
            "Use localhost, or add http://%s to the setting http-origins",
            gateway__show(w->arena, w->request->host), gateway__show(w->arena, w->request->host));
    bool harmless = method_is(w, "GET") || method_is(w, "HEAD") || method_is(w, "OPTIONS");
    return harmless || gateway__is_welcome(w->config, w->request) ||
           gateway__refuse(w, TROUPE_PERMISSION_DENIED,
                           "not executed: origin %s may not make changes. To allow it, add it to "
                           "the setting http-origins",
                           gateway__show(w->arena, w->request->origin));
}

/* Routes the requests for metrics and probes, without authenticating the caller here. */
static bool route_probe(struct work *w, struct troupe_bytes path)
{
    static const char *const probes[] = {"/livez", "/readyz", "/startupz"};
    if (troupe_bytes_equal(path, troupe_bytes_of("/metrics"))) {
        static const char openmetrics[] = "application/openmetrics-text";
        struct troupe_bytes accept = w->request->accept;
        if (!is_welcome(w) || !check_method(w, GET) || !gateway__take_token(w))
            return true;
        w->route->what = GATEWAY_METRICS;
        w->route->openmetrics = accept.len > 0 && memmem(accept.data, accept.len, openmetrics,
                                                         sizeof openmetrics - 1) != NULL;
        return true;
    }
    for (unsigned i = 0; i < sizeof probes / sizeof probes[0]; i++) {
        if (!troupe_bytes_equal(path, troupe_bytes_of(probes[i])))
            continue;
        if (check_method(w, GET)) {
            w->route->what = GATEWAY_PROBE;
            bool of_workers = i == GATEWAY_LIVEZ &&
                              troupe_bytes_equal(w->request->query, troupe_bytes_of("workers"));
            w->route->probe = of_workers ? GATEWAY_WORKERS_LIVEZ : (enum gateway_probe)i;
        }
        return true;
    }
    return false;
}

void gateway_route(const struct gateway_config *config, struct arena *arena,
                   const struct gateway_request *request, struct gateway_route *route)
{
    struct work w = {.config = config, .arena = arena, .request = request, .route = route};
    struct troupe_bytes path = request->path;
    *route = (struct gateway_route){.request = *request, .response = {.status = 200}};
    if (path.len == 0 || path.data[0] != '/')
        gateway__refuse(&w, TROUPE_INVALID_ARGUMENT, "the path must begin with a slash");
    else if (request->body.len > GATEWAY_BODY_BYTES_MAX)
        gateway__refuse_as(&w, 413, TROUPE_RESOURCE_EXHAUSTED,
                           "the body has %zu bytes, and the limit is %d", request->body.len,
                           GATEWAY_BODY_BYTES_MAX);
    else if (!route_probe(&w, path) && is_welcome(&w)) {
        if (path.len >= 3 && memcmp(path.data, "/v1", 3) == 0 &&
            (path.len == 3 || path.data[3] == '/'))
            route_api(&w);
        else if (check_method(&w, GET))
            gateway__route_file(&w);
    }
    route->response.head = method_is(&w, "HEAD");
    if (route->response.head && route->what == GATEWAY_WATCH) { /* there is nothing to wait for */
        route->what = GATEWAY_ANSWER;
        route->response.body = troupe_bytes(NULL, 0);
    }
    if (route->what != GATEWAY_CALL)
        gateway__add_cors(config, request, &route->response);
}
